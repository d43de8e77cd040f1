package requests

import (
	"cmp"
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
	// drainInterval is the least time between two readings of the database in a drain.
	drainInterval = 100 * time.Millisecond
	// recoveryTimeout is enough for a client's backoff after a restart of the broker.
	recoveryTimeout = 35 * time.Second
)

// drain is the state of the drain, which belongs to the caller of Outstanding.
type drain struct {
	outstanding, inOutbox int // as of readAt
	startedAt, readAt     time.Time
	took                  time.Duration // the last count, which holds up the proxy
}

// Outstanding returns how many requests a drain has to wait for.
func (t *Tracker) Outstanding(ctx context.Context) (n int) {
	if t.outstanding > 0 && time.Since(t.readAt) < max(drainInterval, 4*t.took) {
		return t.outstanding
	}
	t.startedAt = cmp.Or(t.startedAt, time.Now())
	err := t.readOrders(ctx)
	t.mu.Lock()
	defer t.mu.Unlock()
	idle := t.wiring.Clock.Now() - t.progressAt
	start := time.Now()
	n = t.countAwaited(idle < result.StallTime)
	t.took = time.Since(start)
	if err != nil || (t.byStatus[statusTimeout]+t.byStatus[statusBroken] > 0 && idle < quiet) {
		n++
	}
	t.outstanding = n
	t.readAt = time.Now()
	return n
}

// countAwaited counts the requests that may yet get an order or an event. The caller holds mu.
func (t *Tracker) countAwaited(isBusy bool) (n int) {
	model := orders.Learn(t.evidence())
	timeout := t.cfg.Profile.Service.PendingTimeout
	isOverdue := timeout > 0 && time.Since(t.startedAt) > timeout
	t.inOutbox = 0
	for _, r := range t.all {
		wait := model.WaitFor(r)
		if wait == orders.UntilDeadline && r.Pending {
			t.inOutbox++
		}
		awaitsBusyService := wait != orders.Done && isBusy
		awaitsDeadline := wait == orders.UntilDeadline && (!r.Pending || !isOverdue)
		if awaitsBusyService || awaitsDeadline {
			n++
		}
	}
	if isBusy {
		n += int(model.Strays.Orders)
	}
	return n + int(model.Strays.PendingOrders)
}

// InOutbox returns how many of the outstanding requests service.pending has listed.
func (t *Tracker) InOutbox() int { return t.inOutbox }

func (r *request) isAtBroker() bool {
	return r.DeliveredAt > 0 || slices.ContainsFunc(r.Events, func(e orders.Event) bool { return e.ToQueue && e.NeedsNoRetry() })
}

// InHand returns the number of requests that the service may have taken, and not handed to the broker.
func (t *Tracker) InHand() (n int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for i := range t.requests {
		r := &t.requests[i]
		mayBeTaken := r.Class == orders.InFlight || r.Class == orders.Accepted || len(r.Commits) > 0
		if mayBeTaken && !r.isAtBroker() {
			n++
		}
	}
	return n
}

// AwaitRecovery waits until a request that is due from now on has an event, but no longer than recoveryTimeout.
func (t *Tracker) AwaitRecovery(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, recoveryTimeout)
	defer cancel()
	t.mu.Lock()
	first := len(t.requests)
	t.mu.Unlock()
	for recovered := false; !recovered && broker.Wait(ctx, probePoll); {
		t.mu.Lock()
		recovered = slices.ContainsFunc(t.requests[first:], func(r request) bool { return r.Class == orders.Accepted && r.isAtBroker() })
		t.mu.Unlock()
	}
}
