package workers

import (
	"context"
	"sync"
	"time"

	"golang.org/x/time/rate"

	"spillway/internal/event"
	"spillway/workers/breaker"
	"spillway/workers/scale"
)

// admission controls when handlers start. It applies the rate limit, then the adaptive concurrency
// limit and the circuit breaker. A delivery that waits here has not used an attempt, and returns to
// its queue unchanged if its channel ends. Each worker has one; it is safe for concurrent use.
type admission struct {
	base     *event.Clock
	observer event.BreakerObserver
	rates    []*rate.Limiter // shared with other workers

	mu      sync.Mutex       // guards the fields below
	breaker *breaker.Breaker // nil without a circuit breaker
	state   breaker.State
	permits *permits      // nil for no adaptive limit
	changed chan struct{} // closed and replaced whenever a waiter may have become admissible
}

func newAdmission(cfg *Config, rates []*rate.Limiter) *admission {
	a := &admission{base: cfg.Base, observer: cfg.Breakers, rates: rates, changed: make(chan struct{})}
	if cfg.Breaker != nil {
		a.breaker = breaker.New(*cfg.Breaker)
	}
	if s := cfg.Limit; s != nil {
		least := min(s.Min, cfg.Concurrency)
		limit := scale.NewLimit(scale.LimitSettings{Target: s.Target, Min: least, Max: cfg.Concurrency})
		a.permits = &permits{limit: limit, observedRange: Concurrency{Min: least, Max: least, Now: least}}
	}

	return a
}

// rateLimiters returns a limiter, or none for a rate of 0. Its burst is 10 ms of the rate, since longer ones would defeat
// its purpose.
func rateLimiters(perSecond float64) []*rate.Limiter {
	if perSecond == 0 {
		return nil
	}
	return []*rate.Limiter{rate.NewLimiter(rate.Limit(perSecond), max(1, int(perSecond/100)))}
}

// permits counts the running handlers against an adaptive limit.
type permits struct {
	limit         *scale.Limit
	inUse         int
	observedRange Concurrency
}

// full reports whether the limit is reached. It is false for a nil receiver.
func (p *permits) full() bool { return p != nil && p.inUse >= p.limit.Value() }

func (p *permits) release(started, now time.Duration, h health) {
	if h != inconclusive {
		p.limit.Done(started, now, h == succeeded, p.full())
	}
	p.inUse--
	v := p.limit.Value()
	p.observedRange = Concurrency{Min: min(p.observedRange.Min, v), Max: max(p.observedRange.Max, v), Now: v}
}

// permit is the permission to run one handler. The holder calls release once.
type permit struct {
	admission *admission // nil if there is neither a breaker nor an adaptive limit to report the result to
	ticket    breaker.Ticket
	started   time.Duration
}

// health is what a handler's result indicates about its dependencies.
type health uint8

const (
	succeeded health = iota
	failing
	inconclusive // the handler did not run, or the result concerns only the message
)

// healthOf classifies a result. Invalid data and handler bugs indicate nothing about the database.
func healthOf(r event.Result) health {
	switch r {
	case event.Applied, event.Refused, event.Duplicate, event.Ignored, event.Early:
		return succeeded
	case event.Transient:
		return failing
	default:
		return inconclusive
	}
}

// canBlock reports whether acquire may ever wait.
func (a *admission) canBlock() bool { return len(a.rates) > 0 || a.breaker != nil || a.permits != nil }

// acquire waits for a permit, or until ctx is done. The rate limit comes first, so that no handler
// starts with a permit that was issued before the breaker opened.
func (a *admission) acquire(ctx context.Context) (permit, error) {
	for _, limiter := range a.rates {
		if err := limiter.Wait(ctx); err != nil {
			return permit{}, err
		}
	}

	if a.breaker == nil && a.permits == nil {
		return permit{}, ctx.Err()
	}

	for {
		if err := ctx.Err(); err != nil {
			return permit{}, err
		}

		p, ok, wait, changed := a.tryAcquire()
		if ok {
			return p, nil
		}
		if err := a.wait(ctx, wait, changed); err != nil {
			return permit{}, err
		}
	}
}

func (a *admission) tryAcquire() (p permit, ok bool, wait time.Duration, changed <-chan struct{}) {
	a.mu.Lock()
	defer a.mu.Unlock()

	now := a.base.Now()
	if a.permits.full() { // checked before the breaker, which when half-open would spend a probe on a handler that cannot start
		return permit{}, false, 0, a.changed
	}

	p = permit{admission: a, started: now}
	ok = true
	if a.breaker != nil {
		p.ticket, ok, wait = a.breaker.Allow(now)
		a.reportState(now)
	}

	if ok && a.permits != nil {
		a.permits.inUse++
	}
	return p, ok, wait, a.changed
}

// maxAdmissionWait limits a wait whose length the breaker cannot predict. A state change ends it
// sooner.
const maxAdmissionWait = time.Second

func (a *admission) wait(ctx context.Context, d time.Duration, changed <-chan struct{}) error {
	if d <= 0 {
		d = maxAdmissionWait
	}
	select {
	case <-changed:
	case <-time.After(d):
	case <-ctx.Done():
	}
	return ctx.Err()
}

// release returns the permit and reports the handler's result to the breaker and the limit.
func (p permit) release(h health) {
	if p.admission == nil {
		return
	}

	a := p.admission
	a.mu.Lock()
	defer a.mu.Unlock()

	now := a.base.Now()
	wakeWaiters := a.permits != nil
	if a.permits != nil {
		a.permits.release(p.started, now, h)
	}
	if a.breaker != nil {
		wakeWaiters = a.updateBreaker(p.ticket, h, now) || wakeWaiters
	}

	if wakeWaiters {
		close(a.changed)
		a.changed = make(chan struct{})
	}
}

// updateBreaker reports a result to the breaker, and returns whether waiters must be woken. A
// breaker that stays closed has no waiters. The caller holds the lock.
func (a *admission) updateBreaker(t breaker.Ticket, h health, now time.Duration) bool {
	before := a.breaker.State(now)
	if h == inconclusive {
		a.breaker.Cancel(t, now)
	} else {
		a.breaker.Done(t, h == succeeded, now)
	}
	a.reportState(now)
	return before != breaker.Closed || a.breaker.State(now) != before
}

// concurrency returns the range of the adaptive limit, which must exist.
func (a *admission) concurrency() Concurrency {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.permits.observedRange
}

// reportState notifies the observer if the breaker's state has changed. The caller holds the lock.
func (a *admission) reportState(now time.Duration) {
	if s := a.breaker.State(now); s != a.state {
		a.state = s
		a.observer.BreakerChanged(s.String(), now)
	}
}
