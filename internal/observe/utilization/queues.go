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

func (q *Queue) busy(byClass []stages.Busy) (sum stages.Busy) {
	for _, class := range q.classes {
		sum.Add(byClass[class])
	}
	return sum
}

// reportQueues is reportBusy for the items that the monitor has put into the result.
func (m *Meter) reportQueues(res *result.Result, loadSeconds float64) {
	byClass := m.cfg.Tracker.BusyByClass()
	for i, q := range m.cfg.Queues {
		busy := q.busy(byClass)
		capacity := loadSeconds * float64(q.handlers)
		res.Queues[q.name].Utilization = result.QueueUtilization{
			Handlers: share(busy.Handlers, capacity), Admission: share(busy.Admission, capacity),
			AttemptSeconds: busy.AttemptMean(), WhileWaiting: m.waitingByQueue[i].mean(),
		}
	}
}
