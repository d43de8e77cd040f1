package topology

import "cmp"

// Hosted plans the queues of a user's service on a broker without exchanges. They are plain queues:
// the run publishes to the work queue, and the service moves messages to the others.
func Hosted(path Path) *Plan {
	p := &Plan{Hosted: true, Orders: ordersExchange, Work: path.Work, Parking: cmp.Or(path.Parking, path.Work+"-parking"), ParkingKey: "failed"}
	p.Bindings = []Binding{{Exchange: p.Orders, Queue: p.Work, Key: "#"}}
	p.Queues = []Queue{plainQueue(p.Work)}
	for _, name := range path.Retry {
		p.Queues = append(p.Queues, plainQueue(name))
		p.Tiers = append(p.Tiers, Tier{Name: name, Queues: []TierQueue{{Queue: name}}})
	}
	p.Queues = append(p.Queues, plainQueue(p.Parking))
	return p
}

func plainQueue(name string) Queue {
	return Queue{Name: name, Arguments: map[string]any{argumentQueueType: Quorum}, Intended: map[string]any{}}
}
