package injector

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"spillway/internal/broker/admin"
	"spillway/internal/fault"
	"spillway/internal/postgres/decoding"
	"spillway/internal/profile"
)

// Producer is what faults do to a user's producer, and how they check it; see requests.Tracker.
type Producer interface {
	// OrderTables returns a table of each transaction of an order, or none if they are not known yet.
	OrderTables() []string
	// EventTables returns the tables that may hold its events, or none if they are not known yet.
	EventTables() []string
	// Disturb starts a fault of the inserts into a table, or of their commits.
	Disturb(ctx context.Context, kind, table string) (*decoding.Failures, error)
	Overtaken() int64
	// RelayMetSlowCommit reports whether the relay has shown what it does while a commit is overtaken.
	RelayMetSlowCommit() bool
	Traffic() (published, delivered int64)
	// Period returns the longest time for which the relay may sleep, or 0 if that is unknown.
	Period() time.Duration
	RepeatRequests(on bool)
	Repeated() int64
}

var errNoOrderTable = errors.New("no commit could be recognised as that of an order; set service.committed to a query of the orders' table")

// failOrders makes some commits of orders fail.
func (r *Runner) failOrders(f profile.Fault) fault.Fault {
	h, hit := r.triggerFault(f, func(ctx context.Context) ([]*decoding.Failures, error) {
		return r.disturbInserts(ctx, f.Kind, r.Producer.OrderTables)
	})
	h.Counters = func() []fault.Evidence {
		return []fault.Evidence{{Name: profile.CounterCommitsFailed, Value: float64(hit.Load())}}
	}
	return h
}

// delayOrders delays some commits of orders. A relay that sleeps or is behind meanwhile finds them in order, so a
// drill delays further ones until the relay has met one.
func (r *Runner) delayOrders(f profile.Fault) fault.Fault {
	var armed []*decoding.Failures // the timeline calls Hold and HasHit on one goroutine
	h, hit := r.triggerFault(f, func(ctx context.Context) (_ []*decoding.Failures, err error) {
		armed, err = r.disturbInserts(ctx, f.Kind, r.Producer.OrderTables)
		return armed, err
	})
	// The evidence asks too, since a commit that waits at the end of the fault is overtaken only after it.
	isUnmet := func() bool { return r.Producer.Overtaken() > 0 && !r.Producer.RelayMetSlowCommit() }
	h.Counters = func() []fault.Evidence {
		return []fault.Evidence{
			{Name: profile.CounterCommitsDelayed, Value: float64(hit.Load()), Informative: isUnmet()},
			{Name: profile.CounterCommitsOvertaken, Value: float64(r.Producer.Overtaken()), Informative: true},
		}
	}
	hasDelayed := h.HasHit
	h.HasHit = func(ctx context.Context) bool {
		if hasDelayed(ctx) && !isUnmet() {
			return true
		}
		for _, delays := range armed {
			_ = delays.DelayMore(ctx) // the next poll tries again
		}
		return false
	}
	return h
}

// disturbInserts starts a fault for each of some tables, once they are known. With an error, it returns what it
// has armed so far.
func (r *Runner) disturbInserts(ctx context.Context, kind string, known func() []string) (armed []*decoding.Failures, _ error) {
	var tables []string
	if !eventually(ctx, sampleTimeout, func() bool { tables = known(); return len(tables) > 0 }) {
		return nil, errNoOrderTable
	}
	for _, table := range tables {
		failures, err := r.Producer.Disturb(ctx, kind, table)
		if err != nil {
			return armed, err
		}
		armed = append(armed, failures)
	}
	return armed, nil
}

// lostConfirm drops confirms, and closes the connection of each. The producer cannot know that its event has
// arrived.
func (r *Runner) lostConfirm(f profile.Fault) fault.Fault {
	var dropped atomic.Int64
	return &fault.Repeated{
		Name: f.Kind, Times: f.Times, For: f.For, Ping: r.service.Ready,
		Do: func(ctx context.Context) (bool, error) {
			ok, err := r.Tap.DropConfirm(ctx)
			if ok {
				dropped.Add(1)
			}
			return ok, err
		},
		Counters: func() []fault.Evidence {
			return []fault.Evidence{{Name: profile.CounterConfirmsDropped, Value: float64(dropped.Load())}}
		},
	}
}

// repeatedRequest makes the client send requests again.
func (r *Runner) repeatedRequest(f profile.Fault) fault.Fault {
	return &fault.HeldFault{
		Name: f.Kind,
		Hold: func(context.Context) (func(context.Context) error, error) {
			r.Producer.RepeatRequests(true)
			return func(context.Context) error { r.Producer.RepeatRequests(false); return nil }, nil
		},
		Counters: func() []fault.Evidence {
			return []fault.Evidence{{Name: profile.CounterRequestsRepeated, Value: float64(r.Producer.Repeated())}}
		},
	}
}

// watchPublishes adds the producer's publishes to the evidence of a fault of the broker, and returns their counter.
// Without a producer it returns nil.
func (r *Runner) watchPublishes(h *fault.HeldFault) func() int64 {
	if r.Producer == nil {
		return nil
	}
	published := whileHeld(h, func() int64 { n, _ := r.Producer.Traffic(); return n })
	addEvidence(h, fault.Evidence{Name: profile.CounterEventsPublished}, published)
	return published
}

// unrouteEvents removes the bindings of the queue that the producer's events must reach.
func (r *Runner) unrouteEvents(f profile.Fault, unbound admin.Disruption) fault.Fault {
	h := &fault.HeldFault{Name: f.Kind, Ping: unbound.Ping, Hold: unbound.Inject, Counters: func() []fault.Evidence {
		return []fault.Evidence{{Name: profile.CounterReturned, Value: float64(r.Messages.Counts().Returned)}}
	}}
	published := r.watchPublishes(h)
	r.outlastPauses(h, func() bool { return published() > 0 })
	if len(r.Plan.Bindings) == 0 {
		h.Unavailable = "the events go through the default exchange, whose routes cannot be removed"
	}
	return h
}
