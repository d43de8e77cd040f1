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

// Unfinished counts the messages that are due, and neither finished nor in a retry tier.
type Unfinished struct {
	Undelivered int // not at the broker yet, or in the work queue
	Held        int
}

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

// addTo adds the age of each class's oldest message in a summary to a view, and its unfinished messages.
func (c *classes) addTo(v *View, s *pageSummary) {
	for i := range c.ends {
		class := s.class(i)
		v.Classes = append(v.Classes, ClassAge{Unsettled: age(v.At, class.oldestDue)})
		v.UnfinishedByClass = append(v.UnfinishedByClass, class.Unfinished)
	}
}

// classSummary is the part of a pageSummary that one class has.
type classSummary struct {
	Unfinished

	oldestDue time.Duration
}

// class returns the summary of the i-th class, adding it if needed.
func (s *pageSummary) class(i int) *classSummary {
	for len(s.classes) <= i {
		s.classes = append(s.classes, classSummary{oldestDue: never})
	}
	return &s.classes[i]
}

// add adds the record of an unsettled message.
func (c *classSummary) add(r *record, now time.Duration) {
	due, _ := r.ageStarts()
	c.oldestDue = min(c.oldestDue, due)

	awaitsRetry := r.place == inTier && now < r.readyAt
	if r.place == held {
		c.Held++
	} else if !awaitsRetry {
		c.Undelivered++
	}
}

func (c *classSummary) merge(other classSummary) {
	c.oldestDue = min(c.oldestDue, other.oldestDue)
	c.Undelivered += other.Undelivered
	c.Held += other.Held
}
