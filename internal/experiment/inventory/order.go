package inventory

import (
	"context"
	"sync"
	"time"

	"spillway/internal/event"
	"spillway/internal/experiment/part"
	"spillway/internal/measure/ledger"
	"spillway/internal/postgres"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/result/verdict"
)

// Order hears what it costs to keep the events of an order in turn, and holds what the audit finds of it. It is there only in runs whose events can
// overtake each other. It is safe for concurrent use.
type Order struct {
	part.None
	event.NopLoad
	event.NopWork

	policy   string
	limit    *int64 // of violations that the profile allows; nil is what the policy promises
	breaches Breaches
	found    ledger.Order // the audit's

	mu          sync.Mutex              // guards all below
	since       map[int64]time.Duration // by sequence, of those that wait
	republished map[int64]bool          // what was published more than once; its place in a shard says nothing
	cost        result.Order
}

// Breaches reads which events changed the state of their order out of turn.
type Breaches func(ctx context.Context, each func(postgres.OrderBreach) error) error

// NewOrder is for a profile whose events can overtake each other.
func NewOrder(p *profile.Profile, breaches Breaches) *Order {
	t := &Order{policy: p.Order.Policy, limit: p.Expect.OrderViolations, breaches: breaches, since: map[int64]time.Duration{}, republished: map[int64]bool{}}
	t.found.PromisesAll, t.found.PromisesShard = t.policy == profile.OrderWaitForGap, p.Sharded()
	return t
}

// Sent implements event.LoadObserver.
func (t *Order) Sent(e event.Sent) {
	if !e.Republish || !t.found.PromisesShard {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.republished[e.Seq] = true
}

// Handled implements event.WorkObserver.
func (t *Order) Handled(e event.Handled) {
	switch e.Result {
	case event.Early:
		t.wait(e.Seq, e.Finished)
	case event.Applied, event.Refused, event.Duplicate, event.Ignored:
		t.end(e.Seq, e.Finished)
	}
}

// Parked implements event.WorkObserver.
func (t *Order) Parked(e event.Parked) { t.end(e.Seq, e.At) }

// Retried implements event.WorkObserver: in a shard, nothing moves until the next attempt.
func (t *Order) Retried(e event.Retried) {
	if !t.found.PromisesShard {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.cost.Blocks++
	t.cost.BlockedSeconds += e.Delay.Seconds()
}

func (t *Order) wait(seq int64, at time.Duration) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.cost.Waits++
	if _, known := t.since[seq]; known {
		return
	}
	t.since[seq] = at
	t.cost.Waiters++
	t.cost.WaitersMax = max(t.cost.WaitersMax, int64(len(t.since)))
}

func (t *Order) end(seq int64, at time.Duration) {
	t.mu.Lock()
	defer t.mu.Unlock()
	since, waited := t.since[seq]
	if !waited {
		return
	}
	delete(t.since, seq)
	t.cost.WaitedSeconds += (at - since).Seconds()
	t.cost.WaitedSecondsMax = max(t.cost.WaitedSecondsMax, (at - since).Seconds())
}

// Effect notes a message that was let be.
func (t *Order) Effect(e postgres.EffectRow) {
	if e.Ignored == 0 {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if !t.republished[e.Seq] {
		t.found.Ignored(e.Seq)
	}
}

// Audit implements part.Part.
func (t *Order) Audit(ctx context.Context, _ *ledger.Truth) error {
	return t.breaches(ctx, func(b postgres.OrderBreach) error {
		t.found.Changed(b.Seq, b.Backwards())
		return nil
	})
}

// Report implements part.Part. What was found is held to what the policy promises. Without a promise it is told, and decides nothing unless the
// profile says so.
func (t *Order) Report(_ *part.Outcome, res *result.Result, f *verdict.Findings) {
	t.mu.Lock()
	defer t.mu.Unlock()
	out := t.cost
	out.Policy, out.WentBack, out.Skipped, out.Overtaken = t.policy, t.found.Backwards, t.found.Skipped, t.found.Overtaken
	res.Order, res.Messages.OrderViolations = &out, new(t.found.Violations())
	limit := int64(0)
	switch {
	case t.limit != nil:
		limit = *t.limit
	case t.policy == profile.OrderNone:
		if n := t.found.Backwards; n > 0 {
			f.Warn("order", "the state of an order went back %d times; order.policy none promises nothing else", n)
		}
		return
	}
	if err := t.found.Broken(limit); err != nil {
		f.Broken("order-violations", "%v", err)
	}
}
