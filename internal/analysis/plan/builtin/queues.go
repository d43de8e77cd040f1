package builtin

import (
	"slices"

	"spillway/internal/profile"
)

// This file divides a model among the items of topology.queues. A profile without that key counts as one item.

func hasQueues(p *profile.Profile) bool { return len(p.Topology.Queues) > 0 }

// queueCount returns the number of queues of the i-th item.
func queueCount(p *profile.Profile, i int) int {
	if !hasQueues(p) {
		return 1
	}
	return p.Topology.Queues[i].Count
}

// queueOfClass returns the index of the item that takes a class.
func queueOfClass(p *profile.Profile, name string) int { return max(0, p.Topology.QueueOfClass(name)) }

// keyOfItem returns the path of a key, such as workers.count, for the i-th item: topology.queues.0.workers.count.
func keyOfItem(p *profile.Profile, i int, key string) string {
	if !hasQueues(p) {
		return key
	}
	return profile.QueuePath(i) + "." + key
}

// shareOfQueue returns the fraction of the rate that the i-th item gets.
func shareOfQueue(p *profile.Profile, i int) (share float64) {
	if !hasQueues(p) || len(p.Load.Classes) == 0 {
		return 1
	}
	fractions := p.Load.ClassFractions()
	for _, class := range p.ClassesOfQueue(i) {
		share += fractions[class]
	}
	return share
}

// ofQueue returns the model of the i-th item alone, with its share of the load. Its workers are those of all its queues.
// It serves only formulas, since the items affect each other in a simulation.
func (m *model) ofQueue(i int) *model {
	if !hasQueues(m.profile) {
		return m
	}

	share := shareOfQueue(m.profile, i)
	p := m.profile.OfQueue(i)
	p.Load.Rate *= share
	p.Load.Backlog = 0

	if share == 0 && p.Load.TotalBacklog() == 0 { // it gets no message, but the formulas need a mix of classes
		p.Load.Classes[m.profile.ClassesOfQueue(i)[0]].Share = 1
	}
	return m.withProfile(p)
}

// byQueue returns ofQueue for each item.
func (m *model) byQueue() (all []*model) {
	for i := range max(1, len(m.profile.Topology.Queues)) {
		all = append(all, m.ofQueue(i))
	}
	return all
}

// setWorkers changes the workers of each queue of the i-th item. An item states only what differs from what it had.
func setWorkers(p *profile.Profile, i, count, concurrency, prefetch int) {
	if !hasQueues(p) {
		p.Workers.Count = count
		p.Workers.Concurrency = concurrency
		p.Workers.Prefetch = prefetch
		return
	}

	p.Topology.Queues = slices.Clone(p.Topology.Queues) // copies of a profile share the list
	item := &p.Topology.Queues[i]
	if p.Workers.ForQueue(*item).Prefetch != prefetch {
		item.Workers.Prefetch = &prefetch
	}
	if p.Workers.ForQueue(*item).Concurrency != concurrency { // it follows a prefetch that limits it
		item.Workers.Concurrency = &concurrency
	}
	if p.Workers.ForQueue(*item).Count != count*item.Count {
		item.Workers.Count = &count
	}
}

// workersOf returns the settings of the workers of one queue of the i-th item.
func workersOf(p *profile.Profile, i int) profile.Workers {
	w := p.WorkersByQueue()[i]
	w.Count /= queueCount(p, i)
	return w
}
