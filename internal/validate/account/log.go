// Package account gives each message of a run one final state, such as applied, parked or lost.
//
// It joins two kinds of evidence: the [Log] of what the producer sent, and the [Truth] that the audit read
// from the servers. A verdict never relies on what the workers reported, and "lost" is said only after
// every place was read.
//
// A message's mark has a bit for each place where the audit found it. A confirmed message that was found nowhere is
// absent. Two kinds of message can only be counted, so their ids are unknown: unreadable ones, which the broker holds
// back for a delay or a dead-letter target, and unread ones, which are in the queues of a service that was already
// running.
//
// The account keeps nothing for each message. It reads the log one message at a time, and a Truth takes
// almost no memory for consecutive messages that ended alike.
package account

import (
	"iter"

	"spillway/internal/broker"
)

// Log is what the events of a run say about its messages, after the last event.
type Log struct {
	Offered, Publishes, Republished int64
	Entry                           func(seq int64) Entry // the zero value for a message without events
}

// Entry is what the events say about one message.
type Entry struct {
	Offered bool
	Shed    bool           // it was never sent
	Outcome broker.Outcome // confirmed if it ever was, otherwise the last one; 0 without any
	Parked  bool           // a worker reported it as parked
	// Waiting means that it was last reported as handed to the broker: for its next attempt, or for the
	// parking queue, to which a rejected message may still be in transit.
	Waiting bool
}

// Messages makes the account of a run's messages, as a Log does.
type Messages interface {
	Account(t *Truth) Account
	Exceptions(t *Truth, a Account) iter.Seq[Exception]
}
