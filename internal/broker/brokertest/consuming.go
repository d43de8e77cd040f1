package brokertest

import (
	"bytes"
	"errors"
	"slices"
	"testing"
	"time"

	"spillway/internal/broker"
	"spillway/internal/testutil/must"
)

func testPrefetch(t testing.TB, r *run) {
	r.publishConfirmed(t, r.orders(30)...)
	c := r.consume(t, r.plan.Work, 10)
	held := c.receive(t, 10)
	r.awaitReady(t, r.plan.Work, 20)
	c.checkIdle(t)
	c.ack(t, held[9], true)
	c.ack(t, c.receive(t, 10)[9], true)
	c.ack(t, c.receive(t, 10)[9], true)
}

// testCompetingConsumers uses two consumers. The prefetch of the first covers only some of the
// messages.
func testCompetingConsumers(t testing.TB, r *run) {
	r.publishConfirmed(t, r.orders(30)...)
	first := r.consume(t, r.plan.Work, 10)
	held := first.receive(t, 10)
	second := r.consume(t, r.plan.Work, 30)
	rest := second.receive(t, 20)
	first.checkIdle(t)
	first.ack(t, held[9], true)
	second.ack(t, rest[19], true)
}

// testPoll allows a poll to return fewer messages than are available, as Amazon SQS and a Kafka fetch may.
func testPoll(t testing.TB, r *run) {
	const size, backlog = 4, 10
	r.publishConfirmed(t, r.orders(backlog)...)
	options := broker.ConsumerOptions{Queue: r.plan.Work, Tag: "poller", Prefetch: size, Polled: true}
	c := &consumer{Consumer: must.Get(r.Driver(r.heartbeat).OpenConsumer(r.ctx, options.Tag, options))(t), ctx: r.ctx}
	t.Cleanup(func() { closeConsumer(c) })
	receiveRound := func() []*broker.Delivery {
		first := c.receive(t, 1)
		return append(first, c.receive(t, len(c.buffered))...)
	}

	largest := 0
	for left := backlog; left > 0; {
		r.awaitReady(t, r.plan.Work, left)
		c.checkIdle(t)
		c.Poll()
		round := receiveRound()
		c.ack(t, round[len(round)-1], true)
		left -= len(round)
		largest = max(largest, len(round))
	}
	if largest != size {
		t.Errorf("the largest round has %d messages, want %d", largest, size)
	}

	c.Poll() // it waits for a message
	r.publishConfirmed(t, r.order())
	short := receiveRound()
	r.publishConfirmed(t, r.order())
	r.awaitReady(t, r.plan.Work, 1)
	c.checkIdle(t)

	c.ack(t, short[0], false)
	c.Poll()
	c.ack(t, receiveRound()[0], false)
}

func testAck(t testing.TB, r *run) {
	messages := r.orders(6)
	r.publishConfirmed(t, messages...)
	first := r.consume(t, r.plan.Work, 6)
	held := first.receive(t, 6)
	first.ack(t, held[4], false)
	first.ack(t, held[2], true)
	closeConsumer(first)
	second := r.consume(t, r.plan.Work, 6)
	remaining := second.receive(t, 2)
	if want := sequences([]*broker.Delivery{held[3], held[5]}); !slices.Equal(sequences(remaining), want) {
		t.Errorf("remaining messages = %v, want %v", sequences(remaining), want)
	}
	r.awaitReady(t, r.plan.Work, 0)
	second.ack(t, remaining[1], true)
}

func testDeliveryCounts(t testing.TB, r *run) {
	r.publishConfirmed(t, r.order())
	c := r.consume(t, r.plan.Work, 1)
	for i, settle := range []func(tag uint64) error{
		func(tag uint64) error { return c.Reject(tag, true) },
		c.Nack,
		func(uint64) error { return c.NackAll() },
		func(tag uint64) error { return c.Ack(tag, false) },
	} {
		d := c.receive(t, 1)[0]
		if d.Redeliveries() != i || (i == 1 && d.DeliveryCount != 1) {
			t.Errorf("delivery %d has delivery count %d and acquired count %d", i+1, d.DeliveryCount, d.AcquiredCount)
		}
		must.Do(t, settle(d.Tag))
	}
}

// testRequeueOnClose relies on Close to requeue: the lease in this group is too long to wait for.
func testRequeueOnClose(t testing.TB, r *run) {
	r.publishConfirmed(t, r.orders(10)...)
	first := r.consume(t, r.plan.Work, 10)
	held := slices.Concat(first.receive(t, 5), first.receive(t, 5)) // receiving more must not settle earlier deliveries
	closeConsumer(first)
	second := r.consume(t, r.plan.Work, 10)
	again := second.receive(t, 10)
	if !slices.Equal(sequences(again), sequences(held)) {
		t.Errorf("delivered %v, redelivered %v", sequences(held), sequences(again))
	}
	second.ack(t, again[9], true)
}

