package attribution

import (
	"iter"
	"maps"
	"slices"
	"time"

	"spillway/internal/sys/sparse"
	"spillway/internal/validate/rows"
	"spillway/internal/validate/writes"
)

// footprint is the set of tables that the commits of a message wrote, as bits.
type footprint uint64

const (
	tableBits = 62 // this many tables get a bit of their own

	otherTables footprint = 1 << tableBits // all further tables
	hasEffect   footprint = 1 << 63        // one of the tables has a listed effect
)

// typedFootprint is a footprint among the messages of one type.
type typedFootprint struct {
	messageType int
	footprint   footprint
}

// Log records which tables the commits of each message wrote. A message is partial if it lacks a table that most
// messages of its type write. The log also keeps the times of a message's commits while that message is open, that
// is, until Close. It takes almost no memory for messages that were handled alike.
type Log struct {
	// TypeOf returns the type of a message, since each type may write other tables. It is nil if all have one type.
	TypeOf func(seq int64) int

	rules *rows.Rules

	commits    int64
	tables     map[string]footprint // the bit of each table that is not ignored
	footprints sparse.Table[footprint]
	messages   map[typedFootprint]int64 // number of messages
	open       map[int64]*history       // messages that were not closed yet
	closed     sparse.Table[bool]
	// sharedEffects means that a commit with an effect named no message, or several.
	sharedEffects bool
}

// history has the times of a message's commits.
type history struct {
	commits []time.Time // oldest first; beyond maxHistory, the second oldest is dropped
	grown   time.Time   // the last commit to a table that the message had not written before
}

// maxHistory is the number of commits that a history keeps.
const maxHistory = 16

// NewLog returns an empty log.
func NewLog(rules *rows.Rules) *Log {
	return &Log{rules: rules, tables: map[string]footprint{}, messages: map[typedFootprint]int64{}, open: map[int64]*history{}}
}

// Add records a commit, and reports whether it wrote more than bookkeeping, that is, a table that is not ignored.
func (l *Log) Add(t *Transaction, at time.Time) bool {
	if len(t.writes) > 0 {
		l.commits++
	}
	var wrote footprint
	for w := range t.writes {
		wrote |= l.footprintOf(w.table)
	}
	if wrote == 0 {
		return false
	}
	if wrote&hasEffect != 0 && len(t.named()) != 1 {
		l.sharedEffects = true
	}
	for seq := range t.named() {
		before := l.footprints.At(seq)
		grew := before|wrote != before
		if grew {
			l.footprints.Set(seq, before|wrote)
			l.recount(l.typeOf(seq), before, before|wrote)
		}
		if !l.closed.At(seq) {
			l.open[seq] = l.open[seq].with(at, grew)
		}
	}
	return true
}

// recount moves a message from one footprint to another.
func (l *Log) recount(messageType int, from, to footprint) {
	l.messages[typedFootprint{messageType, to}]++
	before := typedFootprint{messageType, from}
	l.messages[before]--
	if l.messages[before] <= 0 { // -1 at a message's first commit, since the empty footprint is not counted
		delete(l.messages, before)
	}
}

func (l *Log) typeOf(seq int64) int {
	if l.TypeOf == nil {
		return 0
	}
	return l.TypeOf(seq)
}

// with adds a commit to the history, which is nil before the first one.
func (h *history) with(at time.Time, grew bool) *history {
	if h == nil {
		h = &history{}
	}
	if len(h.commits) == maxHistory {
		h.commits = slices.Delete(h.commits, 1, 2)
	}
	h.commits = append(h.commits, at)
	if grew {
		h.grown = at
	}
	return h
}

// footprintOf returns the bits of a table, or 0 if the table is ignored. A new table gets the next free bit.
func (l *Log) footprintOf(table string) footprint {
	f, known := l.tables[table]
	if known || l.rules.IgnoresTable(table) {
		return f
	}
	f = otherTables
	if len(l.tables) < tableBits {
		f = 1 << len(l.tables)
	}
	if l.rules.HasEffectIn(table) {
		f |= hasEffect
	}
	if len(l.tables) < writes.MaxTables {
		l.tables[table] = f
	}
	return f
}

// Commits returns the number of commits that changed a row.
func (l *Log) Commits() int64 { return l.commits }

// NamesAny reports whether a commit has named a message.
func (l *Log) NamesAny() bool { return len(l.messages) > 0 }

// Tables returns the tables that were written, without the ignored ones.
func (l *Log) Tables() []string { return slices.Sorted(maps.Keys(l.tables)) }

// usual returns the footprint that most messages have, by their type.
func (l *Log) usual() map[int]footprint {
	usual := map[int]footprint{}
	for f, n := range l.messages {
		best := typedFootprint{f.messageType, usual[f.messageType]}
		winsTie := n == l.messages[best] && f.footprint > best.footprint // so that the map's order does not matter
		if n > l.messages[best] || winsTie {
			usual[f.messageType] = f.footprint
		}
	}
	return usual
}

func (l *Log) progress(seq int64, usualByType map[int]footprint) writes.Progress {
	f := l.footprints.At(seq)
	usual := usualByType[l.typeOf(seq)]
	return writes.Progress{Seq: seq, Partial: f&usual != usual, HasEffect: f&hasEffect != 0}
}

// Named yields every message that a commit has named, in sequence order.
func (l *Log) Named() iter.Seq[writes.Progress] {
	return func(yield func(writes.Progress) bool) {
		usual := l.usual()
		for seq := range l.footprints.All() {
			if !yield(l.progress(seq, usual)) {
				return
			}
		}
	}
}

// KnowsEffects reports whether Progress.HasEffect can be trusted: some commit has written a listed effect, and
// each such commit named exactly one message.
func (l *Log) KnowsEffects() bool {
	return !l.sharedEffects && slices.ContainsFunc(l.Tables(), l.rules.HasEffectIn)
}

// Open returns the named messages that were not closed.
func (l *Log) Open() (all []writes.Progress) {
	usual := l.usual()
	for seq, h := range l.open {
		p := l.progress(seq, usual)
		p.Last = h.commits[len(h.commits)-1]
		all = append(all, p)
	}
	return all
}

// Times are the commits of a message that matter for its latency. All are zero if it has none.
type Times struct {
	First time.Time
	// BeforeAck is normally the last commit before the ack. If the service acked early, or the ack is unknown, it falls
	// back to the first commit.
	BeforeAck time.Time
	Grown     time.Time // the last commit to a table that the message had not written before
}

// Times returns the times of an open message. notBefore is the earliest time at which the message can have been
// finished. BeforeAck passes over the commits before that, as long as there is a later one. notBefore and ack are zero
// if they are unknown.
//
// For example, with commits at 1, 3 and 5 s and an ack at 4 s, BeforeAck is 3 s. With notBefore at 4.5 s, it is 5 s.
func (l *Log) Times(seq int64, notBefore, ack time.Time) Times {
	h := l.open[seq]
	if h == nil {
		return Times{}
	}
	t := Times{First: h.commits[0], Grown: h.grown}
	for _, at := range h.commits {
		needsLaterCommit := t.BeforeAck.IsZero() || t.BeforeAck.Before(notBefore)
		precedesAck := !at.After(ack)
		if needsLaterCommit || precedesAck {
			t.BeforeAck = at
		}
	}
	return t
}

// Close forgets the times of a message, also those of later commits.
func (l *Log) Close(seq int64) {
	delete(l.open, seq)
	l.closed.Set(seq, true)
}

// Names reports whether a commit has named a message.
func (l *Log) Names(seq int64) bool { return l.footprints.At(seq) != 0 }
