// Package brokerlimits is the part of a run that asks the broker for the limits of the work queue: how it drops, gives
// up or holds back messages. If the broker does not answer, they are unknown, and the run goes on.
package brokerlimits

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"spillway/internal/broker"
	"spillway/internal/broker/admin"
	"spillway/internal/lifecycle"
	"spillway/internal/result"
	"spillway/internal/validate"
)

// Config configures a Watcher.
type Config struct {
	Namespace admin.Limited
	Queue     string
	KeyOf     func(seq int64) string // the key of a message; nil if spillway does not choose it
	Facts     *lifecycle.Facts       // receives the limits, before the audit
}

// Watcher reads the limits at the start of the measured load, and after the consumers have stopped. In between, it samples
// a limit on unacked messages.
type Watcher struct {
	lifecycle.None
	cfg      Config
	sampling lifecycle.Background
	loading  chan struct{} // closed when the measured load starts

	mu             sync.Mutex // guards all below
	measured       int        // calls of Measure
	last           *broker.Limits
	samples, atMax int
	spans          int // the sum of UnackedSpan in the samples at the maximum
}

// New returns a Watcher.
func New(c Config) *Watcher { return &Watcher{cfg: c, loading: make(chan struct{})} }

const (
	sampleInterval = 250 * time.Millisecond
	readTimeout    = 10 * time.Second
	keySample      = 2000 // messages
)

// Start implements lifecycle.Part.
func (w *Watcher) Start(hardStopCtx context.Context) error {
	w.sampling.Start(hardStopCtx, func(ctx context.Context) {
		select {
		case <-w.loading:
		case <-ctx.Done():
			return
		}
		for w.sample(ctx) && broker.Wait(ctx, sampleInterval) { // the condition does the work
		}
	})
	return nil
}

// Measure implements lifecycle.Part.
func (w *Watcher) Measure(context.Context, time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.measured == 0 {
		close(w.loading)
	}
	w.measured++
}

// sample reads the limits, and reports whether a further sample is of use.
func (w *Watcher) sample(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	limits, err := w.cfg.Namespace.Limits(ctx, w.cfg.Queue)
	w.mu.Lock()
	defer w.mu.Unlock()
	underLoad := w.measured == 1
	if err != nil {
		if w.last != nil {
			w.last.Removed = nil // the settings still hold, but not this count
		}
		return underLoad && w.last != nil
	}
	w.last = &limits
	if underLoad {
		w.samples++
	}
	if underLoad && limits.AtMax {
		w.atMax++
		w.spans += limits.UnackedSpan
	}
	return underLoad && limits.MaxUnacked > 0
}

// Finish implements lifecycle.Part.
func (w *Watcher) Finish(ctx context.Context) {
	w.sampling.Stop()
	w.sample(ctx)
	w.cfg.Facts.Limits = w.last
}

// Close implements lifecycle.Part.
func (w *Watcher) Close() { w.sampling.Stop() }

// Report implements lifecycle.Part.
func (w *Watcher) Report(facts *lifecycle.Facts, res *result.Result, _ *validate.Findings) {
	l := facts.Limits
	if l == nil {
		return
	}
	res.Caps = &result.Caps{
		MaxUnacked:   l.MaxUnacked,
		AtMax:        float64(w.atMax) / float64(max(1, w.samples)),
		UnackedSpan:  float64(w.spans) / float64(max(1, w.atMax)),
		SingleActive: l.SingleActive,
		Partitions:   result.SpreadOf(l.Partitions),
	}
	if !l.OrdersByKey || w.cfg.KeyOf == nil {
		return
	}
	byKey := map[string]int64{}
	for seq := range min(facts.Account.Offered, keySample) {
		byKey[cmp.Or(w.cfg.KeyOf(seq), l.DefaultKey)]++
	}
	if byKey[""] == 0 {
		res.Caps.Keys = result.SpreadOf(slices.Collect(maps.Values(byKey)))
	}
}
