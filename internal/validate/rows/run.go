// Package rows compares what two runs of a service left in its tables.
//
// A [Run] has every changed row of a run, and its [State] is what those changes add up to.
// [Compare] splits the rows of two states into fields, and compares them as multisets. [Learn]
// finds the fields that differ even between two reference runs, such as generated keys.
//
// In a comparison, "got" is the state that is judged, and "want" that of the reference run. A
// seeded row is one that existed before the run. The owner of a change is the message that caused
// it; a change that belongs to no message, or to several, is unowned. A difference blames the
// messages whose effects are repeated or missing in it. Its doubt, if any, says how a sound service
// could have caused it. The rules are the effects and the bookkeeping that the user lists in service.writes.
//
// A comparison takes each table apart:
//   - An item is a row on one side, got or want.
//   - A field is one part of a column, or of a path in its JSON. The main parts are its content, the times in it,
//     its layout (the order of a list) and its parent (the row that a foreign key refers to).
//   - A cell is one field of one item. An atom is one value in a cell; the cell of a list has several.
//   - A group has the items of both sides that agree in all fields so far. Generated keys differ between runs, so
//     rows are matched by their values: all items start in one group, and each field in turn divides the groups.
//   - An item's label has the values that identify it for the user, as in accounts[id=1].
//
// Invariants: no value is reduced to a sum or a hash, and whatever is left out of a comparison is
// named in its result. Only Difference.Lines and Loss.Example have the values of rows.
//
// A new rule goes into split.go, field.go or variation.go. It needs a pattern or a type in
// internal/e2e/generated, and a row in docs/reference/effects.md#how-rows-are-compared.
package rows

import (
	"slices"
	"time"
)

// Run is what a service has changed in one run.
type Run struct {
	Changes []Change         // in the order of their commits
	Tables  map[string]Table // may lack a table that was dropped
	// Start and End enclose the set-up of the database and all commits.
	Start, End time.Time
}

// Change is one changed row. Old is nil for an insert, New for a delete, and both for a truncation.
type Change struct {
	Table    string
	Old, New Row
	Updated  []string // the columns that an update has changed
	Commit   int      // counts the commits of the run
	Owner    int64    // the message that it belongs to, or Unowned
	InBatch  bool     // its commit names several messages
	// Bookkeeping means that it changed only ignored columns, or only the time of a heartbeat.
	Bookkeeping bool
}

// Unowned is the owner of a change that belongs to no message, or to several.
const Unowned = -1

// Row has the columns of a row that are not null.
type Row []Value

// Value is a column of a row as text, in which the ids of messages are the same in every run.
type Value struct {
	Column, Text string
	Names        bool // it names a message
}

// textOrEmpty returns the text of a column, or "" if it is null.
func (r Row) textOrEmpty(column string) string {
	text, _ := r.columnText(column)
	return text
}

func (r Row) columnText(column string) (text string, found bool) {
	i := slices.IndexFunc(r, func(v Value) bool { return v.Column == column })
	if i < 0 {
		return "", false
	}
	return r[i].Text, true
}

func (c *Change) isTruncation() bool { return c.Old == nil && c.New == nil }

// writesColumn reports whether the change gave a column a new value. If column is "", it reports
// whether the change inserted or deleted the row.
func (c *Change) writesColumn(column string) bool {
	if c.Old != nil && c.New != nil {
		return slices.Contains(c.Updated, column)
	}
	_, inNew := c.New.columnText(column)
	_, inOld := c.Old.columnText(column)
	return column == "" || inNew || inOld
}

// Table is what the catalog says about a table.
type Table struct {
	Columns map[string]Column
	Keys    [][]string // the columns of each unique index, the primary key first
}

// Column is what the catalog says about a column.
type Column struct {
	Type   string // for a domain, its base type
	Serial bool   // a sequence provides its default
	// Parent and ParentColumn are what a foreign key of this column alone refers to.
	Parent, ParentColumn string
}

// primaryKey returns the columns of the primary key, or else those of another unique index, or nil.
func (t *Table) primaryKey() []string {
	if len(t.Keys) == 0 {
		return nil
	}
	return t.Keys[0]
}

func (t *Table) isKey(column string) bool {
	return slices.ContainsFunc(t.Keys, func(key []string) bool { return slices.Contains(key, column) })
}
