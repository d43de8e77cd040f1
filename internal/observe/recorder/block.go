package recorder

import (
	"encoding/binary"
	"errors"
	"time"
)

// Sizes in bytes.
const (
	blockSize   = 64 << 10
	maxTextSize = 2 << 10 // limit of a text before it is redacted; far more than a timeline shows
	// maxEntrySize allows for the header, five varints (sequence number, time, number, two lengths) and two texts.
	maxEntrySize = 1 + 5*binary.MaxVarintLen64 + 2*maxTextSize
)

// Layout of an entry's header byte: its kind in the low five bits, then three flags.
const (
	kindMask   = 1<<5 - 1
	flagBit    = 1 << 5
	numberBit  = 1 << 6 // a number follows; otherwise it repeats from the previous entry of the same kind
	stringsBit = 1 << 7 // text and extra follow; otherwise they repeat from the previous entry of the same kind
)

// block holds encoded entries. Each is a header byte, its sequence number and time as differences
// from the previous entry, and the fields that the header announces. A block can be decoded without
// the others.
type block struct {
	data           []byte
	minSeq, maxSeq int64

	seq      int64            // of the previous entry
	at       time.Duration    // of the previous entry
	previous [kindCount]entry // number and texts of the previous entry of each kind
}

func (b *block) full() bool { return len(b.data) > blockSize-maxEntrySize }

func (b *block) append(seq int64, e *entry) {
	if len(b.data) == 0 {
		b.minSeq = seq
		b.maxSeq = seq
	}
	b.minSeq = min(b.minSeq, seq)
	b.maxSeq = max(b.maxSeq, seq)
	previous := &b.previous[e.kind]
	header := byte(e.kind)
	if e.flag {
		header |= flagBit
	}
	if e.number != previous.number {
		header |= numberBit
	}
	if e.text != previous.text || e.extra != previous.extra {
		header |= stringsBit
	}
	data := binary.AppendVarint(binary.AppendVarint(append(b.data, header), seq-b.seq), int64(e.at-b.at))

	if header&numberBit != 0 {
		data = binary.AppendVarint(data, e.number)
		previous.number = e.number
	}
	if header&stringsBit != 0 {
		data = appendText(appendText(data, e.text), e.extra)
		previous.text = e.text
		previous.extra = e.extra
	}
	b.data = data
	b.seq = seq
	b.at = e.at
}

func appendText(data []byte, text string) []byte {
	text = text[:min(len(text), maxTextSize)]
	return append(binary.AppendVarint(data, int64(len(text))), text...)
}

var errCorrupt = errors.New("corrupt block")

// decoder reads the fields of a block. After an error it has no data left.
type decoder struct {
	data []byte
	err  error
}

func (d *decoder) varint() int64 {
	x, n := binary.Varint(d.data)
	if n <= 0 {
		d.data = nil
		d.err = errCorrupt
		return 0
	}
	d.data = d.data[n:]
	return x
}

func (d *decoder) text() string {
	n := d.varint()
	if n < 0 || n > int64(len(d.data)) {
		d.data = nil
		d.err = errCorrupt
		return ""
	}
	text := string(d.data[:n])
	d.data = d.data[n:]
	return text
}

// decode calls visit for each entry of a block. visit must not keep or change the entry.
func decode(data []byte, visit func(seq int64, e *entry)) error {
	var (
		d        = decoder{data: data}
		previous [kindCount]entry
		seq      int64
		at       time.Duration
	)
	for len(d.data) > 0 {
		header := d.data[0]
		d.data = d.data[1:]
		k := kind(header & kindMask)
		if k >= kindCount {
			return errCorrupt
		}
		seq += d.varint()
		at += time.Duration(d.varint())
		e := &previous[k]
		e.kind = k
		e.at = at
		e.flag = header&flagBit != 0
		if header&numberBit != 0 {
			e.number = d.varint()
		}
		if header&stringsBit != 0 {
			e.text = d.text()
			e.extra = d.text()
		}
		if d.err == nil {
			visit(seq, e)
		}
	}
	return d.err
}
