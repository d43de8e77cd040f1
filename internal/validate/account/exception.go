package account

import (
	"iter"
	"maps"
	"slices"

	"spillway/internal/broker"
)

// Problem is why a message needs a follow-up. A message can have several.
type Problem uint16

// The problems.
const (
	// Lost: confirmed, but not found.
	Lost Problem = 1 << iota
	// NotAudited: not found, while some place could not be read.
	NotAudited
	// Duplicated: it took effect more than once.
	Duplicated
	// WithoutEffect: claimed or reported as handled, and without an effect.
	WithoutEffect
	// Stuck: not handled, and still in a work or retry queue.
	Stuck
	// Parked: not handled, and moved to a dead-letter queue.
	Parked
	// Unacked: handled, and still in a work queue.
	Unacked
	// WritesDiffer: it wrote something else than in a reference run, which need not be an effect.
	WritesDiffer
	// OrderWithoutEvent: the order of a request is committed, and its event is nowhere.
	OrderWithoutEvent
	// EventWithoutOrder: the event of a request has reached the queue, and its order is not committed.
	EventWithoutOrder
	// AcceptedWithoutOrder: a request had a 2xx response, and neither an order nor an event.
	AcceptedWithoutOrder
	// ChangedEventID: the event of a request was published again under another id.
	ChangedEventID
	// EventPending: the order of a request is committed, and its event may yet be published.
	EventPending
)

// Exception is a message that did not end normally: it has at least one Problem.
type Exception struct {
	Seq      int64
	Problems Problem
	Queues   []string // where the audit found it
}

// Exceptions returns the messages with a problem, in sequence order. The account must be the one
// built from t. If it knows how many absent messages are lost, but not which, they are all
// NotAudited.
func (l Log) Exceptions(t *Truth, a Account) iter.Seq[Exception] {
	names := slices.Sorted(maps.Keys(t.queues))
	return func(yield func(Exception) bool) {
		for seq := range t.span {
			e := Exception{Seq: seq, Problems: l.problems(seq, t, &a)}
			if e.Problems == 0 {
				continue
			}
			for _, name := range names {
				if t.queues[name].has.At(seq) {
					e.Queues = append(e.Queues, name)
				}
			}
			if !yield(e) {
				return
			}
		}
	}
}

func (l Log) problems(seq int64, t *Truth, a *Account) Problem {
	m := t.marks.At(seq)
	p := m.problems() | t.ofRequests.At(seq)
	if t.databaseUnread { // without the database, it is unknown whether an effect is missing
		p &^= WithoutEffect
	}
	if p == 0 && m&markHandled != 0 { // fast path: the log need not be read
		return 0
	}
	switch s := l.Entry(seq); {
	case !s.Offered:
		return 0
	case s.absent(m):
		return p | a.absenceOf(seq, s, t)
	default:
		return p
	}
}

// problems returns the problems implied by where a message was found.
func (m mark) problems() (p Problem) {
	if m&markDuplicateEffect != 0 {
		p |= Duplicated
	}
	if m&markNoEffect != 0 || m.lacksEffect() {
		p |= WithoutEffect
	}
	if m&markDiffers != 0 {
		p |= WritesDiffer
	}
	switch {
	case m&markHandled != 0 && m&markWork != 0:
		p |= Unacked
	case m&markHandled != 0:
	case m&markParked != 0:
		p |= Parked
	case m&(markWork|markTier) != 0:
		p |= Stuck
	}
	return p
}

// absent reports whether a confirmed message was not found and has not expired.
func (s Entry) absent(m mark) bool {
	expired := m&markExpirable != 0 && s.Parked
	return s.Outcome == broker.Confirmed && m&(markHandled|markParked|markWork|markTier) == 0 && !expired
}

// absence returns how the account classified the absent messages without evidence of their own.
func (a *Account) absence(s Entry, t *Truth) Problem {
	queued := a.Unreadable + a.UnreadQueued
	notAudited := a.NotAudited - a.known.undecided
	switch {
	case a.Settled > 0:
		return 0
	case notAudited+queued+a.UnreadParked == 0, len(a.LostSamples) > 0 && t.unreadable > 0 && !s.Waiting:
		return Lost
	case a.Lost+notAudited+a.UnreadParked == 0:
		return Stuck
	case a.Lost+notAudited+queued == 0:
		return Parked
	default:
		return NotAudited
	}
}
