package workers

import (
	"slices"
	"sort"
	"time"

	"spillway/internal/broker"
)

// throttle holds the deliveries of the classes that have a rate limit until it is their turn. They count against the
// prefetch meanwhile, but have no handler. The session goroutine owns it. Nil limits no class.
type throttle struct {
	pool    *Pool
	next    []time.Duration // by class: the earliest turn that no delivery has
	waiting []turn          // in the order of their times
	timer   *time.Timer     // for the first of them
}

type turn struct {
	at       time.Duration
	delivery *broker.Delivery
}

func newThrottle(s *Pool) *throttle {
	if !slices.ContainsFunc(s.classes, func(c Class) bool { return c.RateLimit > 0 }) {
		return nil
	}
	t := &throttle{pool: s, next: make([]time.Duration, len(s.classes)), timer: time.NewTimer(0)}
	t.timer.Stop()
	return t
}

// due returns the channel that announces the next turn.
func (t *throttle) due() <-chan time.Time {
	if t == nil {
		return nil
	}
	return t.timer.C
}

// pass takes new deliveries, and sends all whose turn has come to jobs. A turn is fixed on arrival, so a late timer does
// not lower the rate.
func (t *throttle) pass(arrived []*broker.Delivery, jobs chan<- *broker.Delivery) {
	now := t.pool.cfg.Base.Now()
	for _, d := range arrived {
		t.add(d, now)
	}

	for len(t.waiting) > 0 && t.waiting[0].at <= now {
		jobs <- t.waiting[0].delivery
		t.waiting = t.waiting[1:]
	}
	if len(t.waiting) > 0 {
		t.timer.Reset(t.waiting[0].at - now)
	}
}

func (t *throttle) add(d *broker.Delivery, now time.Duration) {
	const longestInterval = 24 * time.Hour // keeps the turns of a whole prefetch within a time.Duration
	at := now
	class := t.pool.cfg.ClassOf(d.Headers.Seq)
	if limit := t.pool.classes[class].RateLimit; limit > 0 {
		at = max(now, t.next[class])
		t.next[class] = at + time.Duration(min(float64(time.Second)/limit, float64(longestInterval)))
	}

	afterEarlier := sort.Search(len(t.waiting), func(i int) bool { return t.waiting[i].at > at })
	t.waiting = slices.Insert(t.waiting, afterEarlier, turn{at, d})
}

// takeAll removes the deliveries that still wait.
func (t *throttle) takeAll() (all []*broker.Delivery) {
	if t == nil {
		return nil
	}
	for _, w := range t.waiting {
		all = append(all, w.delivery)
	}
	t.waiting = nil
	return all
}
