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
	Applied, Refused, Ignored, Parked, GivenUp, Queued, Expired, Lost, NeverSent int64

	Drops Drops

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
	ForeignParked    int64 // subset of Foreign: in a parking queue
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

	Classes []Account // see Log.ByClass; nil without message classes

	known knownAbsences
}

// Account joins the producer's outcomes with what the audit found on the servers. It first counts the confirmed
// messages that were not found as lost, and then reclassifies those that may be in a place that was not read.
func (l Log) Account(truth *Truth) Account {
	a := Account{
		Offered: l.Offered, Publishes: l.Publishes, Republished: l.Republished,
		DuplicateEffects: max(truth.duplicateEffects, truth.unattributedRepeats),
		Foreign:          truth.foreign,
		ForeignParked:    truth.foreignParked,
		Unaudited:        truth.unaudited,
		Queues:           truth.queueCounts(),
		Hidden:           truth.unreadable,
	}
	var waiting absentWaiting
	for seq := range truth.span {
		entry := l.Entry(seq)
		m := truth.marks.At(seq)
		if !entry.Offered { // the audit found a sequence number that was never offered
			places := m &^ markEffectRows // those marks would count the effect log twice
			a.Foreign += int64(bits.OnesCount16(uint16(places)))
			continue
		}
		if truth.unchecked && entry.Outcome == broker.Confirmed {
			truth.addMark(seq, markConfirmed) // for Truth.Settled
		}
		a.countOutcome(entry, m)
		a.countFinalState(seq, entry, m, truth, &waiting)
	}
	a.Absent = a.Lost + waiting.unconfirmed
	a.MissingEffects = max(a.MissingEffects, truth.unattributedMissing) // both may count the same messages
	if truth.unchecked {
		a.creditUnread(truth)
		a.creditSettled(truth)
	} else {
		a.creditUnreadable(&waiting, truth)
		a.creditUnread(truth)
	}
	a.withdrawAbsences(truth)
	a.creditDrops(truth)
	a.addKnownAbsences(truth)
	return a
}

// absentWaiting counts the messages that the audit did not find, although they were last reported as
// waiting at the broker.
type absentWaiting struct {
	confirmed, unconfirmed int64 // by the outcome of their publish; only confirmed ones can be lost
	samples                []int64
}

// absenceSplit divides messages that were not found among the final states.
type absenceSplit struct {
	queued, neverSent, lost int64
	undecided               int64 // may or may not be lost
}

// split divides the waiting messages, of which the broker holds some unreadable ones. The others are gone. Their ids are
// unknown, and only confirmed ones are lost, so the loss is a range: with 5 confirmed, 2 unconfirmed and 4 unreadable
// messages, 3 are gone, of which 1 is lost and 2 are undecided.
func (w *absentWaiting) split(unreadable int64) absenceSplit {
	queued := min(unreadable, w.confirmed+w.unconfirmed)
	gone := w.confirmed + w.unconfirmed - queued
	minLost := max(0, w.confirmed-queued)
	maxLost := min(w.confirmed, gone)
	return absenceSplit{queued: queued, neverSent: gone - maxLost, lost: minLost, undecided: maxLost - minLost}
}

