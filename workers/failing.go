package workers

import (
	"context"
	"errors"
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

// Failing is the failure model, which makes handlers fail with given probabilities (shares). Faults
// change the default shares for a time. It is safe for concurrent use.
//
// Shares also has times. Delay and Factor lengthen every attempt, and Time replaces the service time
// of an attempt that fails. So a failure with a Time is decided at the start of the attempt (begin),
// and any other at its end (draw).
type Failing struct {
	defaults      []Class // only Name and Fail count
	seed          uint64
	inForce       atomic.Pointer[sharesInForce]
	ofSome, ofAll atomic.Int64 // see Hits
}

// Faults are the faults that hit the handlers at one time, each of which may be nil. OfSome has Shares.Workers.
type Faults struct{ OfSome, OfAll *service.Shares }

// Hits counts the attempts that each of the Faults has failed, refused or slowed. A run uses it to check that a fault
// had an effect.
type Hits struct{ OfSome, OfAll int64 }

// Class is how the workers handle one kind of message.
type Class struct {
	Name          string
	ServiceTime   service.Time
	DatabaseShare float64 // see Config
	Fail          service.Shares
	RateLimit     float64 // calls per second in each worker; 0 for none. It excludes Config.Batch and Config.InPlace
}

// sharesInForce has the shares of each class, for the workers that Faults.OfSome hits and for the rest.
type sharesInForce struct {
	firstWorkers int
	first, rest  []classShares
}

// classShares are shares, with the counters of the faults that they come from.
type classShares struct {
	service.Shares
	slowedBy []*atomic.Int64
	failedBy *atomic.Int64 // nil for the default failures
}

// NewFailing returns a failure model with the given default shares.
func NewFailing(defaults service.Shares, seed uint64) *Failing {
	f := &Failing{seed: seed}
	f.setClasses([]Class{{Fail: defaults}})
	return f
}

// setClasses replaces the default shares by those of each class.
func (f *Failing) setClasses(classes []Class) {
	f.defaults = classes
	f.SetFaults(Faults{})
}

// SetFaults replaces the faults in force. service.Shares.Under says what each does.
func (f *Failing) SetFaults(faults Faults) {
	next := &sharesInForce{}
	if faults.OfSome != nil {
		next.firstWorkers = faults.OfSome.Workers
	}
	for _, c := range f.defaults {
		next.first = append(next.first, f.sharesUnder(faults, 0, c))
		next.rest = append(next.rest, f.sharesUnder(faults, next.firstWorkers, c))
	}
	f.inForce.Store(next)
}

func (f *Failing) sharesUnder(faults Faults, worker int, c Class) classShares {
	shares := classShares{Shares: c.Fail}
	counters := []*atomic.Int64{&f.ofSome, &f.ofAll}
	for i, fault := range []*service.Shares{faults.OfSome, faults.OfAll} {
		if fault == nil || !fault.Hits(worker, c.Name) {
			continue
		}
		shares.Shares = shares.Under(*fault)
		if fault.Slows() {
			shares.slowedBy = append(shares.slowedBy, counters[i])
		} else {
			shares.failedBy = counters[i]
		}
	}
	return shares
}

// Hits returns the counts so far.
func (f *Failing) Hits() Hits { return Hits{OfSome: f.ofSome.Load(), OfAll: f.ofAll.Load()} }

// current returns the shares that apply to a class in a worker now.
func (f *Failing) current(worker, class int) *classShares {
	shares := f.inForce.Load()
	if worker < shares.firstWorkers {
		return &shares.first[class]
	}
	return &shares.rest[class]
}

// draw returns the simulated result of an attempt that has taken its service time.
func (f *Failing) draw(shares *classShares, seq int64, attempt int) service.SimulatedResult {
	result := service.Draw(shares.Shares, f.seed, seq, attempt)
	if result != service.None && shares.failedBy != nil {
		shares.failedBy.Add(1)
	}
	return result
}

// begin starts an attempt. It returns the failure that takes shares.Time, or None if the attempt
// takes its service time.
func (f *Failing) begin(shares *classShares, seq int64, attempt int) service.SimulatedResult {
	for _, counter := range shares.slowedBy {
		counter.Add(1)
	}
	if shares.Time == 0 || !shares.HasOwnTime(service.Draw(shares.Shares, f.seed, seq, attempt)) {
		return service.None
	}
	return f.draw(shares, seq, attempt)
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
	c.shares = s.cfg.Failing.current(s.index, c.class)
	return c
}

// response is what the simulated dependency has made of a call.
type response struct {
	result service.SimulatedResult
	hold   time.Duration // the rest of the service time, which passes on the connection of the commit
	err    error         // errOverQuota, or the cause of the context's end
}

// callDependency waits as long as the simulated dependency takes. A call that fails also waits for its database time.
func (s *Pool) callDependency(ctx context.Context, c call, seq int64, attempt int) (r response) {
	if s.quota != nil && !s.quota.Accept(s.cfg.Base.Now()) {
		return response{err: errOverQuota}
	}

	shares := c.sharesOfCall(c.shares)
	if r.result = s.cfg.Failing.begin(shares, seq, attempt); r.result != service.None {
		r.err = waitFor(ctx, shares.Delay+shares.Time)
		return r
	}

	class := &s.classes[c.class]
	drawn := shares.Stretch(class.ServiceTime.Draw(seq, attempt))
	r.hold = time.Duration(float64(drawn) * class.DatabaseShare)
	wait := shares.Delay
	if work := drawn + shares.Stretch(time.Duration(c.batch)*s.cfg.Batch.PerMessage); work > 0 {
		wait += s.capacity.Call(s.cfg.Base.Now(), work) - r.hold
	}
	if r.err = waitFor(ctx, wait); r.err != nil {
		return r
	}

	r.result = s.cfg.Failing.draw(c.sharesOfCall(s.cfg.Failing.current(s.index, c.class)), seq, attempt) // a fault may have begun meanwhile
	if r.result != service.None && r.result != service.Refused {
		r.err = waitFor(ctx, r.hold)
	}
	return r
}

// waitFor returns the cause of ctx if that ends first.
func waitFor(ctx context.Context, d time.Duration) error {
	if d > 0 && !broker.Wait(ctx, d) {
		return context.Cause(ctx)
	}
	return nil
}
