package completion

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"spillway/internal/broker/admin"
	"spillway/internal/event"
	"spillway/internal/lifecycle"
	"spillway/internal/observe/ledger"
)

// Counted is the part that turns a broker's count of deliveries into events. They name no message.
type Counted struct {
	lifecycle.None

	cfg        CountedConfig
	polling    lifecycle.Background
	miscounted atomic.Bool

	mu       sync.Mutex // guards all below, and is held during a poll
	sum      admin.Deliveries
	polledAt time.Duration
	finished int64 // applied and parked messages
	idleFrom int64 // sum.Repeated when that number last grew
}

// CountedConfig configures a Counted.
type CountedConfig struct {
	Counter  admin.Counter
	Base     *event.Clock
	Counts   func() ledger.Counts
	Observer event.WorkObserver
}

// NewCounted returns the part. The caller closes the counter.
func NewCounted(c CountedConfig) *Counted { return &Counted{cfg: c} }

const (
	countInterval = 200 * time.Millisecond // a fifth of the bins of a retry storm
	countTimeout  = 30 * time.Second
)

// Start implements lifecycle.Part.
func (c *Counted) Start(ctx context.Context) error {
	c.polling.Start(ctx, func(ctx context.Context) {
		lifecycle.Every(ctx, countInterval, func() { _ = c.poll(ctx) }) // the counts are cumulative, so the next poll makes up for an error
	})
	return nil
}

// poll reports the new deliveries. It spreads the repeated ones evenly over the time since the last poll, so that a
// slow poll does not look like a retry storm.
func (c *Counted) poll(ctx context.Context) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	ctx, cancel := context.WithTimeout(ctx, countTimeout)
	defer cancel()
	read, err := c.cfg.Counter.Read(ctx, func() int64 { return c.cfg.Counts().Publishes })
	if errors.Is(err, admin.ErrMiscounted) {
		c.miscounted.Store(true)
	}
	if err != nil {
		return err
	}
	now := c.cfg.Base.Now()
	for ; c.sum.First < read.First; c.sum.First++ {
		c.cfg.Observer.Delivered(event.Delivered{Seq: event.Unnamed, Attempt: 1, At: now})
	}
	newRepeats := read.Repeated - c.sum.Repeated
	for ; c.sum.Repeated < read.Repeated; c.sum.Repeated++ {
		spacing := (now - c.polledAt) / time.Duration(newRepeats)
		laterRepeats := read.Repeated - c.sum.Repeated - 1
		at := now - spacing*time.Duration(laterRepeats)
		c.cfg.Observer.Retried(event.Retried{Seq: event.Unnamed, Attempt: 1, At: at})
		c.cfg.Observer.Delivered(event.Delivered{Seq: event.Unnamed, Attempt: 2, Redelivered: true, At: at})
	}
	if counts := c.cfg.Counts(); counts.Applied+counts.Parked > c.finished {
		c.finished = counts.Applied + counts.Parked
		c.idleFrom = c.sum.Repeated
	}
	c.polledAt = now
	return nil
}

// Finish implements lifecycle.Part. It must follow the Watcher's: a message that was applied without a
// delivery shows that the count is incomplete.
func (c *Counted) Finish(ctx context.Context) {
	c.polling.Stop()
	if err := c.poll(ctx); err != nil || c.sum.First < c.cfg.Counts().Applied {
		c.miscounted.Store(true)
	}
}

// Complete reports whether every delivery was counted, as far as is known. c may be nil.
func (c *Counted) Complete() bool { return c != nil && !c.miscounted.Load() }

// Repeats returns the number of deliveries that were repeated. c may be nil.
func (c *Counted) Repeats() int64 {
	if !c.Complete() {
		return 0
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.sum.Repeated
}

// IdleRepeats returns the number of deliveries that were repeated after the service had finished its
// last message. c may be nil.
func (c *Counted) IdleRepeats() int64 {
	if !c.Complete() {
		return 0
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.sum.Repeated - c.idleFrom
}

// Close implements lifecycle.Part.
func (c *Counted) Close() { c.polling.Stop() }
