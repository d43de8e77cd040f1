package account

import (
	"fmt"
	"math/bits"
	"slices"

	"spillway/internal/broker"
)

// maxSamples bounds the sequence numbers listed for each violated guarantee.
const maxSamples = 10

// Account is the final state of every message, counted over distinct ids. docs/reference/measurement.md
// defines each count.
type Account struct {
	Offered, Shed                        int64
	Confirmed, Returned, Nacked, Unknown int64 // per id: confirmed if it ever was, otherwise its last outcome
	NoOutcome                            int64 // offered without an outcome: the producer stopped first
	OutboxPending                        int64 // subset of NoOutcome: still unsent in the outbox
	Publishes, Republished               int64

	// The final states. Each id has the first one that applies.
	Applied, Refused, Ignored, Parked, Queued, Expired, Lost, NeverSent int64

	// Orders counts the rows that the producer committed to the orders table, in modes that publish
	// through a database. Each order should have one event: the message that announces it.
	Orders, OrdersWithoutEvent, EventsWithoutOrder int64

	// Settled counts the ids that left the queues in a run that does not check effects. In such a
	// run, none is known to be applied, and only those that the broker dropped are known to be lost.
	Settled int64

	DuplicateEffects int64 // effects beyond the first, over all ids
	MissingEffects   int64 // ids claimed in the inbox with no effect
	Overlaps         int64 // ids found in two places, such as applied and parked
	Unacked          int64 // subset of Overlaps: handled, but still in the work queue
	WithoutEffect    int64 // subset of Applied: known to have had no effect
	Foreign          int64 // rows and messages without a sequence number of this run
	Unreadable       int64 // subset of Queued: held by the broker, countable but unreadable
	Hidden           int64 // all unreadable messages, including any that were handled
	UnreadParked     int64 // subset of Parked: growth of a running service's parking queue, ids unread
	UnreadQueued     int64 // subset of Queued: growth of a running service's other queues, ids unread
	Unaudited        []string
	NotAudited       int64 // ids not found while a place was unreadable: possibly lost
	Absent           int64 // ids not found: the lost ones, and unconfirmed ones last seen waiting at the broker

	Queues []QueueCount // where the parked and queued messages are; nil if the queues were not read

	// Up to ten sequence numbers for each violated guarantee.
	LostSamples, DuplicateSamples, MissingSamples []int64

	known knownAbsences
}

// Account joins the producer's outcomes with what the audit found on the servers.
func (l Log) Account(t *Truth) Account {
	a := Account{
		Offered: l.Offered, Publishes: l.Publishes, Republished: l.Republished,
		DuplicateEffects: max(t.duplicateEffects, t.unattributedRepeats), Foreign: t.foreign, Unaudited: t.unaudited, Queues: t.queueCounts(), Hidden: t.unreadable,
	}
	var waiting absentWaiting
	for seq := range t.span {
		s := l.Entry(seq)
		m := t.marks.At(seq)
		if !s.Offered { // the audit found a sequence number that was never offered
			a.Foreign += int64(bits.OnesCount16(uint16(m &^ markEffectRows)))
			continue
		}
		if t.unchecked && s.Outcome == broker.Confirmed {
			t.add(seq, markConfirmed)
		}
		a.countOutcome(s, m)
		a.classify(seq, s, m, t, &waiting)
	}
	a.Absent = a.Lost + waiting.unconfirmed
	a.MissingEffects = max(a.MissingEffects, t.unattributedMissing)
	if t.unchecked {
		a.creditUnread(t)
		a.creditSettled(t)
	} else {
		a.creditUnreadable(&waiting, t)
		a.creditUnread(t)
	}
	a.withdrawAbsences(t)
	a.addKnownAbsences(t)
	return a
}

// absentWaiting counts the messages that the audit did not find, although they were last reported as
// waiting at the broker.
type absentWaiting struct {
	confirmed, unconfirmed int64 // by the outcome of their publish; only confirmed ones can be lost
	samples                []int64
}

