package envelope

import (
	"encoding/binary"
	"encoding/hex"
)

// Trace is the context in which a message is created, as W3C Trace Context (level 1) has it: the trace that it belongs to, and the span that
// all others of it follow from.
type Trace struct {
	ID   [16]byte
	Span [8]byte
}

// Odd factors lose nothing: two messages of a run never share a trace, nor a span.
const (
	traceFactor = 0x9e3779b97f4a7c15
	spanFactor  = 0xbf58476d1ce4e5b9
)

// Trace returns that of the message with this id: the same for each publish, and another in the next run, also with the same seed.
// Samplers take the last half of a trace's id for chance, so the sequence is spread over it.
func (id UUID) Trace() (t Trace) {
	low := binary.BigEndian.Uint64(id[8:])
	copy(t.ID[:8], id[:8])
	binary.BigEndian.PutUint64(t.ID[8:], low*traceFactor)
	binary.BigEndian.PutUint64(t.Span[:], low*spanFactor)
	return t
}

// Parent returns the header "traceparent". sampled says whether the trace is recorded, by which services that follow it go.
func (t Trace) Parent(sampled bool) string {
	var room [len("00-") + 32 + len("-") + 16 + len("-01")]byte
	return string(t.AppendParent(room[:0], sampled))
}

// AppendParent appends what Parent returns.
func (t Trace) AppendParent(dst []byte, sampled bool) []byte {
	dst = hex.AppendEncode(append(dst, "00-"...), t.ID[:])
	dst = hex.AppendEncode(append(dst, '-'), t.Span[:])
	if !sampled {
		return append(dst, "-00"...)
	}
	return append(dst, "-01"...)
}
