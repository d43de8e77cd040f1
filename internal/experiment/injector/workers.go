package injector

import (
	"context"
	"time"

	"spillway/internal/fault"
	"spillway/internal/profile"
	"spillway/internal/settings"
	"spillway/workers"
)

// workersFail lets handlers fail by themselves for a while.
func (r *Runner) workersFail(f profile.Fault) fault.Fault {
	window := settings.Shares(f.Fail)
	return &fault.HeldFault{
		Name: f.Kind,
		Hold: func(context.Context) (func(context.Context) error, error) {
			r.workers.Fail(window)
			return func(context.Context) error { r.workers.Heal(); return nil }, nil
		},
		Counts: func() []fault.Evidence {
			return []fault.Evidence{{Name: "simulated_failures", Value: float64(r.workers.Simulated())}}
		},
	}
}

// workersKill ends worker processes by SIGKILL when a delivery has come to a point.
func (r *Runner) workersKill(f profile.Fault) fault.Fault {
	return &fault.Repeated{
		Name: f.Kind, Times: f.Times, For: f.For,
		Do:     func(ctx context.Context) (bool, error) { return r.workers.KillAt(ctx, workers.Point(f.Point)) },
		Counts: func() []fault.Evidence { return append(r.reconnectEvidence(), r.redelivered()) },
	}
}

// workersFreeze stops one process of workers. What it holds, and what the broker goes on to send it, is trapped until its
// connection is given up.
func (r *Runner) workersFreeze(f profile.Fault) fault.Fault {
	silent := func() time.Duration { return 0 }
	return &fault.HeldFault{
		Name: f.Kind,
		Hold: func(ctx context.Context) (func(context.Context) error, error) {
			since, release, err := r.workers.Freeze(ctx)
			if err != nil {
				return nil, err
			}
			silent = since
			return func(context.Context) error {
				until := since() // and not what it is after it has told again
				silent = func() time.Duration { return until }
				return release()
			}, nil
		},
		Counts: func() []fault.Evidence {
			return []fault.Evidence{r.redelivered(), {Name: "silent_seconds", Value: silent().Seconds()}}
		},
	}
}