// testRequeueOnAbort aborts the consumer, so it cannot requeue anything itself. On a busy machine
// the second consumer may lose its lease too, and receive a message twice.
func testRequeueOnAbort(t testing.TB, r *run) {
	r.publishConfirmed(t, r.orders(10)...)
	first, unhandled := r.consume(t, r.plan.Work, 10), map[int64]bool{}
	for _, d := range first.receive(t, 10) {
		unhandled[d.Headers.Seq] = true
	}
	abortConsumer(first)
	for second := r.consume(t, r.plan.Work, 10); len(unhandled) > 0; {
		d := second.receive(t, 1)[0]
		delete(unhandled, d.Headers.Seq)
		second.ack(t, d, false)
	}
}

func testStaleAck(t testing.TB, r *run) {
	r.publishConfirmed(t, r.orders(3)...)
	first := r.consume(t, r.plan.Work, 3)
	held := first.receive(t, 3)
	closeConsumer(first)
	second := r.consume(t, r.plan.Work, 3)
	second.receive(t, 3)
	for _, d := range held {
		if err := first.Ack(d.Tag, false); !errors.Is(err, broker.ErrClosed) {
			t.Errorf("Ack on a closed connection = %v, want ErrClosed", err)
		}
	}
	closeConsumer(second)
	r.awaitReady(t, r.plan.Work, 3)
}

func testReject(t testing.TB, r *run) {
	m := r.order()
	r.publishConfirmed(t, m)
	c := r.consume(t, r.plan.Work, 1)
	must.Do(t, c.Reject(c.receive(t, 1)[0].Tag, false))
	r.checkParked(t, m)
}

func testDeliveryLimit(t testing.TB, r *run) {
	m := r.order()
	r.publishConfirmed(t, m)
	c := r.consume(t, r.plan.Work, 1)
	for i := range deliveryLimit + 1 {
		d := c.receive(t, 1)[0]
		if d.DeliveryCount != i {
			t.Errorf("delivery %d has delivery count %d", i+1, d.DeliveryCount)
		}
		must.Do(t, c.Reject(d.Tag, true))
	}
	r.checkParked(t, m)
}

func testCheckRead(t testing.TB, r *run) {
	must.Do(t, r.CheckRead(r.ctx, r.plan.Parking))

	r.publishConfirmed(t, r.order())
	c := r.consume(t, r.plan.Work, 1)
	must.Do(t, c.Nack(c.receive(t, 1)[0].Tag))
	again := c.receive(t, 1)[0]
	must.Do(t, c.Ack(again.Tag, false))

	isCounted := again.DeliveryCount > 0
	if err := r.CheckRead(r.ctx, r.plan.Work); errors.Is(err, broker.ErrUnsafeRead) != isCounted {
		t.Errorf("the delivery count after a nack is %d, but the check returns %v", again.DeliveryCount, err)
	}
}

// checkParked waits for a message in the parking queue, and checks its contents and its dead-letter
// time.
func (r *run) checkParked(t testing.TB, m *broker.Message) {
	t.Helper()
	parking := r.consume(t, r.plan.Parking, 1)
	d := parking.receive(t, 1)[0]
	if d.MessageID != m.MessageID || d.Headers.Seq != m.Headers.Seq || !bytes.Equal(d.Body, m.Body) {
		t.Errorf("parked message = %+v", d)
	}
	if ago := time.Since(r.DiedAt(d)); ago.Abs() > Timeout {
		t.Errorf("it was parked %v ago", ago)
	}
	r.awaitReady(t, r.plan.Work, 0)
	parking.ack(t, d, false)
}

// testOrdering uses two consumers on one shard. The broker may pick either.
func testOrdering(t testing.TB, r *run) {
	versions := r.orders(5) // five versions of one order
	r.publishConfirmed(t, versions...)
	var queue string
	r.waitFor(t, "all versions to be in one shard", func() bool {
		for _, queue = range r.plan.Shards {
			if depth, err := r.Depth(r.ctx, queue); err == nil && depth.Ready == len(versions) {
				return true
			}
		}
		return false
	})
	check := func(d *broker.Delivery, version int) *broker.Delivery {
		if want := versions[version].Headers.Seq; d.Headers.Seq != want {
			t.Fatalf("got message %d, want %d (version %d)", d.Headers.Seq, want, version)
		}
		return d
	}
	one, two := r.consume(t, queue, 1), r.consume(t, queue, 1)
	receiver, _, d := receiveFromEither(t, one, two)
	must.Do(t, receiver.Reject(check(d, 0).Tag, true))
	receiver, _, d = receiveFromEither(t, one, two)
	receiver.ack(t, check(d, 0), false)
	receiver, other, d := receiveFromEither(t, one, two)
	check(d, 1)
	other.checkIdle(t)
	closeConsumer(receiver)
	for version := 1; version < len(versions); version++ {
		other.ack(t, check(other.receive(t, 1)[0], version), false)
	}
}

// receiveFromEither waits for the next delivery and returns the consumer that received it.
func receiveFromEither(t testing.TB, one, two *consumer) (receiver, other *consumer, d *broker.Delivery) {
	t.Helper()
	select {
	case batch := <-one.Deliveries():
		receiver, other, one.buffered = one, two, batch
	case batch := <-two.Deliveries():
		receiver, other, two.buffered = two, one, batch
	case <-one.ctx.Done():
		t.Fatal("neither consumer received a delivery")
	}
	return receiver, other, receiver.receive(t, 1)[0]
}
