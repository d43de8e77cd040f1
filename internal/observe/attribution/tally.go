// Package attribution finds the messages that a service's commits, calls and events are about.
//
// A Log attributes each commit to the messages that its rows name. In a drill, a Tally also keeps the changed
// rows, which package writes judges.
//
// Invariant: without a Tally, the memory for a transaction does not grow with its rows. Only Names and Bodies are safe for
// concurrent use.
//
// A row names a message if it has the message's id or business key; a row that names none is
// unowned. The shape of a transaction is the list of its operations and tables. A table is blind if
// PostgreSQL sent its updates or deletes without the old rows. A new way in which a row names a
// message goes into names.go, and keys.go of package traffic.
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
	// written has the time at which each table or column was last seen written, and lastNamed that of a commit
	// that named a message.
	written   map[string]time.Time
	lastNamed time.Time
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

// maxWorkPause is the longest time between two commits of a service that works off a buffer. A heartbeat is slower.
const maxWorkPause = 500 * time.Millisecond

// Add adds a commit. beyondBookkeeping is the result of Log.Add.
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
	if !t.Overflow && t.Bytes > writes.MaxBytes {
		t.Largest = t.largestTable(tx)
	}
	t.Overflow = t.Overflow || tx.overflow || t.Bytes > writes.MaxBytes
	if t.Overflow {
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
		if i < len(tx.rows.changes) {
			t.add(&c, at)
		} else {
			t.Ignored = append(t.Ignored, c.Change)
		}
	}
	if tx.rows.ignoredBytes > maxIgnoredBytes {
		t.Ignored = nil
	}
	maps.Copy(t.WithoutOldRows, tx.rows.blind)
}

// AddInHand records which messages the service held at a commit that names only their order.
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

// IsQuiet reports whether there is no point in waiting for more writes of a service whose queues have
// been empty since the given time, after it got this many messages. The last call must come just
// before the service is stopped.
func (t *Tally) IsQuiet(drained time.Time, messages int64) bool {
	now := time.Now()
	quietTime := t.QuietTime()
	t.Busy = nil
	t.Quiet = time.Hour
	for name, at := range t.written {
		t.Quiet = min(t.Quiet, now.Sub(at))
		if now.Sub(at) < quietTime {
			t.Busy = append(t.Busy, name)
		}
	}
	// With auto-ack, the queues are empty at once. If no commit names a message, only their number shows that work remains.
	worksOffBuffer := t.lastNamed.IsZero() && int64(t.commits) < messages && t.Quiet < maxWorkPause
	hasWaitedEnough := now.Sub(t.lastNamed) >= quietTime+maxUnnamed && now.Sub(drained) >= maxUnnamed
	givesUp := !worksOffBuffer && hasWaitedEnough
	return len(t.Busy) == 0 || givesUp
}
