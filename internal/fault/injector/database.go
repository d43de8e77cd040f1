package injector

import (
	"context"
	"sync/atomic"

	"spillway/internal/fault"
	"spillway/internal/postgres"
	"spillway/internal/profile"
	"spillway/internal/stack"
)

// poolSqueeze takes pool connections away from the handlers.
func (r *Runner) poolSqueeze(f profile.Fault) fault.Fault {
	return &fault.HeldFault{
		Name: f.Kind, Ping: r.Database.Ping,
		Hold: func(ctx context.Context) (func(context.Context) error, error) {
			release, err := r.Database.HoldConnections(ctx, f.Leave)
			if err != nil {
				return nil, err
			}
			return func(context.Context) error { release(); return nil }, nil
		},
		Counters: func() []fault.Evidence {
			return []fault.Evidence{{Name: profile.CounterPoolWaits, Value: float64(r.Database.PoolStats().Waits)}}
		},
	}
}

// heldSnapshot keeps a snapshot open so that dead tuples cannot be vacuumed. Its evidence is read
// on release.
func (r *Runner) heldSnapshot(f profile.Fault) fault.Fault {
	var horizon atomic.Pointer[postgres.Horizon]
	horizon.Store(&postgres.Horizon{})
	return &fault.HeldFault{
		Name: f.Kind, Ping: r.Database.Ping,
		Hold: func(ctx context.Context) (func(context.Context) error, error) {
			snapshot, err := r.Database.HoldSnapshot(ctx)
			if err != nil {
				return nil, err
			}
			return func(ctx context.Context) error {
				h, err := snapshot.Release(ctx)
				horizon.Store(&h)
				return err
			}, nil
		},
		Counters: func() []fault.Evidence {
			h := horizon.Load()
			return []fault.Evidence{
				{Name: profile.CounterHorizonTransactions, Value: float64(h.Transactions)}, {Name: profile.CounterDeadTuples, Value: float64(h.DeadTuples)},
			}
		},
	}
}

// hotSKU is the index of the SKU (the product in an order) that the load picks most often, in every
// distribution.
const hotSKU = 0

// rowLock locks the stock row of the hot SKU.
func (r *Runner) rowLock(f profile.Fault) fault.Fault {
	var waiting atomic.Int64
	return &fault.HeldFault{
		Name: f.Kind, Ping: r.Database.Ping,
		Hold: func(ctx context.Context) (func(context.Context) error, error) {
			lock, err := r.Database.LockRow(ctx, postgres.SKU(hotSKU))
			if err != nil {
				return nil, err
			}
			return func(ctx context.Context) error {
				n, err := lock.Release(ctx)
				waiting.Store(n)
				return err
			}, nil
		},
		Counters: func() []fault.Evidence {
			return []fault.Evidence{{Name: profile.CounterSessionsWaiting, Value: float64(waiting.Load())}}
		},
	}
}

func databaseFault(d stack.Disruption) func(*Runner, profile.Fault) fault.Fault {
	return func(r *Runner, f profile.Fault) fault.Fault {
		h := r.serverFault(f, stack.PostgreSQL, d)
		h.Ping = r.Database.Ping
		h.Counters = r.databaseEvidence
		if r.Profile.Service.Configured() {
			h.Counters = r.transientEvidence
			r.watchSilence(h, profile.CounterSilentSeconds)
		}
		return h
	}
}
