package workergroup

import (
	"maps"
	"slices"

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
	first := 0
	for item, w := range p.WorkersByQueue() {
		b := workers.Bulkhead{
			Queues: map[int]string{}, Prefetch: w.Prefetch, Concurrency: w.Concurrency, AckBatch: w.AckBatch, RateLimit: w.RateLimit, Breaker: settings.Breaker(w.Breaker),
		}
		for i := range w.Count {
			b.Queues[first+i] = queues[item][i%len(queues[item])]
		}
		first += w.Count
		c.Bulkheads = append(c.Bulkheads, b)
	}
}

// bulkheadsOf returns the part of each bulkhead that one of n processes has. The workers are dealt in turn, so that each
// process has a like share of every bulkhead.
func bulkheadsOf(all []workers.Bulkhead, process, n int) (parts []workers.Bulkhead) {
	for _, whole := range all {
		part := whole
		part.Queues = maps.Clone(whole.Queues)
		maps.DeleteFunc(part.Queues, func(worker int, _ string) bool { return worker%n != process })
		part.RateLimit *= float64(len(part.Queues)) / float64(len(whole.Queues))
		parts = append(parts, part)
	}
	return parts
}

// indexes returns the indexes that these workers have in the run.
func (c *WorkerConfig) indexes() (all []int) {
	for _, b := range c.Bulkheads {
		all = slices.AppendSeq(all, maps.Keys(b.Queues))
	}
	for i := len(all); i < c.Workers.Count; i++ { // there are no bulkheads
		all = append(all, c.First+i)
	}
	return all
}
