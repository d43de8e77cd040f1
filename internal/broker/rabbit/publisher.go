package rabbit

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"spillway/internal/broker"
	"spillway/internal/broker/rabbit/frame"
	"spillway/internal/envelope"
)

// publisher is a broker.Publisher for the lifetime of one connection. Its channel uses the
// fastConn's fast path: Publish writes the frames and records the publish as pending, and the
// goroutine that reads the fastConn matches the confirms (see settle.go). The client library opens
// the channel, keeps the connection alive and reports when it ends.
type publisher struct {
	session
	frameMax  int // negotiated maximum frame size, in bytes
	window    int
	onSettled func([]broker.Settlement)
	buffering bool // messages stay buffered until Flush; set before the first publish

	// Owned by the publishing goroutine.
	scratch []byte
	out     frame.Publish
	headers envelope.Headers

	mu       sync.Mutex
	space    sync.Cond // signalled when the window has space or the session ends
	pending  pending   // guarded by mu
	finished bool      // the session has ended, so nothing more is added to pending; guarded by mu

	confirms confirms
}

// OpenPublisher implements broker.Driver.
func (d *Driver) OpenPublisher(ctx context.Context, name string, window int, settled func([]broker.Settlement), flow broker.Flow) (broker.Publisher, error) {
	if err := broker.CheckWindow(window); err != nil {
		return nil, err
	}
	c, err := d.dial(ctx, name)
	if err != nil {
		return nil, err
	}
	stop := context.AfterFunc(ctx, c.abort)
	p, err := newPublisher(c, window, settled, d.ignoresReturns)
	if err != nil || !stop() {
		c.abort()
		return nil, channelError("open a channel with confirms", errors.Join(err, context.Cause(ctx)))
	}
	blocks := c.NotifyBlocked(make(chan amqp.Blocking, 1))
	go watchFlow(blocks, flow)
	go p.awaitEnd()
	return p, nil
}

func newPublisher(c *connection, window int, settled func([]broker.Settlement), ignoresReturns bool) (*publisher, error) {
	channel, err := c.Channel()
	if err != nil {
		return nil, err
	}
	if err := channel.Confirm(false); err != nil {
		return nil, err
	}
	p := &publisher{
		session:   session{conn: c, channelClosed: channel.NotifyClose(make(chan *amqp.Error, 1)), done: make(chan struct{})},
		frameMax:  c.Config.FrameSize,
		window:    window,
		onSettled: settled,
		confirms:  confirms{ignoresReturns: ignoresReturns},
	}
	p.space.L = &p.mu
	p.out.Headers = func(f *frame.Fields) { p.headers.Write(f) }
	p.channelNumber = c.socket.setFastChannel(p)
	return p, nil
}

// watchFlow reports connection.blocked and connection.unblocked until the connection ends. If it
// ends while blocked, that is reported as unblocked.
func watchFlow(blocks <-chan amqp.Blocking, flow broker.Flow) {
	blocked := false
	for b := range blocks {
		blocked = b.Active
		if flow != nil {
			flow.Blocked(b.Active, b.Reason, time.Now())
		}
	}
	if blocked && flow != nil {
		flow.Blocked(false, "the connection ended", time.Now())
	}
}

// Publish implements broker.Publisher. It also blocks while the window is full, which never happens
// to a caller that limits its own in-flight messages.
func (p *publisher) Publish(ctx context.Context, token uint64, m *broker.Message) error {
	p.encode(m)
	if !p.add(ctx, token, m) { // before the write, since the confirm may arrive before the write returns
		return fmt.Errorf("publish: %w", broker.ErrClosed)
	}
	if err := p.conn.socket.send(ctx, p.scratch, p.buffering); err != nil {
		p.conn.socket.abort() // a tag was used for an unsent message, so our tags no longer match the broker's
		if p.withdraw(token) {
			return fmt.Errorf("publish to exchange %q: %w: %w", m.Exchange, broker.ErrClosed, err)
		}
		// The session ended and settled the publish as Unknown. Returning an error would report it
		// twice.
	}
	return nil
}

// EnableBuffering implements broker.BufferedPublisher.
func (p *publisher) EnableBuffering() { p.buffering = true }

// Flush implements broker.BufferedPublisher.
func (p *publisher) Flush() { p.conn.socket.writeHeld() }

// Idle implements broker.BufferedPublisher.
func (p *publisher) Idle() bool { return p.conn.socket.idle() }

// encode writes the frames of a message to scratch.
func (p *publisher) encode(m *broker.Message) {
	p.headers = m.Headers
	fillPublish(&p.out, m)
	p.scratch = frame.AppendPublish(p.scratch[:0], p.channelNumber, p.frameMax, &p.out)
}

// fillPublish copies a message into out. It sets every field except Headers.
func fillPublish(out *frame.Publish, m *broker.Message) {
	out.Exchange, out.RoutingKey, out.ContentType, out.CorrelationID = m.Exchange, m.RoutingKey, m.ContentType, m.CorrelationID
	out.MessageID, out.Type, out.Timestamp, out.Expiration, out.Body = m.MessageID, m.Type, m.Timestamp, m.Expiration, m.Body
	out.Baggage, out.Raw = frame.Baggage{}, ""
	switch {
	case m.Verbatim:
		out.Raw = verbatimHeader(m)
	case m.Extras != nil:
		out.Baggage = baggageOf(m.Extras)
	case m.Baggage != "":
		out.Baggage, _ = frame.BaggageOf(m.Baggage, envelope.IsReserved) // cannot fail: it was parsed when the original was delivered
	}
	if m.Priority.IsSet {
		out.Baggage.Priority = m.Priority.Level
		out.Baggage.HasPriority = true
	}
}

// baggageOf encodes the extra properties and headers of a user-defined message.
func baggageOf(extras *broker.Own) frame.Baggage {
	var fields frame.Fields
	for i := range extras.Headers {
		if h := &extras.Headers[i]; h.Data == nil {
			fields.Text(h.Key, h.Value)
		} else {
			fields.Value(h.Key, h.Data)
		}
	}
	return frame.Baggage{
		ContentEncoding: extras.ContentEncoding, ReplyTo: extras.ReplyTo, AppID: extras.AppID,
		Priority: extras.Priority, HasPriority: extras.HasPriority || extras.Priority > 0, Fields: fields.String(),
	}
}

// add records a publish, waiting for space in the window. It returns false if the session has
// ended.
func (p *publisher) add(ctx context.Context, token uint64, m *broker.Message) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.pending.unconfirmed >= p.window {
		p.awaitWindow(ctx)
	}
	if p.finished {
		return false
	}
	p.pending.add(slot{token: token, id: identity{m.Exchange, m.RoutingKey, m.MessageID, m.Headers.Seq}})
	return true
}

// awaitWindow waits for space in the window. mu must be held.
func (p *publisher) awaitWindow(ctx context.Context) {
	defer context.AfterFunc(ctx, p.Abort)()
	p.Flush() // otherwise buffered messages would never be confirmed, and the window would stay full
	for !p.finished && p.pending.unconfirmed >= p.window {
		p.space.Wait()
	}
}

// withdraw removes the most recent publish and reports whether it did. It does not if the session
// has ended and settled that publish.
func (p *publisher) withdraw(token uint64) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return !p.finished && p.pending.dropLast(token)
}
