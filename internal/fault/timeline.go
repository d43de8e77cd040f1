package fault

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"spillway/internal/broker"
	"spillway/internal/event"
)

// healTimeout bounds Heal, even after the run was stopped. A server that takes longer is not
// expected to recover.
const healTimeout = 60 * time.Second

// lateEvidence is how long to wait after a fault for its first evidence. Closed connections are
// reopened after up to 2 s (broker.ReconnectBackoff), and worker processes report some counters twice a
// second.
const lateEvidence = 3 * time.Second

// evidencePoll is the polling interval while waiting for late evidence.
const evidencePoll = 20 * time.Millisecond

// Timeline injects and heals faults on a schedule.
type Timeline struct {
	// Idle reports whether every message is finished. It may be nil. Set it before Run.
	Idle func() bool

	clock    *event.Clock
	loadEnd  time.Duration
	entries  []Entry
	onChange func(kind, class string, active bool, at time.Duration)

	started atomic.Int64 // number of faults started

	mu      sync.Mutex // guards all below
	windows []*Window  // by entry; nil for an entry that was not started
	tooLate []string
}

// NewTimeline returns a timeline for a load that ends at the offset loadEnd. No fault starts after
// that, since it would test nothing. onChange is called, possibly concurrently, when a fault starts
// and when it is healed.
func NewTimeline(
	clock *event.Clock, loadEnd time.Duration, entries []Entry, onChange func(kind, class string, active bool, at time.Duration),
) *Timeline {
	return &Timeline{clock: clock, loadEnd: loadEnd, entries: entries, onChange: onChange, windows: make([]*Window, len(entries))}
}

// Available returns an error if any of the faults is not supported.
func (t *Timeline) Available() error {
	for _, e := range t.entries {
		if err := e.Fault.Available(); err != nil {
			return fmt.Errorf("fault %s: %w", e.Fault.Kind(), err)
		}
	}
	return nil
}

// Run runs the faults. Each starts at its scheduled time, or once the earlier faults of its server
// are healed if that is later. It is skipped if the load has ended by then. When ctx is done,
// pending faults are skipped, and active ones are healed before Run returns.
func (t *Timeline) Run(ctx context.Context) {
	finished := make([]chan struct{}, len(t.entries)) // each is closed when its entry is healed or skipped
	for i := range finished {
		finished[i] = make(chan struct{})
	}
	var wg sync.WaitGroup
	for i, e := range t.entries {
		wg.Go(func() {
			if !broker.Wait(ctx, e.From-t.clock.Now()) || !t.awaitEarlier(ctx, e, finished) || !t.inTime(e) {
				close(finished[i])
				return
			}
			t.await(ctx, e.Due)
			before := e.Fault.Evidence()
			w := t.execute(ctx, e)
			w.Evidence = evidenceDelta(before, e.Fault.Evidence())
			started := t.started.Load()
			close(finished[i]) // the next fault may start
			for t.mayStillHaveEffect(&w, started) && broker.Wait(ctx, evidencePoll) {
				w.Evidence = evidenceDelta(before, e.Fault.Evidence())
			}
			t.mu.Lock()
			defer t.mu.Unlock()
			t.windows[i] = &w
		})
	}
	wg.Wait()
}

// awaitEarlier waits for the faults of e's server that were scheduled to end before e starts.
// Otherwise a slow recovery would leave e with an unhealthy server. It returns false if ctx is done
// first.
func (t *Timeline) awaitEarlier(ctx context.Context, e Entry, finished []chan struct{}) bool {
	for i, earlier := range t.entries {
		if !earlier.endsBefore(e) {
			continue
		}
		select {
		case <-finished[i]:
		case <-ctx.Done():
			return false
		}
	}
	return ctx.Err() == nil
}

