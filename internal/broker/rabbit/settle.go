package rabbit

import (
	"fmt"
	"sync"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"spillway/internal/broker"
	"spillway/internal/broker/rabbit/frame"
	"spillway/internal/sys/defect"
)

// confirms is the state of a publisher's reading goroutine: the settlements of the current socket
// read that are not reported yet, and the basic.returns whose confirms have not arrived. The broker
// sends the basic.return of an unroutable message before its ack (RabbitMQ 3.10 to 4.3). A
// basic.return carries no tag, so it is matched to its publish by identity.
type confirms struct {
	reportMu sync.Mutex // held while reporting: by the reading goroutine, and finally by publisher.end
	// batch is appended to under the publisher's mu until the session ends. It is reported and
	// emptied under reportMu.
	batch    []broker.Settlement
	returned map[identity][]string // reply texts of returned messages; allocated lazily; guarded by the publisher's mu
	returns  incoming              // owned by the reading goroutine

	ignoresReturns bool // see Driver
}

// handleFrame implements fastChannel.
func (p *publisher) handleFrame(f *frame.Frame) (bool, error) {
	switch f.Kind() {
	case frame.Ack:
		return true, p.handleConfirm(f, broker.Confirmed)
	case frame.Nack:
		return true, p.handleConfirm(f, broker.Nacked)
	}
	handled, err := p.confirms.returns.handleFrame(f)
	for _, d := range p.confirms.returns.takeBatch(time.Time{}) {
		p.recordReturn(d)
	}
	return handled, err
}

// handleConfirm settles the publishes that an ack or nack covers.
func (p *publisher) handleConfirm(f *frame.Frame, outcome broker.Outcome) error {
	tag, multiple, err := f.Confirm()
	if err != nil {
		return err
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.finished { // otherwise publisher.end has settled everything as Unknown
		p.pending.settle(tag, multiple, func(s slot) { p.addSettlement(s, outcome, "") })
	}
	return nil
}

// addSettlement appends a settlement to the batch. Returned takes precedence over any other
// outcome.
func (p *publisher) addSettlement(s slot, outcome broker.Outcome, reason string) {
	if replyText, ok := p.confirms.takeReturn(s.id); ok && !p.confirms.ignoresReturns && !defect.ReturnedIsConfirmed.IsOn() {
		outcome, reason = broker.Returned, replyText
	}
	p.confirms.batch = append(p.confirms.batch, broker.Settlement{Token: s.token, Outcome: outcome, Reason: reason})
}

func (p *publisher) recordReturn(d *broker.Delivery) {
	p.mu.Lock()
	defer p.mu.Unlock()
	c, id := &p.confirms, identity{d.Exchange, d.RoutingKey, d.MessageID, d.Headers.Seq}
	if c.returned == nil {
		c.returned = make(map[identity][]string)
	}
	c.returned[id] = append(c.returned[id], fmt.Sprintf("%d %s", c.returns.route.Code, c.returns.route.Text))
}

// takeReturn removes the recorded return of one publish, if any, and returns its reason.
func (c *confirms) takeReturn(id identity) (reason string, ok bool) {
	if len(c.returned) == 0 {
		return "", false
	}
	reasons := c.returned[id]
	switch len(reasons) {
	case 0:
		return "", false
	case 1:
		delete(c.returned, id)
	default:
		c.returned[id] = reasons[1:]
	}
	return reasons[0], true
}

// endOfRead implements fastChannel. It reports the settlements of one socket read.
func (p *publisher) endOfRead(readAt time.Time) {
	p.confirms.reportMu.Lock()
	defer p.confirms.reportMu.Unlock()
	p.report(readAt)
}

// report passes the batch of settlements to onSettled, after waking a Publish that waits for the
// window. reportMu must be held.
func (p *publisher) report(settledAt time.Time) {
	batch := p.confirms.batch
	if len(batch) == 0 {
		return
	}
	for i := range batch {
		batch[i].At = settledAt
	}
	p.space.Broadcast()
	p.onSettled(batch)
	clear(batch)
	p.confirms.batch = batch[:0]
}

// awaitEnd settles all remaining publishes when the channel closes. A confirm that is processed
// later finds the session ended and is ignored.
func (p *publisher) awaitEnd() {
	p.end(<-p.channelClosed)
	p.closeAfterChannel()
}

func (p *publisher) end(cause *amqp.Error) {
	p.confirms.reportMu.Lock()
	defer p.confirms.reportMu.Unlock()
	p.err = p.endError(cause)
	reason := "the connection was closed"
	if p.err != nil {
		reason = p.err.Error()
	}
	p.mu.Lock()
	p.finished = true
	p.pending.settleAll(func(s slot) { p.addSettlement(s, broker.Unknown, reason) })
	p.mu.Unlock()
	p.report(time.Now())
	p.space.Broadcast() // even if nothing was pending
	close(p.done)
}
