package injector

import (
	"context"
	"time"

	"spillway/internal/fault"
	"spillway/internal/profile"
	"spillway/internal/settings"
	"spillway/workers"
	"spillway/workers/service"
)

// workersFail makes handlers simulate failures during the fault.
func (r *Runner) workersFail(f profile.Fault) fault.Fault {
	return r.overrideShares(f.Kind, settings.FailuresOf(&f), profile.CounterSimulatedFailures)
}

// workersSlow makes handlers take longer during the fault.
func (r *Runner) workersSlow(f profile.Fault) fault.Fault {
	return r.overrideShares(f.Kind, settings.SharesDuring(&f, &r.Profile.Workers), profile.CounterCallsSlowed)
}

// overrideShares returns a fault that replaces the handlers' failure model.
func (r *Runner) overrideShares(kind string, fractions service.Shares, counter profile.Counter) fault.Fault {
	return &fault.HeldFault{
		Name: kind,
		Hold: func(context.Context) (func(context.Context) error, error) {
			heal := r.workers.Fail(fractions)
			return func(context.Context) error { heal(); return nil }, nil
		},
		Counters: func() []fault.Evidence {
			hits := r.workers.Hits()
			if fractions.Workers > 0 {
				return []fault.Evidence{{Name: counter, Value: float64(hits.OfSome)}}
			}
			return []fault.Evidence{{Name: counter, Value: float64(hits.OfAll)}}
		},
	}
}

// workersKill sends SIGKILL to a worker process when one of its deliveries reaches the configured
// point.
func (r *Runner) workersKill(f profile.Fault) fault.Fault {
	return &fault.Repeated{
		Name: f.Kind, Times: f.Times, For: f.For,
		Do:       func(ctx context.Context) (bool, error) { return r.workers.KillAt(ctx, workers.Point(f.Point)) },
		Counters: func() []fault.Evidence { return append(r.reconnectEvidence(), r.redelivered()) },
	}
}

// workersFreeze suspends one worker process. Its unacked messages, and any that the broker still
// sends it, are stuck until it resumes or its connection is dropped.
func (r *Runner) workersFreeze(f profile.Fault) fault.Fault {
	silent := func() time.Duration { return 0 }
	return &fault.HeldFault{
		Name: f.Kind,
		Hold: func(ctx context.Context) (func(context.Context) error, error) {
			silentFor, release, err := r.workers.Freeze(ctx)
			if err != nil {
				return nil, err
			}
			silent = silentFor
			return func(context.Context) error {
				silenceAtRelease := silentFor() // read it first: the process reports again as soon as it resumes
				silent = func() time.Duration { return silenceAtRelease }
				return release()
			}, nil
		},
		Counters: func() []fault.Evidence {
			return []fault.Evidence{r.redelivered(), {Name: profile.CounterSilentSeconds, Value: silent().Seconds()}}
		},
	}
}
