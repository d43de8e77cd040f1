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

// admission stands in front of every handler: a rate limit towards the database and, behind it, the circuit breaker and places for as many
// handlers as the adaptive limit allows. A delivery that waits here is held, not started: its attempt is not counted, and it goes back untouched if its channel
// ends. One gate serves all workers; it is safe for concurrent use.
type admission struct {
	base     *event.Clock
	observer event.BreakerObserver
	rate     *rate.Limiter // nil is none

	mu      sync.Mutex       // guards all below
	breaker *breaker.Breaker // nil is none
	state   breaker.State
	permits *permits      // nil is as many as there are handlers
	changed chan struct{} // closed, and replaced, whenever a call of Done or Cancel may have opened a place
}

func newAdmission(cfg *Config) *admission {
	g := &admission{base: cfg.Base, observer: cfg.Breakers, changed: make(chan struct{})}
	if cfg.RateLimit > 0 { // with no burst beyond 10 ms of it: a database that is to be spared is not spared by bursts
		g.rate = rate.NewLimiter(rate.Limit(cfg.RateLimit), max(1, int(cfg.RateLimit/100)))
	}
	if cfg.Breaker != nil {
		g.breaker = breaker.New(*cfg.Breaker)
	}
	if s := cfg.Limit; s != nil {
		g.permits = &permits{limit: scale.NewLimit(*s), seen: Concurrency{Min: s.Min, Max: s.Min, Now: s.Min}}
	}
	return g
}

// permits are how many handlers may work at once, under a limit that moves.
type permits struct {
	limit *scale.Limit
	taken int
	seen  Concurrency
}

// Concurrency is what an adaptive limit has been.
type Concurrency struct {
	Min, Max, Now int

	// Deprecated: Use Min and Max, which have the same values.
	Least, Most int
}

// full reports whether nobody may enter; without places it never is.
func (p *permits) full() bool { return p != nil && p.taken >= p.limit.Value() }

func (p *permits) leave(started, now time.Duration, h handlerFared) {
	if h != saidNothing {
		p.limit.Done(started, now, h == succeeded, p.full())
	}
	p.taken--
	v := p.limit.Value()
	p.seen = Concurrency{Min: min(p.seen.Min, v), Max: max(p.seen.Max, v), Now: v}
}

// permit is the permission to run one handler. The holder calls leave once.
type permit struct {
	admission *admission // nil where nobody wants to hear how it fared
	ticket    breaker.Ticket
	started   time.Duration
}

// handlerFared is what a result says of what handlers call.
type handlerFared uint8

const (
	succeeded handlerFared = iota
	failing
	saidNothing // it did not run, or its result is about the message
)

// fared returns what a result says: bad data and defects of the handler say nothing about the database.
func fared(r event.Result) handlerFared {
	switch r {
	case event.Applied, event.Refused, event.Duplicate, event.Ignored, event.Early:
		return succeeded
	case event.Transient:
		return failing
	default:
		return saidNothing
	}
}

// limits reports whether enter can wait at all.
func (g *admission) limits() bool { return g.rate != nil || g.breaker != nil || g.permits != nil }

// enter waits for permission, or for the end of ctx. The rate limit comes first, so that nobody starts on a permission
// that was given before the breaker opened.
func (g *admission) enter(ctx context.Context) (permit, error) {
	if g.rate != nil {
		if err := g.rate.Wait(ctx); err != nil {
			return permit{}, err
		}
	}
	if g.breaker == nil && g.permits == nil {
		return permit{}, ctx.Err()
	}
	for {
		if err := ctx.Err(); err != nil {
			return permit{}, err
		}
		p, ok, wait, changed := g.ask()
		if ok {
			return p, nil
		}
		if err := g.wait(ctx, wait, changed); err != nil {
			return permit{}, err
		}
	}
}

func (g *admission) ask() (p permit, ok bool, wait time.Duration, changed <-chan struct{}) {
	g.mu.Lock()
	defer g.mu.Unlock()
	now := g.base.Now()
	if g.permits.full() { // before the breaker is asked: it may give the one probe that it has
		return permit{}, false, 0, g.changed
	}
	p, ok = permit{admission: g, started: now}, true
	if g.breaker != nil {
		p.ticket, ok, wait = g.breaker.Allow(now)
		g.announce(now)
	}
	if ok && g.permits != nil {
		g.permits.taken++
	}
	return p, ok, wait, g.changed
}

// maxAdmissionWait bounds a wait for which the breaker could name no time: a change ends it sooner.
const maxAdmissionWait = time.Second

func (g *admission) wait(ctx context.Context, d time.Duration, changed <-chan struct{}) error {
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

// leave gives the permission back and tells breaker and limit how the handler fared.
func (p permit) leave(h handlerFared) {
	if p.admission == nil {
		return
	}
	g := p.admission
	g.mu.Lock()
	defer g.mu.Unlock()
	now := g.base.Now()
	opened := g.permits != nil
	if g.permits != nil {
		g.permits.leave(p.started, now, h)
	}
	if g.breaker != nil {
		opened = g.tell(p.ticket, h, now) || opened
	}
	if opened {
		close(g.changed)
		g.changed = make(chan struct{})
	}
}

// tell tells the breaker, and reports whether somebody may wait for what follows: closed, it lets all through. The caller holds the
// lock.
func (g *admission) tell(t breaker.Ticket, h handlerFared, now time.Duration) bool {
	before := g.breaker.State(now)
	if h == saidNothing {
		g.breaker.Cancel(t, now)
	} else {
		g.breaker.Done(t, h == succeeded, now)
	}
	g.announce(now)
	return before != breaker.Closed || g.breaker.State(now) != before
}

// concurrency returns what the adaptive limit has been; the zero value without one.
func (g *admission) concurrency() Concurrency {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.permits == nil {
		return Concurrency{}
	}
	return g.permits.seen.withDeprecated()
}

// announce tells of a change of state; the caller holds the lock.
func (g *admission) announce(now time.Duration) {
	if s := g.breaker.State(now); s != g.state {
		g.state = s
		g.observer.BreakerChanged(s.String(), now)
	}
}
