package brokertest

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"spillway/internal/broker"
	"spillway/internal/broker/admin"
	"spillway/internal/broker/topology"
	"spillway/internal/envelope"
	"spillway/internal/testutil/must"
)

// order returns a new message for the work queue. All messages have the same order id, and so go to
// the same shard.
func (r *run) order() *broker.Message {
	seq := r.lastSeq.Add(1)
	return &broker.Message{
		Exchange: r.plan.Orders, RoutingKey: r.plan.Key(envelope.TypeOrderCreated, "order-1"),
		MessageID: fmt.Sprintf("m-%d", seq), Type: envelope.TypeOrderCreated, ContentType: "application/json",
		Headers: envelope.Headers{Run: r.id, Seq: seq, SentAt: 1}, Body: []byte("{}"),
	}
}

func (r *run) orders(n int) []*broker.Message {
	all := make([]*broker.Message, n)
	for i := range all {
		all[i] = r.order()
	}
	return all
}

// retryCopies returns the copies that a worker would publish for the next attempt.
func (r *run) retryCopies(tier topology.TierQueue, messages ...*broker.Message) []*broker.Message {
	copies := make([]*broker.Message, len(messages))
	for i, m := range messages {
		again := *m
		again.Exchange, again.RoutingKey = r.plan.Retry, tier.RoutingKey
		again.Headers.Retries++
		copies[i] = &again
	}
	return copies
}

// shortTier returns the queue of the shortest retry tier.
func (r *run) shortTier() topology.TierQueue { return r.plan.Tiers[0].Queues[0] }

func (r *run) longTier() topology.TierQueue { return r.plan.Tiers[len(r.plan.Tiers)-1].Queues[0] }

// parkingMessages returns messages addressed to the parking queue.
func (r *run) parkingMessages(n int) []*broker.Message {
	all := r.orders(n)
	for _, m := range all {
		m.Exchange, m.RoutingKey = r.plan.DeadLetter, r.plan.ParkingKey
	}
	return all
}

// openPublisher opens a publisher, which is aborted when the test ends.
func (r *run) openPublisher(t testing.TB, window int, got *Settlements) broker.Publisher {
	t.Helper()
	p := must.Get(r.Driver(r.heartbeat).OpenPublisher(r.ctx, "test", window, got.Settled, nil))(t)
	t.Cleanup(func() {
		p.Abort()
		<-p.Done()
	})
	return p
}

// publish publishes the messages and returns their outcomes.
func (r *run) publish(t testing.TB, window int, messages ...*broker.Message) []broker.Outcome {
	t.Helper()
	var got Settlements
	p := r.openPublisher(t, window, &got)
	for i, m := range messages {
		must.Do(t, p.Publish(r.ctx, uint64(i), m))
	}
	r.waitFor(t, "every publish to be settled", func() bool { return got.Count() == len(messages) })
	got.Check(t, len(messages))
	if err := p.Close(r.ctx); err != nil {
		t.Error(err)
	}
	outcomes := make([]broker.Outcome, len(messages))
	for token, all := range got.byToken { // no settlement arrives after Close
		outcomes[token] = all[0].Outcome
	}
	return outcomes
}

// defaultWindow is a publisher's limit on unconfirmed messages in the cases where it does not
// matter.
const defaultWindow = 500

// publishConfirmed publishes messages and fails the test unless all are confirmed.
func (r *run) publishConfirmed(t testing.TB, messages ...*broker.Message) {
	t.Helper()
	for i, o := range r.publish(t, defaultWindow, messages...) {
		if o != broker.Confirmed {
			t.Fatalf("message %d of %d was %v", i+1, len(messages), o)
		}
	}
}

// consumer returns deliveries one at a time.
type consumer struct {
	broker.Consumer
	ctx      context.Context
	buffered []*broker.Delivery // received and not yet returned by next
}

