package injector

import (
	"context"
	"sync/atomic"

	"spillway/internal/fault"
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
			return []fault.Evidence{{Name: "processes_frozen", Value: float64(frozen)}}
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
			return []fault.Evidence{{Name: "connections_closed", Value: float64(closed.Load())}}
		},
	}
}

func (r *Runner) processesEnded() []fault.Evidence {
	ended, _ := r.service.FaultCounts()
	return []fault.Evidence{{Name: "processes_ended", Value: float64(ended)}}
}
