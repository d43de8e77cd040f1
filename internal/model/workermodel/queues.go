package workermodel

import "spillway/internal/profile"

// This file divides a model among the items of topology.queues. A profile without that key counts as one item.

// HasQueues reports whether a profile has topology.queues.
func HasQueues(p *profile.Profile) bool { return len(p.Topology.Queues) > 0 }

// QueueCount returns the number of queues of the i-th item.
func QueueCount(p *profile.Profile, i int) int {
	if !HasQueues(p) {
		return 1
	}
	return p.Topology.Queues[i].Count
}

// QueueOfClass returns the index of the item that takes a class.
func QueueOfClass(p *profile.Profile, name string) int { return max(0, p.Topology.QueueOfClass(name)) }

// KeyOfItem returns the path of a key, such as workers.count, for the i-th item: topology.queues.0.workers.count.
func KeyOfItem(p *profile.Profile, i int, key string) string {
	if !HasQueues(p) {
		return key
	}
	return profile.QueuePath(i) + "." + key
}

// ShareOfQueue returns the fraction of the rate that the i-th item gets.
func ShareOfQueue(p *profile.Profile, i int) (share float64) {
	if !HasQueues(p) || len(p.Load.Classes) == 0 {
		return 1
	}
	fractions := p.Load.ClassFractions()
	for _, class := range p.ClassesOfQueue(i) {
		share += fractions[class]
	}
	return share
}

// OfQueue returns the model of the i-th item alone, with its share of the load. Its workers are those of all its queues.
// It serves only formulas, since the items affect each other in a simulation.
func (m *Model) OfQueue(i int) *Model {
	if !HasQueues(m.Profile) {
		return m
	}

	share := ShareOfQueue(m.Profile, i)
	p := m.Profile.OfQueue(i)
	p.Load.Rate *= share
	p.Load.Backlog = 0

	if share == 0 && p.Load.TotalBacklog() == 0 { // it gets no message, but the formulas need a mix of classes
		p.Load.Classes[m.Profile.ClassesOfQueue(i)[0]].Share = 1
	}

	item := m.withProfile(p)
	hit := &item.Scenario.WorkerFault.Workers
	for k := 0; k < i && *hit > 0; k++ { // the workers of earlier items come first
		*hit = max(0, *hit-m.Profile.Workers.ForQueue(m.Profile.Topology.Queues[k]).Count)
	}
	return item
}

// ByQueue returns ofQueue for each item.
func (m *Model) ByQueue() (all []*Model) {
	for i := range max(1, len(m.Profile.Topology.Queues)) {
		all = append(all, m.OfQueue(i))
	}
	return all
}

// WorkersOf returns the settings of the workers of one queue of the i-th item.
func WorkersOf(p *profile.Profile, i int) profile.Workers {
	w := p.WorkersByQueue()[i]
	w.Count /= QueueCount(p, i)
	return w
}
