package kafka

import (
	"time"

	"spillway/internal/broker"
	"spillway/internal/broker/topology"
)

// holdings is all that a consumer has: partitions, and deliveries that its worker has not settled. It knows neither a client nor a clock.
type holdings struct {
	prefetch int
	limit    int64 // returns beyond which a message is parked; topology.Unlimited for none
	plain    bool  // commits have no note

	partitions []*partition
	open       broker.Unsettled[place] // also of partitions that have gone
}

// place is where a delivery came from.
type place struct {
	partition *partition
	offset    int64
}

func newHoldings(prefetch int, limit int64) *holdings {
	return &holdings{prefetch: prefetch, limit: limit}
}

// assign begins with a partition where its last commit says.
func (h *holdings) assign(topic string, number int32, offset int64, text string) {
	h.drop([]*partition{h.find(topic, number)}) // the client asks for commits again where it was disturbed
	left := readNote(offset, text)
	h.partitions = append(h.partitions, &partition{topic: topic, number: number, next: offset, given: left.given, left: left})
}

// find returns a partition; nil for one that the consumer does not have.
func (h *holdings) find(topic string, number int32) *partition {
	for _, p := range h.partitions {
		if p.number == number && p.topic == topic {
			return p
		}
	}
	return nil
}

// drop lets partitions go. What is open of them stays so until it is settled, and then changes nothing.
func (h *holdings) drop(all []*partition) {
	for _, p := range all {
		for i := range h.partitions {
			if h.partitions[i] == p {
				p.gone = true
				h.partitions = append(h.partitions[:i:i], h.partitions[i+1:]...)
				break
			}
		}
	}
}

// take gives out what is due, as far as there is room for it. Returned too often are those that have to be parked.
func (h *holdings) take(now time.Time) (all []*broker.Delivery, tooOften []place) {
	for h.room() {
		p, due, waits := h.next()
		if !waits || due.After(now) {
			break
		}
		r := p.pick(now)
		at := place{p, r.offset}
		if h.limit != topology.Unlimited && int64(r.times) > h.limit {
			r.state = parking
			tooOften = append(tooOften, at)
			continue
		}
		r.state = held
		d := broker.NewDelivery()
		*d = *r.message
		d.Tag, d.ReceivedAt, d.DeliveryCount, d.Redelivered = h.open.Add(at), now, r.times, r.times > 0
		all = append(all, d)
	}
	return all, tooOften
}

// next returns the partition with what is due first, so that new messages and retries wait for each other as in one queue; false when nothing waits.
func (h *holdings) next() (first *partition, at time.Time, waits bool) {
	for _, p := range h.partitions {
		if due, one := p.wakes(); one && (!waits || due.Before(at)) {
			first, at, waits = p, due, true
		}
	}
	return first, at, waits
}

// room reports whether more can be given out.
func (h *holdings) room() bool { return h.open.Len() < h.prefetch }

// wakes returns when something is due next that there is room for; false when nothing is.
func (h *holdings) wakes() (at time.Time, waits bool) {
	if h.room() {
		_, at, waits = h.next()
	}
	return at, waits
}

// unsettled reports whether the worker, or the parking queue, still has something of partitions.
func (h *holdings) unsettled(of []*partition) bool {
	for _, p := range of {
		if p.count(func(r *record) bool { return r.state != waiting }) > 0 {
			return true
		}
	}
	return false
}

// commit is what is to be told of one partition.
type commit struct {
	*partition
	offset  int64
	text    string
	changes int // that it covers
}

// commits returns what has changed since it was committed.
func (h *holdings) commits() (all []commit) {
	for _, p := range h.partitions {
		if p.changes == p.committed || p.next == unread {
			continue
		}
		offset, n := p.position()
		one := commit{partition: p, offset: offset, changes: p.changes}
		if !h.plain {
			one.text = n.text(offset)
		}
		all = append(all, one)
	}
	return all
}

// A partition of which so much waits here is left alone by the client until half of it is given out: in an outage, retries by the thousand wait for their
// time.
const (
	enough      = 1000
	enoughBytes = 4 << 20
)

// steer returns the partitions of which the client is to fetch nothing more, and those of which it is to fetch again.
func (h *holdings) steer() (pause, resume map[string][]int32) {
	pause, resume = map[string][]int32{}, map[string][]int32{}
	for _, p := range h.partitions {
		switch {
		case !p.paused && p.has(enough, enoughBytes):
			p.paused, pause[p.topic] = true, append(pause[p.topic], p.number)
		case p.paused && !p.has(enough/2+1, enoughBytes/2+1):
			p.paused, resume[p.topic] = false, append(resume[p.topic], p.number)
		}
	}
	return pause, resume
}
