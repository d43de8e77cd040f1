package publish

import (
	"context"
	"sync/atomic"
	"time"

	"spillway/internal/broker"
)

// catchUpBound is the maximum ratio of the send rate to the scheduled rate while a publisher
// catches up after a pause. A larger burst would measure the pause, not the broker.
const catchUpBound = 1.25

// lateAfter is the lag from which an arrival counts as late: well above timer error, and well below
// a noticeable pause.
const lateAfter = 10 * time.Millisecond

// Catch-up policies.
const (
	Bounded = "bounded" // late arrivals are sent at up to catchUpBound times the rate that was scheduled for their due time
	Shed    = "shed"    // late arrivals are never sent
	Burst   = "burst"   // late arrivals are sent immediately, regardless of the rate
)

// CatchUp applies a catch-up policy to late arrivals; nil sends them immediately. Only the
// publishing goroutine may use it, except for Late and Bursts, which are safe for concurrent use.
type CatchUp struct {
	policy  string
	rate    func(due time.Duration) float64 // this publisher's scheduled rate at a due time, per second
	epoch   time.Time                       // time 0 of the limiter
	limiter limiter
	behind  bool // the previous arrival was late
	late    atomic.Int64
	bursts  atomic.Int64
}

// NewCatchUp returns a CatchUp for a publisher whose scheduled rate is given by perSecond.
func NewCatchUp(policy string, perSecond func(due time.Duration) float64) *CatchUp {
	return &CatchUp{policy: policy, rate: perSecond, epoch: time.Now()}
}

// Wait delays an arrival that is late by lag for as long as the policy requires. The bound covers
// late and punctual arrivals together, but a punctual one waits only at the end of a catch-up. Wait
// returns false if the arrival must not be sent, because the policy sheds it or ctx is done.
func (c *CatchUp) Wait(ctx context.Context, due, lag time.Duration) bool {
	return c.admit(ctx, due, lag, func() {})
}

// admit is like Wait, and calls beforeDelay if it is about to delay the arrival.
func (c *CatchUp) admit(ctx context.Context, due, lag time.Duration, beforeDelay func()) bool {
	if c == nil {
		return ctx.Err() == nil
	}

	late := lag >= lateAfter
	if late {
		c.late.Add(1)
	}

	switch c.policy {
	case Shed:
		return !late
	case Burst:
		if late && !c.behind {
			c.bursts.Add(1)
		}
		c.behind = late
	default:
		c.pace(ctx, due, lag, beforeDelay)
	}
	return !late || ctx.Err() == nil
}

// minRate keeps a late arrival from waiting forever where the shape's rate is 0, at the edge of a
// pause.
const minRate = 1

// pace waits until the limiter allows the arrival, or ctx is done. It uses the rate at the
// arrival's own due time. After a pause or a decline in the shape, the current rate would be wrong.
func (c *CatchUp) pace(ctx context.Context, due, lag time.Duration, beforeDelay func()) {
	interval := time.Duration(float64(time.Second) / max(minRate, c.rate(due)))
	pickedUp := time.Since(c.epoch)
	now := pickedUp
	if sendAt := c.limiter.reserve(now, lag, interval); sendAt > now {
		beforeDelay()
		broker.Wait(ctx, sendAt-time.Since(c.epoch))
		now = time.Since(c.epoch)
	}
	c.limiter.sent(now, lag+now-pickedUp)
}

// mayDelayPunctual reports whether Wait may delay even a punctual arrival.
func (c *CatchUp) mayDelayPunctual() bool { return c != nil && len(c.limiter.peaks) > 0 }

// Late returns how many arrivals were late.
func (c *CatchUp) Late() int64 { return c.late.Load() }

// Bursts returns how many bursts the Burst policy has sent. A burst is a series of consecutive late
// arrivals.
func (c *CatchUp) Bursts() int64 { return c.bursts.Load() }

// SlowAfter is the lag that a publisher's own work may cause before it counts as slow. Scheduling
// pauses on a shared machine stay below it.
const SlowAfter = 50 * time.Millisecond

// blockedAfter is the duration above which a publish counts as blocked by its connection, rather
// than as the publisher's own work. An unblocked publish takes a few microseconds, so a publisher
// that cannot keep up needs thousands of them in a row to lag by SlowAfter.
const blockedAfter = 100 * time.Microsecond

// selfDelay separates the lag caused by a publisher's own work from time spent waiting for a window
// slot, the catch-up policy or a blocked connection. From an arrival's lag it subtracts all waits
// since the last punctual arrival, even those before this arrival was due, so it never
// overestimates the publisher's share. The publishing goroutine owns it, except for the field slow.
type selfDelay struct {
	waited time.Duration // external waits since the last punctual arrival
	slow   atomic.Int64  // arrivals that were late or shed because of the publisher's own work
}

// ownLag returns the part of an arrival's lag that the publisher caused.
func (d *selfDelay) ownLag(lag time.Duration) time.Duration {
	if lag < lateAfter {
		d.waited = 0
	}
	return lag - d.waited
}

// sent records the duration of a publish, which counts as a wait if the publish was blocked.
func (d *selfDelay) sent(took time.Duration) {
	if took > blockedAfter {
		d.waited += took
	}
}

// record counts an arrival as slow if the publisher's own share of its lag is at least SlowAfter,
// or at least lateAfter if the catch-up policy shed it.
func (d *selfDelay) record(ownLag time.Duration, shed bool) {
	if ownLag >= SlowAfter || (shed && ownLag >= lateAfter) {
		d.slow.Add(1)
	}
}

// Slow returns the number of arrivals that were shed, or sent at least SlowAfter late, although the
// window had a free slot, the catch-up policy imposed no wait and the connection was not blocked.
// For these, the publisher was the bottleneck, not the broker. It is safe for concurrent use.
func (p *Publisher) Slow() int64 { return p.selfDelay.slow.Load() }
