package attribution

import (
	"maps"
	"slices"
	"strings"
	"time"

	"spillway/internal/postgres/decoding"
	"spillway/internal/validate/writes"
)

// write is what a transaction does to a table.
type write struct {
	table string
	op    decoding.Op
}

// share identifies the writes of one kind whose rows name the same message.
type share struct {
	writes.Kind
	owner int64
}

// Transaction collects the changes of one transaction.
type Transaction struct {
	names   *Names
	started time.Time
	tallied bool // amounts are needed

	writes map[write]bool
	// fresh are the messages whose names were written, and kept those whose rows were changed.
	fresh, kept map[int64]bool
	amounts     map[share]writes.Amount
	columns     map[writes.Kind]writes.Column
	blind       map[string]bool // tables that were updated without their old rows
	overflow    bool            // it wrote more than maxTables
}

// NewTransaction returns an empty transaction. tallied is set if it is for a Tally too.
func NewTransaction(names *Names, tallied bool) *Transaction {
	t := &Transaction{names: names, started: time.Now(), tallied: tallied}
	t.Reset()
	return t
}

// Reset empties the transaction.
func (t *Transaction) Reset() {
	t.writes, t.fresh, t.kept, t.overflow = map[write]bool{}, map[int64]bool{}, map[int64]bool{}, false
	if t.tallied {
		t.amounts, t.columns, t.blind = map[share]writes.Amount{}, map[writes.Kind]writes.Column{}, map[string]bool{}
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
	var fresh, kept mentions
	for i := range c.New {
		if to := &c.New[i]; c.Op == decoding.Insert || c.WholeOld && changed(valueIn(c.Old, i, to.Name), to) {
			t.names.find(to, &fresh)
		} else {
			t.names.find(to, &kept)
		}
	}
	for i := 0; i < len(c.Old) && c.Op == decoding.Delete; i++ {
		t.names.find(&c.Old[i], &kept)
	}
	named, into := fresh.best(), t.fresh
	if len(named) == 0 {
		named, into = kept.best(), t.kept
	}
	for _, seq := range named {
		into[seq] = true
	}
	if t.tallied {
		t.addAmounts(c, named)
	}
}

// valueIn returns the column of an old row, or nil if it was null. It is at index i or before.
func valueIn(row []decoding.Column, i int, name string) *decoding.Column {
	for i = min(i, len(row)-1); i >= 0; i-- {
		if row[i].Name == name {
			return &row[i]
		}
	}
	return nil
}

func changed(from, to *decoding.Column) bool {
	if from == nil {
		return !to.Null && !to.Unchanged
	}
	return !to.Unchanged && (to.Null || from.Value != to.Value)
}

// addAmounts adds the amounts of a row. The columns of an inserted or deleted row count too, so that an
// upsert adds the same whether or not it comes first.
func (t *Transaction) addAmounts(c *decoding.Change, named []int64) {
	owner, v := int64(writes.Unowned), valuer{t.names, t.started, len(named) > 0}
	if len(named) == 1 {
		owner = named[0]
	}
	add := func(k writes.Kind, a writes.Amount) { t.amounts[share{k, owner}] = t.amounts[share{k, owner}].Plus(a) }
	addColumn := func(of, from, to *decoding.Column) {
		if a := v.step(from, to); !a.Equals(writes.Amount{}) {
			k := writes.Kind{Table: c.Table, Column: of.Name}
			if _, known := t.columns[k]; !known {
				k.Column = strings.Clone(k.Column) // not to keep the whole row
			}
			t.columns[k] = writes.Column{Numeric: isNumber(of.Type), Updated: t.columns[k].Updated || c.Op == decoding.Update}
			add(k, a)
		}
	}
	switch {
	case c.Op == decoding.Update && !c.WholeOld:
		t.blind[c.Table] = true
		return
	case c.Op == decoding.Insert:
		add(writes.Kind{Table: c.Table}, writes.Amount{Whole: 1})
	case c.Op != decoding.Update:
		add(writes.Kind{Table: c.Table}, writes.Amount{Whole: -1})
	}
	for i := range c.New {
		if from, to := valueIn(c.Old, i, c.New[i].Name), &c.New[i]; changed(from, to) {
			addColumn(to, from, to)
		}
	}
	for i := 0; i < len(c.Old) && c.Op == decoding.Delete; i++ {
		addColumn(&c.Old[i], &c.Old[i], nil)
	}
}

// named returns the messages that the transaction is about. Names that it wrote take precedence.
func (t *Transaction) named() map[int64]bool {
	if len(t.fresh) > 0 {
		return t.fresh
	}
	return t.kept
}

// Messages returns the messages that the transaction is about.
func (t *Transaction) Messages() []int64 { return slices.Sorted(maps.Keys(t.named())) }

// Shape returns the tables that the transaction changed, with their operations, such as "inbox (insert),
// stock (update)". It is "" if there are none.
func (t *Transaction) Shape() string {
	var parts []string
	for _, table := range t.tables() {
		var ops []string
		for op := range decoding.Truncate + 1 {
			if t.writes[write{table, op}] {
				ops = append(ops, op.String())
			}
		}
		parts = append(parts, table+" ("+strings.Join(ops, ", ")+")")
	}
	return strings.Join(parts, ", ")
}

func (t *Transaction) tables() (names []string) {
	for w := range t.writes {
		names = append(names, w.table)
	}
	slices.Sort(names)
	return slices.Compact(names)
}
