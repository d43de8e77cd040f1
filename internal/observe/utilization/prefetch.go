package utilization

import (
	"sync"

	"spillway/internal/observe/ledger"
	"spillway/internal/observe/wiretap"
	"spillway/internal/profile"
)

// WorkerPrefetch returns Config.Prefetch for the built-in workers, or nil if they ack on delivery
// and so have no prefetch limit. Finished deliveries whose ack is waiting for its batch count as
// unacked. The function held must return the number of unfinished deliveries.
func WorkerPrefetch(p *profile.Profile, counts func() ledger.Counts, held func() int, reconnects func() int64) func(workers int) (float64, bool) {
	if p.Workers.Ack == profile.AckOnDelivery || p.Workers.Ack == profile.AckAuto {
		return nil
	}
	meanPrefetch := float64(p.TotalPrefetch()) / float64(p.TotalWorkers())
	var lostAcks int64    // deliveries that will never be acked, because their channel closed
	var closeEvents int64 // reconnects plus released deliveries at the last call; it grows when a channel closes
	return func(workers int) (float64, bool) {
		c := counts()
		unacked := c.Delivered - c.Acked - c.Released - rejected(&p.Topology, &c)
		if current := reconnects() + c.Released; current != closeEvents { // a channel closed, so its pending acks are lost
			lostAcks = unacked - int64(held())
			closeEvents = current
		}
		return float64(max(0, unacked-lostAcks)) / (float64(workers) * meanPrefetch), true
	}
}

// rejected returns the number of deliveries that were settled with a reject or a nack.
func rejected(t *profile.Topology, c *ledger.Counts) (n int64) {
	switch {
	case t.Strategy == profile.StrategySleep: // Retried would count a delivery that is still sleeping, and so still unacked
		n = c.RetryDeliveries
	case !t.RetriesByCopy():
		n = c.Retried
	}
	if t.ParkVia == "reject" {
		n += c.Parked
	}
	return n
}

// WirePrefetch tracks the prefetch limits of a service's consumers on one queue. It is safe for
// concurrent use.
type WirePrefetch struct {
	queue   string
	unacked func() map[string]int

	mu       sync.Mutex
	channels map[channelID]channelLimit
}

type channelID struct {
	connection int
	channel    uint16
}

type channelLimit struct{ consumers, prefetch int }

// NewWirePrefetch returns a WirePrefetch, which the caller must attach to the proxy. unacked is
// wiretap.Proxy.Unacked.
func NewWirePrefetch(queue string, unacked func() map[string]int) *WirePrefetch {
	return &WirePrefetch{queue: queue, unacked: unacked, channels: map[channelID]channelLimit{}}
}

// Observe updates the limits when a consumer of the queue starts, stops or changes its prefetch.
func (w *WirePrefetch) Observe(e *wiretap.Event) {
	changesLimit := e.Kind == wiretap.Consuming || e.Kind == wiretap.PrefetchChanged || e.Kind == wiretap.Cancelled
	if !changesLimit || e.Queue != w.queue {
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	id := channelID{e.Connection, e.Channel}
	c := w.channels[id]
	switch e.Kind {
	case wiretap.Consuming:
		c = channelLimit{c.consumers + 1, e.Prefetch}
	case wiretap.PrefetchChanged:
		c.prefetch = e.Prefetch
	default:
		c.consumers--
	}
	w.channels[id] = c
	if c.consumers <= 0 {
		delete(w.channels, id)
	}
}

// Share returns the unacked deliveries as a share of the consumers' total prefetch, for
// Config.Prefetch. It returns false if there are no consumers, or if one of them has no limit.
func (w *WirePrefetch) Share(int) (float64, bool) {
	unacked := w.unacked()[w.queue]
	w.mu.Lock()
	defer w.mu.Unlock()
	limit := 0
	for _, c := range w.channels {
		if c.prefetch == 0 {
			return 0, false
		}
		limit += c.consumers * c.prefetch
	}
	return float64(unacked) / float64(max(1, limit)), limit > 0
}
