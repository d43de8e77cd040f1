package fault

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"spillway/internal/broker"
	"spillway/internal/profile"
)

// Repeated is a fault that performs an action several times during its window. It has nothing to
// undo: clients reconnect, and supervisors restart their processes.
type Repeated struct {
	Name string
	// Unavailable is the reason why the fault is not supported, phrased to follow "is not available
	// here: "; "" if it is supported.
	Unavailable string
	// Ping checks the target once. It must succeed before the first round and after the last; nil
	// if there is nothing to check.
	Ping func(ctx context.Context) error
	// Do performs the action once, and reports whether it found a target. Do is retried until it
	// finds one.
	Do        func(ctx context.Context) (bool, error)
	Times     int           // number of rounds, spread evenly over the window
	For       time.Duration // length of the window
	Prolonged bool          // the timeline has waited for HasHit
	// Counters returns the counters that show the effect of the fault, other than the number of rounds.
	Counters func() []Evidence

	rounds     atomic.Int64 // rounds that found a target
	cancel     context.CancelFunc
	runStopped func() bool   // reports whether the run was stopped
	ended      chan struct{} // closed after the last round
	err        error         // error of a failed round; read only after ended is closed
}

// maxOverrun bounds how long overdue rounds may continue after the window. On a busy machine a round
// takes seconds.
const maxOverrun = 10 * time.Second

// Kind implements Fault.
func (r *Repeated) Kind() string { return r.Name }

// Available implements Fault.
func (r *Repeated) Available() error { return Unavailable(r.Unavailable) }

// Inject implements Fault. It starts the rounds, the first one immediately.
func (r *Repeated) Inject(ctx context.Context) error {
	if err := awaitHealthyBefore(ctx, r.Name, r.Ping); err != nil {
		return err
	}
	runCtx := ctx
	r.runStopped = func() bool { return runCtx.Err() != nil }
	ctx, r.cancel = context.WithCancel(ctx)
	r.ended = make(chan struct{})
	go func() {
		defer close(r.ended)
		r.err = r.repeat(ctx)
	}()
	return nil
}

func (r *Repeated) repeat(ctx context.Context) error {
	started := time.Now()
	for i := range r.Times {
		due := r.For * time.Duration(i) / time.Duration(r.Times)
		if i > 0 && !broker.Wait(ctx, due-time.Since(started)) {
			return nil
		}
		if err := r.round(ctx); err != nil {
			return err
		}
	}
	return nil
}

// round retries the action until it finds a target. That can take a while: the management API lists
// a connection only with its first statistics, up to 5 s after it was opened (RabbitMQ 4.3).
func (r *Repeated) round(ctx context.Context) error {
	for {
		found, err := r.Do(ctx)
		if found && err == nil {
			r.rounds.Add(1)
		}
		if err != nil && ctx.Err() == nil { // a round cancelled by the end of the window has not failed
			return err
		}
		if found || !broker.Wait(ctx, pingInterval) {
			return nil
		}
	}
}

// HasHit is for Entry.HasHit: it reports whether the rounds have ended.
func (r *Repeated) HasHit(context.Context) bool {
	select {
	case <-r.ended:
		return true
	default:
		return false
	}
}

// Errors of a fault whose rounds found too few targets. A drill has chosen the window itself.
var (
	errFewRounds = errors.New("the fault ended before all rounds ran")
	errShort     = fmt.Errorf("%w: raise faults[].for, or lower faults[].times", errFewRounds)
)

// Heal implements Fault. It ends the rounds and waits until the target is healthy.
func (r *Repeated) Heal(ctx context.Context) error {
	if r.cancel != nil {
		if err := r.finish(ctx); err != nil {
			return err
		}
	}
	return awaitHealthy(ctx, r.Ping)
}

// finish ends the rounds, after waiting up to maxOverrun for overdue ones.
func (r *Repeated) finish(ctx context.Context) error {
	overrun := maxOverrun
	tooFew := errShort
	if r.Prolonged {
		overrun = 0
		tooFew = errFewRounds
	}
	overrunCtx, cancel := context.WithTimeout(ctx, overrun)
	defer cancel()
	select {
	case <-r.ended:
	case <-overrunCtx.Done():
	}
	r.cancel()
	<-r.ended
	if n := r.rounds.Load(); r.err == nil && n < int64(r.Times) && !r.runStopped() {
		return fmt.Errorf("%d of %d rounds: %w", n, r.Times, tooFew)
	}
	return r.err
}

// Evidence implements Fault.
func (r *Repeated) Evidence() []Evidence {
	return append(r.Counters(), Evidence{Name: profile.CounterRounds, Value: float64(r.rounds.Load()), Informative: true})
}
