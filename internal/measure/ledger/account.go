package ledger

import (
	"fmt"
	"math/bits"
	"slices"

	"spillway/internal/broker"
)

// maxSamples bounds the sequences named for each broken guarantee.
const maxSamples = 10

// Account is what came of every message, over distinct ids. See docs/measurement.md for each definition.
type Account struct {
	Offered, Shed                        int64
	Confirmed, Returned, Nacked, Unknown int64 // by id: confirmed once, or else the last outcome
	Unanswered                           int64 // offered, but with no outcome at all: the producer was stopped before it
	OutboxPending                        int64 // of these, in the outbox, unsent
	Publishes, Republished               int64

	// The fates: each id has one, the first that is true.
	Applied, Refused, Ignored, Parked, Queued, Expired, Lost, NeverSent int64

	// Of ways of publishing through a database: what became of orders and their events.
	Orders, OrdersWithoutEvent, EventsWithoutOrder int64

	// Settled ids have left the queues, where nobody was to tell of effects. None is lost then, applied, or applied twice, as far as is known.
	Settled int64

	DuplicateEffects int64 // effects beyond the first, over all ids
	MissingEffects   int64 // ids claimed in the inbox with no effect
	Overlaps         int64 // ids found in two places, applied and parked for example
	Unacked          int64 // of these, handled and in the work queue
	WithoutEffect    int64 // of those applied, known to have had no effect
	Foreign          int64 // things found that carry no sequence of this run
	Kept             int64 // of those queued, by number: the broker keeps them where nobody can read them
	UnreadParked     int64 // of those parked, by number: so many more than before the run lie in the parking queue of others
	UnreadQueued     int64 // of those queued, the same in other queues
	Unaudited        []string
	NotAudited       int64 // ids found nowhere while a place could not be read: lost or not, nobody can say
	Absent           int64 // ids found nowhere that may lie where nobody can read: the lost ones, and those that wait at the broker unconfirmed

	Queues []QueueCount // where the parked and queued messages are; nil if the queues were not read

	// Samples names up to ten sequences for each broken guarantee.
	LostSamples, DuplicateSamples, MissingSamples []int64
}

// Account joins the producer's outcomes with the truth. Call it when no more events come.
func (l *Ledger) Account(t *Truth) Account {
	c := l.Counts()
	a := Account{
		Offered: c.Offered, Publishes: c.Publishes, Republished: c.Republished,
		DuplicateEffects: t.excess, Foreign: t.foreign, Unaudited: t.unaudited, Queues: t.queueCounts(),
	}
	pages := l.table()
	var waiting absent
	for seq := range t.span {
		s, m := state(0), t.marks.At(seq)
		if i := int(seq >> pageBits); i < len(pages) {
			s = pages[i].state(int(seq & (pageSize - 1)))
		}
		if s&stateOffered == 0 { // a sequence that never became due
			a.Foreign += int64(bits.OnesCount16(uint16(m &^ markRows)))
			continue
		}
		if t.unwatched && s.outcome() == broker.Confirmed {
			t.add(seq, markConfirmed)
		}
		a.outcome(s, m)
		a.reportedResult(seq, s, m, t, &waiting)
	}
	a.Absent = a.Lost + waiting.others
	if t.unwatched {
		a.takeUnread(t)
		a.settle(t)
	} else {
		a.takeKept(&waiting, t)
		a.takeUnread(t)
	}
	a.doubtAbsences(t)
	return a
}

// absent is messages that were found nowhere, though they were last told to wait at the broker.
type absent struct {
	confirmed, others int64 // the others were never the broker's to keep
	samples           []int64
}

// takeKept counts what the broker keeps where nobody can read it as queued. It is known by number only, and so it stands for those that were told to
// wait at the broker. If it is fewer, some of these are lost. If it is more, a worker may have died before it told. If it is more than all that is missing,
// copies are among it, and any number of them may hide a loss: such a count proves nothing. Of how many nobody can say whether they are lost, the account says.
func (a *Account) takeKept(waiting *absent, t *Truth) {
	a.Kept = min(t.kept, waiting.confirmed+waiting.others)
	missing := waiting.confirmed + waiting.others - a.Kept
	least, most := max(0, waiting.confirmed-a.Kept), min(waiting.confirmed, missing)
	elsewhere := min(t.kept-a.Kept, a.Lost-waiting.confirmed)
	doubtful := most - least + elsewhere
	if t.kept > a.Kept+elsewhere {
		a.Kept, doubtful = a.Kept-waiting.confirmed, doubtful+waiting.confirmed
	}
	a.Queued += a.Kept
	a.NeverSent += missing - most - waiting.others
	a.Lost += least - waiting.confirmed - elsewhere
	a.NotAudited += doubtful
	switch {
	case t.kept == 0:
		a.LostSamples = append(a.LostSamples, waiting.samples...)[:min(maxSamples, len(a.LostSamples)+len(waiting.samples))]
	case elsewhere > 0: // any of them may be one that is kept
		a.LostSamples = nil
	}
	if doubtful > 0 {
		a.Unaudited = append(slices.Clip(a.Unaudited), fmt.Sprintf("%d messages that were found nowhere: the broker keeps %d where nobody can "+
			"read them, and which these are cannot be told", doubtful, t.kept))
	}
}

// OnlyCounted returns how many of the parked and queued messages are known by a count, and not by their ids.
func (a *Account) OnlyCounted() int64 { return a.Kept + a.UnreadParked + a.UnreadQueued }

