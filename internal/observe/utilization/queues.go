package utilization

import (
	"spillway/internal/observe/stages"
	"spillway/internal/profile"
	"spillway/internal/result"
)

// Queue is an item of topology.queues.
type Queue struct {
	name     string
	classes  []int
	handlers int
}

// QueuesOf returns Config.Queues.
func QueuesOf(p *profile.Profile) (all []Queue) {
	for i, q := range p.Topology.Queues {
		w := p.Workers.ForQueue(q)
		all = append(all, Queue{name: q.Name, classes: p.ClassesOfQueue(i), handlers: w.Count * w.Concurrency})
	}
	return all
}

// reportQueues is reportBusy for the items that the monitor has put into the result.
func (m *Meter) reportQueues(res *result.Result, loadSeconds float64) {
	byClass := m.cfg.Tracker.BusyByClass()
	for _, q := range m.cfg.Queues {
		var busy stages.Busy
		for _, class := range q.classes {
			busy.Add(byClass[class])
		}
		capacity := loadSeconds * float64(q.handlers)
		res.Queues[q.name].Utilization = result.QueueUtilization{Handlers: share(busy.Handlers, capacity), Admission: share(busy.Admission, capacity)}
	}
}
