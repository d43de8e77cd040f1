package service

import (
	"strings"
	"time"

	"spillway/internal/broker/topology"
	"spillway/internal/measure/sparse"
)

// routes remembers which queues have delivered each message, in order to tell the kind of each
// delivery.
type routes struct {
	plan   *topology.Plan
	bits   map[string]uint64    // bit of each queue; with more than 64 queues, bits are shared
	inputs uint64               // bit set of the input queues: those from which some message had its first delivery
	seen   sparse.Table[uint64] // by sequence, the bit set of the queues that delivered the message
}

func newRoutes(plan *topology.Plan) *routes { return &routes{plan: plan, bits: map[string]uint64{}} }

// hop tells whether a delivery starts an attempt at a message, or only passes the message on.
type hop uint8

const (
	hopFirst  hop = iota
	hopReturn     // another attempt: the queue has delivered the message before, or the broker marks it redelivered
	hopOnward     // the same attempt: from a retry queue that the service consumes, or from the next service's queue
)

// maxQueues bounds the names that are kept, for a service that keeps creating queues.
const maxQueues = 4096

func (r *routes) bit(queue string) uint64 {
	bit, known := r.bits[queue]
	if !known {
		bit = 1 << (len(r.bits) % 64)
		if len(r.bits) < maxQueues {
			r.bits[queue] = bit
		}
	}
	return bit
}

// deliver records a delivery and classifies it.
func (r *routes) deliver(seq int64, queue string, redelivered bool) hop {
	if r.isDelayQueue(queue) {
		return hopOnward
	}
	bit, seen := r.bit(queue), r.seen.At(seq)
	switch {
	case seen == 0:
		r.inputs |= bit
		r.seen.Set(seq, bit)
		return hopFirst
	case seen&bit == 0 && !redelivered:
		r.seen.Set(seq, seen|bit)
		return hopOnward
	case r.inputs&bit != 0: // a new attempt from the start: deliveries from downstream queues count as onward again
		seen &= r.inputs
	}
	r.seen.Set(seq, seen|bit)
	return hopReturn
}

func (r *routes) isInput(queue string) bool { return r.inputs&r.bits[queue] != 0 }

func (r *routes) isDelayQueue(queue string) bool {
	_, _, known := r.retryTier(queue)
	return known
}

// DramatiqDelay ends the names of Dramatiq's retry queues, which it calls delay queues. Its workers
// consume them, and hold each message unacked until its retry is due.
const DramatiqDelay = ".DQ"

// retryTier reports whether queue is a retry queue, and returns its tier and delay. The delay is 0
// if the queue has no fixed one.
func (r *routes) retryTier(queue string) (tier string, delay time.Duration, known bool) {
	for _, t := range r.plan.Tiers {
		for _, q := range t.Queues {
			if q.Queue == queue {
				return t.Name, q.Delay, true
			}
		}
	}
	return "", 0, strings.HasSuffix(queue, DramatiqDelay)
}
