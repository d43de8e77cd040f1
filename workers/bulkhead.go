package workers

import (
	"slices"
	"sync"
	"time"

	"spillway/internal/event"
	"spillway/workers/breaker"
	"spillway/workers/retry"
)

// Bulkhead is a part of the workers that has its own queues, circuit breaker and retry budget. Its fields mean what they
// do in [Config]. The bulkheads of a pool share everything else, such as the inbox and the simulated dependency.
type Bulkhead struct {
	Queues      []string // one for each worker
	Prefetch    int
	Concurrency int
	AckBatch    int
	RateLimit   float64 // in addition to Config.RateLimit
	Breaker     *breaker.Settings
	Tokens      retry.TokenSettings
}

// newBulkheads returns a pool for each of Config.Bulkheads, or else s alone.
func (s *Pool) newBulkheads() (pools []*Pool) {
	if len(s.cfg.Bulkheads) == 0 {
		return []*Pool{s}
	}

	states := &breakerStates{observer: s.cfg.Breakers, current: make([]string, len(s.cfg.Bulkheads)), worst: breaker.Closed.String()}
	first := s.cfg.First
	for i, b := range s.cfg.Bulkheads {
		pool := *s
		c := &pool.cfg
		c.Shards = b.Queues
		c.Workers = len(b.Queues)
		c.First = first
		c.Prefetch = b.Prefetch
		c.Concurrency = b.Concurrency
		c.AckBatch = b.AckBatch
		c.RateLimit = b.RateLimit
		c.Breaker = b.Breaker
		c.Breakers = bulkheadBreaker{states, i}
		pool.admission = newAdmission(c)
		pool.admission.rates = append(pool.admission.rates, s.admission.rates...)
		pool.tokens = retry.NewTokens(b.Tokens)
		pool.firstShard = first
		pools = append(pools, &pool)
		first += c.Workers
	}

	return pools
}

// maxHandlers returns the highest number of handlers that may run at once.
func (c *Config) maxHandlers() (n int) {
	if len(c.Bulkheads) == 0 {
		return max(c.Workers, c.MaxWorkers) * c.Concurrency
	}
	for _, b := range c.Bulkheads {
		n += len(b.Queues) * b.Concurrency
	}
	return n
}

// breakerStates reports the breakers of several bulkheads as one, which is open while any of them is. It reports each
// opening.
type breakerStates struct {
	observer event.BreakerObserver

	mu      sync.Mutex // guards all below
	current []string
	worst   string
}

// bulkheadBreaker observes the breaker of one bulkhead.
type bulkheadBreaker struct {
	*breakerStates
	index int
}

// BreakerChanged implements event.BreakerObserver.
func (b bulkheadBreaker) BreakerChanged(state string, at time.Duration) {
	b.mu.Lock()
	defer b.mu.Unlock()

	b.current[b.index] = state
	worst := breaker.Closed.String()
	for _, worse := range []breaker.State{breaker.HalfOpen, breaker.Open} {
		if slices.Contains(b.current, worse.String()) {
			worst = worse.String()
		}
	}

	if worst != b.worst || state == breaker.Open.String() {
		b.observer.BreakerChanged(worst, at)
	}
	b.worst = worst
}
