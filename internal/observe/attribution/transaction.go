package attribution

import (
	"iter"
	"maps"
	"slices"
	"strings"

	"spillway/internal/envelope"
	"spillway/internal/postgres/decoding"
	"spillway/internal/validate/writes"
)

// write is what a transaction does to a table.
type write struct {
	table string
	op    decoding.Op
}

// newRow is the key by which inserted rows are counted: their table, and the message that they name.
type newRow struct {
	table string
	seq   int64 // the highest if a row names several; envelope.NoSeq if it names none
}

// Transaction collects the changes of one transaction, and finds the messages that it is about. Those are the
// first of these that is not empty:
//  1. fresh: the messages whose ids or keys it wrote, as by inserting an id into an inbox.
//  2. existing: the messages that its changed rows already named, as when it updates the status of such a row.
//  3. ofOrders: the first message of each customer order that its rows name.
type Transaction struct {
	names *Names

	writes          map[write]bool
	fresh, existing map[int64]bool
	ofOrders        []int64
	inHand          map[int64]bool // overrides those three; nil unless AttributeTo was called
	rows            *keptRows      // nil unless it is for a Tally
	inserts         map[newRow]int
	overflow        bool // it wrote more than writes.MaxTables
}

// NewTransaction returns an empty transaction.
func NewTransaction(names *Names) *Transaction {
	t := &Transaction{names: names, inserts: map[newRow]int{}}
	t.Reset()
	return t
}

// Reset empties the transaction.
func (t *Transaction) Reset() {
	t.writes = map[write]bool{}
	t.fresh = map[int64]bool{}
	t.existing = map[int64]bool{}
	t.overflow = false
	t.ofOrders = nil
	t.inHand = nil
	clear(t.inserts)
	if t.rows != nil {
		t.rows.reset()
	}
}

// Add adds a change.
func (t *Transaction) Add(c *decoding.Change) {
	w := write{c.Table, c.Op}
	if !t.writes[w] && len(t.writes) >= writes.MaxTables {
		t.overflow = true
		return
	}
	t.writes[w] = true
	fresh, existing := t.mentionsIn(c)
	t.ofOrders = append(t.ofOrders, fresh.byOrder...)
	t.ofOrders = append(t.ofOrders, existing.byOrder...)
	named := fresh.best()
	if len(named) > 0 {
		addAll(t.fresh, named)
	} else {
		named = existing.best()
		addAll(t.existing, named)
	}
	if t.rows != nil {
		t.rows.add(c, named)
	}
	if c.Op == decoding.Insert {
		row := newRow{c.Table, envelope.NoSeq}
		if len(named) > 0 {
			row.seq = slices.Max(named)
		}
		t.inserts[row]++
	}
}

func addAll(set map[int64]bool, seqs []int64) {
	for _, seq := range seqs {
		set[seq] = true
	}
}

// mentionsIn returns the messages whose ids or keys a change wrote, and those that its row already named.
func (t *Transaction) mentionsIn(c *decoding.Change) (fresh, existing mentions) {
	for i := range c.New {
		to := &c.New[i]
		switch from := valueIn(c.Old, i, to.Name); {
		case c.Op == decoding.Insert:
			t.names.find(to, &fresh)
		case c.WholeOld && changed(from, to):
			t.findAdded(from, to, &fresh, &existing)
		default: // the value is the same, or PostgreSQL did not send the whole old row to compare it with
			t.names.find(to, &existing)
		}
	}
	if c.Op == decoding.Delete {
		for i := range c.Old {
			t.names.find(&c.Old[i], &existing)
		}
	}
	return fresh, existing
}

// Inserts returns the number of rows inserted for one of the transaction's messages, by table. If it is the only
// message, the rows that name none count for it too. In a batch, it gets an equal share of those, at least one, in
// each table where no row names it: 6 such rows in a batch of 3 count as 2.
func (t *Transaction) Inserts(seq int64) map[string]int {
	rows := map[string]int{}
	for w := range t.writes {
		n := t.inserts[newRow{w.table, seq}]
		unnamed := t.inserts[newRow{w.table, envelope.NoSeq}]
		if len(t.named()) == 1 {
			n += unnamed
		} else if n == 0 && unnamed > 0 {
			n = max(1, unnamed/len(t.named()))
		}
		if n > 0 {
			rows[intern(w.table)] = n
		}
	}
	return rows
}