// inTime reports whether the load is still running. If not, it records e as too late.
func (t *Timeline) inTime(e Entry) bool {
	if t.clock.Now() < t.loadEnd {
		return true
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.tooLate = append(t.tooLate, e.Fault.Kind())
	return false
}

// Windows returns the outcomes of the started faults. They are in the order of the entries, because
// a profile's thresholds refer to them by index.
func (t *Timeline) Windows() (started []Window) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, w := range t.windows {
		if w != nil {
			started = append(started, *w)
		}
	}
	return started
}

// TooLate returns the kinds of the faults that were skipped because the load had ended.
func (t *Timeline) TooLate() []string {
	t.mu.Lock()
	defer t.mu.Unlock()
	return slices.Clone(t.tooLate)
}

// execute injects a fault, waits, and heals it. The caller adds the evidence.
func (t *Timeline) execute(ctx context.Context, e Entry) Window {
	w := Window{Kind: e.Fault.Kind(), Class: e.Class, Workers: e.Workers, IsStanding: e.IsStanding, Start: t.clock.Now(), Fault: e.Fault}
	t.started.Add(1)
	t.onChange(w.Kind, w.Class, true, w.Start)
	w.Err = e.Fault.Inject(ctx)
	if w.Err == nil {
		broker.Wait(ctx, e.For) // counted from the end of Inject, which can be slow
		w.Missed = !t.awaitHit(ctx, e)
		if !w.Missed {
			t.await(ctx, e.IsSpent)
		}
	}
	w.Truncated = ctx.Err() != nil
	if w.Truncated {
		w.Err = nil // Inject was only cancelled
	}
	healCtx, cancel := context.WithTimeout(context.WithoutCancel(ctx), healTimeout)
	defer cancel()
	if err := e.Fault.Heal(healCtx); err != nil {
		w.Err = joinErrors(w.Err, fmt.Errorf("%w: %s: %w", ErrNotHealed, w.Kind, err))
	}
	w.End = t.clock.Now()
	t.onChange(w.Kind, w.Class, false, w.End)
	return w
}

// afterHit is how long a fault goes on if it has hit only after its window, so that it meets more than the start
// of a batch.
const afterHit = 500 * time.Millisecond

// awaitHit prolongs a fault until it has hit, and reports whether it has.
func (t *Timeline) awaitHit(ctx context.Context, e Entry) bool {
	if e.HasHit == nil || e.HasHit(ctx) {
		return true
	}
	hit := t.await(ctx, e.HasHit)
	if hit {
		broker.Wait(ctx, afterHit)
	}
	return hit
}

// await polls a condition, which may be nil, for up to MaxWait. It gives up once there is nothing left to hit.
func (t *Timeline) await(ctx context.Context, condition func(context.Context) bool) bool {
	for deadline := t.clock.Now() + MaxWait; condition != nil && !condition(ctx); {
		if now := t.clock.Now(); now > deadline || t.hasNothingToHit(now) || !broker.Wait(ctx, evidencePoll) {
			return false
		}
	}
	return true
}

func (t *Timeline) hasNothingToHit(now time.Duration) bool {
	return now > t.loadEnd+afterLoad && t.Idle != nil && t.Idle()
}

// afterLoad is how long the last messages of the load may take to reach their consumer.
const afterLoad = 2 * time.Second

// mayStillHaveEffect reports whether the first evidence of a healed fault can still arrive.
// Evidence cannot be attributed once another fault has started; started is the number of faults
// that had started when this one ended.
func (t *Timeline) mayStillHaveEffect(w *Window, started int64) bool {
	awaitsEvidence := len(w.Evidence) > 0 && !w.Missed && !w.HadEffect()
	return awaitsEvidence && t.started.Load() == started && t.clock.Now() < w.End+lateEvidence
}

// joinErrors joins two errors on one line. The first may be nil.
func joinErrors(first, second error) error {
	if first == nil {
		return second
	}
	return fmt.Errorf("%w; %w", first, second)
}

// Postpone moves all faults and the end of the load by a delay. Call it before Run.
func (t *Timeline) Postpone(delay time.Duration) {
	t.loadEnd += delay
	for i := range t.entries {
		t.entries[i].From += delay
	}
}
