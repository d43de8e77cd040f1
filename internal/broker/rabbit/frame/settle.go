package frame

import "encoding/binary"

// Flag bits of ack and nack.
const (
	flagMultiple    = 1 // in basic.ack and basic.nack
	flagNackRequeue = 2 // in basic.nack, where bit 0 is multiple
)

// AppendAck appends a basic.ack.
func AppendAck(dst []byte, channel uint16, tag uint64, multiple bool) []byte {
	return appendSettle(dst, channel, methodAck, tag, firstBit(multiple))
}

// AppendReject appends a basic.reject.
func AppendReject(dst []byte, channel uint16, tag uint64, requeue bool) []byte {
	return appendSettle(dst, channel, methodReject, tag, firstBit(requeue))
}

// AppendNack appends a basic.nack with requeue set.
func AppendNack(dst []byte, channel uint16, tag uint64, multiple bool) []byte {
	return appendSettle(dst, channel, methodNack, tag, flagNackRequeue|firstBit(multiple))
}

// AppendGet appends a basic.get.
func AppendGet(dst []byte, channel uint16, queue string, noAck bool) []byte {
	dst, start := beginFrame(dst, TypeMethod, channel)
	dst = appendMethod(dst, methodGet)
	dst = appendShort(append(dst, 0, 0), queue) // after a reserved field
	return endFrame(append(dst, firstBit(noAck)), start)
}

func appendSettle(dst []byte, channel, method uint16, tag uint64, flags byte) []byte {
	dst, start := beginFrame(dst, TypeMethod, channel)
	dst = appendMethod(dst, method)
	dst = binary.BigEndian.AppendUint64(dst, tag)
	return endFrame(append(dst, flags), start)
}

// firstBit encodes the first flag of a method.
func firstBit(set bool) byte {
	if set {
		return 1
	}
	return 0
}

// Kind is the method number of a frame of the class basic.
type Kind uint16

// Kinds that package rabbit handles itself, on its fast path. The client library handles all
// others.
const (
	Ack      Kind = methodAck
	Nack     Kind = methodNack
	Return   Kind = methodReturn
	Deliver  Kind = methodDeliver
	GetOk    Kind = methodGetOk
	GetEmpty Kind = methodGetEmpty
)

// Kind returns the frame's method, or 0 if it is not a method of the class basic.
func (f *Frame) Kind() Kind {
	if f.Type != TypeMethod || len(f.Payload) < 4 || binary.BigEndian.Uint16(f.Payload) != classBasic {
		return 0
	}
	return Kind(binary.BigEndian.Uint16(f.Payload[2:]))
}

// Confirm parses an Ack or Nack frame.
func (f *Frame) Confirm() (tag uint64, multiple bool, err error) {
	if len(f.Payload) < 4+8+1 {
		return 0, false, malformed("truncated ack or nack")
	}
	return binary.BigEndian.Uint64(f.Payload[4:]), f.Payload[12]&flagMultiple != 0, nil
}
