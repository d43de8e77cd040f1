package wiretap

import (
	"fmt"
	"strings"

	"spillway/internal/broker/rabbit/frame"
	"spillway/internal/envelope"
)

// noMethod is the zero method id. In the broker's close, Method.Failed is the request that caused it, or noMethod.
const noMethod frame.MethodID = 0

// isRefusal reports whether the broker's close refuses a login, or a request that the service needs
// for its work. That leaves out a forced close, a malformed frame, an unknown delivery tag, and a
// failed delete or purge, which clients try without knowing whether it can succeed.
func isRefusal(m *frame.Method) bool {
	switch m.Failed {
	case noMethod: // as for a refused login
		return m.Code == frame.AccessRefused
	case frame.ConnectionOpen, frame.ExchangeDeclare, frame.ExchangeBind, frame.QueueDeclare, frame.QueueBind,
		frame.BasicQos, frame.BasicConsume, frame.BasicGet, frame.BasicPublish:
		// The codes 501 to 505 mean a malformed frame, but RabbitMQ also uses 503 to refuse an unknown exchange type.
		isMalformed := frame.FrameError <= m.Code && m.Code <= frame.UnexpectedFrame && m.Code != frame.CommandInvalid
		return !isMalformed
	default:
		return false
	}
}

// noteRefusal reports the broker's close of a channel, or of the connection (channel 0), if it is a
// refusal.
func (s *session) noteRefusal(channel uint16, m *frame.Method) {
	if isRefusal(m) {
		text := strings.Clone(m.Text)
		if !s.connected { // the connection itself was refused
			s.tracker.turnedAway.Store(true)
		}
		s.tracker.refusal.CompareAndSwap(nil, &text) // keeps the first reason
		s.emit(&Event{Kind: Refused, Channel: channel, Seq: envelope.NoSeq, Code: m.Code, Text: text})
	}
}

// minFrameMax is the lowest frame_max that RabbitMQ accepts since 4.1.0 (see its release notes).
const minFrameMax = 8192

// SmallFramePrefix starts the text of a refusal for a frame_max below minFrameMax. Callers recognise that refusal
// by it, since the text already includes the fix.
const SmallFramePrefix = "frame_max "

// checkFrameMax reports a refusal if the service's frame_max is too small for the broker. RabbitMQ then closes the
// socket without giving a reason, so this makes up the close method that would explain it.
func (s *session) checkFrameMax(bytes int) {
	isTooSmall := bytes > 0 && bytes < minFrameMax // 0 means no limit
	if s.noSmallFrames && isTooSmall {
		s.noteRefusal(0, &frame.Method{Failed: frame.ConnectionOpen, Code: frame.NotAllowed, Text: SmallFramePrefix + fmt.Sprintf(
			"%d is below the %d that RabbitMQ needs since 4.1: raise it, or upgrade the client (amqplib to 0.10.7)", bytes, minFrameMax)})
	}
}

// failed handles the broker's close of the channel.
func (c *channel) failed(m *frame.Method) {
	text := strings.Clone(m.Text)
	isConsumerTimeout := m.Code == frame.PreconditionFailed && m.Failed == noMethod // rabbit_channel.erl, 3.13 and 4.3
	switch {
	case isConsumerTimeout:
		c.revoke(allQueues, text)
	case !c.answersProbe(m):
		c.session.noteRefusal(c.number, m)
	}
	closed := &Event{Kind: ChannelFailed, Seq: envelope.NoSeq, Text: text, Unsettled: c.unacked.live > 0}
	if m.Failed == frame.BasicAck || m.Failed == frame.BasicNack || m.Failed == frame.BasicReject {
		closed.Code = m.Code // a code tells the observers that the service has settled a delivery wrongly
	}
	c.emit(closed)
	c.end()
}

// noteProbe records whether a request is a probe: one that a sound client expects may fail, so that its failure is no
// refusal. A passive declare asks whether something exists, and standby instances wait for their turn with an
// exclusive consume.
func (c *channel) noteProbe(m *frame.Method) {
	switch {
	case m.Passive || m.Exclusive:
		c.probe = m.ID
	case m.ID == c.probe: // the same method again, but this time it must succeed
		c.probe = noMethod
	}
}

// answersProbe reports whether a close is the failure that the last probe expects.
func (c *channel) answersProbe(m *frame.Method) bool {
	if c.probe == noMethod || m.Failed != c.probe {
		return false
	}
	if c.probe == frame.BasicConsume { // a standby instance expects the queue to be taken, but not to be missing
		return m.Code == frame.AccessRefused
	}
	return true
}

// Special arguments of revoke.
const (
	allQueues = ""
	noReason  = ""
)

// revoke reports the unacked deliveries from a queue as Revoked: the broker has stopped their consumer.
func (c *channel) revoke(queue, reason string) {
	for _, e := range c.unacked.all() {
		d := e.value
		isFromQueue := queue == allQueues || d.queue == queue
		if isFromQueue && !e.removed {
			c.emit(&Event{Kind: Revoked, Seq: d.seq, Queue: d.queue, DeliveredAt: d.at, Text: reason})
		}
	}
}
