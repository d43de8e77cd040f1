package injector

import (
	"context"
	"sync/atomic"

	"spillway/internal/fault"
	"spillway/internal/profile"
)

// serviceKill ends processes of the user's service one after the other.
func (r *Runner) serviceKill(f profile.Fault) fault.Fault {
	return &fault.Repeated{
		Name: f.Kind, Times: f.Times, For: f.For, Ping: r.Service.Ready,
		Do:     func(context.Context) (bool, error) { return r.Service.Kill(), nil },
		Counts: r.processesEnded,
	}
}

// serviceFreeze stops one process. What it holds stays with it until it goes on, or the broker gives its connection up.
func (r *Runner) serviceFreeze(f profile.Fault) fault.Fault {
	return &fault.HeldFault{
		Name: f.Kind, Ping: r.Service.Ready,
		Hold: func(context.Context) (func(context.Context) error, error) {
			release, err := r.Service.Freeze()
			if err != nil {
				return nil, err
			}
			return func(context.Context) error { release(); return nil }, nil
		},
		Counts: func() []fault.Evidence {
			_, frozen := r.Service.Broken()
			return []fault.Evidence{{Name: "processes_frozen", Value: float64(frozen)}}
		},
	}
}

// serviceStop is what a deployment does, with time between the end and the start.
func (r *Runner) serviceStop(f profile.Fault) fault.Fault {
	return &fault.HeldFault{
		Name: f.Kind, Ping: r.Service.Ready, Counts: r.processesEnded,
		Hold: func(context.Context) (func(context.Context) error, error) {
			release := r.Service.Halt()
			return func(context.Context) error { release(); return nil }, nil
		},
	}
}

// closeServiceConnections lets the broker close every connection of the service, whatever names they have.
func (r *Runner) closeServiceConnections(f profile.Fault) fault.Fault {
	var closed atomic.Int64
	return &fault.Repeated{
		Name: f.Kind, Times: f.Times, For: f.For, Ping: r.Service.Ready,
		Do: func(ctx context.Context) (bool, error) {
			n, err := r.Broker.CloseGuests(ctx)
			closed.Add(int64(n))
			return n > 0, err
		},
		Counts: func() []fault.Evidence {
			return []fault.Evidence{{Name: "connections_closed", Value: float64(closed.Load())}}
		},
	}
}

func (r *Runner) processesEnded() []fault.Evidence {
	ended, _ := r.Service.Broken()
	return []fault.Evidence{{Name: "processes_ended", Value: float64(ended)}}
}
