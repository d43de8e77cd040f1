package utilization

import (
	"slices"
	"sync"
	"time"

	"spillway/internal/observe/wiretap"
)

// Held describes the deliveries that a service has not settled yet.
type Held struct {
	Unacked    int
	InProgress int           // lower bound of the unacked deliveries that the service is working on
	Fastest    time.Duration // the shortest time from a delivery to its ack so far; 0 if there was none
	AckBatch   float64       // the mean number of deliveries that it has acked together so far
}

// WireHeld tracks the deliveries of one queue on the wire. It is safe for concurrent use.
//
// Clients pass a channel's deliveries to their handlers in order. An ack that overtakes n earlier
// deliveries therefore shows that the channel's consumers work on n+1 at once.
type WireHeld struct {
	queue string

	mu       sync.Mutex
	channels map[channelID]*heldChannel
	fastest  time.Duration
	seen     bool // a delivery has needed an ack

	acks, batches int
}

type heldChannel struct {
	delivered []time.Time // of the unacked deliveries, in order
	firstAck  time.Time
	batchAt   time.Time // the first ack of the latest batch
	overtaken int       // the most deliveries that an ack has overtaken
}

// NewWireHeld returns a WireHeld, which the caller must attach to the proxy.
func NewWireHeld(queue string) *WireHeld {
	return &WireHeld{queue: queue, channels: map[channelID]*heldChannel{}}
}

// Observe records a delivery, or its end.
func (w *WireHeld) Observe(e *wiretap.Event) {
	if e.Queue != w.queue || e.AutoAck {
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	id := channelID{e.Connection, e.Channel}
	c := w.channels[id]
	switch {
	case e.Kind == wiretap.Delivered && c == nil:
		w.channels[id] = &heldChannel{delivered: []time.Time{e.At}}
		w.seen = true
	case e.Kind == wiretap.Delivered:
		c.delivered = append(c.delivered, e.At)
	case c == nil:
	case e.Kind == wiretap.Acked:
		c.ack(e)
		w.acks++
		if c.startsBatch(e) {
			w.batches++
		}
		if took := e.At.Sub(e.DeliveredAt); w.fastest == 0 || took < w.fastest {
			w.fastest = took
		}
	case e.Kind == wiretap.Rejected:
		c.remove(e.DeliveredAt)
	case e.Kind == wiretap.Released, e.Kind == wiretap.Cancelled && len(c.delivered) == 0:
		delete(w.channels, id) // a channel releases all its deliveries at once
	}
}

// ack removes an acked delivery, and records how many earlier ones it overtook. Deliveries from before the channel's
// first ack do not count as overtaking, because they pile up while the service opens its connections.
func (c *heldChannel) ack(e *wiretap.Event) {
	if c.firstAck.IsZero() {
		c.firstAck = e.At
	}
	if earlier := c.remove(e.DeliveredAt); e.DeliveredAt.After(c.firstAck) {
		c.overtaken = max(c.overtaken, earlier)
	}
}

// startsBatch reports whether an ack starts a new batch, and if so records its time. An ack belongs to the current
// batch if it follows the batch's first ack within maxBatchGap, and within a hundredth of the time for which its
// delivery was held: 2 ms for a delivery that was held for 200 ms.
func (c *heldChannel) startsBatch(e *wiretap.Event) bool {
	const maxBatchGap = 5 * time.Millisecond
	if e.At.Sub(c.batchAt) <= min(maxBatchGap, e.At.Sub(e.DeliveredAt)/100) {
		return false
	}
	c.batchAt = e.At
	return true
}

// remove forgets a delivery, and returns the number of earlier unacked deliveries. Unlike slices.Delete, it closes the
// gap by moving the earlier deliveries, because without a prefetch limit there can be very many later ones.
func (c *heldChannel) remove(deliveredAt time.Time) (earlier int) {
	earlier, found := slices.BinarySearchFunc(c.delivered, deliveredAt, time.Time.Compare)
	if !found {
		return 0
	}
	copy(c.delivered[1:], c.delivered[:earlier])
	c.delivered = c.delivered[1:]
	return earlier
}

// Held returns the current state, for Config.Held. It returns false until a delivery needs an ack.
func (w *WireHeld) Held() (Held, bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	h := Held{Fastest: w.fastest, AckBatch: float64(w.acks) / float64(max(1, w.batches))}
	for _, c := range w.channels {
		h.Unacked += len(c.delivered)
		h.InProgress += min(len(c.delivered), c.overtaken+1)
	}
	return h, w.seen
}
