// Package attribution finds the messages that a service's commits, calls and events are about.
//
// A Log attributes each commit to the messages that its rows name. In a drill, a Tally also reduces the
// commits to amounts by kind of write, which package writes judges.
//
// Invariant: the memory for a transaction does not grow with its rows. Only Names is safe for concurrent use.
package attribution

import (
	"maps"
	"time"

	"spillway/internal/validate/writes"
)

// Tally fills a writes.Tally while the service runs.
type Tally struct {
	*writes.Tally
	names *Names
	// written has the time at which each kind was last seen written, and lastNamed that of a commit that
	// named a message.
	written   map[writes.Kind]time.Time
	lastNamed time.Time
}

// NewTally returns an empty tally.
func NewTally(rules *writes.Rules, names *Names) *Tally {
	return &Tally{Tally: writes.NewTally(rules, names.reversed), names: names, written: map[writes.Kind]time.Time{}}
}

// maxUnnamed is how long writes that name no message are waited out. They may never end.
const maxUnnamed = 3 * time.Second

// Add adds a commit. counts is the result of Log.Add.
func (t *Tally) Add(tx *Transaction, at time.Time, counts bool) {
	t.Overflow = t.Overflow || tx.overflow || len(t.Amounts) > writes.MaxKinds
	if t.Overflow {
		return
	}
	named, owner := tx.named(), int64(writes.Unowned)
	for seq := range named {
		if len(named) == 1 {
			owner = seq
		}
		seq = t.names.content(seq)
		if counts {
			if t.Named[seq] == nil {
				t.Named[seq] = &writes.Span{First: at}
			}
			t.Named[seq].Last, t.lastNamed = at, time.Now()
		}
	}
	net := map[share]writes.Amount{} // so that a delete cancels an insert of the same transaction
	for s, a := range tx.amounts {
		if !named[s.owner] {
			s.owner = owner
		}
		net[s] = net[s].Plus(a)
	}
	for k, c := range tx.columns {
		t.Columns[k] = writes.Column{Numeric: c.Numeric, Updated: c.Updated || t.Columns[k].Updated}
	}
	for s, a := range net {
		t.add(s, a)
	}
	maps.Copy(t.Blind, tx.blind)
}

func (t *Tally) add(s share, a writes.Amount) {
	if a.Equals(writes.Amount{}) {
		return
	}
	if s.Column == "" {
		s.Deletes, a.Whole = a.Whole < 0, max(a.Whole, -a.Whole)
		a.Writes = a.Whole
	}
	if t.Amounts[s.Kind] == nil {
		t.Amounts[s.Kind] = map[int64]writes.Amount{}
	}
	owner := t.names.content(s.owner)
	t.Amounts[s.Kind][owner] = t.Amounts[s.Kind][owner].Plus(a)
	if t.Matters(s.Kind) {
		t.written[s.Kind] = time.Now()
	}
}

// Settled reports whether there is no point in waiting for more writes of a service whose queues have
// been empty since the given time. The last call must come just before the service is stopped.
func (t *Tally) Settled(drained time.Time) bool {
	now, quietTime := time.Now(), t.QuietTime()
	t.Busy, t.Quiet = nil, time.Hour
	for k, at := range t.written {
		t.Quiet = min(t.Quiet, now.Sub(at))
		if now.Sub(at) < quietTime {
			t.Busy = append(t.Busy, k)
		}
	}
	return len(t.Busy) == 0 || now.Sub(t.lastNamed) >= quietTime+maxUnnamed && now.Sub(drained) >= maxUnnamed
}
