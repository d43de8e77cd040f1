package values

import (
	"cmp"
	"maps"
	"slices"

	"spillway/internal/validate/rows"
)

// Run is what the messages of one run have stored and published.
type Run struct {
	Rows   rows.Run
	Events rows.Run // each route is a table, and each event a row with the column "body"
	Rules  rows.Rules
	// OrderOf has the order of each message. It is nil if each has its own.
	OrderOf []int64
	Unseen  []string // the tables and routes whose values are not all there
}

// AllRows is the entry of Run.Unseen for commits that were not read, or were too large to keep.
const AllRows = "all rows"

// withNames returns the run as if its tables had other names.
func (r *Run) withNames(successors map[string]string) *Run {
	renamed := *r
	renamed.Rows.Changes = slices.Clone(r.Rows.Changes)
	for i, c := range r.Rows.Changes {
		renamed.Rows.Changes[i].Table = cmp.Or(successors[c.Table], c.Table)
	}
	renamed.Rows.Tables = map[string]rows.Table{}
	for name, t := range r.Rows.Tables {
		t.Columns = maps.Clone(t.Columns)
		for key, column := range t.Columns {
			column.Parent = cmp.Or(successors[column.Parent], column.Parent)
			t.Columns[key] = column
		}
		renamed.Rows.Tables[cmp.Or(successors[name], name)] = t
	}
	return &renamed
}

func (r *Run) orderOf(message int64) int64 {
	if message >= 0 && message < int64(len(r.OrderOf)) {
		return r.OrderOf[message]
	}
	return message
}

// comparison is what one run lacks of another.
type comparison struct {
	got, want *Run

	losses                   []loss
	compared, added, omitted []string
	reordered                map[int64]bool // the messages before which the runs committed different ones
}

type loss struct {
	rows.Loss
	inEvents bool
}

// omittedOrders stands for the orders that only one run has applied. A gate judges those as outcomes.
const omittedOrders = "the orders that only one side applied"

func compare(got, want *Run) *comparison {
	c := &comparison{got: got, want: want, omitted: slices.Concat(got.Unseen, want.Unseen)}
	// A new foreign key or index must not change how the rows of one side are matched.
	stored := got.Rows
	stored.Tables = want.Rows.Tables
	c.compareTables(&stored, &want.Rows, false)
	c.compareTables(&got.Events, &want.Events, true)
	return c
}

func (c *comparison) compareTables(got, want *rows.Run, inEvents bool) {
	ours := progressOf(got)
	theirs := progressOf(want)
	leftOut := map[int64]bool{}
	for _, message := range ours.unlike(theirs) {
		leftOut[c.want.orderOf(message)] = true
		c.omitted = append(c.omitted, omittedOrders)
	}
	isKept := func(message int64) bool { return !leftOut[c.want.orderOf(message)] }
	if c.reordered == nil { // the events tell the order only if no commit does
		c.reordered = ours.reorderedFrom(theirs, isKept)
	}
	gotState := got.State().Only(isKept)
	wantState := want.State().Only(isKept)
	for table := range theirs.writers {
		if ours.writers[table] == nil { // that is an outcome too
			continue
		}
		hasUnowned := gotState.HasUnowned(table) || wantState.HasUnowned(table)
		isMixed := gotState.Mixed[table] || wantState.Mixed[table] || len(leftOut) > 0 && hasUnowned
		if isMixed || theirs.isOfTimer(table) || !c.compareTable(table, gotState, wantState, inEvents) {
			c.omitted = append(c.omitted, table)
		}
	}
}

// compareTable reports whether the table could be compared.
func (c *comparison) compareTable(table string, got, want *rows.State, inEvents bool) bool {
	if slices.Contains(c.got.Unseen, table) || slices.Contains(c.want.Unseen, table) || !slices.Contains(want.Tables(), table) {
		return false
	}
	found := rows.CompareBuilds(table, got, want, func(column, path string) bool {
		return c.got.Rules.IgnoresPath(table, column, path) || c.want.Rules.IgnoresPath(table, column, path)
	})
	if found == nil {
		return false
	}
	c.compared = append(c.compared, table)
	c.added = append(c.added, found.Added...)
	c.omitted = append(c.omitted, found.Omitted...)
	for _, l := range found.Losses {
		c.losses = append(c.losses, loss{l, inEvents})
	}
	return true
}

// isReordered reports whether the order of the commits may have decided a row with these writers. If they are
// unknown, any message may be one.
func (c *comparison) isReordered(writers []int64) bool {
	if len(writers) == 0 {
		return len(c.reordered) > 0
	}
	return slices.ContainsFunc(writers, func(message int64) bool { return c.reordered[message] })
}
