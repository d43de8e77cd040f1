// Package frame encodes and decodes the few AMQP 0-9-1 frames that a busy connection carries by the
// thousand: basic.publish, basic.deliver, basic.return, basic.ack, basic.nack and basic.reject,
// with their content. The client library handles everything else (login, channels, declarations,
// heartbeats, closing); Method decodes as much of that as the AMQP proxy in package wiretap needs.
//
// The package does no I/O. Its decoders accept untrusted input, never panic, and are fuzzed.
// Layouts and numbers follow the AMQP 0-9-1 specification, sections 2.3.5 and 4.2, and RabbitMQ's
// list of field types (rabbitmq.com/amqp-0-9-1-errata, section 3).
package frame

import (
	"encoding/binary"
	"errors"
	"fmt"
)

// Frame types.
const (
	TypeMethod    = 1
	TypeHeader    = 2
	TypeBody      = 3
	TypeHeartbeat = 8
)

// Sizes on the wire, in bytes.
const (
	headSize = 7 // type, channel, payload size
	// Overhead is what a frame adds to its payload: the head, and the end octet.
	Overhead = headSize + 1
)

const (
	endOctet   = 0xCE
	classBasic = 60
)

// Methods of the class basic.
const (
	methodPublish  = 40
	methodReturn   = 50
	methodDeliver  = 60
	methodGet      = 70
	methodGetOk    = 71
	methodGetEmpty = 72
	methodAck      = 80
	methodReject   = 90
	methodNack     = 120
)

// Class and method numbers of channel.open; see OpensChannel.
const (
	classChannel = 20
	methodOpen   = 10
)

// ErrMalformed is wrapped by every error of this package: the bytes violate the specification.
var ErrMalformed = errors.New("malformed AMQP frame")

func malformed(what string) error { return fmt.Errorf("%w: %s", ErrMalformed, what) }

// Frame is one frame. Payload points into the bytes that it was split from.
type Frame struct {
	Type    byte
	Channel uint16
	Payload []byte
	Size    int // total size on the wire, including head and end octet
}

// Split returns the first frame of b. If b does not hold all of it, complete is false and Size is
// the number of bytes needed, or 0 if that is not known yet.
func Split(b []byte) (f Frame, complete bool, err error) {
	complete, err = f.Split(b)
	return f, complete, err
}

// Split parses the first frame of b into f. It avoids the copy that the function Split makes.
func (f *Frame) Split(b []byte) (complete bool, err error) {
	*f = Frame{}
	if len(b) < headSize {
		return false, nil
	}
	size := binary.BigEndian.Uint32(b[3:])
	if size > maxPayload {
		return false, malformed(fmt.Sprintf("payload of %d bytes is too large", size))
	}
	f.Type, f.Channel, f.Size = b[0], binary.BigEndian.Uint16(b[1:]), int(size)+Overhead
	if len(b) < f.Size {
		return false, nil
	}
	if b[f.Size-1] != endOctet {
		return false, malformed("missing frame-end octet")
	}
	f.Payload = b[headSize : f.Size-1]
	return true, nil
}

// maxPayload is the largest payload that Split waits for. It is far above any negotiated frame size
// (RabbitMQ's default is 128 KiB), and far below the sizes that a desynchronised stream would
// yield.
const maxPayload = 16 << 20

// OpensChannel reports whether the frame is a channel.open.
func (f *Frame) OpensChannel() bool {
	return f.Type == TypeMethod && len(f.Payload) >= 4 && binary.BigEndian.Uint32(f.Payload) == classChannel<<16|methodOpen
}

// beginFrame appends a frame head with a placeholder for the size, and returns the frame's offset.
func beginFrame(dst []byte, kind byte, channel uint16) (out []byte, start int) {
	start = len(dst)
	return append(dst, kind, byte(channel>>8), byte(channel), 0, 0, 0, 0), start
}

// endFrame appends the end octet and fills the size in.
func endFrame(dst []byte, start int) []byte {
	binary.BigEndian.PutUint32(dst[start+3:], uint32(len(dst)-start-headSize))
	return append(dst, endOctet)
}

func appendMethod(dst []byte, method uint16) []byte {
	dst = binary.BigEndian.AppendUint16(dst, classBasic)
	return binary.BigEndian.AppendUint16(dst, method)
}

// maxShort is the maximum length of a short string, in bytes.
const maxShort = 255

// appendShort appends a short string, truncated to maxShort bytes.
func appendShort(dst []byte, s string) []byte {
	if len(s) > maxShort {
		s = s[:maxShort]
	}
	dst = append(dst, byte(len(s)))
	return append(dst, s...)
}
