package injector

import (
	"context"
	"sync/atomic"
	"time"

	"spillway/internal/fault"
	"spillway/internal/observe/standin"
	"spillway/internal/profile"
)

// serviceFreeze suspends one process of the user's service. The process keeps its unacked messages
// until it resumes or the broker drops its connection.
func (r *Runner) serviceFreeze(f profile.Fault) fault.Fault {
	return &fault.HeldFault{
		Name: f.Kind, Ping: r.service.Ready,
		Hold: func(context.Context) (func(context.Context) error, error) {
			release, err := r.Processes(f.Process).Freeze()
			if err != nil {
				return nil, err
			}
			return func(context.Context) error { release(); return nil }, nil
		},
		Counters: func() []fault.Evidence {
			_, frozen := r.service.FaultCounts()
			return []fault.Evidence{{Name: profile.CounterProcessesFrozen, Value: float64(frozen)}}
		},
	}
}

// serviceStop stops the service and restarts it after a pause, as a deployment does.
func (r *Runner) serviceStop(f profile.Fault) fault.Fault {
	return &fault.HeldFault{
		Name: f.Kind, Ping: r.service.Ready, Counters: r.processesEnded,
		Hold: func(context.Context) (func(context.Context) error, error) {
			release := r.Processes(f.Process).Halt()
			return func(context.Context) error { release(); return nil }, nil
		},
	}
}

// closeServiceConnections makes the broker close all of the service's connections, regardless of
// their names.
func (r *Runner) closeServiceConnections(f profile.Fault) fault.Fault {
	var closed atomic.Int64
	return &fault.Repeated{
		Name: f.Kind, Times: f.Times, For: f.For, Ping: r.service.Ready,
		Do: func(ctx context.Context) (bool, error) {
			n, err := r.Broker.CloseExternalClients(ctx)
			closed.Add(int64(n))
			return n > 0, err
		},
		Counters: func() []fault.Evidence {
			return []fault.Evidence{{Name: profile.CounterConnectionsClosed, Value: float64(closed.Load())}}
		},
	}
}

func (r *Runner) processesEnded() []fault.Evidence {
	ended, _ := r.service.FaultCounts()
	return []fault.Evidence{{Name: profile.CounterProcessesEnded, Value: float64(ended)}}
}

// Dependency is what faults do to the stand-in for the service's HTTP API; see standin.Dependency.
type Dependency interface {
	LoseResponses()
	EndLosses(now time.Time) bool
	LostResponses() int64
	SetDown(down bool)
	Refusals() standin.Refusals
}

// dependencyDown makes the stand-in refuse every call.
func (r *Runner) dependencyDown(f profile.Fault) fault.Fault {
	d := r.Dependency // the profile was validated, so there is one
	h := &fault.HeldFault{
		Name: f.Kind,
		Hold: func(context.Context) (func(context.Context) error, error) {
			d.SetDown(true)
			return func(context.Context) error { d.SetDown(false); return nil }, nil
		},
		Counters: func() []fault.Evidence {
			n := d.Refusals()
			return []fault.Evidence{
				{Name: profile.CounterCallsRefused, Value: float64(n.Calls)},
				{Name: profile.CounterCallsUnnamed, Value: float64(n.Unnamed), Informative: true},
				{Name: profile.CounterCallsLooping, Value: float64(n.Looping), Informative: true},
			}
		},
	}
	refused := fromInjection(h, func() int64 { return d.Refusals().Calls })
	h.HasHit = func(context.Context) bool { return refused() > 0 }
	return h
}

// lossesTimeout bounds the wait for the retries of the victims, one after the other.
const lossesTimeout = 50 * time.Second

// lostResponse lets calls of the user's service take effect without a response. It is healed once the
// service's retries have been outlasted, which may be after its window.
func (r *Runner) lostResponse(f profile.Fault) fault.Fault {
	d := r.Dependency // the profile was validated, so there is one
	return &fault.HeldFault{
		Name: f.Kind,
		Hold: func(running context.Context) (func(context.Context) error, error) {
			d.LoseResponses()
			return func(context.Context) error {
				eventually(running, lossesTimeout, func() bool { return d.EndLosses(time.Now()) })
				d.EndLosses(time.Now().Add(time.Hour)) // by then, every victim is spared
				return nil
			}, nil
		},
		Counters: func() []fault.Evidence {
			return []fault.Evidence{{Name: profile.CounterResponsesLost, Value: float64(d.LostResponses())}}
		},
	}
}
