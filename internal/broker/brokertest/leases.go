package brokertest

import (
	"sync"
	"testing"

	"spillway/internal/broker"
)

// testLeaseRenewal leaves a delivery unacked for longer than the lease. It retries with new consumers, because a busy
// machine may delay a renewal. The broker then hands the message to the other consumer, or ends the first.
func testLeaseRenewal(t testing.TB, r *run) {
	r.publishConfirmed(t, r.order())
	r.waitFor(t, "a delivery to stay with its consumer", func() bool {
		first, d := r.consumeOne(t)
		defer closeConsumer(first)
		second := r.consume(t, r.plan.Work, 1)
		defer closeConsumer(second)
		hasWaited := broker.Wait(r.ctx, 2*r.subject.Lease)
		return hasWaited && second.pending() == 0 && first.Ack(d.Tag, false) == nil
	})
}

// testLeaseExpiry blocks a consumer's writes until another consumer has received its message.
func testLeaseExpiry(t testing.TB, r *run) {
	r.publishConfirmed(t, r.order())
	others := r.ungated(t)
	var gate sync.RWMutex
	r.dialer.setGate(&gate) // gates every connection dialled from here on, including reconnects
	defer r.dialer.setGate(nil)
	first, d := r.withShortHeartbeat().consumeOne(t)
	gate.Lock()
	openGate := sync.OnceFunc(gate.Unlock)
	t.Cleanup(openGate)
	second := others.consume(t, r.plan.Work, 1)
	again := second.receive(t, 1)[0]
	if again.Headers.Seq != d.Headers.Seq {
		t.Errorf("got message %d, want %d", again.Headers.Seq, d.Headers.Seq)
	}
	openGate()
	_ = first.Ack(d.Tag, false) // the broker may accept or reject it
	second.ack(t, again, false)
	closeConsumer(second)
	r.awaitReady(t, r.plan.Work, 0)
}

// ungated returns a copy of the run whose connections bypass the gate, the lock with which a test
// blocks their writes.
func (r *run) ungated(t testing.TB) *run {
	t.Helper()
	b := r.subject.Open(t, Options{Lease: r.subject.Lease})
	t.Cleanup(b.Close)
	clone := *r
	clone.Namespace = b.Attach(r.Scope())
	return &clone
}

// consumeOne returns a consumer that holds the only message. It retries, because a short heartbeat
// can time out on a busy server.
func (r *run) consumeOne(t testing.TB) (c *consumer, d *broker.Delivery) {
	t.Helper()
	r.waitFor(t, "a consumer to receive the message", func() bool {
		opened, err := r.openConsumer(r.plan.Work, 1)
		if err != nil {
			t.Log(err)
			return false
		}
		t.Cleanup(func() { closeConsumer(opened) })
		c, d = opened, opened.next()
		return d != nil
	})
	return c, d
}
