// Package attribution finds the messages that a service's commits, calls and events are about.
//
// A Log attributes each commit to the messages that its rows name. In a drill, a Tally also keeps the changed
// rows, which package writes judges.
//
// Invariant: without a Tally, the memory for a transaction does not grow with its rows. Only Names and Bodies are safe for
// concurrent use.
//
// Terms:
//   - A row names a message if it has the message's id or business key. A row that names none is unowned.
//   - The shape of a transaction is the list of its operations and tables.
//   - A table is blind if PostgreSQL sent its updates or deletes without the old rows.
//   - An effect is listed if it is in service.writes.effects. A table is ignored if it is in service.writes.ignore.
//   - seq is the sequence number of a message in this run. A reference run may send a drill's messages in another
//     sequence (writes.Order), so drillSeq, the number in the drill, identifies a message across runs.
//   - A customer order may have several messages, of different types. A row may name just the order.
//   - A message is in hand, or held, from its delivery until the service settles it.
//
// A new way in which a row names a message goes into names.go, and keys.go of package traffic.
package attribution

import (
	"maps"
	"slices"
	"time"

	"spillway/internal/postgres/decoding"
	"spillway/internal/validate/rows"
	"spillway/internal/validate/writes"
)

// Tally fills a writes.Tally while the service runs.
type Tally struct {
	*writes.Tally
	names   *Names
	commits int

	// These are for IsQuiet, so they have the time at which a commit was read, not that at which it was made.
	written   map[string]time.Time // the last write to each table or column
	lastNamed time.Time            // the last commit that named a message; zero if none has
}

// NewTally returns an empty tally. start is when the set-up of the database began.
func NewTally(rules *rows.Rules, names *Names, start time.Time) *Tally {
	t := &Tally{Tally: writes.NewTally(rules, names.order), names: names, written: map[string]time.Time{}}
	t.Start = start
	t.End = start
	return t
}

// NewTransaction returns an empty transaction that keeps its rows for Add.
func (t *Tally) NewTransaction() *Transaction {
	tx := NewTransaction(t.names)
	tx.rows = &keptRows{rules: t.Rules, names: t.names, blind: map[string]bool{}}
	return tx
}

// maxUnnamed is how long IsQuiet waits for writes that name no message. Such writes may never end.
const maxUnnamed = 3 * time.Second

// maxWorkPause is the longest time between two commits of a service that is working through messages in its memory.
// Periodic writes, such as a heartbeat, are further apart.
const maxWorkPause = 500 * time.Millisecond

// Add adds a commit. beyondBookkeeping means that it wrote a table that is not ignored.
func (t *Tally) Add(tx *Transaction, at time.Time, beyondBookkeeping bool) {
	for seq := range tx.namedByRows() {
		drillSeq := t.Order.DrillSeq(seq)
		t.LastCommit[drillSeq] = at
		if beyondBookkeeping {
			if t.Named[drillSeq] == nil {
				t.Named[drillSeq] = &writes.Span{First: at}
			}
			t.Named[drillSeq].Last = at
			t.lastNamed = time.Now()
		}
	}
	t.Bytes += tx.rows.bytes
	isTooLarge := t.Bytes > writes.MaxBytes
	if isTooLarge && !t.Overflow {
		t.Largest = t.largestTable(tx)
	}
	t.Overflow = t.Overflow || tx.overflow || isTooLarge
	if t.Overflow { // a part of the changes cannot be compared, so none is kept from now on
		t.Changes = nil
		t.Bytes = 0
		return
	}
	t.addChanges(tx, at)
}

