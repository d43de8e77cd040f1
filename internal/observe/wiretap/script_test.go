package wiretap

import (
	"bytes"
	"encoding/binary"
	"slices"
	"testing"
	"time"

	"spillway/internal/broker/rabbit/frame"
	"spillway/internal/envelope"
)

// send is bytes from one side.
type send struct {
	from direction
	data []byte
}

// script is the traffic of one connection.
type script []send

func service(frames ...[]byte) script { return script{{fromService, slices.Concat(frames...)}} }
func broker(frames ...[]byte) script  { return script{{fromBroker, slices.Concat(frames...)}} }
func join(parts ...script) script     { return slices.Concat(parts...) }

func rawFrame(kind byte, channel uint16, payload []byte) []byte {
	b := binary.BigEndian.AppendUint16([]byte{kind}, channel)
	return append(append(binary.BigEndian.AppendUint32(b, uint32(len(payload))), payload...), 0xCE)
}

// ch builds the frames of a channel.
type ch uint16

const ch0, ch1, ch2 ch = 0, 1, 2

// method encodes a string as a short string, an int as an octet of flags, and other numbers by
// their size.
func (c ch) method(id frame.MethodID, arguments ...any) []byte {
	payload := binary.BigEndian.AppendUint32(nil, uint32(id))
	for _, argument := range arguments {
		switch v := argument.(type) {
		case string:
			payload = append(append(payload, byte(len(v))), v...)
		case int:
			payload = append(payload, byte(v))
		default:
			payload, _ = binary.Append(payload, binary.BigEndian, v)
		}
	}
	return rawFrame(frame.TypeMethod, uint16(c), payload)
}

// content returns the header and body frames of a message, with up to 4,088 bytes in each.
func (c ch) content(p *frame.Publish) []byte {
	frames := frame.AppendPublish(nil, uint16(c), 4096, p)
	method, _, _ := frame.Split(frames)
	return frames[method.Size:]
}

// message returns the content of one of the run's messages, or a foreign one for NoSeq.
func (c ch) message(seq int64) []byte {
	id := "foreign"
	if seq != envelope.NoSeq {
		id = idOf(seq)
	}
	return c.content(&frame.Publish{MessageID: id, Body: []byte(`{"sku":"a"}`)})
}

const reserved, noTable = uint16(0), uint32(0)

func (c ch) open() []byte { return c.method(frame.ChannelOpen, "") }
func (c ch) consume(queue, tag string, flags int) []byte {
	return c.method(frame.BasicConsume, reserved, queue, tag, flags, noTable)
}

func (c ch) deliverMethod(consumer string, tag uint64) []byte {
	return c.method(frame.BasicDeliver, consumer, tag, 0, "x", "key")
}

func (c ch) deliver(tag uint64, seq int64) []byte {
	return append(c.deliverMethod("c", tag), c.message(seq)...)
}

func (c ch) publish(seq int64, flags int) []byte {
	return append(c.method(frame.BasicPublish, reserved, "x", "retry", flags), c.message(seq)...)
}
func (c ch) ack(tag uint64, flags int) []byte { return c.method(frame.BasicAck, tag, flags) }
func (c ch) qos(n uint16, flags int) []byte   { return c.method(frame.BasicQos, uint32(0), n, flags) }
func (c ch) close(reason string) []byte {
	return c.fail(406, reason, frame.BasicAck)
}

func (c ch) fail(code uint16, reason string, failed frame.MethodID) []byte {
	if c == ch0 {
		return c.method(frame.ConnectionClose, code, reason, uint32(failed))
	}
	return c.method(frame.ChannelClose, code, reason, uint32(failed))
}

// Flags of the methods above.
const multiple, mandatory, global, noAck, consumeNoWait = 1, 1, 1, 2, 8

var (
	protocolHeader = []byte("AMQP\x00\x00\x09\x01")
	heartbeat      = rawFrame(frame.TypeHeartbeat, 0, nil)
	// opened has channel 1, and consuming also the consumer "c" of the queue "q" on it.
	opened    = join(service(protocolHeader), broker(ch0.method(frame.ConnectionOpenOk, "")), service(ch1.open()))
	consuming = join(opened, service(ch1.consume("q", "c", 0)), broker(ch1.method(frame.BasicConsumeOk, "c")))
)

// offline is a session without sockets, on a frozen clock.
type offline struct {
	*session
	recorder
}

func newOffline(place envelope.IDPlace) *offline {
	o := &offline{session: newSession(newTracker(testRun, place), 1)}
	o.tracker.now = func() time.Time { return time.Unix(1, 0) }
	o.tracker.attach(&o.recorder)
	return o
}

// play passes a script to a session, in reads of the sizes that size returns; nil means unsplit. It
// overwrites each read afterwards, as the proxy does.
func play(tb testing.TB, s *session, traffic script, size func() int) {
	tb.Helper()
	for _, one := range traffic {
		for rest := one.data; len(rest) > 0; {
			n := len(rest)
			if size != nil {
				n = min(n, size())
			}
			read := slices.Clone(rest[:n])
			if forward, dropped := s.observe(one.from, read); dropped || !bytes.Equal(read[:forward], rest[:n]) {
				tb.Fatalf("forwarded %q of %q", read[:forward], rest[:n])
			}
			clear(read)
			rest = rest[n:]
		}
	}
}

// expectEmpty ends the session, and checks that it leaves no state behind.
func expectEmpty(tb testing.TB, s *session) {
	tb.Helper()
	s.closed(fromBroker)
	if t := s.tracker; t.memory != 0 || len(t.held) != 0 || len(t.unacked.snapshot()) != 0 {
		tb.Errorf("left after the connection: %d bytes, %d held messages, unacked %v", t.memory, len(t.held), t.unacked.snapshot())
	}
}
