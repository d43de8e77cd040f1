package workermodel

import (
	"cmp"
	"math"
	"slices"
	"time"

	"spillway/internal/model"
	"spillway/internal/model/sim"
	"spillway/internal/profile"
	"spillway/internal/settings"
)

// This file has what makes the workers of a queue unequal: partitions, a hot key, and a fault that hits only some of them.

// partitionsOf returns the shards, or the partitions of a Kafka consumer group. It is 0 if any worker can take any message.
func partitionsOf(p *profile.Profile) int {
	switch {
	case p.Sharded():
		return p.Order.Shards
	case p.IsConsumerGroup():
		return cmp.Or(p.Kafka.Partitions, p.Workers.Count)
	default:
		return 0
	}
}

// addPartitions gives each worker that has a partition a queue of its own.
func (s *System) addPartitions(p *profile.Profile) {
	partitions := partitionsOf(p)
	if partitions == 0 {
		return
	}

	q := &s.Queues[0]
	q.Partitions = partitions
	q.Count = min(q.Workers, partitions)
	q.Workers = 1
	s.HasHotKey = p.Load.HotKeyShare > 0
	s.QueueOf = settings.Partition(&p.Load)
	if p.Sharded() {
		s.QueueOf = settings.Shard(&p.Load)
		s.Return = sim.InPlace
	}
}

// busiestShare returns the highest fraction of the messages that the partitions of one worker can have. Of 4 workers on 6
// partitions, one has a third.
func busiestShare(p *profile.Profile) float64 {
	partitions := float64(partitionsOf(p))
	hot := p.Load.HotKeyShare
	return hot + (1-hot)*math.Ceil(partitions/float64(p.Workers.Count))/partitions
}

// effectiveWorkers returns how many sound and equally busy workers would have the capacity of an item's. With partitions,
// the worker that falls behind first decides.
func effectiveWorkers(m *Model) float64 {
	const leastSpeed = 1e-6 // no formula has a capacity of 0
	count := m.Profile.Workers.Count
	speed := max(leastSpeed, speedOfHitWorker(m))
	together := float64(count) - float64(min(count, m.Scenario.WorkerFault.Workers))*(1-speed)
	switch {
	case partitionsOf(m.Profile) == 0:
		return together
	case m.Scenario.WorkerFault.Kind == profile.FaultWorkersFail && !keepsItsRetries(m.Profile):
		return min(together, 1/busiestShare(m.Profile))
	default:
		return speed / busiestShare(m.Profile)
	}
}

// speedOfHitWorker returns the fraction of its capacity that Scenario.WorkerFault leaves a worker.
func speedOfHitWorker(m *Model) float64 {
	f := &m.Scenario.WorkerFault
	if !f.HitsSomeWorkers() {
		return 1
	}

	share := 1.0
	work := MeanWorkTime(m.Profile)
	if i := slices.Index(m.Profile.Load.ClassNames(), f.Class); i >= 0 {
		share = m.Profile.Load.ClassFractions()[i]
		work = m.Profile.WorkersByClass()[i].Service.MeanTime().Seconds() + batchWorkTime(m.Profile)
	}

	shares := settings.SharesDuring(f, &m.Profile.Workers)
	call := min(shares.Delay+shares.Stretch(model.Seconds(work)), m.Profile.Workers.HandlerTimeout)
	failing := f.Fail.Transient
	if call == m.Profile.Workers.HandlerTimeout {
		failing = 1
	}
	return (1 - share*failing) * m.HandlerSeconds() / (m.HandlerSeconds() + share*max(0, call.Seconds()-work))
}

// SecondsInHitWorker returns how long a worker that Scenario.WorkerFault slows needs for a full prefetch.
func SecondsInHitWorker(m *Model) float64 {
	workers := &m.Profile.Workers
	call := min(m.HandlerSeconds()/speedOfHitWorker(m), workers.HandlerTimeout.Seconds())
	return float64(workers.Prefetch) / MessagesPerCall(m.Profile) / float64(workers.Concurrency) * call
}

// failShareOf returns the chance that an attempt at a class fails outside an outage, in whichever worker.
func failShareOf(m *Model, class *profile.Workers) float64 {
	f := &m.Scenario.WorkerFault
	if !f.HitsSomeWorkers() {
		return class.Fail.Transient
	}

	hit := min(1, float64(f.Workers)/float64(WorkersOf(m.Profile, 0).Count))
	if keepsItsRetries(m.Profile) {
		hit = 1
	}
	return class.Fail.Transient + hit*max(0, f.Fail.Transient-class.Fail.Transient)
}

// keepsItsRetries reports whether a message has all its attempts in the same worker.
func keepsItsRetries(p *profile.Profile) bool { return p.RoutesByKey() && !p.Topology.RetriesByCopy() }

// WithWorkerFault returns some faults, followed by Scenario.WorkerFault for all time if there is one.
func WithWorkerFault(s *model.Scenario, faults ...profile.Fault) []profile.Fault {
	const forever = time.Duration(math.MaxInt64 / 2)
	if !s.WorkerFault.HitsSomeWorkers() {
		return faults
	}

	lasting := s.WorkerFault
	lasting.From = 0
	lasting.For = forever
	return append(faults, lasting)
}
