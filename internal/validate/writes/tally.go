package writes

import (
	"maps"
	"slices"
	"time"
)

// Tally has the amounts that a run wrote, by kind and message. It numbers the messages by their content
// (see NewNames), so a control compares directly. Its memory grows with the messages, so it is for drills.
type Tally struct {
	rules *Rules
	names *Names

	amounts  map[Kind]map[int64]amount // by message, or unowned
	columns  map[Kind]column
	blind    map[string]bool
	overflow bool
	named    map[int64]*span
	// written has the time at which each kind was last seen written, and lastNamed that of a commit that
	// named a message.
	written   map[Kind]time.Time
	lastNamed time.Time

	quiet time.Duration // how long the service had written nothing when it was stopped
	busy  []Kind        // the kinds that it was still writing

	// Messages is the number of messages of the run. Unfinished are those whose writes say nothing: the
	// invalid ones, and those that are still in a queue. Both are set by End.
	Messages   int64
	unfinished map[int64]bool
}

// span is the time from the first commit of a message to its last.
type span struct{ first, last time.Time }

// maxKinds bounds a tally, for a service that creates tables without end.
const maxKinds = 20 * maxTables

// NewTally returns an empty tally.
func NewTally(rules *Rules, names *Names) *Tally {
	return &Tally{
		rules: rules, names: names, amounts: map[Kind]map[int64]amount{}, columns: map[Kind]column{}, blind: map[string]bool{},
		named: map[int64]*span{}, written: map[Kind]time.Time{}, unfinished: map[int64]bool{},
	}
}

// Add adds a commit. counts is the result of Log.Add.
func (t *Tally) Add(tx *Transaction, at time.Time, counts bool) {
	if t.overflow = t.overflow || tx.overflow || len(t.amounts) > maxKinds; t.overflow {
		return
	}
	named, owner := tx.named(), int64(unowned)
	for seq := range named {
		if len(named) == 1 {
			owner = seq
		}
		if seq = t.names.content(seq); counts {
			if t.named[seq] == nil {
				t.named[seq] = &span{first: at}
			}
			t.named[seq].last, t.lastNamed = at, time.Now()
		}
	}
	net := map[share]amount{} // so that a delete cancels an insert of the same transaction
	for s, a := range tx.amounts {
		if !named[s.owner] {
			s.owner = owner
		}
		net[s] = net[s].plus(a)
	}
	for k, c := range tx.columns {
		t.columns[k] = column{c.numeric, c.updated || t.columns[k].updated}
	}
	for s, a := range net {
		t.add(s, a)
	}
	maps.Copy(t.blind, tx.blind)
}

func (t *Tally) add(s share, a amount) {
	if a.equals(amount{}) {
		return
	}
	if s.Column == "" {
		s.Deletes, a.whole = a.whole < 0, max(a.whole, -a.whole)
		a.writes = a.whole
	}
	if t.amounts[s.Kind] == nil {
		t.amounts[s.Kind] = map[int64]amount{}
	}
	owner := t.names.content(s.owner)
	t.amounts[s.Kind][owner] = t.amounts[s.Kind][owner].plus(a)
	if t.matters(s.Kind) {
		t.written[s.Kind] = time.Now()
	}
}

// matters reports whether a kind is compared. A column that is never updated follows its rows, and may well
// have a serial number.
func (t *Tally) matters(k Kind) bool {
	return (k.Column == "" || t.columns[k].updated || listed(t.rules.Effects, k.Name())) && !t.rules.ignores(k)
}

const (
	// minQuiet is how long a service must have written nothing to count as finished. It exceeds the delay
	// of a commit with synchronous_commit off, which is three times wal_writer_delay.
	minQuiet = time.Second
	// maxUnnamed is how long writes that name no message are waited out. They may never end.
	maxUnnamed = 3 * time.Second
)

// patience returns how long the service must have written nothing to count as finished. That is longer
// if most messages have a later commit, as from a job that polls a table.
func (t *Tally) patience() time.Duration {
	lags := []time.Duration{0}
	for _, s := range t.named {
		lags = append(lags, s.last.Sub(s.first))
	}
	slices.Sort(lags)
	return max(minQuiet, 4*lags[len(lags)/2])
}

// Settled reports whether there is no point in waiting for more writes of a service whose queues have
// been empty since the given time. The last call must come just before the service is stopped.
func (t *Tally) Settled(drained time.Time) bool {
	now, patience := time.Now(), t.patience()
	t.busy, t.quiet = nil, time.Hour
	for k, at := range t.written {
		if t.quiet = min(t.quiet, now.Sub(at)); now.Sub(at) < patience {
			t.busy = append(t.busy, k)
		}
	}
	return len(t.busy) == 0 || now.Sub(t.lastNamed) >= patience+maxUnnamed && now.Sub(drained) >= maxUnnamed
}

// End completes the tally of a run with the given number of messages.
func (t *Tally) End(messages int64, unfinished func(seq int64) bool) {
	t.Messages = messages
	for seq := range messages {
		if unfinished(seq) {
			t.unfinished[t.names.content(seq)] = true
		}
	}
}

// AllOwned reports whether every write that matters belongs to one message. The tally can then be the twin
// of a run with fewer messages.
func (t *Tally) AllOwned() bool {
	return !slices.ContainsFunc(kindsOf(t), func(k Kind) bool { return t.amounts[k][unowned].writes > 0 })
}

// kindsOf returns the kinds that matter in any of the tallies.
func kindsOf(tallies ...*Tally) (kinds []Kind) {
	for _, t := range tallies {
		for k := range t.amounts {
			if t.matters(k) {
				kinds = append(kinds, k)
			}
		}
	}
	slices.SortFunc(kinds, compareKinds)
	return slices.Compact(kinds)
}