// creditUnreadable counts the messages that the broker holds, but that cannot be read, as queued.
// Only their number is known, so it is compared with the number of absent messages that were last
// reported as waiting at the broker:
//
//   - If fewer are unreadable, some of the absent ones are lost.
//   - If more are unreadable, a worker may have died before it reported a retry, so the surplus may
//     be other missing messages.
//   - If more are unreadable than are missing at all, they include duplicates, which could hide any
//     number of losses. The count then says nothing about which messages survived.
//
// Messages that may or may not be lost are counted as NotAudited.
func (a *Account) creditUnreadable(waiting *absentWaiting, t *Truth) {
	a.Unreadable = min(t.unreadable, waiting.confirmed+waiting.unconfirmed)
	unmatched := waiting.confirmed + waiting.unconfirmed - a.Unreadable
	minLost := max(0, waiting.confirmed-a.Unreadable)
	maxLost := min(waiting.confirmed, unmatched)
	surplus := min(t.unreadable-a.Unreadable, a.Lost-waiting.confirmed)
	doubtful := maxLost - minLost + surplus
	if t.unreadable > a.Unreadable+surplus {
		a.Unreadable = a.Unreadable - waiting.confirmed
		doubtful = doubtful + waiting.confirmed
	}
	a.Queued += a.Unreadable
	a.NeverSent += unmatched - maxLost - waiting.unconfirmed
	a.Lost += minLost - waiting.confirmed - surplus
	a.NotAudited += doubtful
	switch {
	case t.unreadable == 0:
		a.LostSamples = append(a.LostSamples, waiting.samples...)[:min(maxSamples, len(a.LostSamples)+len(waiting.samples))]
	case surplus > 0: // any sample could be an unreadable message
		a.LostSamples = nil
	}
	if doubtful > 0 {
		a.Unaudited = append(slices.Clip(a.Unaudited), fmt.Sprintf("%d messages that were not found: the broker holds %d that cannot be read, "+
			"so their ids are unknown", doubtful, t.unreadable))
	}
}

// OnlyCounted returns the number of parked and queued messages whose ids are unknown.
func (a *Account) OnlyCounted() int64 { return a.Unreadable + a.UnreadParked + a.UnreadQueued }

// creditUnread reclassifies lost messages as parked or queued, up to the number of unread messages
// in a running service's queues.
func (a *Account) creditUnread(t *Truth) {
	a.UnreadParked = min(t.unreadParked, a.Lost)
	a.UnreadQueued = min(t.unreadQueued, a.Lost-a.UnreadParked)
	a.Parked = a.Parked + a.UnreadParked
	a.Queued = a.Queued + a.UnreadQueued
	if taken := a.UnreadParked + a.UnreadQueued; taken > 0 {
		a.Lost, a.LostSamples = a.Lost-taken, nil // any sample could be an unread message
	}
}

// creditSettled reclassifies the lost messages of a run that does not check effects, where a message that
// left the queues cannot be called lost. They count as queued up to the number of unreadable
// messages at the broker, and the rest as Settled.
func (a *Account) creditSettled(t *Truth) {
	a.Unreadable = min(t.unreadable, a.Lost)
	a.Queued += a.Unreadable
	a.Settled = a.Lost - a.Unreadable
	a.Lost = 0
	a.LostSamples = nil
}

// withdrawAbsences withdraws the conclusions that rest on not finding something, if a queue or the
// database could not be read.
func (a *Account) withdrawAbsences(t *Truth) {
	inconclusive := len(t.inconclusive) > 0 && a.Lost > 0
	if inconclusive {
		a.Unaudited = append(slices.Clip(a.Unaudited), t.inconclusive...)
	}
	if len(t.unaudited) == 0 && !inconclusive {
		return
	}
	a.NotAudited = a.NotAudited + a.Lost + a.Settled
	a.Lost = 0
	a.Settled = 0
	a.Absent = 0
	a.LostSamples = nil
	if t.databaseUnread {
		a.MissingEffects = 0
		a.MissingSamples = nil
	}
}

func (a *Account) countOutcome(s Entry, m mark) {
	if s.Shed {
		a.Shed++
		return
	}
	if s.Outcome == 0 && m&markUnsent != 0 {
		a.OutboxPending++
	}
	*a.outcomeCount(s.Outcome)++
}

func (a *Account) outcomeCount(o broker.Outcome) *int64 {
	switch o {
	case broker.Confirmed:
		return &a.Confirmed
	case broker.Returned:
		return &a.Returned
	case broker.Nacked:
		return &a.Nacked
	case broker.Unknown:
		return &a.Unknown
	default:
		return &a.NoOutcome
	}
}

