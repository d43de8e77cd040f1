package sim

import "time"

// event is something that is due. Its tag says what, and of whom; it has no pointer and no allocation of its own.
type event struct {
	at  time.Duration
	tag uint64
}

// kind is what happens.
type kind uint64

const (
	handlerEnds kind = iota // of a slot
	creditBack              // of a worker, and how much
	acksDue                 // of a worker
	tierLetsGo              // of a tier
	gateOpens
	sleeperWakes // of a slot
	workEnds     // of a slot, which then needs a connection
)

// Bits of a tag: kind, then who, then how much.
const (
	kindShift = 60
	whoShift  = 32
	muchMask  = 1<<whoShift - 1
	whoMask   = 1<<(kindShift-whoShift) - 1
)

func tagOf(k kind, who, much int) uint64 {
	return uint64(k)<<kindShift | uint64(who)<<whoShift | uint64(much)
}

func (e event) kind() kind { return kind(e.tag >> kindShift) }
func (e event) who() int   { return int(e.tag >> whoShift & whoMask) }
func (e event) much() int  { return int(e.tag & muchMask) }

// before orders events by time, and those of one instant by tag, so that a simulation can be repeated.
func (e event) before(o event) bool { return e.at < o.at || e.at == o.at && e.tag < o.tag }

// calendar is the events to come, as a heap of values with four children to a node: half as deep as with two, and the four lie
// in one or two cache lines. There is one event for each busy handler and one for each tier, not one for each message, so
// that it stays in the processor's cache.
type calendar []event

const children = 4

func (c *calendar) add(e event) {
	h := append(*c, e)
	*c = h
	i := len(h) - 1
	for i > 0 {
		parent := (i - 1) / children
		if !e.before(h[parent]) {
			break
		}
		h[i] = h[parent]
		i = parent
	}
	h[i] = e
}

// take removes and returns the first event; there must be one.
func (c *calendar) take() event {
	h := *c
	first, last := h[0], h[len(h)-1]
	h = h[:len(h)-1]
	*c = h
	if len(h) == 0 {
		return first
	}
	i := 0
	for {
		child := i*children + 1
		if child >= len(h) {
			break
		}
		least := child
		for j := child + 1; j < min(child+children, len(h)); j++ {
			if h[j].before(h[least]) {
				least = j
			}
		}
		if !h[least].before(last) {
			break
		}
		h[i] = h[least]
		i = least
	}
	h[i] = last
	return first
}
