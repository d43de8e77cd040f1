package workers

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"spillway/internal/broker"
	"spillway/workers/service"
)

// Errors of the failure model, which stand in for those of a real handler.
var (
	errSimulatedTransient = errors.New("simulated: a downstream service timed out")
	errSimulatedPermanent = errors.New("simulated: the order is in a state that forbids this transition")
	errSimulatedUnknown   = errors.New("simulated: an error of no known class")
	errOverQuota          = errors.New("simulated: 429, the quota of a downstream service is used up")
)

// Failing is the failure model, which makes handlers fail with given probabilities (shares). A
// fault can override the default shares for a time, from Open until Close. It is safe for
// concurrent use.
//
// Shares also has two times. Delay lengthens every attempt, and Time replaces the service time of
// an attempt that fails. So a failure with a Time is decided at the start of the attempt (begin),
// and any other at its end (draw).
type Failing struct {
	defaults  classShares
	byClass   *[]classShares // replaces defaults; nil without classes. A slice would make Failing incomparable
	seed      uint64
	override  atomic.Pointer[[]classShares]
	simulated atomic.Int64
}

// Class is how the workers handle one kind of message.
type Class struct {
	Name        string
	ServiceTime service.Time
	Fail        service.Shares
}

type classShares struct {
	service.Shares
	name     string
	isSpared bool // a fault hits another class, so these failures are no evidence of it
}

// NewFailing returns a failure model with the given default shares.
func NewFailing(defaults service.Shares, seed uint64) *Failing {
	return &Failing{defaults: classShares{Shares: defaults}, seed: seed}
}

// setClasses replaces the default shares by those of each class.
func (f *Failing) setClasses(classes []Class) {
	f.byClass = new([]classShares)
	for _, c := range classes {
		*f.byClass = append(*f.byClass, classShares{Shares: c.Fail, name: c.Name})
	}
}

// Open overrides the default shares until Close is called. If s names a class, the others keep their shares. If s has
// a Delay, each class that it hits takes that Delay, and keeps its own probabilities.
func (f *Failing) Open(s service.Shares) {
	if f.byClass == nil {
		f.override.Store(&[]classShares{{Shares: s}})
		return
	}

	all := slices.Clone(*f.byClass)
	for i := range all {
		switch {
		case s.Class != "" && s.Class != all[i].name:
			all[i].isSpared = true
		case s.Delay > 0:
			all[i].Delay = s.Delay
		default:
			all[i].Shares = s
		}
	}

	f.override.Store(&all)
}

// Close restores the default shares.
func (f *Failing) Close() { f.override.Store(nil) }

// Simulated returns the number of attempts that the model has failed, refused or delayed so far. A
// run uses it to check that a fault had an effect.
func (f *Failing) Simulated() int64 { return f.simulated.Load() }

// current returns the shares that apply to a class now.
func (f *Failing) current(class int) *classShares {
	if override := f.override.Load(); override != nil {
		return &(*override)[class]
	}
	if f.byClass != nil {
		return &(*f.byClass)[class]
	}
	return &f.defaults
}

// draw returns the simulated result of an attempt that has taken its service time.
func (f *Failing) draw(shares *classShares, seq int64, attempt int) service.SimulatedResult {
	result := service.Draw(shares.Shares, f.seed, seq, attempt)
	if result != service.None && shares.Delay == 0 && !shares.isSpared { // begin has counted a delayed one
		f.simulated.Add(1)
	}
	return result
}

// begin starts an attempt. It returns the failure that takes shares.Time, or None if the attempt
// takes its service time.
func (f *Failing) begin(shares *classShares, seq int64, attempt int) service.SimulatedResult {
	if shares.Time == 0 && shares.Delay == 0 {
		return service.None
	}

	result := service.Draw(shares.Shares, f.seed, seq, attempt)
	if !shares.HasOwnTime(result) {
		result = service.None
	}
	if (result != service.None || shares.Delay > 0) && !shares.isSpared {
		f.simulated.Add(1)
	}
	return result
}

// call is what the simulated dependency needs to know of an attempt.
type call struct {
	class  int
	shares *classShares // as they were at the start of the attempt
	batch  int          // messages in the call; 0 unless handlers take batches
}

// sharesOfCall returns the shares that decide the result of the whole call. For a batch, they lack the failures that
// belong to a message, such as permanent ones. batch.go draws those for each message.
func (c call) sharesOfCall(shares *classShares) *classShares {
	if c.batch == 0 {
		return shares
	}
	ofCall := *shares
	ofCall.Shares = shares.OfCall()
	return &ofCall
}

// callFor returns the call of an attempt that starts now.
func (s *Pool) callFor(seq int64) (c call) {
	if s.cfg.ClassOf != nil {
		c.class = s.cfg.ClassOf(seq)
	}
	c.shares = s.cfg.Failing.current(c.class)
	return c
}

// callDependency waits as long as the simulated dependency takes, and returns its result. The error is
// errOverQuota, or the cause of ctx.
func (s *Pool) callDependency(ctx context.Context, c call, seq int64, attempt int) (service.SimulatedResult, error) {
	if s.quota != nil && !s.quota.Accept(s.cfg.Base.Now()) {
		return service.None, errOverQuota
	}

	shares := c.sharesOfCall(c.shares)
	wait := shares.Delay
	result := s.cfg.Failing.begin(shares, seq, attempt)
	if result != service.None {
		wait += shares.Time
	} else if work := s.serviceTimes[c.class].Draw(seq, attempt) + time.Duration(c.batch)*s.cfg.Batch.PerMessage; work > 0 {
		wait += s.capacity.Call(s.cfg.Base.Now(), work)
	}

	if wait > 0 && !broker.Wait(ctx, wait) {
		return service.None, context.Cause(ctx)
	}

	if result == service.None { // a fault may have begun meanwhile
		result = s.cfg.Failing.draw(c.sharesOfCall(s.cfg.Failing.current(c.class)), seq, attempt)
	}
	return result, nil
}
