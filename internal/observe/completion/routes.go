package completion

import (
	"strings"
	"time"

	"spillway/internal/broker/topology"
	"spillway/internal/sys/sparse"
)

// routes remembers which queues have delivered each message, in order to tell the kind of each
// delivery.
type routes struct {
	plan        *topology.Plan
	bits        map[string]uint64    // bit of each queue; with more than 64 queues, bits are shared
	inputs      uint64               // bit set of the input queues: those from which some message had its first delivery
	deliveredBy sparse.Table[uint64] // by sequence, the bit set of the queues that delivered the message
	forwards    bool                 // some message was passed on to another queue than a retry queue
}

func newRoutes(plan *topology.Plan) *routes { return &routes{plan: plan, bits: map[string]uint64{}} }

// deliveryKind tells whether a delivery starts an attempt at a message, or only passes the message on.
type deliveryKind uint8

const (
	firstDelivery  deliveryKind = iota
	repeatDelivery              // another attempt: the queue has delivered the message before, or the broker marks it redelivered
	onwardDelivery              // the same attempt: from a retry queue that the service consumes, or from the next service's queue
)

// maxQueues bounds the names that are kept, for a service that keeps creating queues.
const maxQueues = 4096

func (r *routes) bit(queue string) uint64 {
	bit, assigned := r.bits[queue]
	if !assigned {
		bit = 1 << (len(r.bits) % 64)
		if len(r.bits) < maxQueues {
			r.bits[queue] = bit
		}
	}
	return bit
}

// recordDelivery records a delivery and classifies it.
func (r *routes) recordDelivery(seq int64, queue string, redelivered bool) deliveryKind {
	if r.isRetryQueue(queue) {
		return onwardDelivery
	}
	bit := r.bit(queue)
	deliveredBy := r.deliveredBy.At(seq)
	switch {
	case deliveredBy == 0:
		r.inputs |= bit
		r.deliveredBy.Set(seq, bit)
		return firstDelivery
	case deliveredBy&bit == 0 && !redelivered:
		r.deliveredBy.Set(seq, deliveredBy|bit)
		r.forwards = true
		return onwardDelivery
	case r.inputs&bit != 0: // a new attempt from the start: deliveries from downstream queues count as onward again
		deliveredBy &= r.inputs
	}
	r.deliveredBy.Set(seq, deliveredBy|bit)
	return repeatDelivery
}

func (r *routes) isInput(queue string) bool { return r.inputs&r.bits[queue] != 0 }

func (r *routes) isRetryQueue(queue string) bool {
	_, _, isRetry := r.retryTier(queue)
	return isRetry
}

// DramatiqRetrySuffix ends the names of Dramatiq's retry queues, which it calls delay queues. Its workers
// consume them, and hold each message unacked until its retry is due.
const DramatiqRetrySuffix = ".DQ"

// retryTier reports whether queue is a retry queue, and returns its tier and delay. The delay is 0
// if the queue has no fixed one.
func (r *routes) retryTier(queue string) (tier string, delay time.Duration, isRetry bool) {
	for _, t := range r.plan.Tiers {
		for _, q := range t.Queues {
			if q.Queue == queue {
				return t.Name, q.Delay, true
			}
		}
	}
	return "", 0, strings.HasSuffix(queue, DramatiqRetrySuffix)
}