// addChanges gives each change its owner, and keeps it. The owner is the message that the row names, if the commit
// is about that message. Otherwise it is the commit's message, if there is exactly one.
func (t *Tally) addChanges(tx *Transaction, at time.Time) {
	named := tx.namedByRows()
	owner := int64(rows.Unowned)
	if len(named) == 1 {
		owner = slices.Collect(maps.Keys(named))[0]
	}
	t.commits++
	for i, c := range slices.Concat(tx.rows.changes, tx.rows.ignored) {
		if !named[c.Owner] {
			c.Owner = owner
		}
		c.Owner = t.Order.DrillSeq(c.Owner)
		c.Commit = t.commits
		c.InBatch = len(named) > 1
		if isCompared := i < len(tx.rows.changes); isCompared {
			t.add(&c, at)
		} else {
			t.Ignored = append(t.Ignored, c.Change)
		}
	}
	if tx.rows.ignoredBytes > maxIgnoredBytes { // that is the total of the run, so Ignored is incomplete from now on
		t.Ignored = nil
	}
	maps.Copy(t.WithoutOldRows, tx.rows.blind)
}

// AddInHand records which messages the service held at a commit that names only their order. Each gets an entry in
// InHand, which is true if it was ever the only one, so that the commit can be traced to it. Unheld records that the
// service held none at some such commit.
func (t *Tally) AddInHand(held []int64) {
	t.Unheld = t.Unheld || len(held) == 0
	for _, seq := range held {
		drillSeq := t.Order.DrillSeq(seq)
		t.InHand[drillSeq] = t.InHand[drillSeq] || len(held) == 1
	}
}

// largestTable returns the table whose changes take the most memory, including those of tx.
func (t *Tally) largestTable(tx *Transaction) string {
	bytes := map[string]int{}
	for i := range t.Changes {
		bytes[t.Changes[i].Table] += bytesOf(&t.Changes[i])
	}
	for i := range tx.rows.changes {
		c := &tx.rows.changes[i].Change
		bytes[c.Table] += bytesOf(c)
	}
	return slices.MaxFunc(slices.Sorted(maps.Keys(bytes)), func(a, b string) int { return bytes[a] - bytes[b] })
}

// add keeps a change. c.written is empty for an update of only ignored columns and timestamps. That is bookkeeping, as
// a heartbeat is, unless it sets a timestamp for a message.
func (t *Tally) add(c *keptChange, at time.Time) {
	for _, name := range c.written {
		t.written[name] = time.Now()
	}
	setsTimeOfMessage := c.setsTime && c.Owner != rows.Unowned
	c.Bookkeeping = len(c.written) == 0 && !setsTimeOfMessage
	t.Changes = append(t.Changes, c.Change)
	t.End = at
}

// Describe adds the columns and keys of the tables.
func (t *Tally) Describe(tables map[string]decoding.Table) {
	t.Tables = map[string]rows.Table{}
	for name, table := range tables {
		columns := map[string]rows.Column{}
		for column, a := range table.Columns {
			columns[column] = rows.Column(a)
		}
		t.Tables[name] = rows.Table{Columns: columns, Keys: table.Keys}
	}
}

// IsQuiet reports whether there is no point in waiting for more writes. drained is when the queues became empty, and
// messages is how many the service got.
//
// It also records what the service is still writing (Busy), and the time since its last write (Quiet). So the last
// call must come just before the service is stopped.
func (t *Tally) IsQuiet(drained time.Time, messages int64) bool {
	now := time.Now()
	quietTime := t.QuietTime()
	t.Busy = nil
	t.Quiet = time.Hour // stands for "never wrote"
	for name, at := range t.written {
		t.Quiet = min(t.Quiet, now.Sub(at))
		if now.Sub(at) < quietTime {
			t.Busy = append(t.Busy, name)
		}
	}
	if len(t.Busy) == 0 {
		return true
	}
	// With auto-ack, the queues are empty while messages still wait in the service's memory. If no commit names a
	// message, the only sign of that is a quick succession of commits that are still fewer than the messages.
	namesNoMessage := t.lastNamed.IsZero()
	if namesNoMessage && int64(t.commits) < messages && t.Quiet < maxWorkPause {
		return false
	}
	// The service still writes. Stop waiting once its writes have named no message for long enough.
	return now.Sub(t.lastNamed) >= quietTime+maxUnnamed && now.Sub(drained) >= maxUnnamed
}