func (r *run) openConsumer(queue string, prefetch int) (*consumer, error) {
	tag := fmt.Sprintf("test-%d", r.lastSeq.Add(1))
	c, err := r.Driver(r.heartbeat).OpenConsumer(r.ctx, tag, broker.ConsumerOptions{Queue: queue, Tag: tag, Prefetch: prefetch})
	if err != nil {
		return nil, err
	}
	return &consumer{Consumer: c, ctx: r.ctx}, nil
}

// consume opens a consumer. It is closed gracefully when the test ends, so that its last acks are
// not lost.
func (r *run) consume(t testing.TB, queue string, prefetch int) *consumer {
	t.Helper()
	c := must.Get(r.openConsumer(queue, prefetch))(t)
	t.Cleanup(func() { closeConsumer(c) })
	return c
}

// closeConsumer closes a consumer gracefully.
func closeConsumer(c *consumer) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(c.ctx), Timeout)
	defer cancel()
	_ = c.Close(ctx) // the consumer may already have ended
}

// abortConsumer ends a consumer as a process crash would.
func abortConsumer(c *consumer) {
	c.Abort()
	<-c.Done()
}

// next waits for a delivery. It returns nil if the consumer has ended or the case timed out.
func (c *consumer) next() *broker.Delivery {
	for len(c.buffered) == 0 {
		select {
		case batch, open := <-c.Deliveries():
			if !open {
				return nil
			}
			c.buffered = batch
		case <-c.ctx.Done():
			return nil
		}
	}
	d := *c.buffered[0]
	c.buffered[0].Recycle() // as a worker does; exposes a driver that still uses the delivery
	c.buffered = c.buffered[1:]
	return &d
}

// receive waits for the next n deliveries, and fails the test if they do not arrive.
func (c *consumer) receive(t testing.TB, n int) []*broker.Delivery {
	t.Helper()
	all := make([]*broker.Delivery, n)
	for i := range all {
		if all[i] = c.next(); all[i] == nil {
			t.Fatalf("got %d of %d deliveries", i, n)
		}
	}
	return all
}

func (c *consumer) ack(t testing.TB, d *broker.Delivery, multiple bool) {
	t.Helper()
	must.Do(t, c.Ack(d.Tag, multiple))
}

// pending returns the number of deliveries that have arrived but were not yet returned by next.
func (c *consumer) pending() int {
	select {
	case batch := <-c.Deliveries():
		c.buffered = append(c.buffered, batch...)
	default:
	}
	return len(c.buffered)
}

// checkIdle fails the test if a delivery is pending.
func (c *consumer) checkIdle(t testing.TB) {
	t.Helper()
	if n := c.pending(); n > 0 {
		t.Errorf("got %d unexpected deliveries", n)
	}
}

// sequences returns the sorted sequence numbers of the deliveries.
func sequences(all []*broker.Delivery) []int64 {
	found := make([]int64, len(all))
	for i, d := range all {
		found[i] = d.Headers.Seq
	}
	slices.Sort(found)
	return found
}

// The poll interval grows, since most conditions hold soon and polling loads the broker.
const minPollInterval, maxPollInterval = 5 * time.Millisecond, 100 * time.Millisecond

// polls is an iterator for polling loops: it yields at once, and then at growing intervals until
// the case times out.
func (r *run) polls(yield func() bool) {
	for pause := minPollInterval; yield() && broker.Wait(r.ctx, pause); {
		pause = min(pause*5/4, maxPollInterval)
	}
}

func (r *run) waitFor(t testing.TB, what string, holds func() bool) {
	t.Helper()
	for range r.polls {
		if holds() {
			return
		}
	}
	t.Fatalf("timed out waiting for %s", what)
}

// awaitReady waits until a queue has exactly want ready messages.
func (r *run) awaitReady(t testing.TB, queue string, want int) {
	t.Helper()
	var depth admin.Depth
	var err error
	for range r.polls {
		if depth, err = r.Depth(r.ctx, queue); err == nil && depth.Ready == want {
			return
		}
	}
	t.Fatalf("%d messages are ready in %s (%v), want %d", depth.Ready, queue, err, want)
}
