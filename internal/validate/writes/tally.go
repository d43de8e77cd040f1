package writes

import (
	"math"
	"slices"
	"time"
)

// Tally has the amounts that a run wrote, by kind and message. It numbers the messages by their content
// (see Content), so a reversed run compares directly. Its memory grows with the messages, so it is for drills.
type Tally struct {
	Rules    *Rules
	reversed int64 // see Content

	Amounts  map[Kind]map[int64]Amount // by message, or unowned
	Columns  map[Kind]Column
	Blind    map[string]bool // tables that were updated without their old rows
	Overflow bool            // it exceeded MaxTables or MaxKinds
	Named    map[int64]*Span // the messages that a commit names

	Quiet time.Duration // how long the service had written nothing when it was stopped
	Busy  []Kind        // the kinds that it was still writing

	// Messages is the number of messages of the run. Unfinished are those whose writes say nothing: the
	// invalid ones, and those that are still in a queue. Both are set by End.
	Messages   int64
	unfinished map[int64]bool
}

// Span is the time from the first commit of a message to its last.
type Span struct{ First, Last time.Time }

// MaxKinds bounds a tally, for a service that creates tables without end.
const MaxKinds = 20 * MaxTables

// NewTally returns an empty tally.
func NewTally(rules *Rules, reversed int64) *Tally {
	return &Tally{
		Rules: rules, reversed: reversed, Amounts: map[Kind]map[int64]Amount{}, Columns: map[Kind]Column{}, Blind: map[string]bool{},
		Named: map[int64]*Span{}, unfinished: map[int64]bool{},
	}
}

// Matters reports whether a kind is compared. A column that is never updated follows its rows, and may well
// have a serial number.
func (t *Tally) Matters(k Kind) bool {
	return (k.Column == "" || t.Columns[k].Updated || listed(t.Rules.Effects, k.Name())) && !t.Rules.ignores(k)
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

// End completes the tally of a run with the given number of messages.
func (t *Tally) End(messages int64, unfinished func(seq int64) bool) {
	t.Messages = messages
	for seq := range messages {
		if unfinished(seq) {
			t.unfinished[Content(seq, t.reversed)] = true
		}
	}
}

// AllOwned reports whether every write that matters belongs to one message. The tally can then be the reference run
// of a run with fewer messages.
func (t *Tally) AllOwned() bool {
	return !slices.ContainsFunc(kindsOf(t), func(k Kind) bool { return t.Amounts[k][Unowned].Writes > 0 })
}

// kindsOf returns the kinds that matter in any of the tallies.
func kindsOf(tallies ...*Tally) (kinds []Kind) {
	for _, t := range tallies {
		for k := range t.Amounts {
			if t.Matters(k) {
				kinds = append(kinds, k)
			}
		}
	}
	slices.SortFunc(kinds, compareKinds)
	return slices.Compact(kinds)
}

// Amount is the size of some writes of one kind. A row counts 1. For a column it is the change of the
// column's sum, with anything but a number hashed, so intermediate states cancel.
type Amount struct {
	Whole    int64 // it may overflow
	Fraction float64
	Writes   int64 // rows that were inserted, deleted or changed
}

// Plus returns the sum.
func (a Amount) Plus(b Amount) Amount {
	return Amount{a.Whole + b.Whole, a.Fraction + b.Fraction, a.Writes + b.Writes}
}

// Equals allows for the rounding of floating-point columns.
func (a Amount) Equals(b Amount) bool {
	const tolerance = 1e-6
	return a.Whole == b.Whole && math.Abs(a.Fraction-b.Fraction) <= tolerance*max(math.Abs(a.Fraction), math.Abs(b.Fraction))
}

func (a Amount) size() float64 { return math.Abs(float64(a.Whole) + a.Fraction) }

// Unowned is the owner of a write that belongs to no message, or to several.
const Unowned = -1

// MaxTables is the number of tables that are told apart, in a transaction and in a run.
const MaxTables = 1000

// Column is what is known about a kind that is a column.
type Column struct{ Numeric, Updated bool }

// Content returns the sequence number that a message has when the order is not reversed, and the other way
// round. reversed is the number of messages of a reversed reference run, and 0 for any other run.
func Content(seq, reversed int64) int64 {
	if seq >= 0 && seq < reversed {
		return reversed - 1 - seq
	}
	return seq
}
