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
	Events rows.Run // each route is a table, and each event a row with its body and its properties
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

// withNames returns a copy of the run with its tables renamed. successors has the new name for each old one.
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
	entangled                []string       // the tables that compareRest could not compare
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
// It notes the new columns in c.added.
func (c *comparison) inSchemaOfWant() *rows.Run {
	run := c.got.Rows
	run.Tables = c.want.Rows.Tables
	run.Changes = slices.Clone(run.Changes)
	added := map[string]bool{}
	for i := range run.Changes {
		change := &run.Changes[i]
		columns := run.Tables[change.Table].Columns
		if columns == nil { // want's catalog lacks the whole table
			continue
		}
		noteIfNew := func(v rows.Value) bool {
			_, known := columns[v.Column]
			if !known {
				added[rows.Name(change.Table, v.Column)] = true
			}
			return !known
		}
		change.Old = slices.DeleteFunc(slices.Clone(change.Old), noteIfNew)
		change.New = slices.DeleteFunc(slices.Clone(change.New), noteIfNew)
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

// compareTables compares each table that want has written, or each route if inEvents is set. It leaves out the customer
// order of a message that only one run has finished, or that wrote the table only in want.
func (c *comparison) compareTables(got, want *rows.Run, inEvents bool) {
	gotProgress := progressOf(got)
	wantProgress := progressOf(want)
	incomparable := gotProgress.incomparable(wantProgress)
	// The rows are compared first, so the events set this only if the commits did not show the order of the messages.
	if c.reordered == nil {
		c.reordered = gotProgress.reorderedFrom(wantProgress, c.omitOrdersOf(incomparable))
	}
	gotState := got.State()
	wantState := want.State()
	for table := range wantProgress.writers {
		leftOut := slices.Concat(incomparable, gotProgress.lostWriters(wantProgress, table))
		switch {
		case c.isExempt(table), wantProgress.isOfTimer(table): // a timer's updates do not follow from the messages
			c.omitted = append(c.omitted, table)
		case gotProgress.writers[table] == nil:
			c.noteUnwritten(table, wantProgress, inEvents)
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
func (c *comparison) noteUnwritten(table string, want *progress, inEvents bool) {
	_, exists := c.got.Rows.Tables[table]
	isDroppedTable := !exists && !inEvents
	if want.namesNone(table) && !isDroppedTable {
		anyRow := map[string][]int64{"": nil} // one entry without writers stands for all rows, in every pair
		all := rows.Loss{Field: rows.Field{Name: table, IsWholeRow: true}, Rows: anyRow, IsEverywhere: true}
		all.Count = want.changes[table]
		all.Of = all.Count
		c.losses = append(c.losses, loss{all, table, inEvents})
	}
}

// compareRest compares a table from which some orders were left out. The table is entangled instead if it may still
// have writes of those orders, or if want has no other row in it.
func (c *comparison) compareRest(table string, got, want *rows.State, inEvents bool) {
	mayHaveLeftOutWrites := func(s *rows.State) bool { return s.Mixed[table] || s.HasUnowned(table) }
	if mayHaveLeftOutWrites(got) || mayHaveLeftOutWrites(want) || !slices.Contains(want.Tables(), table) {
		c.entangled = append(c.entangled, table)
		return
	}
	c.compareTable(table, got, want, inEvents)
}

func (c *comparison) compareTable(table string, got, want *rows.State, inEvents bool) {
	found := rows.CompareBuilds(table, got, want, func(column, path string) bool {
		return c.got.Rules.IgnoresPath(table, column, path) || c.want.Rules.IgnoresPath(table, column, path)
	})
	if found == nil { // the table exceeds rows.MaxFields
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

// isEffect reports whether either side lists a loss, or its table, as an effect.
func (c *comparison) isEffect(l *loss) bool {
	lists := func(r *rows.Rules) bool {
		isEffectRow := l.IsWholeRow && r.HasEffectIn(l.table)
		return r.Lists(l.table, "") || r.Lists(l.table, l.Column) || isEffectRow
	}
	return lists(&c.got.Rules) || lists(&c.want.Rules)
}

// isSum reports whether each message adds the same to a column in both runs, whatever it finds there.
func (c *comparison) isSum(l *loss) bool {
	hasRuns := c.got != nil // until the base has run twice with a seed, the comparison of its runs is empty
	return hasRuns && c.got.Rows.AddsAmounts(&c.want.Rows, l.table, l.Column)
}

// isReordered reports whether the order of the commits may have decided a row with these writers. If they are
// unknown, any message may be one.
func (c *comparison) isReordered(writers []int64) bool {
	if len(writers) == 0 {
		return len(c.reordered) > 0
	}
	return slices.ContainsFunc(writers, func(message int64) bool { return c.reordered[message] })
}
