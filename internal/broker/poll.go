package broker

import "sync/atomic"

// PollGate says whether a consumer may take messages from its broker. That of a polled consumer (see
// ConsumerOptions.Polled) opens with a poll, and closes with the first batch. The zero value is always open. It is safe
// for concurrent use.
type PollGate struct {
	IsPolled bool // set before any use

	isPending atomic.Bool
}

// Open starts a poll.
func (g *PollGate) Open() { g.isPending.Store(true) }

// IsOpen reports whether the consumer may take messages.
func (g *PollGate) IsOpen() bool { return !g.IsPolled || g.isPending.Load() }

// Pass ends the poll, unless the batch is empty. Call it before the worker gets the batch, and may poll again.
func (g *PollGate) Pass(batch []*Delivery) {
	if g.IsPolled && len(batch) > 0 {
		g.isPending.Store(false)
	}
}
