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
	// OrderOf has the customer order of each message. It is nil if each message has an order of its own.
	OrderOf []int64
	Unseen  []string // the tables and routes whose values are not all there
}

// The entries of Run.Unseen for commits that were not read or were too large, and for a run without the wire observer.
const (
	AllRows   = "all rows"
	AllEvents = "all events"
)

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

// comparison has the values of one run (want) that another run (got) has changed or lacks.
type comparison struct {
	got, want *Run

	losses                   []loss
	compared, added, omitted []string
	entangled                []string       // see Findings.Entangled
	reordered                map[int64]bool // the messages whose place in the commit order differs; see reorderedFrom
}

type loss struct {
	rows.Loss
	table    string
	inEvents bool
}

// omittedOrders stands for the orders that only one run has applied. A gate judges those as outcomes.
const omittedOrders = "the orders that only one side applied"

func compare(got, want *Run) *comparison {
	c := &comparison{got: got, want: want, omitted: slices.Concat(got.Unseen, want.Unseen)}
	if !slices.Contains(c.omitted, AllRows) {
		c.compareTables(c.inSchemaOfWant(), &want.Rows, false)
	}
	if !slices.Contains(c.omitted, AllEvents) {
		c.compareTables(&got.Events, &want.Events, true)
	}
	return c
}

// inSchemaOfWant returns the rows of got without its new columns and keys, which must not change how rows are matched.
func (c *comparison) inSchemaOfWant() *rows.Run {
	run := c.got.Rows
	run.Tables = c.want.Rows.Tables
	run.Changes = slices.Clone(run.Changes)
	added := map[string]bool{}
	for i := range run.Changes {
		change := &run.Changes[i]
		columns := run.Tables[change.Table].Columns
		isNew := func(v rows.Value) bool {
			if _, known := columns[v.Column]; known || columns == nil {
				return false
			}
			added[rows.Name(change.Table, v.Column)] = true
			return true
		}
		change.Old = slices.DeleteFunc(slices.Clone(change.Old), isNew)
		change.New = slices.DeleteFunc(slices.Clone(change.New), isNew)
	}
	c.added = slices.AppendSeq(c.added, maps.Keys(added))
	return &run
}

// omitOrdersOf returns a filter that drops every message of these messages' orders, and notes that in c.omitted.
func (c *comparison) omitOrdersOf(messages []int64) (isKept func(message int64) bool) {
	leftOut := map[int64]bool{}
	for _, message := range messages {
		leftOut[c.want.orderOf(message)] = true
	}
	if len(leftOut) > 0 {
		c.omitted = append(c.omitted, omittedOrders)
	}
	return func(message int64) bool { return !leftOut[c.want.orderOf(message)] }
}

func (c *comparison) compareTables(got, want *rows.Run, inEvents bool) {
	ours := progressOf(got)
	theirs := progressOf(want)
	incomparable := ours.incomparable(theirs)
	if c.reordered == nil { // the events tell the order only if no commit does
		c.reordered = ours.reorderedFrom(theirs, c.omitOrdersOf(incomparable))
	}
	gotState := got.State()
	wantState := want.State()
	for table := range theirs.writers {
		leftOut := slices.Concat(incomparable, ours.lostWriters(theirs, table))
		switch {
		case c.isExempt(table), theirs.isOfTimer(table):
			c.omitted = append(c.omitted, table)
		case ours.writers[table] == nil:
			c.noteUnwritten(table, theirs, inEvents)
		case len(leftOut) == 0:
			c.compareTable(table, gotState, wantState, inEvents)
		default:
			isKept := c.omitOrdersOf(leftOut)
			c.compareRest(table, gotState.Only(isKept), wantState.Only(isKept), inEvents)
		}
	}
}

func (c *comparison) isExempt(table string) bool {
	return slices.Contains(c.got.Unseen, table) || slices.Contains(c.want.Unseen, table) || c.got.Rules.IgnoresTable(table)
}

// noteUnwritten records the loss of a whole table or route that only want has written, unless got has dropped the
// table. If the writes name their messages, it records nothing, since a gate then judges them as outcomes.
func (c *comparison) noteUnwritten(table string, theirs *progress, inEvents bool) {
	_, exists := c.got.Rows.Tables[table]
	isDroppedTable := !exists && !inEvents
	if theirs.namesNone(table) && !isDroppedTable {
		all := rows.Loss{Field: rows.Field{Name: table, IsWholeRow: true}, Rows: map[string][]int64{"": nil}, IsEverywhere: true}
		all.Count = theirs.changes[table]
		all.Of = all.Count
		c.losses = append(c.losses, loss{all, table, inEvents})
	}
}

// compareRest compares a table without some orders, if their writes can be told from the others.
func (c *comparison) compareRest(table string, got, want *rows.State, inEvents bool) {
	if got.Mixed[table] || want.Mixed[table] || got.HasUnowned(table) || want.HasUnowned(table) || !slices.Contains(want.Tables(), table) {
		c.entangled = append(c.entangled, table)
		return
	}
	c.compareTable(table, got, want, inEvents)
}

func (c *comparison) compareTable(table string, got, want *rows.State, inEvents bool) {
	found := rows.CompareBuilds(table, got, want, func(column, path string) bool {
		return c.got.Rules.IgnoresPath(table, column, path) || c.want.Rules.IgnoresPath(table, column, path)
	})
	if found == nil {
		c.omitted = append(c.omitted, table)
		return
	}
	c.compared = append(c.compared, table)
	c.added = append(c.added, found.Added...)
	c.omitted = append(c.omitted, found.Omitted...)
	for _, l := range found.Losses {
		c.losses = append(c.losses, loss{l, table, inEvents})
	}
}

// isSum reports whether each message adds the same to a column in both runs, whatever it finds there.
func (c *comparison) isSum(l *loss) bool {
	return c.got != nil && c.got.Rows.AddsAmounts(&c.want.Rows, l.table, l.Column)
}

// isReordered reports whether the order of the commits may have decided a row with these writers. If they are
// unknown, any message may be one.
func (c *comparison) isReordered(writers []int64) bool {
	if len(writers) == 0 {
		return len(c.reordered) > 0
	}
	return slices.ContainsFunc(writers, func(message int64) bool { return c.reordered[message] })
}
