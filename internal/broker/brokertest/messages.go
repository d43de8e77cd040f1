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

// order returns the next message to the work queue; all are about one order.
func (r *run) order() *broker.Message {
	seq := r.next.Add(1)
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

// retries returns copies, as workers make them for their next attempt.
func (r *run) retries(tier topology.TierQueue, messages ...*broker.Message) []*broker.Message {
	copies := make([]*broker.Message, len(messages))
	for i, m := range messages {
		again := *m
		again.Exchange, again.RoutingKey = r.plan.Retry, tier.RoutingKey
		again.Headers.Retries++
		copies[i] = &again
	}
	return copies
}

// short returns the queue of the shortest retry tier, and long that of the longest.
func (r *run) short() topology.TierQueue { return r.plan.Tiers[0].Queues[0] }

func (r *run) long() topology.TierQueue { return r.plan.Tiers[len(r.plan.Tiers)-1].Queues[0] }

// parked returns messages on their way to parking.
func (r *run) parked(n int) []*broker.Message {
	all := r.orders(n)
	for _, m := range all {
		m.Exchange, m.RoutingKey = r.plan.DeadLetter, r.plan.ParkingKey
	}
	return all
}

// publisher opens a connection, which ends with the test.
func (r *run) publisher(t testing.TB, window int, got *Answers) broker.Publisher {
	t.Helper()
	p := must.Get(r.Driver(r.heartbeat).OpenPublisher(r.ctx, "test", window, got.Settled, nil))(t)
	t.Cleanup(func() {
		p.Abort()
		<-p.Done()
	})
	return p
}

// publish returns what came of each message.
func (r *run) publish(t testing.TB, window int, messages ...*broker.Message) []broker.Outcome {
	t.Helper()
	var got Answers
	p := r.publisher(t, window, &got)
	for i, m := range messages {
		must.Do(t, p.Publish(r.ctx, uint64(i), m))
	}
	r.until(t, "every publish is answered", func() bool { return got.Count() == len(messages) })
	got.Check(t, len(messages))
	if err := p.Close(r.ctx); err != nil {
		t.Error(err)
	}
	outcomes := make([]broker.Outcome, len(messages))
	for token, all := range got.all { // nothing comes after Close
		outcomes[token] = all[0].Outcome
	}
	return outcomes
}

// usual is the window where it is of no matter.
const usual = 500

// fill publishes messages that the broker has to take.
func (r *run) fill(t testing.TB, messages ...*broker.Message) {
	t.Helper()
	for i, o := range r.publish(t, usual, messages...) {
		if o != broker.Confirmed {
			t.Fatalf("message %d of %d was %v", i+1, len(messages), o)
		}
	}
}

// consumer gives what has come one by one.
type consumer struct {
	broker.Consumer
	ctx  context.Context
	came []*broker.Delivery // and nobody has asked for yet
}

func (r *run) open(queue string, prefetch int) (*consumer, error) {
	tag := fmt.Sprintf("test-%d", r.next.Add(1))
	c, err := r.Driver(r.heartbeat).OpenConsumer(r.ctx, tag, broker.ConsumerOptions{Queue: queue, Tag: tag, Prefetch: prefetch})
	if err != nil {
		return nil, err
	}
	return &consumer{Consumer: c, ctx: r.ctx}, nil
}

// consume opens a connection, which ends with the test, and in order: its last acks would be lost otherwise.
func (r *run) consume(t testing.TB, queue string, prefetch int) *consumer {
	t.Helper()
	c := must.Get(r.open(queue, prefetch))(t)
	t.Cleanup(func() { closed(c) })
	return c
}

// closed ends a consumer in an orderly way.
func closed(c *consumer) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(c.ctx), Patience)
	defer cancel()
	_ = c.Close(ctx) // it may have ended in another way before
}

// died ends a consumer as the death of its process does.
func died(c *consumer) {
	c.Abort()
	<-c.Done()
}

// next waits for a delivery; nil when none comes any more.
func (c *consumer) next() *broker.Delivery {
	for len(c.came) == 0 {
		select {
		case batch, open := <-c.Deliveries():
			if !open {
				return nil
			}
			c.came = batch
		case <-c.ctx.Done():
			return nil
		}
	}
	d := *c.came[0]
	c.came[0].Recycle() // as a worker does: a driver that still needs it fails
	c.came = c.came[1:]
	return &d
}

func (c *consumer) take(t testing.TB, n int) []*broker.Delivery {
	t.Helper()
	all := make([]*broker.Delivery, n)
	for i := range all {
		if all[i] = c.next(); all[i] == nil {
			t.Fatalf("%d of %d deliveries came", i, n)
		}
	}
	return all
}

func (c *consumer) ack(t testing.TB, d *broker.Delivery, multiple bool) {
	t.Helper()
	must.Do(t, c.Ack(d.Tag, multiple))
}

// more returns how many deliveries there are that nobody has taken.
func (c *consumer) more() int {
	select {
	case batch := <-c.Deliveries():
		c.came = append(c.came, batch...)
	default:
	}
	return len(c.came)
}

// idle fails when there are any.
func (c *consumer) idle(t testing.TB) {
	t.Helper()
	if n := c.more(); n > 0 {
		t.Errorf("it has got %d more", n)
	}
}

// numbers returns the sequences of deliveries, sorted.
func numbers(all []*broker.Delivery) []int64 {
	found := make([]int64, len(all))
	for i, d := range all {
		found[i] = d.Headers.Seq
	}
	slices.Sort(found)
	return found
}

// Pauses between looks at the broker grow: most of what is waited for comes soon, and to ask for the rest costs something.
const shortestPause, longestPause = 5 * time.Millisecond, 100 * time.Millisecond

// looks goes on until the test is out of time.
func (r *run) looks(yield func() bool) {
	for pause := shortestPause; yield() && broker.Wait(r.ctx, pause); {
		pause = min(pause*5/4, longestPause)
	}
}

func (r *run) until(t testing.TB, what string, holds func() bool) {
	t.Helper()
	for range r.looks {
		if holds() {
			return
		}
	}
	t.Fatalf("waited in vain: %s", what)
}

// ready waits until so many messages lie ready in a queue.
func (r *run) ready(t testing.TB, queue string, want int) {
	t.Helper()
	var depth admin.Depth
	var err error
	for range r.looks {
		if depth, err = r.Depth(r.ctx, queue); err == nil && depth.Ready == want {
			return
		}
	}
	t.Fatalf("%d messages are ready in %s (%v), want %d", depth.Ready, queue, err, want)
}
