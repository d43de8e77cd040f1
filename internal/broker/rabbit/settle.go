package rabbit

import (
	"fmt"
	"sync"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"spillway/internal/broker"
	"spillway/internal/broker/rabbit/frame"
)

// answers is what the reading goroutine of a publisher knows: the answers of the present read that are not reported yet, and
// the returns whose confirms are still to come. A return precedes its own ack on the connection (RabbitMQ 3.10 to 4.3), and
// is matched to its publish by what it says of itself, since it carries no tag.
type answers struct {
	turn sync.Mutex // held by whoever reports: the reading goroutine, and at last the one that ends the epoch
	// batch grows under the publisher's mu until the epoch is over, and is reported and emptied under turn.
	batch    []broker.Settlement
	returned map[identity][]string // reasons; nil until there is one; guarded by the publisher's mu
	returns  incoming              // of the reading goroutine
}

// take implements fastChannel.
func (p *publisher) take(f *frame.Frame) (bool, error) {
	switch f.Kind() {
	case frame.Ack:
		return true, p.answer(f, broker.Confirmed)
	case frame.Nack:
		return true, p.answer(f, broker.Nacked)
	}
	taken, err := p.answers.returns.take(f)
	for _, d := range p.answers.returns.batch(time.Time{}) {
		p.noteReturn(d)
	}
	return taken, err
}

// answer notes what an ack or a nack settles.
func (p *publisher) answer(f *frame.Frame, outcome broker.Outcome) error {
	tag, multiple, err := f.Answer()
	if err != nil {
		return err
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.over { // else end has settled everything as unknown
		p.pending.answer(tag, multiple, func(s slot) { p.note(s, outcome, "") })
	}
	return nil
}

// note adds a settlement to the batch. Returned wins over any other answer.
func (p *publisher) note(s slot, outcome broker.Outcome, reason string) {
	if why, ok := p.answers.takeReturn(s.id); ok {
		outcome, reason = broker.Returned, why
	}
	p.answers.batch = append(p.answers.batch, broker.Settlement{Token: s.token, Outcome: outcome, Reason: reason})
}

func (p *publisher) noteReturn(d *broker.Delivery) {
	p.mu.Lock()
	defer p.mu.Unlock()
	a, id := &p.answers, identity{d.Exchange, d.RoutingKey, d.MessageID, d.Headers.Seq}
	if a.returned == nil {
		a.returned = make(map[identity][]string)
	}
	a.returned[id] = append(a.returned[id], fmt.Sprintf("%d %s", a.returns.route.Code, a.returns.route.Text))
}

// takeReturn looks up the return of one publish.
func (a *answers) takeReturn(id identity) (reason string, ok bool) {
	if len(a.returned) == 0 {
		return "", false
	}
	reasons := a.returned[id]
	switch len(reasons) {
	case 0:
		return "", false
	case 1:
		delete(a.returned, id)
	default:
		a.returned[id] = reasons[1:]
	}
	return reasons[0], true
}

// read implements fastChannel: it reports what one read of the socket answered.
func (p *publisher) read(at time.Time) {
	p.answers.turn.Lock()
	defer p.answers.turn.Unlock()
	p.report(at)
}

// report wakes whoever waits for a place in the window, and then tells the caller; turn is held.
func (p *publisher) report(at time.Time) {
	batch := p.answers.batch
	if len(batch) == 0 {
		return
	}
	for i := range batch {
		batch[i].At = at
	}
	p.room.Broadcast()
	p.settled(batch)
	clear(batch)
	p.answers.batch = batch[:0]
}

// awaitEnd settles everything that is left when the channel has gone. What was read of it has been taken by then, or finds
// the epoch over.
func (p *publisher) awaitEnd() {
	p.end(<-p.closes)
	p.closeAfterChannel()
}

func (p *publisher) end(cause *amqp.Error) {
	p.answers.turn.Lock()
	defer p.answers.turn.Unlock()
	p.err = p.endError(cause)
	lost := "the connection was closed"
	if p.err != nil {
		lost = p.err.Error()
	}
	p.mu.Lock()
	p.over = true
	p.pending.rest(func(s slot) { p.note(s, broker.Unknown, lost) })
	p.mu.Unlock()
	p.report(time.Now())
	p.room.Broadcast() // also when nothing was pending
	close(p.done)
}
