package injector

import (
	"context"
	"time"

	"spillway/internal/fault"
	"spillway/internal/profile"
)

// Dependency is what faults do to the stand-in for the service's HTTP API; see standin.Dependency.
type Dependency interface {
	LoseResponses()
	EndLosses(now time.Time) bool
	LostResponses() int64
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
			return []fault.Evidence{{Name: "responses_lost", Value: float64(d.LostResponses())}}
		},
	}
}