// takeUnread takes what was found nowhere for as many messages as nobody has read in queues of others.
func (a *Account) takeUnread(t *Truth) {
	a.UnreadParked = min(t.unreadParked, a.Lost)
	a.UnreadQueued = min(t.unreadQueued, a.Lost-a.UnreadParked)
	a.Parked, a.Queued = a.Parked+a.UnreadParked, a.Queued+a.UnreadQueued
	if taken := a.UnreadParked + a.UnreadQueued; taken > 0 {
		a.Lost, a.LostSamples = a.Lost-taken, nil // any of them may be one of those
	}
}

// settle takes what was found nowhere for settled, but for as much as the broker keeps where nobody can read it.
func (a *Account) settle(t *Truth) {
	a.Kept = min(t.kept, a.Lost)
	a.Queued += a.Kept
	a.Settled, a.Lost, a.LostSamples = a.Lost-a.Kept, 0, nil
}

// doubtAbsences takes back what is concluded from not finding something, where a place could not be read.
func (a *Account) doubtAbsences(t *Truth) {
	silent := len(t.silent) > 0 && a.Lost > 0
	if silent {
		a.Unaudited = append(slices.Clip(a.Unaudited), t.silent...)
	}
	if len(t.unaudited) == 0 && !silent {
		return
	}
	a.NotAudited, a.Lost, a.Settled, a.Absent, a.LostSamples = a.NotAudited+a.Lost+a.Settled, 0, 0, 0, nil
	if t.databaseUnread {
		a.MissingEffects, a.MissingSamples = 0, nil
	}
}

func (a *Account) outcome(s state, m mark) {
	if s&stateShed != 0 {
		a.Shed++
		return
	}
	if s.outcome() == 0 && m&markPending != 0 {
		a.OutboxPending++
	}
	*a.outcomeCount(s.outcome())++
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
		return &a.Unanswered
	}
}

// reportedResult finds the first that is true: applied | refused | ignored > parked > queued > expired > lost. Only a confirmed id can be
// lost; one that was never confirmed and is nowhere was never the broker's to keep. What was redriven cannot expire in parking any more.
func (a *Account) reportedResult(seq int64, s state, m mark, t *Truth, waiting *absent) {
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
	case m&markExpirable != 0 && s.reportedResult() == reportedParked:
		a.Expired++
	case s.outcome() == broker.Confirmed:
		a.lose(seq, s, waiting)
	default:
		a.NeverSent++
		if s.waits() {
			waiting.others++
		}
	}
	a.check(seq, m)
	a.pair(s, m, t)
}

func (a *Account) lose(seq int64, s state, waiting *absent) {
	a.Lost++
	if s.waits() {
		waiting.confirmed++
		waiting.samples = sample(waiting.samples, seq)
		return
	}
	a.LostSamples = sample(a.LostSamples, seq)
}

// pair counts orders and events that lack each other. A pending event is not lacking: a relay will publish it.
func (a *Account) pair(s state, m mark, t *Truth) {
	confirmed := s.outcome() == broker.Confirmed
	switch {
	case m&markOrdered != 0:
		a.Orders++
		if !confirmed && m&markPending == 0 {
			a.OrdersWithoutEvent++
		}
	case t.ordered && confirmed:
		a.EventsWithoutOrder++
	}
}

func (a *Account) check(seq int64, m mark) {
	if m&markEffects != 0 {
		a.DuplicateSamples = sample(a.DuplicateSamples, seq)
	}
	if m&markClaimed != 0 && m&markEffect == 0 {
		a.MissingEffects++
		a.MissingSamples = sample(a.MissingSamples, seq)
	}
	if bits.OnesCount16(uint16(m.places())) > 1 {
		a.Overlaps++
	}
	if m.places()&markApplied != 0 && m&markWork != 0 {
		a.Unacked++
	}
	if m&markIdle != 0 {
		a.WithoutEffect++
	}
}

// places folds a mark to one bit for each distinct place: done, parked, queued.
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

func sample(samples []int64, seq int64) []int64 {
	if len(samples) < maxSamples {
		return append(samples, seq)
	}
	return samples
}

// Balance checks that the account adds up; an error is a defect of spillway, and makes a run invalid.
//
//	offered   = shed + confirmed + returned + nacked + unknown + unanswered
//	offered   = applied + refused + ignored + parked + queued + expired + settled + lost + not audited + never sent
//	publishes = offered - shed - unanswered + republished, when every unanswered id was never written
func (a *Account) Balance() error {
	outcomes := a.Shed + a.Confirmed + a.Returned + a.Nacked + a.Unknown + a.Unanswered
	if outcomes != a.Offered {
		return fmt.Errorf("%w: offered %d, but the outcomes add up to %d", ErrUnbalanced, a.Offered, outcomes)
	}
	fates := a.Applied + a.Refused + a.Ignored + a.Parked + a.Queued + a.Expired + a.Settled + a.Lost + a.NotAudited + a.NeverSent
	if fates != a.Offered {
		return fmt.Errorf("%w: offered %d, but the fates add up to %d", ErrUnbalanced, a.Offered, fates)
	}
	if first := a.Publishes - a.Republished; first > a.Offered-a.Shed || first < a.Offered-a.Shed-a.Unanswered {
		return fmt.Errorf("%w: %d first publishes of %d offered, %d shed, %d unanswered",
			ErrUnbalanced, first, a.Offered, a.Shed, a.Unanswered)
	}
	return nil
}