// classify counts a message under its final state, by precedence: applied | refused | ignored >
// parked > queued > expired > lost. Only a confirmed id can be lost; the broker never took
// responsibility for the others. A redriven message can no longer expire in the parking queue.
func (a *Account) classify(seq int64, s Entry, m mark, t *Truth, waiting *absentWaiting) {
	switch {
	case m&markApplied != 0:
		a.Applied++
	case m&markRefused != 0:
		a.Refused++
	case m&markIgnored != 0:
		a.Ignored++
	case m&markParked != 0:
		a.Parked++
	case m&(markWork|markTier) != 0:
		a.Queued++
	case m&markExpirable != 0 && s.Parked:
		a.Expired++
	case s.Outcome == broker.Confirmed:
		a.countAbsent(seq, s, t, waiting)
	default:
		a.NeverSent++
		if s.Waiting {
			waiting.unconfirmed++
		}
	}
	a.countAnomalies(seq, m)
	a.checkOrderEvent(s, m, t)
}

func (a *Account) countLost(seq int64, s Entry, waiting *absentWaiting) {
	a.Lost++
	if s.Waiting {
		waiting.confirmed++
		waiting.samples = appendSample(waiting.samples, seq)
		return
	}
	a.LostSamples = appendSample(a.LostSamples, seq)
}

// checkOrderEvent counts orders without an event, and events without an order. An event pending in
// the outbox is not missing: a relay will publish it.
func (a *Account) checkOrderEvent(s Entry, m mark, t *Truth) {
	confirmed := s.Outcome == broker.Confirmed
	switch {
	case m&markOrdered != 0:
		a.Orders++
		if !confirmed && m&markUnsent == 0 {
			a.OrdersWithoutEvent++
		}
	case t.hasOrders && confirmed:
		a.EventsWithoutOrder++
	}
}

// countAnomalies counts what is irregular about a message besides its final state: duplicate or missing
// effects, and copies in several places.
func (a *Account) countAnomalies(seq int64, m mark) {
	if m&markDuplicateEffect != 0 {
		a.DuplicateSamples = appendSample(a.DuplicateSamples, seq)
	}
	if m.lacksEffect() {
		a.MissingEffects++
		a.MissingSamples = appendSample(a.MissingSamples, seq)
	}
	if bits.OnesCount16(uint16(m.places())) > 1 {
		a.Overlaps++
	}
	if m.places()&markApplied != 0 && m&markWork != 0 {
		a.Unacked++
	}
	if m&markNoEffect != 0 {
		a.WithoutEffect++
	}
}

// lacksEffect reports whether a message has a missing effect.
func (m mark) lacksEffect() bool {
	return m&markIncomplete != 0 || m&markClaimed != 0 && m&markEffect == 0
}

// places reduces a mark to one bit per distinct place: done, parked, queued.
func (m mark) places() mark {
	var p mark
	if m&(markApplied|markRefused|markIgnored) != 0 {
		p |= markApplied
	}
	if m&(markWork|markTier) != 0 {
		p |= markWork
	}
	return p | m&markParked
}

func appendSample(samples []int64, seq int64) []int64 {
	if len(samples) < maxSamples {
		return append(samples, seq)
	}
	return samples
}

// Balance checks that the account adds up. An error is a defect in spillway and invalidates the
// run.
//
//	offered = shed + confirmed + returned + nacked + unknown + no outcome
//	offered = applied + refused + ignored + parked + queued + expired + settled + lost + not audited + never sent
//	publishes = offered - shed - no outcome + republished, if no id without an outcome was written
func (a *Account) Balance() error {
	outcomes := a.Shed + a.Confirmed + a.Returned + a.Nacked + a.Unknown + a.NoOutcome
	if outcomes != a.Offered {
		return fmt.Errorf("%w: %d messages offered, but the publish outcomes add up to %d", ErrUnbalanced, a.Offered, outcomes)
	}
	finalStates := a.Applied + a.Refused + a.Ignored + a.Parked + a.Queued + a.Expired + a.Settled + a.Lost + a.NotAudited + a.NeverSent
	if finalStates != a.Offered {
		return fmt.Errorf("%w: %d messages offered, but the final states add up to %d", ErrUnbalanced, a.Offered, finalStates)
	}
	if first := a.Publishes - a.Republished; first > a.Offered-a.Shed || first < a.Offered-a.Shed-a.NoOutcome {
		return fmt.Errorf("%w: %d first publishes for %d messages offered, %d shed, %d without an outcome",
			ErrUnbalanced, first, a.Offered, a.Shed, a.NoOutcome)
	}
	return nil
}
