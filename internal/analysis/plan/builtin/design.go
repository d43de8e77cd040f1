package builtin

import (
	"cmp"
	"slices"

	"spillway/internal/analysis/plan"
	"spillway/internal/analysis/plan/solve"
	"spillway/internal/model"
	"spillway/internal/model/workermodel"
	"spillway/internal/profile"
)

// firstDesign returns the profile's settings, with what every plan needs: attempts that outlast the outage, a rate
// limit under a quota, and a prefetch that keeps the handlers busy.
func (q *question) firstDesign() solve.Design {
	if q.changesLittle() {
		return solve.Design{KeepsPrefetch: true}
	}

	// The current attempts may be enough if a message uses up few of them, because the breaker holds it back or its calls
	// hang, or if the user accepts that some messages are parked.
	p := q.original
	needsAttempts := func(m *workermodel.Model) bool {
		s := &m.Scenario
		return s.Outage > 0 && !p.HasBreaker() && !workermodel.HoldsCalls(s) && !allowsSomeParked(s)
	}
	limitsAQueue := slices.ContainsFunc(p.Topology.Queues, func(item profile.Queue) bool { return item.Workers.RateLimit > 0 })

	d := solve.Design{
		FitsBreaker:    true,
		OutlastsOutage: slices.ContainsFunc(q.scenarios, needsAttempts),
		SharedLimit:    mayExceedQuota(&p.Workers) && !limitsAQueue && !q.IsFixed(anyItem, model.RateLimitKey),
		KeepsPrefetch:  slices.ContainsFunc(p.Load.Classes, func(c profile.Class) bool { return c.RateLimit > 0 }),
	}
	if choosesOwnPools(q) {
		d.Connections = amplePool
	}
	if d.KeepsPrefetch {
		return d
	}
	return q.withFittedPrefetch(d)
}

// withFittedPrefetch returns a design whose prefetch suits its handlers. A larger one keeps fast handlers busy. With slow
// ones it only makes messages wait behind a slow job.
func (q *question) withFittedPrefetch(d solve.Design) solve.Design {
	if q.original.Workers.Polls() {
		return d
	}

	d.KeepsPrefetch = false
	for i, item := range q.configure(d, q.sizesOfOne()).ByQueue() {
		if !q.IsFixed(i, model.PrefetchKey) && item.RefillSeconds() > workermodel.IdleShare*item.HandlerSeconds() {
			d.PrefetchHeadroom = 2
		}
	}
	return d
}

func mayExceedQuota(workers *profile.Workers) bool {
	quota := workers.Service.Quota
	return quota > 0 && (workers.RateLimit == 0 || workers.RateLimit > quota)
}

func (q *question) sizesOfOne() []int { return slices.Repeat([]int{1}, q.items()) }

// candidate is settings as a model of the first scenario, with the values that a plan would list for them.
type candidate struct {
	*workermodel.Model
	solve.Settings

	question *question
	settings []setting
}

// setting is a recommended value. key is its path, or that of the top level if it belongs to an item.
type setting struct {
	plan.Setting

	key  string
	item int
}

// configure applies a design and its sizes to the user's settings, and derives the settings that follow from them.
func (q *question) configure(d solve.Design, sizes []int) *candidate {
	c := &candidate{Model: q.current.Clone(), question: q, Design: d, Sizes: slices.Clone(sizes)}
	applyRetries(c)
	applyCalls(c)
	applyRounds(c)
	applyWorkers(c)
	applyBroker(c)
	fitPool(c)

	for _, m := range slices.Backward(q.scenarios) { // each may raise a setting further
		c.Model = m.WithSettings(c.Profile)
		fitAttempts(c)
		fitBreaker(c)
		if !q.isOfRun { // a run has shown that these will do
			fitMaxAge(c)
			fitInboxBatch(c)
			fitTierShards(c)
			c.FitLoad()
		}
	}
	return c
}

// set recommends a value, in place of an earlier one for the same key.
func (c *candidate) set(key, value, reason string) {
	c.settings = slices.DeleteFunc(c.settings, func(s setting) bool { return s.Path == key })
	recommended := plan.Setting{Path: key, Value: value, Reason: reason, Current: c.question.original.ValueText(key)}
	c.settings = append(c.settings, setting{recommended, key, anyItem})
}

// changes returns the settings that differ from the user's, as arguments of --set.
func (c *candidate) changes(isWanted func(*setting) bool) (sets []string) {
	for i := range c.settings {
		if s := &c.settings[i]; s.Value != s.Current && isWanted(s) {
			sets = append(sets, s.Path+"="+s.Value)
		}
	}
	return sets
}

// rivalsOf returns the designs that are compared with the first, whatever that misses. For the smallest change, those have more handlers in
// each worker, or another prefetch. For an outage, one has the breaker in place of attempts.
func rivalsOf(q *question, first solve.Design) []solve.Design {
	switch {
	case q.changesLittle():
		concurrent := first
		concurrent.SizedByConcurrency = model.Indexes(cmp.Or(q.itemsOfRun, q.items()))
		return []solve.Design{concurrent, q.withFittedPrefetch(first)}
	case first.OutlastsOutage && !q.IsFixed(anyItem, model.BreakerKey):
		d := withBreaker(first)
		d.Remedies = []solve.Remedy{solve.Breaker}
		return []solve.Design{d}
	default:
		return nil
	}
}

// in returns the model of the settings in a scenario.
func (c *candidate) in(scenario int) *workermodel.Model {
	if scenario == 0 {
		return c.Model
	}
	m := c.question.scenarios[scenario].WithSettings(c.Profile)
	m.FitLoad()
	return m
}
