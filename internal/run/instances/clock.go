package instances

import (
	"context"
	"encoding/binary"
	"io"
	"sync"
	"time"

	"spillway/internal/broker"
	"spillway/internal/event"
)

const (
	// Clocks are compared with firstExchanges round trips before the run, then with moreExchanges
	// every compareEvery.
	firstExchanges = 50
	moreExchanges  = 8
	compareEvery   = time.Second
)

// origin is the zero point of a run's clock, as sent to instances.
type origin struct {
	At   time.Duration // as a reading of the lead's clock: the time since Lead.epoch
	Wall time.Time     // the lead's wall time at that moment
}

// serveClock responds to each request with the lead's clock reading, until the connection is
// closed.
func serveClock(k *link, epoch time.Time) {
	request := make([]byte, 1)
	reading := make([]byte, 8)
	for {
		if _, err := io.ReadFull(k.conn, request); err != nil {
			return
		}
		binary.BigEndian.PutUint64(reading, uint64(time.Since(epoch)))
		if _, err := k.conn.Write(reading); err != nil {
			return
		}
	}
}

// clock keeps an instance's copy of the run's clock in sync with the lead. It has its own
// connection, so that other traffic cannot delay it.
type clock struct {
	link     *link
	epoch    time.Time
	runClock *event.Clock

	mu          sync.Mutex    // guards all below
	bounds      offsetBounds  // bounds of the clock offset at the last exchange
	comparedAt  time.Duration // time of the last exchange
	started     bool          // the run's clock is set
	startOffset time.Duration // offset that was assumed when the run's clock was set
	worstError  time.Duration // largest possible error of the run's clock since it was set
}

// newClock measures the initial offset.
func newClock(k *link) (*clock, error) {
	c := &clock{link: k, epoch: time.Now(), runClock: event.NewClock()}
	err := c.compare(firstExchanges)
	return c, err
}

// compare narrows the bounds of the clock offset with the given number of round trips to the lead.
func (c *clock) compare(times int) error {
	request := []byte{0}
	reading := make([]byte, 8)
	for first := c.comparedAt == 0; times > 0; times-- {
		sent := time.Since(c.epoch)
		if _, err := c.link.conn.Write(request); err != nil {
			return err
		}
		if _, err := io.ReadFull(c.link.conn, reading); err != nil {
			return err
		}

		received := time.Since(c.epoch)
		c.updateBounds(boundsFromExchange(sent, time.Duration(binary.BigEndian.Uint64(reading)), received), received, first)
		first = false
	}

	return nil
}

func (c *clock) updateBounds(bounds offsetBounds, now time.Duration, first bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !first {
		bounds = c.bounds.widen(now - c.comparedAt).intersect(bounds)
	}
	c.bounds = bounds
	c.comparedAt = now
}

// start sets the run's clock.
func (c *clock) start(o origin) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.started, c.startOffset = true, c.bounds.middle()
	c.runClock.Restart(c.epoch.Add(o.At-c.startOffset), o.Wall)
	c.worstError = c.bounds.maxError(c.startOffset)
}

// keepSynchronised keeps comparing the clocks until ctx is done, and corrects the run's clock once
// it is set. A lost lead is detected on the main connection.
func (c *clock) keepSynchronised(ctx context.Context) {
	for broker.Wait(ctx, compareEvery) {
		_ = c.compare(moreExchanges) // after a failure, the old bounds still hold, widened by the possible drift
		c.correct()
	}
}

// correct steers the run's clock towards the latest estimate of the offset, and updates worstError.
func (c *clock) correct() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.started {
		return
	}
	c.runClock.Correct(c.bounds.middle() - c.startOffset)
	c.worstError = max(c.worstError, c.bounds.widen(time.Since(c.epoch)-c.comparedAt).maxError(c.startOffset+c.runClock.Corrected()))
}

// maxError returns the largest possible error of the run's clock so far.
func (c *clock) maxError() time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.worstError
}

// offsetBounds is an interval that contains the offset of the lead's clock from an instance's,
// positive if the lead is ahead. Neither clock has to be accurate.
type offsetBounds struct{ lo, hi time.Duration }

// boundsFromExchange returns the bounds of the offset that follow from one round trip. The lead
// read its clock as leadTime at some moment between sent and received, which are times on the
// instance's clock.
func boundsFromExchange(sent, leadTime, received time.Duration) offsetBounds {
	return offsetBounds{leadTime - received, leadTime - sent}
}

// driftDivisor bounds the drift between two machines' clocks to 1/10,000 of the elapsed time.
// Quartz clocks stay within a tenth of this bound.
const driftDivisor = 10_000

// widen returns the bounds that still hold after some time has passed.
func (b offsetBounds) widen(passed time.Duration) offsetBounds {
	drift := passed / driftDivisor
	return offsetBounds{b.lo - drift, b.hi + drift}
}

// intersect returns the intersection of two bounds. If they are disjoint, one of the clocks has
// jumped, and the later bounds win.
func (b offsetBounds) intersect(later offsetBounds) offsetBounds {
	both := offsetBounds{max(b.lo, later.lo), min(b.hi, later.hi)}
	if both.lo > both.hi {
		return later
	}
	return both
}

func (b offsetBounds) middle() time.Duration { return b.lo + (b.hi-b.lo)/2 }

// maxError returns the largest possible error of an estimate of the offset.
func (b offsetBounds) maxError(value time.Duration) time.Duration {
	return max(b.hi-value, value-b.lo)
}
