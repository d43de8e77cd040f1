package workers

import (
	"slices"

	"spillway/workers/breaker"
)

// Bulkhead is a part of the workers that has its own queues and settings. Its fields mean what they do in [Config]. The
// bulkheads of a pool share everything else, such as the inbox and the simulated dependency.
type Bulkhead struct {
	Queues      map[int]string // by the index of each of its workers in the run
	Prefetch    int
	Concurrency int
	AckBatch    int
	RateLimit   float64 // in addition to Config.RateLimit
	Breaker     *breaker.Settings
}

// firstWorkers returns the workers that the pool starts with.
func (s *Pool) firstWorkers() (all []*worker) {
	if len(s.cfg.Bulkheads) == 0 {
		for i := range s.cfg.Workers {
			all = append(all, s.ownWorker(i))
		}
	}

	for _, b := range s.cfg.Bulkheads {
		part := *s
		part.cfg.Prefetch = b.Prefetch
		part.cfg.Concurrency = b.Concurrency
		part.cfg.AckBatch = b.AckBatch
		part.cfg.Breaker = b.Breaker
		part.rates = slices.Concat(rateLimiters(b.RateLimit), s.rates)
		for index, queue := range b.Queues {
			all = append(all, part.newWorker(index, queue))
		}
	}
	return all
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
