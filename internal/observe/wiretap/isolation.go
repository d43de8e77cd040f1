package wiretap

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"time"

	"spillway/internal/broker/rabbit/frame"
	"spillway/internal/envelope"
)

// This file keeps the service in Config.Vhost.

var errOtherVhost = errors.New("the connection opens another virtual host")

// checkOpen refuses a connection.open for another virtual host, which the broker then never sees.
func (s *session) checkOpen(vhost string) error {
	if s.tracker.vhost == "" || vhost == s.tracker.vhost {
		return nil
	}
	text := s.refuse(fmt.Sprintf("virtual host %q", vhost))
	s.farewell = frame.AppendConnectionClose(nil, frame.NotAllowed, text, frame.ConnectionOpen)
	return errOtherVhost
}

func (s *session) refuse(opened string) (text string) {
	text = fmt.Sprintf("NOT_ALLOWED - spillway refuses %s on a shared broker, where the run has virtual host %q", opened, s.tracker.vhost)
	s.tracker.left.CompareAndSwap(nil, &opened)
	s.tracker.refusal.CompareAndSwap(nil, &text)
	s.tracker.emit(&Event{Kind: Refused, At: s.at, Connection: s.id, Seq: envelope.NoSeq, Code: frame.NotAllowed, Text: text})
	return text
}

// maxHandshake bounds the bytes that are kept of an AMQP 1.0 connection until its open frame. It allows
// for a token as the password.
const maxHandshake = 128 << 10

// leavesByAMQP10 reports whether the service's bytes complete an AMQP 1.0 open frame for another virtual
// host. RabbitMQ takes that from a hostname of the form "vhost:NAME", and else uses its default.
func (s *session) leavesByAMQP10(chunk []byte) bool {
	if s.tracker.vhost == "" || s.handshakeSeen {
		return false
	}
	s.handshake = append(s.handshake, chunk...)
	open, complete := openFrame(s.handshake)
	s.handshakeSeen = complete || len(s.handshake) > maxHandshake
	if s.handshakeSeen {
		s.handshake = nil
	}
	if open == nil || bytes.Contains(open, []byte("vhost:"+s.tracker.vhost)) {
		return false
	}
	s.refuse("an AMQP 1.0 connection without the hostname vhost:" + s.tracker.vhost)
	return true
}

// openFrame returns the first frame that a client sends outside the SASL layer (AMQP 1.0, sections 2.2,
// 2.3 and 5.3). complete is false while more bytes are needed. For another protocol, it returns nil and true.
func openFrame(b []byte) (open []byte, complete bool) {
	const headSize, typeOffset, typeAMQP = 8, 5, 0
	for first := true; len(b) >= headSize; first = false {
		size := uint64(binary.BigEndian.Uint32(b))
		switch head := string(b[:headSize]); {
		case strings.HasPrefix(head, "AMQP") && strings.HasSuffix(head, "\x01\x00\x00"):
			size = headSize // skip the protocol header of AMQP 1.0, or of its SASL layer
		case first, size < headSize:
			return nil, true
		case size > uint64(len(b)):
			return nil, false
		case b[typeOffset] == typeAMQP && size > headSize:
			return b[:size], true
		}
		b = b[size:]
	}
	return nil, false
}

// sendFarewell gives the service the reason for a refusal. It waits for the response, since a close with
// unread bytes is a reset, which could discard the reason.
func sendFarewell(service *net.TCPConn, farewell []byte) {
	_ = service.SetDeadline(time.Now().Add(flushTimeout))
	_, _ = service.Write(farewell)
	_, _ = io.Copy(io.Discard, service)
}
