package jetstream

import (
	"fmt"
	"time"

	"spillway/internal/broker"
)

// round gathers the messages of one pull request, for a polled consumer.
type round struct {
	gate     broker.PollGate
	gathered []*broker.Delivery // owned by consumer.run
}

// roundWait is how long a pull request waits for its first message, before it is repeated.
const roundWait = 5 * time.Second

// Poll implements broker.Consumer.
func (c *consumer) Poll() {
	c.round.gate.Open()
	c.wake()
}

// pullRound sends the request of a poll, unless one is pending. With both no_wait and expires, the server waits for a
// first message, and ends the request once no further one is available (NATS 2.15, processWaiting in consumer.go).
func (c *consumer) pullRound() {
	if !c.round.gate.IsOpen() || c.awaitsMessages() {
		return
	}
	if n := c.reserve(); n > 0 {
		request := fmt.Appendf(nil, `{"batch":%d,"no_wait":true,"expires":%d}`, n, roundWait)
		_ = c.conn.PublishRequest(c.pullSubject, c.inbox, request) // run notices a failed connection
	}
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
