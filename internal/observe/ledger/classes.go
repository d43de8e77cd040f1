package ledger

import (
	"sync/atomic"
	"time"

	"spillway/internal/broker"
)

// classes divides the messages into message classes. The zero value has none.
type classes struct {
	classOf func(seq int64) int
	backlog int64 // the sequence numbers below it are in the backlog
	ends    []classEnds
}

// classEnds holds maximums over the finished messages of a class, in ns.
type classEnds struct {
	age       atomic.Int64 // see TakeEnded
	backlogAt atomic.Int64 // when a message of the backlog finished
}

// ClassAge is View.Unsettled and View.Ended for one class.
type ClassAge struct{ Unsettled, Ended time.Duration }

// WithClasses makes the ledger keep ages for each of n classes, and returns l. Call it before the first event.
func (l *Ledger) WithClasses(n int, classOf func(seq int64) int, backlog int64) *Ledger {
	l.classes = classes{classOf: classOf, backlog: backlog, ends: make([]classEnds, n)}
	return l
}

// TakeEndedByClass is TakeEnded for the classes of a view.
func (l *Ledger) TakeEndedByClass(ages []ClassAge) {
	for i := range ages {
		ages[i].Ended = time.Duration(l.classes.ends[i].age.Swap(0))
	}
}

// ClassBacklog is the part of the backlog that a class has.
type ClassBacklog struct {
	Messages   int64         // confirmed
	Unresolved int64         // not confirmed, or see Ledger.Unresolved
	EndedAt    time.Duration // when the last of the others was handled or parked
}

// BacklogByClass reads the state of each message of the backlog.
func (l *Ledger) BacklogByClass() []ClassBacklog {
	all := make([]ClassBacklog, len(l.classes.ends))
	for i := range all {
		all[i].EndedAt = time.Duration(l.classes.ends[i].backlogAt.Load())
	}
	for seq := range l.classes.backlog {
		b := &all[l.classes.classOf(seq)]
		isConfirmed := l.stateOf(seq).outcome() == broker.Confirmed
		if isConfirmed {
			b.Messages++
		}
		if !isConfirmed || l.Unresolved(seq) {
			b.Unresolved++
		}
	}
	return all
}

// finishedAt records the time at which a message was first handled or parked.
func (c *classes) finishedAt(seq int64, at time.Duration) {
	if c.classOf != nil && seq < c.backlog {
		raise(&c.ends[c.classOf(seq)].backlogAt, at)
	}
}

// agesOf returns the age of each class's oldest message in a summary.
func (c *classes) agesOf(s *pageSummary, now time.Duration) (ages []ClassAge) {
	for i := range c.ends {
		ages = append(ages, ClassAge{Unsettled: age(now, *s.oldestDueOf(i))})
	}
	return ages
}

// oldestDueOf returns pageSummary.oldestDue for a class, adding it if needed.
func (s *pageSummary) oldestDueOf(class int) *time.Duration {
	for len(s.oldestDueByClass) <= class {
		s.oldestDueByClass = append(s.oldestDueByClass, never)
	}
	return &s.oldestDueByClass[class]
}

func (s *pageSummary) addDue(class int, due time.Duration) {
	oldest := s.oldestDueOf(class)
	*oldest = min(*oldest, due)
}
