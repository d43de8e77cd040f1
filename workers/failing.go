package workers

import (
	"context"
	"errors"
	"sync/atomic"

	"spillway/internal/broker"
	"spillway/workers/service"
)

// Errors of the failure model, which stand in for those of a real handler.
var (
	errSimulatedTransient = errors.New("simulated: a downstream service timed out")
	errSimulatedPermanent = errors.New("simulated: the order is in a state that forbids this transition")
	errSimulatedUnknown   = errors.New("simulated: an error of no known class")
)

// Failing is the failure model, which makes handlers fail with given probabilities (shares). A
// fault can override the default shares for a time, from Open until Close. It is safe for
// concurrent use.
type Failing struct {
	defaults  service.Shares
	seed      uint64
	override  atomic.Pointer[service.Shares]
	simulated atomic.Int64
}

// NewFailing returns a failure model with the given default shares.
func NewFailing(defaults service.Shares, seed uint64) *Failing {
	return &Failing{defaults: defaults, seed: seed}
}

// Open overrides the default shares until Close is called.
func (f *Failing) Open(s service.Shares) { f.override.Store(&s) }

// Close restores the default shares.
func (f *Failing) Close() { f.override.Store(nil) }

// Simulated returns the number of attempts that the model has failed, refused or delayed so far. A
// run uses it to check that a fault had an effect.
func (f *Failing) Simulated() int64 { return f.simulated.Load() }

// current returns the shares that apply now.
func (f *Failing) current() *service.Shares {
	if override := f.override.Load(); override != nil {
		return override
	}
	return &f.defaults
}

// draw returns the simulated result of one attempt.
func (f *Failing) draw(seq int64, attempt int) service.SimulatedResult {
	shares := f.current()
	result := service.Draw(*shares, f.seed, seq, attempt)
	if result != service.None && shares.Delay == 0 { // begin has counted a delayed one
		f.simulated.Add(1)
	}
	return result
}

// begin starts an attempt. It returns the failure that takes shares.Time, or None if the attempt
// takes its service time.
func (f *Failing) begin(shares *service.Shares, seq int64, attempt int) service.SimulatedResult {
	if shares.Time == 0 && shares.Delay == 0 {
		return service.None
	}
	result := service.Draw(*shares, f.seed, seq, attempt)
	if !shares.HasOwnTime(result) {
		result = service.None
	}
	if result != service.None || shares.Delay > 0 {
		f.simulated.Add(1)
	}
	return result
}

// callDependency waits as long as the simulated dependency takes, and returns its result. shares are
// those at the start of the attempt. The error is the cause of ctx.
func (s *Service) callDependency(ctx context.Context, shares *service.Shares, seq int64, attempt int) (service.SimulatedResult, error) {
	wait := shares.Delay
	result := s.cfg.Failing.begin(shares, seq, attempt)
	if result != service.None {
		wait += shares.Time
	} else if work := s.cfg.ServiceTime.Draw(seq, attempt); work > 0 {
		wait += s.capacity.Call(s.cfg.Base.Now(), work)
	}
	if wait > 0 && !broker.Wait(ctx, wait) {
		return service.None, context.Cause(ctx)
	}
	if result == service.None { // a fault may have begun meanwhile
		result = s.cfg.Failing.draw(seq, attempt)
	}
	return result, nil
}
