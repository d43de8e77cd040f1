package writes

import (
	"cmp"
	"maps"
	"slices"
	"time"
)

// This file finds the order in which a run has handled its messages. The events of one customer order
// (load.aggregates) are called an aggregate here.

// Order is the order in which a run sends its messages. Each element is the sequence number that
// the same message has in a drill (drillSeq), which identifies the message across runs.
type Order []int64

// DrillSeq returns the sequence number in a drill of the message that this run sends as seq. For
// an empty Order, that is seq itself.
func (order Order) DrillSeq(seq int64) int64 {
	if seq >= 0 && seq < int64(len(order)) {
		return order[seq]
	}
	return seq
}

// FirstMessages returns the order of a drill with n messages.
func FirstMessages(n int64) Order {
	o := make(Order, n)
	for i := range o {
		o[i] = int64(i)
	}
	return o
}

// AggregateOf returns the aggregate of a message. It is nil if each aggregate has one event.
type AggregateOf func(drillSeq int64) int64

// eventsByAggregate returns the events of each aggregate, in the given order.
func (aggregateOf AggregateOf) eventsByAggregate(order Order) map[int64]Order {
	events := map[int64]Order{}
	if aggregateOf == nil {
		return events
	}
	for _, m := range order {
		events[aggregateOf(m)] = append(events[aggregateOf(m)], m)
	}
	return events
}

// asPublished returns the order with the events of each aggregate sorted into their published
// sequence. Each aggregate keeps its positions.
func (aggregateOf AggregateOf) asPublished(order Order) Order {
	if aggregateOf == nil {
		return order
	}
	events := aggregateOf.eventsByAggregate(slices.Sorted(slices.Values(order)))
	published := make(Order, len(order))
	for i, m := range order {
		aggregate := aggregateOf(m)
		published[i] = events[aggregate][0]
		events[aggregate] = events[aggregate][1:]
	}
	return published
}

// reverseAggregates reverses the aggregates, but not their events: no producer sends "shipped" before "created".
func (aggregateOf AggregateOf) reverseAggregates(order Order) Order {
	reversed := slices.Clone(order)
	slices.Reverse(reversed)
	return aggregateOf.asPublished(reversed)
}

// lateEvents returns the messages that come after a newer event of their aggregate.
func (aggregateOf AggregateOf) lateEvents(order Order) map[int64]bool {
	late := map[int64]bool{}
	for _, events := range aggregateOf.eventsByAggregate(order) {
		newest := events[0]
		for _, m := range events {
			if m < newest {
				late[m] = true
			}
			newest = max(newest, m)
		}
	}
	return late
}

// Turns is when a service got its messages and settled them, as the proxy saw it.
type Turns struct {
	Of map[int64]Turn // by sequence number
	// Concurrent means that it settled a delivery before an earlier one.
	Concurrent bool
}

// Turn is when one message was delivered and settled. A run numbers its deliveries and settlements together, from 1.
type Turn struct {
	Delivered int // the first delivery
	Settled   int // the ack or reject that finished the message; 0 if there was none, as with auto-ack
	SettledAt time.Time
}

// commitOrder sorts messages by their first commit with a listed effect, or else by their first
// commit. A message without a commit stays behind its predecessor, and known is then false.
func (t *Tally) commitOrder(messages Order) (order Order, known bool) {
	position := map[int64]int{} // by message: an index of t.Changes
	hasEffect := map[int64]bool{}
	for i := range t.Changes {
		c := &t.Changes[i]
		if c.Bookkeeping || hasEffect[c.Owner] {
			continue
		}
		if _, seen := position[c.Owner]; seen && !t.Rules.HasEffectIn(c.Table) {
			continue
		}
		position[c.Owner] = i
		hasEffect[c.Owner] = t.Rules.HasEffectIn(c.Table)
	}
	known = true
	last := -1
	for _, m := range messages {
		if _, seen := position[m]; !seen {
			position[m] = last
			known = false
		}
		last = position[m]
	}
	return slices.SortedStableFunc(slices.Values(messages), func(a, b int64) int { return cmp.Compare(position[a], position[b]) }), known
}

// handledOrder is like commitOrder, but estimates the position of each event that no commit names.
// Such an event goes where it was settled, or behind the newer event that may have made the service
// skip it.
func (t *Tally) handledOrder(messages Order) (order Order, known bool) {
	if t.aggregateOf == nil {
		return t.commitOrder(messages)
	}
	if !slices.ContainsFunc(messages, func(m int64) bool { return t.turns[m].Settled == 0 }) {
		messages = slices.SortedFunc(slices.Values(messages), func(a, b int64) int { return t.turns[a].Settled - t.turns[b].Settled })
	}
	byCommit, known := t.commitOrder(messages)
	followers := map[int64]Order{} // by event: the skipped events that move behind it
	moved := map[int64]bool{}
	for _, events := range t.aggregateOf.eventsByAggregate(byCommit) {
		for i, m := range events {
			if successor := t.successorOfSkipped(m, events); successor > i {
				followers[events[successor]] = append(followers[events[successor]], m)
				moved[m] = true
			}
		}
	}
	for _, m := range byCommit {
		if !moved[m] {
			order = append(append(order, m), followers[m]...)
		}
	}
	return order, known
}

// successorOfSkipped returns the index of the first event that may have made the service skip
// message m, or -1. Such an event is newer than m, has a commit, and was delivered before m was
// settled, as far as that is known.
func (t *Tally) successorOfSkipped(m int64, events Order) int {
	if t.Named[m] != nil {
		return -1
	}
	settled := t.turns[m].Settled
	return slices.IndexFunc(events, func(other int64) bool {
		mayHaveComeFirst := settled == 0 || t.turns[other].Delivered < settled
		return other > m && t.Named[other] != nil && mayHaveComeFirst
	})
}

// isAsPublished reports whether the run was sent the events of each aggregate in their usual sequence.
func (t *Tally) isAsPublished() bool { return len(t.aggregateOf.lateEvents(t.Order)) == 0 }

// keepsSequences reports whether the run has handled the events of each aggregate in the same
// sequence as the given order has them.
func (t *Tally) keepsSequences(order Order) bool {
	find := t.handledOrder
	if t.Serial { // an event without a commit was handled in its turn
		find = t.commitOrder
	}
	handled, _ := find(order)
	return maps.EqualFunc(t.aggregateOf.eventsByAggregate(handled), t.aggregateOf.eventsByAggregate(order), slices.Equal)
}

// committedInOrder reports whether the run has committed the messages in the given order.
func (t *Tally) committedInOrder(order Order) bool {
	committed, _ := t.commitOrder(order)
	return slices.Equal(committed, order)
}
