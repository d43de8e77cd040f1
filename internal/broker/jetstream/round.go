package jetstream

import (
	"fmt"
	"time"

	"spillway/internal/broker"
	"spillway/internal/sys/notify"
)

// round gathers the messages of one pull request, for a polled consumer.
type round struct {
	gate     broker.PollGate
	gathered []*broker.Delivery // owned by consumer.run
}

// requestsPending describes the immediate refusal of a request, when earlier requests want every available message.
const requestsPending = "Requests Pending"

// Poll implements broker.Consumer.
func (c *consumer) Poll() {
	c.round.gate.Open()
	notify.Send(c.wakeup)
}

// pullRound sends the request of a poll, unless one is pending. With both no_wait and expires, the server waits for a
// first message, and ends the request once no further one is available (NATS 2.15, processWaiting in consumer.go).
func (c *consumer) pullRound() {
	if !c.round.gate.IsOpen() || c.awaitsMessages() {
		return
	}
	if n := c.reserve(); n > 0 {
		request := fmt.Appendf(nil, `{"batch":%d,"no_wait":true,"expires":%d}`, n, broker.PullExpiry)
		_ = c.conn.PublishRequest(c.pullSubject, c.inbox, request) // run notices a failed connection
	}
}

// endRequest ends the request of a poll. If it brought nothing, the next one follows.
func (c *consumer) endRequest(description string) {
	c.unreserve(c.prefetch)
	if description == requestsPending {
		time.AfterFunc(broker.PullExpiry, func() { notify.Send(c.wakeup) })
		return
	}
	notify.Send(c.wakeup)
}

// gather adds deliveries to the round, and returns all of it once its request has ended.
func (c *consumer) gather(batch []*broker.Delivery) []*broker.Delivery {
	c.round.gathered = append(c.round.gathered, batch...)
	if c.awaitsMessages() {
		return nil
	}
	return c.round.take()
}

func (r *round) take() []*broker.Delivery {
	batch := r.gathered
	r.gathered = nil
	r.gate.Pass(batch)
	return batch
}
