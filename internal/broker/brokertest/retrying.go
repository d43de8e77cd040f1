package brokertest

import (
	"slices"
	"testing"
	"time"

	"spillway/internal/broker"
	"spillway/internal/testutil/must"
)

// maxLateness is how long after its delay a message may arrive. A busy machine can exceed it, so
// the cases retry.
const maxLateness = 2 * time.Second

// maxEarliness allows for a broker that keeps times in whole milliseconds, as RabbitMQ does.
const maxEarliness = 2 * time.Millisecond

// checkOnTime fails the test if a message arrived early, and reports whether it was within
// maxLateness.
func checkOnTime(t testing.TB, d *broker.Delivery, since time.Time, delay time.Duration) bool {
	t.Helper()
	took := timeToArrive(d, since)
	if took < delay-maxEarliness {
		t.Errorf("message %d arrived after %v, want %v", d.Headers.Seq, took, delay)
	}
	return took <= delay+maxLateness
}

// timeToArrive returns how long a message took, by the monotonic or the wall clock, whichever is longer.
// Some brokers use the wall clock, which may be adjusted.
func timeToArrive(d *broker.Delivery, since time.Time) time.Duration {
	return max(d.ReceivedAt.Sub(since), d.ReceivedAt.Round(0).Sub(since.Round(0)))
}

func testTierDelay(t testing.TB, r *run) {
	c := r.consume(t, r.plan.Work, 10)
	r.waitFor(t, "a copy to arrive on time", func() bool { return r.retry(t, c) })
}

// retry retries a message as a worker does: the copy has the same id and headers, and is confirmed
// before the original is acked.
func (r *run) retry(t testing.TB, c *consumer) (onTime bool) {
	const tenant = " a\nb"
	m := r.order()
	m.Extras = &broker.Own{AppID: "shop", Headers: []broker.Header{{Key: "tenant", Value: tenant}}}
	r.publishConfirmed(t, m)
	original := c.receive(t, 1)[0]
	copies := r.retryCopies(r.shortTier(), m)
	copies[0].Extras, copies[0].Baggage = nil, original.Baggage
	since := time.Now()
	r.publishConfirmed(t, copies...)
	c.ack(t, original, false)
	again := c.receive(t, 1)[0]
	isFirstRetry := again.MessageID == m.MessageID && again.Headers.Retries == 1
	hasSameHeaders := r.Header(again, "tenant") == tenant && r.Header(again, "owner") == ""
	if !isFirstRetry || !hasSameHeaders {
		t.Errorf("received copy = %+v, with tenant %q", again, r.Header(again, "tenant"))
	}
	c.ack(t, again, false)
	return checkOnTime(t, again, since, r.shortTier().Delay)
}

func testTierBurst(t testing.TB, r *run) {
	copies := r.retryCopies(r.shortTier(), r.orders(1000)...)
	r.publishConfirmed(t, copies...)
	c := r.consume(t, r.plan.Work, len(copies))
	received := c.receive(t, len(copies))
	distinct := slices.Compact(sequences(received))
	if len(distinct) != len(copies) {
		t.Errorf("got %d distinct messages of %d; the rest were duplicates", len(distinct), len(copies))
	}
	c.ack(t, received[len(received)-1], true)
}

// testTierDoesNotBlock leaves its copies in their tier, which is deleted long before they are due.
func testTierDoesNotBlock(t testing.TB, r *run) {
	r.publishConfirmed(t, r.retryCopies(r.longTier(), r.orders(200)...)...)
	m := r.order()
	r.publishConfirmed(t, m)
	c := r.consume(t, r.plan.Work, 10)
	d := c.receive(t, 1)[0]
	if d.Headers.Seq != m.Headers.Seq {
		t.Errorf("message %d arrived before its delay", d.Headers.Seq)
	}
	c.ack(t, d, false)
}

func testDelayedRetry(t testing.TB, r *run) {
	c := r.consume(t, r.plan.Work, 200)
	r.waitFor(t, "a new message to arrive first, and the delayed ones on time", func() bool { return r.overtake(t, c) })
}

// overtake requeues many messages, and then publishes a new one. It reports whether the new one
// arrived first, and the requeued ones on time.
func (r *run) overtake(t testing.TB, c *consumer) (onSchedule bool) {
	r.publishConfirmed(t, r.orders(100)...)
	requeued, since := c.receive(t, 100), time.Now()
	for _, d := range requeued {
		must.Do(t, c.Reject(d.Tag, true))
	}
	m := r.order()
	r.publishConfirmed(t, m)
	all := c.receive(t, 101)
	onSchedule = all[0].Headers.Seq == m.Headers.Seq
	for _, d := range all {
		onSchedule = (d.Headers.Seq == m.Headers.Seq || checkOnTime(t, d, since, r.shortTier().Delay)) && onSchedule
	}
	c.ack(t, all[100], true)
	return onSchedule
}
