package writes

import (
	"slices"
	"time"

	"spillway/internal/validate/followups"
	"spillway/internal/validate/rows"
)

// Tally is what a run has written. It numbers the messages as a drill does (see Order), so that runs in
// different orders compare directly. Its memory grows with the changed rows, so it is for drills.
type Tally struct {
	Rules *rows.Rules
	Order Order // complete after endTally
	rows.Run
	Serial bool // it is a reference run with one message in flight at a time

	WithoutOldRows map[string]bool // tables that were changed without their old rows
	Bytes          int             // the size of Changes
	Overflow       bool            // the changes exceeded MaxBytes or MaxTables, and were dropped
	Largest        string          // the table with the most bytes when they exceeded MaxBytes, or ""
	Named          map[int64]*Span // the messages that a commit names
	// UnnamedTypes are the items of message.versions whose messages no row names. The writes
	// of those messages are credited to an earlier message of their order.
	UnnamedTypes []int
	// A commit that names only a customer order is traced to the messages of that order which the service held at the
	// time, as far as the proxy saw.
	InHand map[int64]bool // the messages held at such a commit; true if a message was once the only one
	Unheld bool           // at some such commit, the service held no message of the order

	// An outbox is often ignored, and still shows whether a job has finished.
	Ignored    []rows.Change       // the changes of ignored tables; nil if there were too many
	LastCommit map[int64]time.Time // by message, including those of ignored tables

	Quiet time.Duration // how long the service had written nothing when it was stopped
	Busy  []string      // the tables and columns that it was still writing

	Published *followups.Run // the events of the run; nil if they were not seen

	aggregateOf AggregateOf
	turns       map[int64]Turn // by drillSeq; empty without a proxy
	sent        map[int64]messageStatus
	cachedState *rows.State
}

// Limits of a tally.
const (
	MaxBytes  = 64 << 20
	MaxTables = 1000 // also in one transaction
)

// messageStatus is what became of a message of a run.
type messageStatus struct {
	invalid    bool // load.bad has made it invalid
	unfinished bool // it is parked or queued, and was not applied
}

// Span is the time from the first commit of a message to its last.
type Span struct{ First, Last time.Time }

// NewTally returns an empty tally. order is nil unless the run is a reference run.
func NewTally(rules *rows.Rules, order Order) *Tally {
	return &Tally{Rules: rules, Order: order, WithoutOldRows: map[string]bool{}, Named: map[int64]*Span{}, InHand: map[int64]bool{}, LastCommit: map[int64]time.Time{}}
}

// Duration returns the time from the first commit that names a message until every such message had one.
func (t *Tally) Duration() time.Duration {
	var first, last time.Time
	for _, s := range t.Named {
		if first.IsZero() || s.First.Before(first) {
			first = s.First
		}
		if s.First.After(last) {
			last = s.First
		}
	}
	return last.Sub(first)
}

// minQuiet is how long a service must have written nothing to count as finished. It exceeds the delay
// of a commit with synchronous_commit off, which is three times wal_writer_delay.
const minQuiet = time.Second

// QuietTime returns how long the service must have written nothing to count as finished. That is longer
// if most messages have a later commit, as from a job that polls a table.
func (t *Tally) QuietTime() time.Duration {
	lags := []time.Duration{0}
	for _, s := range t.Named {
		lags = append(lags, s.Last.Sub(s.First))
	}
	slices.Sort(lags)
	medianLag := lags[len(lags)/2]
	return max(minQuiet, 4*medianLag)
}

// endTally completes the tally of a run with n messages. unfinished has their sequence numbers.
func (e *Evidence) endTally(n int64, unfinished map[int64]bool) {
	t := e.Tally
	order := make(Order, n)
	t.sent = map[int64]messageStatus{}
	t.turns = map[int64]Turn{}
	for seq := range n {
		drillSeq := t.Order.DrillSeq(seq)
		order[seq] = drillSeq
		t.sent[drillSeq] = messageStatus{invalid: e.IsBad(seq), unfinished: unfinished[seq]}
		if e.Turns != nil {
			t.turns[drillSeq] = e.Turns.Of[seq]
		}
	}
	t.Order = order
	t.aggregateOf = e.AggregateOf
}

func (t *Tally) finalState() *rows.State {
	if t.cachedState == nil {
		t.cachedState = t.State()
	}
	return t.cachedState
}

// AllOwned reports whether every write belongs to one message. The tally can then be the reference run of a
// run with fewer messages.
func (t *Tally) AllOwned() bool {
	return len(t.UnnamedTypes) == 0 && !slices.ContainsFunc(t.Changes, func(c rows.Change) bool { return c.Owner == rows.Unowned && !c.Bookkeeping })
}

// changedRows counts the changes that have altered a row, apart from bookkeeping.
func (t *Tally) changedRows() (n int) {
	for i := range t.Changes {
		c := &t.Changes[i]
		altersRow := c.Old == nil || c.New == nil || len(c.Updated) > 0
		if altersRow && !c.Bookkeeping {
			n++
		}
	}
	return n
}

func (t *Tally) hasSent(drillSeq int64) bool {
	_, sent := t.sent[drillSeq]
	return sent
}

// ignoresMessage reports whether the run has finished a valid message without a commit that names it.
func (t *Tally) ignoresMessage(drillSeq int64) bool {
	m, sent := t.sent[drillSeq]
	return sent && m == messageStatus{} && t.Named[drillSeq] == nil
}

// withEffect returns the messages that have written a table with a listed effect.
func (t *Tally) withEffect() map[int64]bool {
	owners := map[int64]bool{}
	for i := range t.Changes {
		if c := &t.Changes[i]; !c.Bookkeeping && t.Rules.HasEffectIn(c.Table) {
			owners[c.Owner] = true
		}
	}
	return owners
}
