package codec

import (
	"encoding/binary"
	"time"
)

// codec writes fields to bytes, or reads them from there. Whoever gives it pointers to the fields of an event says for both ways how
// the event looks.
type codec struct {
	bytes  []byte // written so far, or to be read
	reads  bool
	next   int  // of the bytes, to be read
	broken bool // what was read is not what a Writer writes

	// Of the last event. Numbers are written as differences to them: those of neighbours are small.
	seq int64
	at  time.Duration

	words map[string]string // that were read before, by themselves
}

// number writes a number and returns it, or returns the one that it reads.
func (c *codec) number(n int64) int64 {
	if !c.reads {
		c.bytes = binary.AppendVarint(c.bytes, n)
		return n
	}
	if c.next < len(c.bytes) && c.bytes[c.next] < 0x80 { // one byte is enough for most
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

// fail ends the reading.
func (c *codec) fail() { c.next, c.broken = len(c.bytes), true }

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

// flags take up to six in one byte.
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

// oneOf is a number of a closed set from 0 to the last. Whoever hears of it may have a table of them.
func oneOf[T ~uint8](c *codec, v *T, last T) {
	n := c.number(int64(*v))
	if c.reads && (n < 0 || n > int64(last)) {
		c.fail()
		return
	}
	*v = T(n)
}

// maxWords bounds the texts that are kept to be had again. Nearly all are names, of which a run has some hundreds.
const maxWords = 4096

func (c *codec) texts(all ...*string) {
	for _, field := range all {
		n := c.number(int64(len(*field)))
		if !c.reads {
			c.bytes = append(c.bytes, *field...)
			continue
		}
		if n < 0 || n > int64(len(c.bytes)-c.next) {
			c.fail()
			return
		}
		text := c.bytes[c.next:][:n]
		*field = c.word(text)
		c.next += len(text)
	}
}

// word returns a text, which takes no new memory when it was read before.
func (c *codec) word(text []byte) string {
	if len(text) == 0 { // as it is in nearly every event
		return ""
	}
	known, is := c.words[string(text)]
	if is {
		return known
	}
	known = string(text)
	if len(c.words) < maxWords {
		c.words[known] = known
	}
	return known
}
