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
	// GivenUp: Stuck, and the broker will not deliver it again.
	GivenUp
)

// Exception is a message that did not end normally: it has at least one Problem.
type Exception struct {
	Seq      int64
	Problems Problem
	Queues   []string // where the audit found it
}

// Exceptions returns the messages with a problem, in sequence order. The account must be the one
// built from truth. If it knows how many absent messages are lost, but not which, they are all
// NotAudited.
func (l Log) Exceptions(truth *Truth, a Account) iter.Seq[Exception] {
	names := slices.Sorted(maps.Keys(truth.queues))
	return func(yield func(Exception) bool) {
		for seq := range truth.span {
			e := Exception{Seq: seq, Problems: l.problemsOf(seq, truth, &a)}
			if e.Problems == 0 {
				continue
			}
			for _, name := range names {
				if truth.queues[name].has.At(seq) {
					e.Queues = append(e.Queues, name)
				}
			}
			if !yield(e) {
				return
			}
		}
	}
}

func (l Log) problemsOf(seq int64, truth *Truth, a *Account) Problem {
	m := truth.marks.At(seq)
	p := m.impliedProblems() | truth.requestProblems.At(seq)
	if p&Stuck != 0 && truth.givenUp.At(seq) {
		p |= GivenUp
	}
	if truth.databaseUnread { // without the database, it is unknown whether an effect is missing
		p &^= WithoutEffect
	}
	if p == 0 && m&markHandled != 0 { // fast path: the log need not be read
		return 0
	}
	switch entry := l.Entry(seq); {
	case !entry.Offered:
		return 0
	case entry.isAbsent(m):
		return p | a.absenceOf(seq, entry, truth)
	default:
		return p
	}
}

// impliedProblems returns the problems implied by where a message was found.
func (m mark) impliedProblems() (p Problem) {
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
	case m&markHandled != 0: // a further copy in a retry or parking queue is no problem
	case m&markParked != 0:
		p |= Parked
	case m&(markWork|markTier) != 0:
		p |= Stuck
	}
	return p
}

// isAbsent reports whether a confirmed message was not found and has not expired.
func (entry Entry) isAbsent(m mark) bool {
	wasFound := m&(markHandled|markParked|markWork|markTier) != 0
	return entry.Outcome == broker.Confirmed && !wasFound && !entry.hasExpired(m)
}

// inferAbsence returns the problem of an absent message that is neither Truth.Dropped nor Truth.Undecided. The account
// knows only how many such messages have each state. If all have the same, this message has it too. But if 3 are lost
// and 2 are queued, it may be either, and is NotAudited.
func (a *Account) inferAbsence(entry Entry, truth *Truth) Problem {
	queued := a.Unreadable + a.UnreadQueued
	parked := a.UnreadParked
	notAudited := a.NotAudited - a.known.undecided
	allLost := notAudited+queued+parked == 0
	allQueued := a.Lost+notAudited+parked == 0
	allParked := a.Lost+notAudited+queued == 0
	// If all unreadable messages are among those last seen waiting at the broker, any other absent message is lost.
	// LostSamples shows that case, since the account clears them when a lost message might be an unreadable one.
	onlyWaitingAreUnreadable := truth.unreadable > 0 && len(a.LostSamples) > 0
	cannotBeUnreadable := onlyWaitingAreUnreadable && !entry.Waiting
	switch {
	case a.Settled > 0: // the run does not check effects, so leaving the queues is no problem
		return 0
	case allLost || cannotBeUnreadable:
		return Lost
	case allQueued:
		return Stuck
	case allParked:
		return Parked
	default:
		return NotAudited
	}
}
