package injector

import (
	"context"
	"errors"
	"sync/atomic"

	"spillway/internal/broker/admin"
	"spillway/internal/fault"
	"spillway/internal/profile"
)

// Producer is what faults do to a user's producer, and how they check it; see requests.Tracker.
type Producer interface {
	// OrderTable returns a table of the orders, or "" if none is known yet.
	OrderTable() string
	// Disturb starts a fault of the commits that insert into a table. end returns how many it has hit.
	Disturb(ctx context.Context, kind, table string) (end func(context.Context) (int64, error), err error)
	Overtaken() int64
	Traffic() (published, delivered int64)
}

var errNoOrderTable = errors.New("no commit could be recognised as that of an order; set service.committed to a query of the orders' table")

// orderCommitFault makes some commits of orders fail, or delays them.
func (r *Runner) orderCommitFault(f profile.Fault) fault.Fault {
	var hit atomic.Int64
	h := &fault.HeldFault{Name: f.Kind, Unavailable: r.CommitsUnavailable, Ping: r.Database.Ping}
	h.Hold = func(ctx context.Context) (func(context.Context) error, error) {
		var table string
		if !eventually(ctx, sampleTimeout, func() bool { table = r.Producer.OrderTable(); return table != "" }) {
			return nil, errNoOrderTable
		}
		end, err := r.Producer.Disturb(ctx, f.Kind, table)
		if err != nil {
			return nil, err
		}
		return func(ctx context.Context) error {
			n, err := end(ctx)
			hit.Store(n)
			return err
		}, nil
	}
	h.Counters = func() []fault.Evidence {
		if f.Kind == profile.FaultCommitFails {
			return []fault.Evidence{{Name: "commits_failed", Value: float64(hit.Load())}}
		}
		return []fault.Evidence{{Name: "commits_delayed", Value: float64(hit.Load())}, {Name: "commits_overtaken", Value: float64(r.Producer.Overtaken()), Informative: true}}
	}
	return h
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
			return []fault.Evidence{{Name: "confirms_dropped", Value: float64(dropped.Load())}}
		},
	}
}

// withPublishes adds the producer's publishes, if there is one, to the evidence of a fault of the broker.
func (r *Runner) withPublishes(counters func() []fault.Evidence) func() []fault.Evidence {
	if r.Producer == nil {
		return counters
	}
	return func() []fault.Evidence {
		published, _ := r.Producer.Traffic()
		return append(counters(), fault.Evidence{Name: "events_published", Value: float64(published)})
	}
}

// unrouteEvents removes the bindings of the queue that the producer's events must reach.
func (r *Runner) unrouteEvents(f profile.Fault, unbound admin.Disruption) fault.Fault {
	h := &fault.HeldFault{Name: f.Kind, Ping: unbound.Ping, Hold: unbound.Inject, Counters: r.withPublishes(func() []fault.Evidence {
		return []fault.Evidence{{Name: "returned", Value: float64(r.Messages.Counts().Returned)}}
	})}
	if len(r.Plan.Bindings) == 0 {
		h.Unavailable = "the events go through the default exchange, whose routes cannot be removed"
	}
	return h
}
