package requests

import (
	"context"
	"slices"
	"time"

	"spillway/internal/broker"
	"spillway/internal/result"
	"spillway/internal/validate/orders"
)

// This file tells the run when the producer has finished.

const (
	// quiet is how long a service must have been idle if a request had no response, since it may still work on it.
	quiet = 500 * time.Millisecond
	// closingWindow is how long before the end of its connection a publish without confirms may have been lost.
	closingWindow = time.Second
	// drainInterval is the least time between two readings of the database in a drain.
	drainInterval = 100 * time.Millisecond
)

// Outstanding returns how many events a drain has to wait for. Without service.pending those are all that
// an order lacks. With it, an event that is not in the outbox is awaited only while the service makes progress.
func (t *Tracker) Outstanding(ctx context.Context) (n int) {
	if t.outstanding > 0 && time.Since(t.readAt) < drainInterval {
		return t.outstanding
	}
	o, err := t.readOrders(ctx)
	t.mu.Lock()
	defer t.mu.Unlock()
	idle := t.wiring.Clock.Now() - t.progressAt
	if err != nil || t.byStatus[statusTimeout]+t.byStatus[statusBroken] > 0 && idle < quiet {
		n++
	}
	awaitsAll := t.cfg.Profile.Service.Pending == "" || idle < result.StallTime
	for seq := range o.committed.All() {
		if !t.isHanded(t.at(seq)) && (awaitsAll || o.pending.At(seq)) {
			n++
		}
	}
	for seq := range o.pending.All() { // its relay may have missed the confirm, and publish again
		if len(t.cfg.Profile.Faults) > 0 && t.isHanded(t.at(seq)) && idle < result.StallTime {
			n++
		}
	}
	t.outstanding, t.readAt = n, time.Now()
	return n
}

// isHanded reports whether the producer has no reason to publish a request's event again.
func (t *Tracker) isHanded(r *request) bool {
	closedAt, closed := t.closedAt[int(r.connection)]
	doubtful := closed && closedAt-r.PublishedAt < closingWindow && len(t.cfg.Profile.Faults) > 0
	return r.State == orders.Confirmed || r.deliveredAt > 0 || r.State == orders.WithoutConfirms && !doubtful
}

// InHand returns the number of requests that the service may have taken, and not handed to the broker.
func (t *Tracker) InHand() (n int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for i := range t.requests {
		if r := &t.requests[i]; (r.class == orders.InFlight || r.class == orders.Accepted || len(r.commits) > 0) && !t.isHanded(r) {
			n++
		}
	}
	return n
}

// AwaitRecovery waits until a request that is due from now on has its event, or until ctx is done.
func (t *Tracker) AwaitRecovery(ctx context.Context) {
	t.mu.Lock()
	first := len(t.requests)
	t.mu.Unlock()
	for recovered := false; !recovered && broker.Wait(ctx, probePoll); {
		t.mu.Lock()
		recovered = slices.ContainsFunc(t.requests[first:], func(r request) bool { return r.class == orders.Accepted && t.isHanded(&r) })
		t.mu.Unlock()
	}
}
