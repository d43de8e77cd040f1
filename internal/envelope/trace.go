package envelope

import (
	"encoding/binary"
	"encoding/hex"
)

// Trace is the W3C Trace Context (level 1) of a message: its trace id and its root span.
type Trace struct {
	ID   [16]byte
	Span [8]byte
}

// Factors that turn a message id into its trace and span ids. Multiplying by an odd number modulo
// 2^64 is a bijection, so two messages of a run never share a trace or span id.
const (
	traceFactor = 0x9e3779b97f4a7c15
	spanFactor  = 0xbf58476d1ce4e5b9
)

// Trace returns the trace context of the message with this id. It is the same for every publish and
// differs between runs, even with the same seed. A message id ends in the message's sequence number.
// Samplers expect the second half of a trace id to be random, so Trace scrambles that half.
func (id UUID) Trace() (t Trace) {
	low := binary.BigEndian.Uint64(id[8:])
	copy(t.ID[:8], id[:8])
	binary.BigEndian.PutUint64(t.ID[8:], low*traceFactor)
	binary.BigEndian.PutUint64(t.Span[:], low*spanFactor)
	return t
}

// Parent returns the traceparent header. sampled tells downstream services whether the trace is
// recorded.
func (t Trace) Parent(sampled bool) string {
	var buf [len("00-") + 32 + len("-") + 16 + len("-01")]byte
	return string(t.AppendParent(buf[:0], sampled))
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
