package event

import "time"

// Held tracks the messages that a worker process has received but not finished, from its events. If
// the process dies, ReleaseAll reports them on its behalf. The zero value is empty. Held is not
// safe for concurrent use.
type Held struct {
	NopWork
	messages map[int64]heldDeliveries // by sequence number
}

// heldDeliveries counts the deliveries of one message that the process holds.
type heldDeliveries struct {
	n         int
	last      Released // the event to emit, without At
	parkedFor string   // see Delivered.ParkedFor; "" with several deliveries, where it is ambiguous
}

// Delivered implements WorkObserver.
func (h *Held) Delivered(e Delivered) {
	if h.messages == nil {
		h.messages = map[int64]heldDeliveries{}
	}
	held := heldDeliveries{n: h.messages[e.Seq].n + 1, last: Released{Seq: e.Seq, Attempt: e.Attempt, Delivered: e.At}}
	if held.n == 1 {
		held.parkedFor = e.ParkedFor
	}
	h.messages[e.Seq] = held
}

// Handled implements WorkObserver. A failed message stays held until Retried or Parked.
func (h *Held) Handled(e Handled) {
	switch e.Result {
	case Applied, Refused, Duplicate, Ignored:
		h.end(e.Seq)
	default:
	}
}

// Retried implements WorkObserver.
func (h *Held) Retried(e Retried) { h.end(e.Seq) }

// Parked implements WorkObserver.
func (h *Held) Parked(e Parked) {
	if !e.ByBroker {
		h.end(e.Seq)
	}
}

// Released implements WorkObserver.
func (h *Held) Released(e Released) { h.end(e.Seq) }

func (h *Held) end(seq int64) {
	if held := h.messages[seq]; held.n > 1 {
		h.messages[seq] = heldDeliveries{n: held.n - 1, last: held.last}
		return
	}
	delete(h.messages, seq)
}

// ReleaseAll reports every held message as released, and empties h.
func (h *Held) ReleaseAll(to WorkObserver, at time.Duration) {
	for _, held := range h.messages {
		held.last.At = at
		for range held.n {
			Release(to, held.last, held.parkedFor)
		}
	}
	clear(h.messages)
}

// Release reports that a worker gave up a message before finishing it. If parkedFor is set, it also
// reports the message as parked, because the broker parks it without notification.
func Release(to WorkObserver, e Released, parkedFor string) {
	to.Released(e)
	if parkedFor != "" {
		to.Parked(Parked{Seq: e.Seq, Reason: parkedFor, At: e.At, ByBroker: true})
	}
}