// creditUnreadable counts the messages that the broker holds, but that cannot be read, as queued. Only their number is
// known. Say that 5 absent messages were last reported as waiting at the broker, and 2 others are absent too:
//
//   - With 3 unreadable messages, 2 of the 5 are lost, and so are the 2 others.
//   - With 6, a worker may have died before it reported a retry. So 1 of the others is undecided, and 1 is lost.
//   - With 8, some are duplicates, which could hide any number of losses. All 7 are undecided.
//
// Undecided messages are counted as NotAudited.
func (a *Account) creditUnreadable(waiting *absentWaiting, truth *Truth) {
	// countFinalState has counted the waiting messages as never sent or as lost. Take them out, and count them anew.
	a.NeverSent -= waiting.unconfirmed
	a.Lost -= waiting.confirmed
	split := waiting.split(truth.unreadable)

	surplus := min(truth.unreadable-split.queued, a.Lost) // other absent messages that may be unreadable instead
	a.Lost -= surplus
	split.undecided += surplus
	if includesDuplicates := truth.unreadable > split.queued+surplus; includesDuplicates {
		split.queued -= waiting.confirmed
		split.undecided += waiting.confirmed
	}

	a.Unreadable = split.queued
	a.Queued += split.queued
	a.NeverSent += split.neverSent
	a.Lost += split.lost
	a.NotAudited += split.undecided
	switch {
	case truth.unreadable == 0: // every confirmed waiting message is lost
		for _, seq := range waiting.samples {
			a.LostSamples = appendSample(a.LostSamples, seq)
		}
	case surplus > 0: // any sample could be an unreadable message
		a.LostSamples = nil
	}
	if split.undecided > 0 {
		a.Unaudited = append(slices.Clip(a.Unaudited), fmt.Sprintf("%d messages that were not found: the broker holds %d that cannot be read, "+
			"so their ids are unknown", split.undecided, truth.unreadable))
	}
}

// OnlyCounted returns the number of parked and queued messages whose ids are unknown.
func (a *Account) OnlyCounted() int64 { return a.Unreadable + a.UnreadParked + a.UnreadQueued }

// creditUnread reclassifies lost messages as parked or queued, up to the number of unread messages
// in a running service's queues.
func (a *Account) creditUnread(truth *Truth) {
	a.UnreadParked = min(truth.unreadParked, a.Lost)
	a.UnreadQueued = min(truth.unreadQueued, a.Lost-a.UnreadParked)
	a.Parked += a.UnreadParked
	a.Queued += a.UnreadQueued
	if taken := a.UnreadParked + a.UnreadQueued; taken > 0 {
		a.Lost -= taken
		a.LostSamples = nil // any sample could be an unread message
	}
}

// creditSettled reclassifies the lost messages of a run that does not check effects, where a message that
// left the queues cannot be called lost. They count as queued up to the number of unreadable
// messages at the broker, and the rest as Settled.
func (a *Account) creditSettled(truth *Truth) {
	a.Unreadable = min(truth.unreadable, a.Lost)
	a.Queued += a.Unreadable
	a.Settled = a.Lost - a.Unreadable
	a.Lost = 0
	a.LostSamples = nil
}

// withdrawAbsences withdraws the conclusions that rest on not finding something, if a queue or the
// database could not be read.
func (a *Account) withdrawAbsences(truth *Truth) {
	inconclusive := len(truth.inconclusive) > 0 && a.Lost > 0
	if inconclusive {
		a.Unaudited = append(slices.Clip(a.Unaudited), truth.inconclusive...)
	}
	if len(truth.unaudited) == 0 && !inconclusive {
		return
	}
	a.NotAudited += a.Lost + a.Settled
	a.Lost = 0
	a.Settled = 0
	a.Absent = 0
	a.LostSamples = nil
	if truth.databaseUnread {
		a.MissingEffects = 0
		a.MissingSamples = nil
	}
}

func (a *Account) countOutcome(entry Entry, m mark) {
	if entry.Shed {
		a.Shed++
		return
	}
	switch entry.Outcome {
	case broker.Confirmed:
		a.Confirmed++
	case broker.Returned:
		a.Returned++
	case broker.Nacked:
		a.Nacked++
	case broker.Unknown:
		a.Unknown++
	default:
		a.NoOutcome++
	}
	hasNoOutcome := entry.Outcome == 0
	if hasNoOutcome && m&markUnsent != 0 {
		a.OutboxPending++
	}
}

