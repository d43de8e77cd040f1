package wiretap

import (
	"fmt"
	"strings"

	"spillway/internal/broker/rabbit/frame"
	"spillway/internal/envelope"
)

// isRefusal reports whether the broker's close refuses a login, or a request that the service needs
// for its work. That leaves out a forced close, a malformed frame, an unknown delivery tag, and a
// failed delete or purge, which clients try without knowing whether it can succeed.
func isRefusal(m *frame.Method) bool {
	switch m.Failed {
	case 0: // a refused login names no method
		return m.Code == frame.AccessRefused
	case frame.ConnectionOpen, frame.ExchangeDeclare, frame.ExchangeBind, frame.QueueDeclare, frame.QueueBind,
		frame.BasicQos, frame.BasicConsume, frame.BasicGet, frame.BasicPublish:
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
		if !s.connected {
			s.tracker.turnedAway.Store(true)
		}
		s.tracker.refusal.CompareAndSwap(nil, &text)
		s.emit(&Event{Kind: Refused, Channel: channel, Seq: envelope.NoSeq, Code: m.Code, Text: text})
	}
}

// minFrameMax is the lowest frame_max that RabbitMQ accepts since 4.1.0 (see its release notes).
const minFrameMax = 8192

// SmallFramePrefix starts the text of a refusal for a frame_max below minFrameMax, which has its own fix.
const SmallFramePrefix = "frame_max "

// checkFrameMax records why the broker is about to close the socket without a reason.
func (s *session) checkFrameMax(bytes int) {
	if s.noSmallFrames && bytes > 0 && bytes < minFrameMax {
		s.noteRefusal(0, &frame.Method{Failed: frame.ConnectionOpen, Code: frame.NotAllowed, Text: SmallFramePrefix + fmt.Sprintf(
			"%d is below the %d that RabbitMQ needs since 4.1: raise it, or upgrade the client (amqplib to 0.10.7)", bytes, minFrameMax)})
	}
}

// failed handles the broker's close of the channel.
func (c *channel) failed(m *frame.Method) {
	text := strings.Clone(m.Text)
	switch {
	case m.Code == frame.PreconditionFailed && m.Failed == 0: // the consumer timeout (rabbit_channel.erl, 3.13 and 4.3)
		c.revoke("", text)
	case !c.answersProbe(m):
		c.session.noteRefusal(c.number, m)
	}
	closed := &Event{Kind: ChannelFailed, Seq: envelope.NoSeq, Text: text, Unsettled: c.unacked.live > 0}
	if m.Failed == frame.BasicAck || m.Failed == frame.BasicNack || m.Failed == frame.BasicReject {
		closed.Code = m.Code
	}
	c.emit(closed)
	c.end()
}

// noteProbe records whether a request is one that a sound client expects to fail: a passive declare
// asks whether something exists, and standby instances wait for their turn with an exclusive
// consume.
func (c *channel) noteProbe(m *frame.Method) {
	switch {
	case m.Passive || m.Exclusive:
		c.probe = m.ID
	case m.ID == c.probe:
		c.probe = 0
	}
}

// answersProbe reports whether a close is the failure that the last probe expects. An exclusive
// consumer does not expect its queue to be missing.
func (c *channel) answersProbe(m *frame.Method) bool {
	return c.probe != 0 && m.Failed == c.probe && (c.probe != frame.BasicConsume || m.Code == frame.AccessRefused)
}

// revoke reports the unacked deliveries from a queue, or from all if it is "", as Revoked.
func (c *channel) revoke(queue, reason string) {
	for _, e := range c.unacked.all() {
		if d := e.value; !e.removed && (queue == "" || d.queue == queue) {
			c.emit(&Event{Kind: Revoked, Seq: d.seq, Queue: d.queue, DeliveredAt: d.at, Text: reason})
		}
	}
}
