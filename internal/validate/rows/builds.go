package rows

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"
)

// This file compares the rows of two builds of a service. Unlike a drill, a new build may add rows, columns and
// paths. So the question is only which values of want it lacks.

// Loss is a column, a path or a set of rows that got does not have as want does.
type Loss struct {
	Field
	Rows    map[string][]int64 // the messages that wrote each such row, by a text that identifies it in every run
	Count   int                // of those rows
	Of      int                // the rows that want has in the table
	Example string             // shows the values of one row
}

// Field identifies what a Loss is about.
type Field struct {
	Name       string // as table.column/path
	IsWholeRow bool   // Name is the table
	IsGone     bool   // no row of got has it
	part       part
}

// TableChanges is the result of CompareBuilds.
type TableChanges struct {
	Losses         []Loss
	Added, Omitted []string
}

// CompareBuilds compares one table, without the columns and paths for which ignores is true. It returns nil if the
// table exceeds MaxFields.
func CompareBuilds(name string, got, want *State, ignores func(column, path string) bool) *TableChanges {
	t := newTable(name, got, want, &Rules{}, nil)
	if t == nil {
		return nil
	}
	c := &buildComparison{table: t, inGot: map[string]bool{}, inWant: map[string]bool{}}
	for column := range t.serialColumns {
		c.Omitted = append(c.Omitted, Name(name, column))
	}
	for _, f := range t.fields {
		gotTexts, wantTexts := f.distinctTexts()
		c.inGot[t.nameOf(f)] = c.inGot[t.nameOf(f)] || len(gotTexts) > 0
		c.inWant[t.nameOf(f)] = c.inWant[t.nameOf(f)] || len(wantTexts) > 0
	}
	c.compareFields(ignores)
	c.findMissingRows()
	return &c.TableChanges
}

type buildComparison struct {
	*table
	TableChanges
	inGot, inWant map[string]bool // whether a side has a value, by the name of a column or path
	deletedOf     map[int64]bool  // the messages that inserted a row which want has deleted
}

func (t *table) nameOf(f *field) string { return Name(t.name, f.column) + f.path }

// compareFields matches the rows by the fields that are equal. It then compares the others within the matched rows.
func (c *buildComparison) compareFields(ignores func(column, path string) bool) {
	serial := c.findSerialNumbers()
	var others []*field
	for _, f := range c.fields {
		_, isSerial := serial[f.fieldID]
		switch name := c.nameOf(f); {
		case !c.inWant[name]:
			c.Added = append(c.Added, name)
		case ignores(f.column, f.path), isSerial && c.isSurrogateKey(f):
			c.Omitted = append(c.Omitted, name)
		case f.part == content && c.refersToSurrogate(f): // the row that it refers to is compared instead
		case c.buildEquality(f).isExact() && c.findLoss(f, true).Count == 0:
			c.divideGroups(f, c.buildEquality(f))
		default:
			others = append(others, f)
		}
	}
	for _, f := range others {
		// A path that only some rows of want lack is new in those. A column that was null has changed.
		if loss := c.findLoss(f, f.path == "" && f.part == content); loss.Count > 0 && !c.isExplained(f) {
			c.Losses = append(c.Losses, loss)
		}
	}
}

func (c *buildComparison) isSurrogateKey(f *field) bool {
	return !f.namesMessage && len(c.schema.Keys) > 0 && slices.Equal(c.schema.Keys[0], []string{f.column})
}

func (c *buildComparison) refersToSurrogate(f *field) bool {
	parents := c.byID[fieldID{column: f.column, part: parent}]
	return parents != nil && len(parents.cells) == len(f.cells) && f.allAtoms(isInteger)
}

// isExplained reports whether a field differs only because of another: the layout of a list because of its items,
// and the parent of a row because of its key or its schema.
func (c *buildComparison) isExplained(f *field) bool {
	if f.part == parent {
		key := c.byID[fieldID{column: f.column}]
		return key != nil && !key.hasUUID() && !c.refersToSurrogate(key)
	}
	isWithin := func(name string) bool { return strings.HasPrefix(name+"/", c.nameOf(f)+"/") }
	isLost := slices.ContainsFunc(c.Losses, func(l Loss) bool { return isWithin(l.Name) })
	return f.part == layout && (isLost || slices.ContainsFunc(c.Added, isWithin) || slices.ContainsFunc(c.Omitted, isWithin))
}

// buildEquality allows for times and UUIDs without a run that shows them to vary.
func (t *table) buildEquality(f *field) equality {
	eq := t.usualEquality(f)
	if scale := t.epochScale(f); f.part == content && scale != 0 && !f.namesMessage && !maps.Equal(f.distinctTexts()) {
		return equality{unitsPerSecond: scale}
	}
	eq.masksUUIDs = f.hasUUID()
	return eq
}

