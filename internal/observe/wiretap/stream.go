package wiretap

import (
	"errors"
	"strings"

	"spillway/internal/broker/rabbit/frame"
)

// protocolHeaderSize is the number of bytes that a client sends before its first frame.
const protocolHeaderSize = 8

var (
	errTLS      = errors.New("the service uses TLS")
	errVersion  = errors.New("the service uses an AMQP version other than 0-9-1")
	errProtocol = errors.New("the service uses a protocol other than AMQP")
)

// stream splits the bytes of one direction into frames.
type stream struct {
	needsHeader bool   // the protocol header is not complete yet
	partial     []byte // the start of a frame, or of the protocol header, from earlier reads
}

// next consumes bytes of chunk up to the end of the next frame. If complete is true, f is that
// frame, and is valid until the next call.
func (s *stream) next(chunk []byte, f *frame.Frame) (used int, complete bool, err error) {
	if s.needsHeader {
		used, err = s.readHeader(chunk)
		return used, false, err
	}
	if len(s.partial) == 0 {
		complete, err = split(f, chunk)
		if complete {
			return f.Size, true, nil
		}
		s.partial = append(s.partial, chunk...)
		return len(chunk), false, err
	}
	for {
		complete, err = split(f, s.partial)
		if complete {
			s.partial = s.partial[:0]
		}
		if complete || err != nil || used == len(chunk) {
			return used, complete, err
		}
		used += s.fill(max(f.Size, frame.Overhead), chunk[used:])
	}
}

// fill appends to partial until it has size bytes, and returns the number appended.
func (s *stream) fill(size int, chunk []byte) int {
	n := min(size-len(s.partial), len(chunk))
	s.partial = append(s.partial, chunk[:n]...)
	return n
}

func split(f *frame.Frame, b []byte) (complete bool, err error) {
	complete, err = f.Split(b)
	if f.Size > maxFrame {
		return false, errFrameSize
	}
	return complete, err
}

func (s *stream) readHeader(chunk []byte) (used int, err error) {
	used = s.fill(protocolHeaderSize, chunk)
	if len(s.partial) < protocolHeaderSize {
		return used, nil
	}
	header := string(s.partial)
	s.needsHeader = false
	s.partial = s.partial[:0]
	switch {
	case header == "AMQP\x00\x00\x09\x01", header == "AMQP\x01\x01\x00\x09": // RabbitMQ speaks 0-9-1 with clients that announce 0-9
		return used, nil
	case strings.HasPrefix(header, "AMQP"):
		return used, errVersion
	case strings.HasPrefix(header, "\x16\x03"): // a handshake record, RFC 8446 section 5.1
		return used, errTLS
	default:
		return used, errProtocol
	}
}
