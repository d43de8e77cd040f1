package workergroup

import (
	"spillway/internal/broker/topology"
	"spillway/internal/profile"
	"spillway/internal/settings"
	"spillway/workers"
)

// addBulkheads gives each item of topology.queues its workers, if there are any.
func (c *WorkerConfig) addBulkheads(p *profile.Profile, plan *topology.Plan) {
	if len(p.Topology.Queues) == 0 {
		return
	}
	c.Workers.Count = p.TotalWorkers()
	c.ReturnKeys = map[string]string{}
	for i, key := range plan.ReturnKeys {
		c.ReturnKeys[plan.Shards[i]] = key
	}
	queues := settings.ByItem(&p.Topology, plan.Shards)
	for item, w := range p.WorkersByQueue() {
		b := workers.Bulkhead{
			Prefetch: w.Prefetch, Concurrency: w.Concurrency, AckBatch: w.AckBatch, RateLimit: w.RateLimit, Breaker: settings.Breaker(w.Breaker), Tokens: c.Tokens,
		}
		for i := range w.Count {
			b.Queues = append(b.Queues, queues[item][i%len(queues[item])])
		}
		c.Bulkheads = append(c.Bulkheads, b)
	}
}

// bulkheadsOf returns the part of each bulkhead that one of n processes has. The workers are dealt in turn, so that each
// process has a like share of every bulkhead.
func bulkheadsOf(all []workers.Bulkhead, process, n int) (parts []workers.Bulkhead) {
	worker := 0
	for _, whole := range all {
		part := whole
		part.Queues = nil
		for _, queue := range whole.Queues {
			if worker%n == process {
				part.Queues = append(part.Queues, queue)
			}
			worker++
		}
		share := float64(len(part.Queues)) / float64(len(whole.Queues))
		part.RateLimit *= share
		part.Tokens.Floor *= share
		parts = append(parts, part)
	}
	return parts
}
