package workload

import (
	"context"
	"sync"
	"time"

	"spillway/internal/event"
	"spillway/internal/lifecycle"
	"spillway/internal/postgres"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/validate"
	"spillway/internal/validate/account"
)

// Order is the part that checks whether the events of each customer order were applied in sequence,
// and measures what keeping that sequence costs in waiting. It exists only in runs whose events can
// overtake each other. It is safe for concurrent use.
type Order struct {
	lifecycle.None
	event.NopLoad
	event.NopWork

	policy   string
	limit    *int64 // expect.order_violations; if nil, the policy decides what is allowed
	breaches Breaches
	found    account.Order // order violations that the audit found

	mu          sync.Mutex              // guards all below
	waitStarts  map[int64]time.Duration // when each deferred event began to wait, by sequence number
	republished map[int64]bool          // messages published more than once, which may be out of order without a violation
	cost        result.Order
}

// Breaches calls each for every event that changed its order's state out of sequence.
type Breaches func(ctx context.Context, each func(postgres.OrderBreach) error) error

// NewOrder returns an Order for a profile whose events can overtake each other.
func NewOrder(p *profile.Profile, breaches Breaches) *Order {
	o := &Order{policy: p.Order.Policy, limit: p.Expect.OrderViolations, breaches: breaches, waitStarts: map[int64]time.Duration{}, republished: map[int64]bool{}}
	o.found.RequireEveryVersion = o.policy == profile.OrderWaitForGap
	o.found.RequireShardOrder = p.Sharded()
	return o
}

// Sent implements event.LoadObserver. In a sharded run, it records which messages were republished.
func (o *Order) Sent(e event.Sent) {
	if !e.Republish || !o.found.RequireShardOrder {
		return
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	o.republished[e.Seq] = true
}

// Handled implements event.WorkObserver. An event that arrived before its predecessors waits until
// it is processed or parked.
func (o *Order) Handled(e event.Handled) {
	switch e.Result {
	case event.Early:
		o.beginWait(e.Seq, e.Finished)
	case event.Applied, event.Refused, event.Duplicate, event.Ignored:
		o.endWait(e.Seq, e.Finished)
	}
}

// Parked implements event.WorkObserver.
func (o *Order) Parked(e event.Parked) { o.endWait(e.Seq, e.At) }

// Retried implements event.WorkObserver. A retry blocks its shard until the next attempt.
func (o *Order) Retried(e event.Retried) {
	if !o.found.RequireShardOrder {
		return
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	o.cost.Blocks++
	o.cost.BlockedSeconds += e.Delay.Seconds()
}

func (o *Order) beginWait(seq int64, at time.Duration) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.cost.Waits++
	if _, alreadyWaiting := o.waitStarts[seq]; alreadyWaiting {
		return
	}
	o.waitStarts[seq] = at
	o.cost.Waiters++
	o.cost.WaitersMax = max(o.cost.WaitersMax, int64(len(o.waitStarts)))
}

func (o *Order) endWait(seq int64, at time.Duration) {
	o.mu.Lock()
	defer o.mu.Unlock()
	since, waited := o.waitStarts[seq]
	if !waited {
		return
	}
	delete(o.waitStarts, seq)
	o.cost.WaitedSeconds += (at - since).Seconds()
	o.cost.WaitedSecondsMax = max(o.cost.WaitedSecondsMax, (at - since).Seconds())
}

// Effect receives a message's row from the audit. A message that was ignored as stale may have been
// overtaken, unless it was republished.
func (o *Order) Effect(e postgres.EffectRow) {
	if e.Ignored == 0 {
		return
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	if !o.republished[e.Seq] {
		o.found.Ignored(e.Seq)
	}
}

// Audit implements lifecycle.Part. It counts the state changes that went backwards or skipped a version.
func (o *Order) Audit(ctx context.Context, _ *account.Truth) error {
	return o.breaches(ctx, func(b postgres.OrderBreach) error {
		o.found.Changed(b.Seq, b.Backwards())
		return nil
	})
}

// Report implements lifecycle.Part.
func (o *Order) Report(_ *lifecycle.Facts, res *result.Result, f *validate.Findings) {
	o.mu.Lock()
	defer o.mu.Unlock()
	out := o.cost
	out.Policy = o.policy
	out.WentBack = o.found.Backwards
	out.Skipped = o.found.Skipped
	out.Overtaken = o.found.Overtaken
	res.Order = &out
	res.Messages.OrderViolations = new(o.found.Violations())
	f.Order(&o.found, o.policy, o.limit)
}
