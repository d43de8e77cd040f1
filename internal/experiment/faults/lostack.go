package faults

import (
	"context"
	"sync/atomic"

	"spillway/internal/fault"
	"spillway/internal/profile"
)

// lostAck drops acks of the user's service and closes their connections. To the broker, that is a crash between commit and ack.
func (r *Runner) lostAck(f profile.Fault) fault.Fault {
	var dropped atomic.Int64
	lost := &fault.Repeated{
		Name: f.Kind, Times: f.Times, For: f.For, Ping: r.Service.Ready,
		Do: func(ctx context.Context) (bool, error) {
			ok, err := r.Tap.DropAck(ctx, f.Point == profile.PointAfterRetry)
			if ok {
				dropped.Add(1)
			}
			return ok, err
		},
		Counts: func() []fault.Evidence {
			return []fault.Evidence{{Name: "acks_dropped", Value: float64(dropped.Load())}}
		},
	}
	if r.Tap == nil {
		lost.Unavailable = "the service is not observed on the wire; that needs service.command, AMQP without TLS, and service.observe auto or wire"
	}
	return lost
}