// findLoss finds the rows of want whose value no row of got in their group has, beyond the rows that got lacks
// altogether. nullCounts means that the absence of a value is one too.
func (c *buildComparison) findLoss(f *field, nullCounts bool) Loss {
	loss := c.newLoss(Field{Name: c.nameOf(f), IsGone: !c.inGot[c.nameOf(f)], part: f.part})
	eq := c.buildEquality(f)
	atoms := map[*item][]atom{}
	for _, cell := range f.cells {
		atoms[cell.item] = cell.atoms
	}
	cellsOf := func(items []*item) (cells []cell) {
		for _, it := range items {
			if nullCounts || atoms[it] != nil {
				cells = append(cells, cell{it, atoms[it]})
			}
		}
		return cells
	}
	groups := c.itemsByGroup()
	for _, id := range slices.Sorted(maps.Keys(groups)) {
		got, want := sidesOf(groups[id])
		lost, spare := c.unmatchedCells(cellsOf(want), cellsOf(got), eq)
		for _, cell := range lost[min(len(lost), max(0, len(want)-len(got))):] {
			if loss.add(cell.item); loss.Count == 1 {
				now, was := mismatchTexts(&mismatch{got: spare[:min(1, len(spare))], want: lost[:1]})
				loss.Example = c.labelOf(cell.item) + "." + f.column + f.path + ": " + now + ", base " + was
			}
		}
	}
	return loss
}

// unmatchedCells returns the cells of each side that have no equal one on the other.
func (t *table) unmatchedCells(want, got []cell, eq equality) (lost, spare []cell) {
	type sortable struct {
		cell
		text  string
		value float64
	}
	compare := func(a, b sortable) int { return cmp.Or(strings.Compare(a.text, b.text), cmp.Compare(a.value, b.value)) }
	sorted := func(cells []cell) (all []sortable) {
		for _, c := range cells {
			s := sortable{cell: c, text: strconv.Itoa(len(c.atoms)) + " "}
			if eq.isExact() {
				s.text += t.canonicalText(c, eq)
			} else if len(c.atoms) > 0 {
				s.value = pointsOf([]cell{c}, eq)[0].value
			}
			all = append(all, s)
		}
		slices.SortStableFunc(all, compare)
		return all
	}
	others := sorted(got)
	for _, w := range sorted(want) {
		isEqual := func(g sortable) bool {
			return g.text == w.text && (eq.isExact() || t.sidesAgree(&mismatch{got: []cell{g.cell}, want: []cell{w.cell}}, eq))
		}
		for len(others) > 0 && compare(others[0], w) < 0 && !isEqual(others[0]) {
			spare = append(spare, others[0].cell)
			others = others[1:]
		}
		if len(others) > 0 && isEqual(others[0]) {
			others = others[1:]
		} else {
			lost = append(lost, w.cell)
		}
	}
	for _, g := range others {
		spare = append(spare, g.cell)
	}
	return lost, spare
}

// findMissingRows compares the number of rows in each group. It leaves out those of no message, as of a timer.
func (c *buildComparison) findMissingRows() {
	loss := c.newLoss(Field{Name: c.name, IsWholeRow: true})
	groups := c.itemsByGroup()
	for _, id := range slices.Sorted(maps.Keys(groups)) {
		got, want := sidesOf(groups[id])
		common := min(len(got), len(want))
		for _, it := range slices.Concat(want[common:], got[common:]) {
			switch {
			case !it.isSeeded() && len(it.writers()) == 0:
			case it.isGot && !c.wasDeleted(it):
				c.Added = append(c.Added, "more of "+c.name)
			default:
				loss.add(it)
				loss.Example = cmp.Or(loss.Example, c.labelOf(it)+": "+rowsText(len(got))+", base "+rowsText(len(want)))
			}
		}
	}
	if loss.Of = max(loss.Of, loss.Count); loss.Count > 0 {
		c.Losses = append(c.Losses, loss)
	}
}

// wasDeleted reports whether a row that only got has left is one that want has deleted.
func (c *buildComparison) wasDeleted(it *item) bool {
	if c.deletedOf == nil {
		c.deletedOf = map[int64]bool{}
		for _, r := range c.want.tables[c.name] {
			if r.after == nil && !c.emptied {
				c.deletedOf[r.changes[0].Owner] = true
			}
		}
	}
	return it.isSeeded() || c.deletedOf[it.changes[0].Owner]
}

func (c *buildComparison) newLoss(f Field) Loss {
	_, want := c.itemsBySide()
	return Loss{Field: f, Rows: map[string][]int64{}, Of: len(want)}
}

func (l *Loss) add(it *item) {
	writers := it.writers()
	id := strings.Join(it.label, ", ")
	if len(writers) > 0 {
		id = strconv.FormatInt(slices.Min(writers), 10)
	}
	l.Rows[id] = append(l.Rows[id], writers...)
	l.Count++
}

func (r *row) writers() (messages []int64) {
	for _, c := range r.changes {
		if c.Owner != Unowned {
			messages = append(messages, c.Owner)
		}
	}
	return messages
}
