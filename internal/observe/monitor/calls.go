package monitor

import (
	"math"
	"sync"

	"spillway/internal/event"
	"spillway/internal/lifecycle"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/sys/sparse"
	"spillway/internal/validate"
)

// Calls counts the calls of handlers that take batches or meet a quota. It is a lifecycle.Part and an event.WorkObserver,
// and is safe for concurrent use.
type Calls struct {
	lifecycle.None
	event.NopWork
	workers *profile.Workers
	classOf func(seq int64) int // may be nil

	mu             sync.Mutex // guards all below
	batches        result.Batches
	calls, refused float64
	innocents      sparse.Table[innocent]
}

// innocent is what other messages of its batches have done to a message.
type innocent struct{ failedLast, wasRetried, wasParked bool }

// NewCalls returns the part for a profile.
func NewCalls(p *profile.Profile, classOf func(seq int64) int) *Calls {
	return &Calls{workers: &p.Workers, classOf: classOf, batches: result.Batches{ByClass: make([]result.BatchCount, max(1, len(p.Load.Classes)))}}
}

// Handled implements event.WorkObserver.
func (c *Calls) Handled(e event.Handled) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if state := c.innocents.At(e.Seq); state.failedLast != e.Innocent && e.Seq >= 0 {
		state.failedLast = e.Innocent
		c.innocents.Set(e.Seq, state)
	}
	if e.NoCall {
		return
	}
	share := 1 / float64(max(1, e.Batch))
	c.calls += share
	if e.OverQuota {
		c.refused += share
	}
	if e.Warmup {
		return
	}
	count := &c.batches.ByClass[0]
	if c.classOf != nil {
		count = &c.batches.ByClass[c.classOf(e.Seq)]
	}
	count.Calls += share
	count.Attempts++
}

// Retried implements event.WorkObserver.
func (c *Calls) Retried(e event.Retried) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if state := c.innocents.At(e.Seq); state.failedLast && !state.wasRetried {
		state.wasRetried = true
		c.innocents.Set(e.Seq, state)
		c.batches.InnocentRetried++
	}
}

// Parked implements event.WorkObserver.
func (c *Calls) Parked(e event.Parked) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if state := c.innocents.At(e.Seq); state.failedLast && !state.wasParked {
		state.wasParked = true
		c.innocents.Set(e.Seq, state)
		c.batches.InnocentParked++
	}
}

// Report implements lifecycle.Part.
func (c *Calls) Report(_ *lifecycle.Facts, res *result.Result, _ *validate.Findings) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.workers.Batch.Size > 0 {
		res.Batches = new(c.batches)
		res.Batches.MeanSize = c.batches.MeanSizeOf(func(int) bool { return true })
	}
	if c.workers.Service.Quota > 0 {
		res.Quota = &result.Quota{Calls: int64(math.Round(c.calls)), Refused: int64(math.Round(c.refused))}
	}
}
