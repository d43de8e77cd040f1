package turns

import (
	"slices"
	"time"

	"spillway/internal/observe/wiretap"
)

// hold is the time from a delivery until it is settled. The proxy sees the delivery before the service does, and the
// ack after the service has sent it, so a slow proxy only widens a hold.
type hold struct {
	seq         int64
	from, until time.Time // until is zero while it lasts
}

// maxHolds is the number of deliveries that are kept for an order, since a requeue loop has no end of them.
const maxHolds = 256

// GroupBy makes the log keep what InHand needs. Call it before the load.
func (l *Log) GroupBy(orderOf func(seq int64) int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.orderOf = orderOf
	l.holds = map[int64][]hold{}
}

func (l *Log) trackHold(e *wiretap.Event) {
	if l.orderOf == nil || e.AutoAck {
		return
	}
	order := l.orderOf(e.Seq)
	holds := l.holds[order]
	switch e.Kind {
	case wiretap.Delivered:
		if len(holds) == maxHolds {
			holds = holds[1:]
		}
		l.holds[order] = append(holds, hold{seq: e.Seq, from: e.At})
	case wiretap.Acked, wiretap.Rejected, wiretap.Released:
		if i := slices.IndexFunc(holds, func(h hold) bool { return h.seq == e.Seq && h.until.IsZero() }); i >= 0 {
			holds[i].until = e.At
		}
	default:
	}
}

// InHand returns the messages of an order that the service held at an instant, if the proxy has seen every delivery.
func (l *Log) InHand(order int64, at time.Time) (seqs []int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, h := range l.holds[order] {
		isStillHeld := h.until.IsZero() || !h.until.Before(at)
		wasHeld := !h.from.After(at) && isStillHeld
		if l.onWire && wasHeld && !slices.Contains(seqs, h.seq) {
			seqs = append(seqs, h.seq)
		}
	}
	return seqs
}
