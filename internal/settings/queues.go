package settings

import (
	"strconv"

	"spillway/internal/broker"
	"spillway/internal/profile"
)

// EmptyPollPause is the pause of a worker that polls an empty queue of RabbitMQ.
const EmptyPollPause = broker.EmptyPollPause

// PullExpiry is how long the request of a worker that polls JetStream lasts at most.
const PullExpiry = broker.PullExpiry

// WorkQueues returns a name for each queue of topology.queues. The plan has its work queues in this order.
func WorkQueues(t *profile.Topology) (names []string) {
	for _, q := range t.Queues {
		if q.Count == 1 {
			names = append(names, q.Name)
			continue
		}
		for i := range q.Count {
			names = append(names, q.Name+"."+strconv.Itoa(i+1))
		}
	}
	return names
}

// ByItem divides a list that has an entry for each of WorkQueues among the items of topology.queues.
func ByItem[T any](t *profile.Topology, byQueue []T) (items [][]T) {
	for _, q := range t.Queues {
		items = append(items, byQueue[:q.Count])
		byQueue = byQueue[q.Count:]
	}
	return items
}

// QueueOf returns the function that gives a message's index in WorkQueues, or nil without topology.queues. Like ClassOf,
// it depends only on the seed and the sequence number.
func QueueOf(p *profile.Profile, seed uint64) func(seq int64) int {
	if len(p.Topology.Queues) == 0 {
		return nil
	}
	indexes := make([]int, p.Topology.TotalQueues())
	for i := range indexes {
		indexes[i] = i
	}
	byItem := ByItem(&p.Topology, indexes)
	var byClass [][]int
	for _, item := range p.QueueByClass() {
		byClass = append(byClass, byItem[item])
	}
	classOf := ClassOf(&p.Load, seed)
	queueInItem := QueueInItem(&p.Load)
	return func(seq int64) int {
		queues := byClass[0]
		if classOf != nil {
			queues = byClass[classOf(seq)]
		}
		return queues[queueInItem(seq, len(queues))]
	}
}

// QueueInItem returns the function that chooses one of an item's queues for a message. That is the number of its order,
// modulo the number of queues.
func QueueInItem(l *profile.Load) func(seq int64, queues int) int {
	orderOf := orderOf(l)
	return func(seq int64, queues int) int {
		order := max(0, seq)
		if orderOf != nil {
			order = orderOf(order)
		}
		return int(order % int64(queues))
	}
}
