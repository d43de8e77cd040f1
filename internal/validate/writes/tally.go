package writes

import (
	"cmp"
	"slices"
	"time"

	"spillway/internal/validate/followups"
	"spillway/internal/validate/rows"
)

// Tally is what a run has written. It numbers the messages by their contents (see Order), so that runs in
// different orders compare directly. Its memory grows with the changed rows, so it is for drills.
type Tally struct {
	Rules *rows.Rules
	Order Order // complete after End
	rows.Run

	Blind    map[string]bool // tables that were changed without their old rows
	Bytes    int             // of the changes
	Overflow bool            // they exceeded MaxBytes or MaxTables, and were dropped
	Largest  string          // the table with the most bytes when they exceeded MaxBytes, or ""
	Named    map[int64]*Span // the messages that a commit names

	Quiet time.Duration // how long the service had written nothing when it was stopped
	Busy  []string      // the tables and columns that it was still writing

	Published *followups.Run // the events of the run; nil if they were not seen

	sent  map[int64]message
	added *rows.State
}

// Limits of a tally.
const (
	MaxBytes  = 64 << 20
	MaxTables = 1000 // also in one transaction
)

// Order has the content of each message of a reference run: the sequence number that it has in a drill.
type Order []int64

// Content returns the content of a message. Without an order, that is its own number.
func (o Order) Content(seq int64) int64 {
	if seq >= 0 && seq < int64(len(o)) {
		return o[seq]
	}
	return seq
}

// FirstMessages returns the order of a drill with n messages.
func FirstMessages(n int64) Order {
	o := make(Order, n)
	for i := range o {
		o[i] = int64(i)
	}
	return o
}

func (o Order) reversed() Order {
	reversed := slices.Clone(o)
	slices.Reverse(reversed)
	return reversed
}

// message is what became of a message of a run.
type message struct {
	invalid    bool // load.bad has made it so
	unfinished bool // it is parked or queued, and was not applied
}

// Span is the time from the first commit of a message to its last.
type Span struct{ First, Last time.Time }

// NewTally returns an empty tally. order is nil unless the run is a reference run.
func NewTally(rules *rows.Rules, order Order) *Tally {
	return &Tally{Rules: rules, Order: order, Blind: map[string]bool{}, Named: map[int64]*Span{}}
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
	return max(minQuiet, 4*lags[len(lags)/2])
}

// end completes the tally of a run with n messages. outcome takes their sequence numbers.
func (t *Tally) end(n int64, outcome func(seq int64) message) {
	order := make(Order, n)
	t.sent = map[int64]message{}
	for seq := range n {
		order[seq] = t.Order.Content(seq)
		t.sent[order[seq]] = outcome(seq)
	}
	t.Order = order
}

func (t *Tally) state() *rows.State {
	if t.added == nil {
		t.added = t.State()
	}
	return t.added
}

// AllOwned reports whether every write belongs to one message. The tally can then be the reference run of a
// run with fewer messages.
func (t *Tally) AllOwned() bool {
	return !slices.ContainsFunc(t.Changes, func(c rows.Change) bool { return c.Owner == rows.Unowned && !c.Bookkeeping })
}

func (t *Tally) hasSent(content int64) bool {
	_, sent := t.sent[content]
	return sent
}

// ignores reports whether the run has finished a valid message without a commit that names it.
func (t *Tally) ignores(content int64) bool {
	m, sent := t.sent[content]
	return sent && m == message{} && t.Named[content] == nil
}

// commitOrder sorts messages by their first commit with a listed effect, or else their first commit. A
// message without any follows the one before it, and known is then false.
func (t *Tally) commitOrder(messages []int64) (order Order, known bool) {
	position, hasEffect := map[int64]int{}, map[int64]bool{}
	for i := range t.Changes {
		c := &t.Changes[i]
		if _, seen := position[c.Owner]; c.Bookkeeping || hasEffect[c.Owner] || seen && !t.Rules.HasEffectIn(c.Table) {
			continue
		}
		position[c.Owner], hasEffect[c.Owner] = i, t.Rules.HasEffectIn(c.Table)
	}
	known, last := true, -1
	for _, m := range messages {
		if _, seen := position[m]; !seen {
			position[m], known = last, false
		}
		last = position[m]
	}
	return slices.SortedStableFunc(slices.Values(messages), func(a, b int64) int { return cmp.Compare(position[a], position[b]) }), known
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
