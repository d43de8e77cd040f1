package sim

import (
	"math/bits"
	"time"
)

// event is a scheduled event. Its tag packs the kind and the arguments, so that it needs no pointer
// and no allocation.
type event struct {
	at  time.Duration
	tag uint64
}

// eventKind is the type of an event.
type eventKind uint64

const (
	handlerEnds    eventKind = iota // target is a slot, which is a running handler
	requeueArrives                  // the first of simulation.requeued is back in its queue; it precedes the credit that it frees
	creditBack                      // an ack reaches the broker; target is a worker, and amount is the deliveries that it may receive again
	acksDue                         // target is a worker
	tierExpires                     // target is a tier
	gateOpens                       // the breaker may admit handlers again; target is a worker
	sleeperWakes                    // target is a slot
	workEnds                        // target is a slot, which then needs a connection
	handlerStarts                   // target is a slot, which has waited for a rate limit
	restEnds                        // target is a slot; see Queue.rest
	lingerEnds                      // target is a worker
	rowUnlocks                      // amount is a row
	workersStart                    // see Config.ConnectTime
	pollReturns                     // target is a worker; see Rounds.PerMessage
	limitPasses                     // target is a worker, and amount the class whose rate limit lets a message pass
)

// Layout of a tag, from the high bits: kind, target, amount.
const (
	kindShift   = 60
	targetShift = 32
	amountMask  = 1<<targetShift - 1
	targetMask  = 1<<(kindShift-targetShift) - 1
)

func tagOf(k eventKind, target, amount int) uint64 {
	return uint64(k)<<kindShift | uint64(target)<<targetShift | uint64(amount)
}

func (e event) kind() eventKind { return eventKind(e.tag >> kindShift) }
func (e event) target() int     { return int(e.tag >> targetShift & targetMask) }
func (e event) amount() int     { return int(e.tag & amountMask) }

// before orders events by time and then by tag, which makes simulations deterministic.
func (e event) before(o event) bool { return e.beforeBit(o) == 1 }

// beforeBit returns 1 if e is before o, and otherwise 0. It subtracts time and tag as one number of
// 128 bits, so it has no branch for the CPU to mispredict. Times are never negative.
func (e event) beforeBit(o event) int {
	_, borrow := bits.Sub64(e.tag, o.tag, 0)
	_, borrow = bits.Sub64(uint64(e.at), uint64(o.at), borrow)
	return int(borrow)
}

// eventHeap is a 4-ary min-heap of pending events. It is half as deep as a binary heap, and a node's
// children fit in one or two cache lines. It holds one event per busy handler and per tier, not per
// message, so it stays in the CPU cache.
type eventHeap []event

const heapArity = 4

func (c *eventHeap) add(e event) {
	heap := append(*c, e)
	*c = heap

	i := len(heap) - 1
	for i > 0 {
		parent := (i - 1) / heapArity
		if !e.before(heap[parent]) {
			break
		}
		heap[i] = heap[parent]
		i = parent
	}

	heap[i] = e
}

// pop removes and returns the earliest event. The heap must not be empty.
func (c *eventHeap) pop() event {
	heap := *c
	first := heap[0]
	last := heap[len(heap)-1]
	heap = heap[:len(heap)-1]
	*c = heap

	if len(heap) == 0 {
		return first
	}

	i := 0
	for {
		child := i*heapArity + 1
		if child >= len(heap) {
			break
		}

		earliest := child
		if child+heapArity <= len(heap) {
			earliest += earliestOfFour((*[heapArity]event)(heap[child:]))
		} else {
			for j := child + 1; j < len(heap); j++ {
				earliest += (j - earliest) * heap[j].beforeBit(heap[earliest]) // j if it is earlier, without a branch
			}
		}

		if !heap[earliest].before(last) {
			break
		}

		heap[i] = heap[earliest]
		i = earliest
	}

	heap[i] = last
	return first
}

// earliestOfFour returns the index of the earliest event, without a branch.
func earliestOfFour(events *[heapArity]event) int {
	left := events[1].beforeBit(events[0])
	right := 2 + events[3].beforeBit(events[2])
	return left + (right-left)*events[right].beforeBit(events[left])
}
