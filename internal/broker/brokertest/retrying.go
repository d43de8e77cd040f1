package brokertest

import (
	"slices"
	"testing"
	"time"

	"spillway/internal/broker"
	"spillway/internal/testutil/must"
)

// late is how much later than asked a message may come. A busy machine can take longer, so whoever measures has more than one try.
const late = 2 * time.Second

// inTime fails when a message has come early, and reports whether it was not late.
func inTime(t testing.TB, d *broker.Delivery, since time.Time, delay time.Duration) bool {
	t.Helper()
	took := waited(d, since)
	if took < delay {
		t.Errorf("message %d came after %v, want %v", d.Headers.Seq, took, delay)
	}
	return took <= delay+late
}

// waited returns how long a message took. Some brokers go by the wall clock, which may be set meanwhile.
func waited(d *broker.Delivery, since time.Time) time.Duration {
	return max(d.ReceivedAt.Sub(since), d.ReceivedAt.Round(0).Sub(since.Round(0)))
}

func onTime(t testing.TB, r *run) {
	c := r.consume(t, r.plan.Work, 10)
	r.until(t, "a copy comes on time", func() bool { return r.retry(t, c) })
}

// retry does it as workers do: the copy is confirmed before its original is acked, and has the same id and headers.
func (r *run) retry(t testing.TB, c *consumer) (onTime bool) {
	const tenant = " a\nb"
	m := r.order()
	m.Own = &broker.Own{AppID: "shop", Headers: []broker.Header{{Key: "tenant", Value: tenant}}}
	r.fill(t, m)
	original := c.take(t, 1)[0]
	copies := r.retries(r.short(), m)
	copies[0].Own, copies[0].Baggage = nil, original.Baggage
	since := time.Now()
	r.fill(t, copies...)
	c.ack(t, original, false)
	again := c.take(t, 1)[0]
	if again.MessageID != m.MessageID || again.Headers.Retries != 1 || r.Header(again, "tenant") != tenant || r.Header(again, "owner") != "" {
		t.Errorf("the copy came as %+v, with tenant %q", again, r.Header(again, "tenant"))
	}
	c.ack(t, again, false)
	return inTime(t, again, since, r.short().Delay)
}

func thousand(t testing.TB, r *run) {
	copies := r.retries(r.short(), r.orders(1000)...)
	r.fill(t, copies...)
	c := r.consume(t, r.plan.Work, len(copies))
	came := c.take(t, len(copies))
	distinct := slices.Compact(numbers(came))
	if len(distinct) != len(copies) {
		t.Errorf("%d of %d came, some of them more than once", len(distinct), len(copies))
	}
	c.ack(t, came[len(came)-1], true)
}

// overtaken leaves its copies in their tier, which is removed long before they are due.
func overtaken(t testing.TB, r *run) {
	r.fill(t, r.retries(r.long(), r.orders(200)...)...)
	m := r.order()
	r.fill(t, m)
	c := r.consume(t, r.plan.Work, 10)
	d := c.take(t, 1)[0]
	if d.Headers.Seq != m.Headers.Seq {
		t.Errorf("message %d came, which was to wait", d.Headers.Seq)
	}
	c.ack(t, d, false)
}

func heldBack(t testing.TB, r *run) {
	c := r.consume(t, r.plan.Work, 200)
	r.until(t, "a new message comes first, and those with a delay on time", func() bool { return r.overtake(t, c) })
}

// overtake returns many messages, and publishes one that has not to wait for them.
func (r *run) overtake(t testing.TB, c *consumer) (asAsked bool) {
	r.fill(t, r.orders(100)...)
	returned, since := c.take(t, 100), time.Now()
	for _, d := range returned {
		must.Do(t, c.Reject(d.Tag, true))
	}
	m := r.order()
	r.fill(t, m)
	all := c.take(t, 101)
	asAsked = all[0].Headers.Seq == m.Headers.Seq
	for _, d := range all {
		asAsked = (d.Headers.Seq == m.Headers.Seq || inTime(t, d, since, r.short().Delay)) && asAsked
	}
	c.ack(t, all[100], true)
	return asAsked
}
