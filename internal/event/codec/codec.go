package codec

import (
	"encoding/binary"
	"time"
)

// codec encodes or decodes fields. It takes pointers to the fields, so one function per event
// defines the layout for both directions.
type codec struct {
	bytes     []byte // output so far, or input
	decoding  bool
	next      int  // read offset in bytes
	malformed bool // the input is malformed

	// The previous sequence number and time. Values are delta-encoded against them to stay small.
	seq int64
	at  time.Duration

	interned map[string]string // interned strings
}

// number appends n and returns it when encoding. When decoding, it ignores n and returns the next
// number of the input.
func (c *codec) number(n int64) int64 {
	if !c.decoding {
		c.bytes = binary.AppendVarint(c.bytes, n)
		return n
	}
	if c.next < len(c.bytes) && c.bytes[c.next] < 0x80 { // fast path: one byte
		b := c.bytes[c.next]
		c.next++
		return int64(b>>1) ^ -int64(b&1)
	}
	n, size := binary.Varint(c.bytes[c.next:])
	if size <= 0 {
		c.fail()
		return 0
	}
	c.next += size
	return n
}

// fail marks the input as malformed and skips the rest of it.
func (c *codec) fail() { c.next, c.malformed = len(c.bytes), true }

func (c *codec) sequence(seq *int64) {
	*seq = c.seq + c.number(*seq-c.seq)
	c.seq = *seq
}

func (c *codec) times(all ...*time.Duration) {
	for _, t := range all {
		*t = c.at + time.Duration(c.number(int64(*t-c.at)))
		c.at = *t
	}
}

func (c *codec) durations(all ...*time.Duration) {
	for _, d := range all {
		*d = time.Duration(c.number(int64(*d)))
	}
}

func (c *codec) ints(all ...*int) {
	for _, n := range all {
		*n = int(c.number(int64(*n)))
	}
}

// flags encodes booleans as bits. Up to six fit in one byte.
func (c *codec) flags(all ...*bool) {
	bits := int64(0)
	for i, on := range all {
		if *on {
			bits |= 1 << i
		}
	}
	bits = c.number(bits)
	for i, on := range all {
		*on = bits&(1<<i) != 0
	}
}

// enum encodes an enum with values from 0 to last. Decoding checks the range, because observers
// use the value as an array index.
func enum[T ~uint8](c *codec, v *T, last T) {
	n := c.number(int64(*v))
	if c.decoding && (n < 0 || n > int64(last)) {
		c.fail()
		return
	}
	*v = T(n)
}

// maxInterned bounds the interned strings. Nearly all are names, of which a run has a few hundred.
const maxInterned = 4096

func (c *codec) texts(all ...*string) {
	for _, field := range all {
		n := c.number(int64(len(*field)))
		if !c.decoding {
			c.bytes = append(c.bytes, *field...)
			continue
		}
		if n < 0 || n > int64(len(c.bytes)-c.next) {
			c.fail()
			return
		}
		text := c.bytes[c.next:][:n]
		*field = c.intern(text)
		c.next += len(text)
	}
}

// intern converts text to a string, without allocating if it was decoded before.
func (c *codec) intern(text []byte) string {
	if len(text) == 0 { // the common case
		return ""
	}
	s, ok := c.interned[string(text)]
	if ok {
		return s
	}
	s = string(text)
	if len(c.interned) < maxInterned {
		c.interned[s] = s
	}
	return s
}