// countFinalState counts a message under its final state, by precedence: applied | refused | ignored >
// parked > given up | queued > expired > lost. Only a confirmed id can be lost; the broker never took
// responsibility for the others.
func (a *Account) countFinalState(seq int64, entry Entry, m mark, truth *Truth, waiting *absentWaiting) {
	switch {
	case m&markApplied != 0:
		a.Applied++
	case m&markRefused != 0:
		a.Refused++
	case m&markIgnored != 0:
		a.Ignored++
	case m&markParked != 0:
		a.Parked++
		if truth.undelivered.At(seq) {
			a.Drops.Parked++
		}
	case truth.givenUp.At(seq):
		a.GivenUp++
	case m&(markWork|markTier) != 0:
		a.Queued++
	case entry.hasExpired(m):
		a.Expired++
	case entry.Outcome == broker.Confirmed:
		a.countAbsent(seq, entry, truth, waiting)
	default:
		a.NeverSent++
		if entry.Waiting {
			waiting.unconfirmed++
		}
	}
	a.countAnomalies(seq, m)
	a.checkOrderEvent(entry, m, truth)
}

// hasExpired reports whether a message was parked for longer than the retention, and not redriven since.
func (entry Entry) hasExpired(m mark) bool { return m&markExpirable != 0 && entry.Parked }

// countLost counts an absent message as lost, for countAbsent. The sample of a waiting one is kept apart, since
// creditUnreadable may yet count it as queued.
func (a *Account) countLost(seq int64, entry Entry, waiting *absentWaiting) {
	a.Lost++
	if entry.Waiting {
		waiting.confirmed++
		waiting.samples = appendSample(waiting.samples, seq)
		return
	}
	a.LostSamples = appendSample(a.LostSamples, seq)
}

// checkOrderEvent counts orders without an event, and events without an order. An event pending in
// the outbox is not missing: a relay will publish it.
func (a *Account) checkOrderEvent(entry Entry, m mark, truth *Truth) {
	confirmed := entry.Outcome == broker.Confirmed
	switch {
	case m&markOrdered != 0:
		a.Orders++
		if !confirmed && m&markUnsent == 0 {
			a.OrdersWithoutEvent++
		}
	case truth.hasOrders && confirmed:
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
	if bits.OnesCount16(uint16(m.distinctPlaces())) > 1 {
		a.Overlaps++
	}
	if m&markHandled != 0 && m&markWork != 0 {
		a.Unacked++
	}
	if m&markNoEffect != 0 {
		a.WithoutEffect++
	}
}

func (m mark) lacksEffect() bool {
	isOnlyClaimed := m&markClaimed != 0 && m&markEffect == 0
	return m&markIncomplete != 0 || isOnlyClaimed
}

// distinctPlaces reduces a mark to one bit per distinct place: done, parked, queued.
func (m mark) distinctPlaces() mark {
	var p mark
	if m&markHandled != 0 {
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
//	offered = applied + refused + ignored + parked + given up + queued + expired + settled + lost + not audited + never sent
//	publishes = offered - shed - no outcome + republished, if no id without an outcome was written
func (a *Account) Balance() error {
	outcomes := a.Shed + a.Confirmed + a.Returned + a.Nacked + a.Unknown + a.NoOutcome
	if outcomes != a.Offered {
		return fmt.Errorf("%w: %d messages offered, but the publish outcomes add up to %d", ErrUnbalanced, a.Offered, outcomes)
	}
	finalStates := a.Applied + a.Refused + a.Ignored + a.Parked + a.GivenUp + a.Queued + a.Expired + a.Settled + a.Lost + a.NotAudited + a.NeverSent
	if finalStates != a.Offered {
		return fmt.Errorf("%w: %d messages offered, but the final states add up to %d", ErrUnbalanced, a.Offered, finalStates)
	}
	if first := a.Publishes - a.Republished; first > a.Offered-a.Shed || first < a.Offered-a.Shed-a.NoOutcome {
		return fmt.Errorf("%w: %d first publishes for %d messages offered, %d shed, %d without an outcome",
			ErrUnbalanced, first, a.Offered, a.Shed, a.NoOutcome)
	}
	return nil
}
