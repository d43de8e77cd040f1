package sim

import "time"

// event is a scheduled event. Its tag packs the kind and the arguments, so that it needs no pointer
// and no allocation.
type event struct {
	at  time.Duration
	tag uint64
}

// kind is the type of an event.
type kind uint64

const (
	handlerEnds kind = iota // target is a slot, which is a running handler
	creditBack              // an ack reaches the broker; target is a worker, and amount is the deliveries that it may receive again
	acksDue                 // target is a worker
	tierExpires             // target is a tier
	gateOpens
	sleeperWakes // target is a slot
	workEnds     // target is a slot, which then needs a connection
)

// Layout of a tag, from the high bits: kind, target, amount.
const (
	kindShift   = 60
	targetShift = 32
	amountMask  = 1<<targetShift - 1
	targetMask  = 1<<(kindShift-targetShift) - 1
)

func tagOf(k kind, target, amount int) uint64 {
	return uint64(k)<<kindShift | uint64(target)<<targetShift | uint64(amount)
}

func (e event) kind() kind  { return kind(e.tag >> kindShift) }
func (e event) target() int { return int(e.tag >> targetShift & targetMask) }
func (e event) amount() int { return int(e.tag & amountMask) }

// before orders events by time and then by tag, which makes simulations deterministic.
func (e event) before(o event) bool { return e.at < o.at || e.at == o.at && e.tag < o.tag }

// calendar is a 4-ary min-heap of pending events. It is half as deep as a binary heap, and a node's
// children fit in one or two cache lines. It holds one event per busy handler and per tier, not per
// message, so it stays in the CPU cache.
type calendar []event

const heapArity = 4

func (c *calendar) add(e event) {
	h := append(*c, e)
	*c = h
	i := len(h) - 1
	for i > 0 {
		parent := (i - 1) / heapArity
		if !e.before(h[parent]) {
			break
		}
		h[i] = h[parent]
		i = parent
	}
	h[i] = e
}

// pop removes and returns the earliest event. The calendar must not be empty.
func (c *calendar) pop() event {
	h := *c
	first := h[0]
	last := h[len(h)-1]
	h = h[:len(h)-1]
	*c = h
	if len(h) == 0 {
		return first
	}
	i := 0
	for {
		child := i*heapArity + 1
		if child >= len(h) {
			break
		}
		earliest := child
		for j := child + 1; j < min(child+heapArity, len(h)); j++ {
			if h[j].before(h[earliest]) {
				earliest = j
			}
		}
		if !h[earliest].before(last) {
			break
		}
		h[i] = h[earliest]
		i = earliest
	}
	h[i] = last
	return first
}
