package queues

import (
	"fmt"
	"maps"
	"slices"

	"spillway/internal/broker/admin"
)

// This file describes how the queues of a virtual host are declared.

// Unreadable describes the queues and exchanges that may hold or have held messages but that the
// audit cannot read, as of the last poll.
func (v *Vhost) Unreadable() (places []string) {
	v.mu.Lock()
	defer v.mu.Unlock()
	for _, q := range v.last {
		if q.Unreadable != "" && !q.OtherSubscriber && q.Ready+q.Unacked > 0 {
			places = append(places, fmt.Sprintf("queue %q, which %s", q.Name, q.Unreadable))
		}
	}
	for _, name := range slices.Sorted(maps.Keys(v.unauditable)) {
		places = append(places, fmt.Sprintf("queue %q, which was deleted with its consumer (declare it without exclusive and auto-delete)", name))
	}
	for _, name := range v.layout.DelayedExchanges {
		places = append(places, fmt.Sprintf("exchange %q, which holds delayed messages", name))
	}
	return places
}

// HasOtherSubscriber reports whether the load reaches a queue that the audit leaves out, as of the last poll. It is
// false for a nil Vhost.
func (v *Vhost) HasOtherSubscriber() bool {
	if v == nil {
		return false
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	return slices.ContainsFunc(v.last, func(q Count) bool { return q.OtherSubscriber })
}

// DeadLettering reports for each queue whether its dead letters have a route to a queue, as of the
// last poll. It returns nil for a nil Vhost.
func (v *Vhost) DeadLettering() map[string]bool {
	if v == nil {
		return nil
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	routed := map[string]bool{}
	for _, q := range v.layout.Queues {
		routed[q.Name] = len(q.DeadLettersTo) > 0
	}
	return routed
}

// DeliveryLimits returns the limits of the queues that have one, as of the last poll. It returns nil for a nil
// Vhost.
func (v *Vhost) DeliveryLimits() map[string]int64 {
	if v == nil {
		return nil
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	limits := map[string]int64{}
	for _, q := range v.layout.Queues {
		if q.DeliveryLimit != nil {
			limits[q.Name] = *q.DeliveryLimit
		}
	}
	return limits
}

// WorkQueue returns the work queue as of the last poll. It returns nil if the poll did not find the queue, and for a
// nil Vhost.
func (v *Vhost) WorkQueue() *admin.Queue {
	if v == nil {
		return nil
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	for _, q := range v.layout.Queues {
		if q.Name == v.cfg.WorkQueue {
			return &q
		}
	}
	return nil
}

// QueuesOnPath returns the queues on the path of the load's messages (see Queue.OnPath), as of the last
// poll. It returns nil for a nil Vhost.
func (v *Vhost) QueuesOnPath() (queues []Queue) {
	if v == nil {
		return nil
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	for _, q := range v.last {
		if q.OnPath {
			queues = append(queues, q.Queue)
		}
	}
	return queues
}

// BrokenDeadLettering returns the queues whose dead-letter exchange leads to no queue, each with the reason. It returns
// nil for a nil Vhost.
func (v *Vhost) BrokenDeadLettering() map[string]string {
	if v == nil {
		return nil
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	broken := map[string]string{}
	for _, q := range v.layout.Queues {
		switch {
		case q.DeadLetterExchange == "" || len(q.DeadLettersTo) > 0:
		case q.DeadLetterExchangeMissing:
			broken[q.Name] = fmt.Sprintf("its dead-letter exchange %q does not exist", q.DeadLetterExchange)
		default:
			broken[q.Name] = fmt.Sprintf("its dead-letter exchange %q routes them to no queue", q.DeadLetterExchange)
		}
	}
	return broken
}