// Writers yields each table that the transaction changed with each message that it is about. The exception is a
// table with a row per message: if a batch of messages 1 to 3 only inserts rows for 1 and 2, then 3 has not written it.
func (t *Transaction) Writers() iter.Seq2[string, int64] {
	return func(yield func(string, int64) bool) {
		owners := map[string]int{} // by table, the number of different messages that have a new row
		for row := range t.inserts {
			owners[row.table]++
		}
		for _, table := range t.Tables() {
			onlyInserts := !t.writes[write{table, decoding.Update}] && !t.writes[write{table, decoding.Delete}]
			allRowsNamed := t.inserts[newRow{table, envelope.NoSeq}] == 0
			rowPerMessage := onlyInserts && allRowsNamed && owners[table] > 1
			for seq := range t.named() {
				wrote := !rowPerMessage || t.inserts[newRow{table, seq}] > 0
				if wrote && !yield(intern(table), seq) {
					return
				}
			}
		}
	}
}

// findAdded divides the names in an updated value. New names go to fresh. Names that the old value had too, as when
// an id is appended to a list, go to existing. from may be nil.
func (t *Transaction) findAdded(from, to *decoding.Column, fresh, existing *mentions) {
	var before, now mentions
	t.names.find(to, &now)
	if from != nil && len(now.best()) > 0 {
		t.names.find(from, &before)
	}
	fresh.byOrder = append(fresh.byOrder, now.byOrder...)
	old := before.best()
	for _, seq := range now.best() {
		into := fresh
		if _, had := slices.BinarySearch(old, seq); had {
			into = existing
		}
		if len(now.byID) > 0 { // best returns the matches by id if there are any, and otherwise those by key
			into.byID = append(into.byID, seq)
		} else {
			into.byKey = append(into.byKey, seq)
		}
	}
}

// valueIn returns a column of an old row, or nil if it was null. i is the column's index in the new row. An old row
// omits its null columns, so the search goes backwards from there.
func valueIn(row []decoding.Column, i int, name string) *decoding.Column {
	for i = min(i, len(row)-1); i >= 0; i-- {
		if row[i].Name == name {
			return &row[i]
		}
	}
	return nil
}

// changed reports whether an update has altered a column. from is nil if the old value was null.
func changed(from, to *decoding.Column) bool {
	switch {
	case to.Unchanged: // PostgreSQL has left out a value that stayed the same
		return false
	case from == nil:
		return !to.Null
	default:
		return to.Null || from.Value != to.Value
	}
}

// NamesOnlyOrders reports whether the rows name orders, but no message. Messages then returns each order's first.
func (t *Transaction) NamesOnlyOrders() bool {
	return len(t.fresh)+len(t.existing) == 0 && len(t.ofOrders) > 0
}

// AttributeTo assigns a transaction that names only an order to the message that the service had in hand. That
// depends on timing, which must not affect the comparison of runs, so a Tally disregards it.
func (t *Transaction) AttributeTo(seq int64) { t.inHand = map[int64]bool{seq: true} }

// named returns the messages that the transaction is about.
func (t *Transaction) named() map[int64]bool {
	if t.inHand != nil {
		return t.inHand
	}
	return t.namedByRows()
}

// namedByRows is like named, but disregards AttributeTo.
func (t *Transaction) namedByRows() map[int64]bool {
	if len(t.fresh) > 0 {
		return t.fresh
	}
	if !t.NamesOnlyOrders() {
		return t.existing // may be empty
	}
	first := map[int64]bool{}
	addAll(first, t.ofOrders)
	return first
}

// Messages returns the messages that the transaction is about.
func (t *Transaction) Messages() []int64 { return slices.Sorted(maps.Keys(t.named())) }

// Shape returns the tables that the transaction changed, with their operations, such as "inbox (insert),
// stock (update)". It is "" if there are none.
func (t *Transaction) Shape() string {
	var parts []string
	for _, table := range t.Tables() {
		var ops []string
		for op := range decoding.Truncate + 1 { // all operations; Truncate is the last
			if t.writes[write{table, op}] {
				ops = append(ops, op.String())
			}
		}
		parts = append(parts, table+" ("+strings.Join(ops, ", ")+")")
	}
	return strings.Join(parts, ", ")
}

// Tables returns the tables that the transaction changed.
func (t *Transaction) Tables() (names []string) {
	for w := range t.writes {
		names = append(names, w.table)
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// TablesWith returns the tables that the transaction has changed by one of some operations.
func (t *Transaction) TablesWith(ops ...decoding.Op) (tables []string) {
	for w := range t.writes {
		if slices.Contains(ops, w.op) {
			tables = append(tables, intern(w.table))
		}
	}
	return tables
}
