package rows

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
)

// This file compares the rows of two builds of a service: want is the base, and got the new build. Unlike a drill, a
// new build may add rows, columns and paths, so the only question is which values of want it lacks.

// Loss is a column, a path or a set of rows of the base that the new build has changed or no longer writes.
type Loss struct {
	Field
	Rows         map[string][]int64 // the messages that wrote each such row, by the row's id; see add
	Count        int                // of those rows
	Of           int                // the rows that want has in the table
	Column       string
	IsEverywhere bool   // no row of got has the field
	Example      string // shows the values of one row
}

// Field identifies what a Loss is about.
type Field struct {
	Name       string // as table.column/path
	IsWholeRow bool   // Name is the table
	IsGone     bool   // the rows have no value there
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
	_, wanted := t.itemsBySide()
	c.wantRows = len(wanted)
	c.groups = t.itemsByGroup()
	c.compareFields(ignores)
	c.findMissingRows()
	return &c.TableChanges
}

type buildComparison struct {
	*table
	TableChanges
	inGot, inWant map[string]bool // whether a side has a value, by the name of a column or path
	groups        map[int][]*item // caches itemsByGroup
	wantRows      int
	deletedOf     map[int64]bool // the messages that inserted a row which want has deleted
}

func (t *table) nameOf(f *field) string { return Name(t.name, f.column) + f.path }

// compareFields matches the rows by the fields that are equal. It then compares the others within the matched rows.
func (c *buildComparison) compareFields(ignores func(column, path string) bool) {
	serial := c.findSerialNumbers()
	var others []*field
	for _, f := range c.fields {
		_, isSerial := serial[f.fieldID]
		c.pruneLayout(f) // layouts come last, so the added and omitted paths are known by then
		switch name := c.nameOf(f); {
		case !c.inWant[name]:
			c.Added = append(c.Added, name)
		case ignores(f.column, f.path), isSerial && c.isSurrogateKey(f):
			c.Omitted = append(c.Omitted, name)
		case f.part == content && c.refersToSurrogate(f): // the row that it refers to is compared instead
		case c.buildEquality(f).isExact() && c.findLoss(f, compareNulls).Count == 0:
			c.divideBy(f)
		default:
			others = append(others, f)
		}
	}
	for _, f := range others {
		c.addLosses(f)
	}
}

// divideBy divides the groups by a field, unless each row that has the field is already paired and has a label.
func (c *buildComparison) divideBy(f *field) {
	const pair = 2 // a row of each side
	needsDividing := func(x cell) bool { return len(c.groups[x.group]) > pair || len(x.label) == 0 }
	if slices.ContainsFunc(f.cells, needsDividing) {
		c.divideGroups(f, c.buildEquality(f))
		c.groups = c.itemsByGroup()
	}
}

// addLosses records the rows in which a field has changed. Rows that no longer have the field at all get a Loss of
// their own, since that counts even for a field whose values vary between runs.
func (c *buildComparison) addLosses(f *field) {
	// A new build may add a JSON path to a row. But if it fills a column that was null, it has changed that column.
	nulls := skipNulls
	if isWholeColumn := f.path == "" && f.part == content; isWholeColumn {
		nulls = compareNulls
	}
	changed := c.findLoss(f, nulls)
	if changed.Count == 0 || c.isExplained(f) {
		return
	}
	if gone := c.findLoss(f.withBlankValues(), skipNulls); gone.Count > 0 && f.part != layout {
		gone.IsGone = true
		gone.Example = changed.Example
		c.Losses = append(c.Losses, gone)
	}
	c.Losses = append(c.Losses, changed)
}

// withBlankValues returns a copy of the field whose cells are all equal, so that only a missing cell is a difference.
func (f *field) withBlankValues() *field {
	blank := &field{fieldID: f.fieldID}
	for _, x := range f.cells {
		blank.cells = append(blank.cells, cell{x.item, []atom{{}}})
	}
	return blank
}

// isSurrogateKey reports whether a field is the whole primary key, and is no message id or business key.
func (c *buildComparison) isSurrogateKey(f *field) bool {
	return !f.namesMessage && slices.Equal(c.schema.primaryKey(), []string{f.column})
}

// refersToSurrogate reports whether a field is an integer foreign key that always refers to a row of its own run.
func (c *buildComparison) refersToSurrogate(f *field) bool {
	parents := c.byID[fieldID{column: f.column, part: parent}]
	return parents != nil && len(parents.cells) == len(f.cells) && f.allAtoms(isInteger)
}

// isExplained reports whether the difference in a field only follows from that in another field.
func (c *buildComparison) isExplained(f *field) bool {
	isWithin := func(name string) bool { return strings.HasPrefix(name+"/", c.nameOf(f)+"/") }
	switch f.part {
	case parent: // the foreign key itself shows the change, unless its values are generated
		key := c.byID[fieldID{column: f.column, part: content}]
		return key != nil && !key.hasUUID() && !c.refersToSurrogate(key)
	case layout: // a value in the list has changed
		return slices.ContainsFunc(c.Losses, func(l Loss) bool { return isWithin(l.Name) })
	default: // the new build has added members to an empty object
		return f.allAtoms(func(a atom) bool { return a.text == "{}" }) && slices.ContainsFunc(c.Added, isWithin)
	}
}

// nullRule says how findLoss treats a row that lacks the field.
type nullRule uint8

const (
	skipNulls    nullRule = iota
	compareNulls          // null is a value like any other
)

// findLoss finds the rows of want whose value of a field no row of got in their group has. If a group has a, b and c
// in want, but a and x in got, two values are unmatched. One is due to the missing row, so only the other counts.
func (c *buildComparison) findLoss(f *field, nulls nullRule) Loss {
	loss := c.newLoss(Field{Name: c.nameOf(f), part: f.part})
	loss.Column = f.column
	loss.IsEverywhere = !c.inGot[loss.Name]
	eq := c.buildEquality(f)
	atoms := map[*item][]atom{}
	groups := map[int]bool{}
	for _, cell := range f.cells {
		atoms[cell.item] = cell.atoms
		groups[cell.group] = true
	}
	cellsOf := func(items []*item) (cells []cell) {
		for _, it := range items {
			if nulls == compareNulls || atoms[it] != nil {
				cells = append(cells, cell{it, atoms[it]})
			}
		}
		return cells
	}
	for _, id := range slices.Sorted(maps.Keys(groups)) {
		got, want := sidesOf(c.groups[id])
		lost, spare := c.unmatchedCells(cellsOf(want), cellsOf(got), eq)
		missingRows := max(0, len(want)-len(got)) // findMissingRows reports these
		for _, cell := range lost[min(len(lost), missingRows):] {
			loss.add(cell.item)
			if loss.Count == 1 {
				now, was := mismatchTexts(&mismatch{got: spare[:min(1, len(spare))], want: lost[:1]})
				loss.Example = c.labelOf(cell.item) + "." + f.column + f.path + ": " + now + ", base " + was
			}
		}
	}
	return loss
}

// findMissingRows compares the number of rows in each group. A row that only want has is a loss. One that only got has
// is an addition, unless want has deleted it: the new build has then lost the deletion.
func (c *buildComparison) findMissingRows() {
	loss := c.newLoss(Field{Name: c.name, IsWholeRow: true})
	groups := c.itemsByGroup()
	for _, id := range slices.Sorted(maps.Keys(groups)) {
		got, want := sidesOf(groups[id])
		common := min(len(got), len(want))
		for _, it := range slices.Concat(want[common:], got[common:]) {
			switch {
			case !it.isSeeded() && len(it.writers()) == 0: // skip a row of no message, such as a timer's
			case it.isGot && !c.wasDeleted(it):
				c.Added = append(c.Added, "more of "+c.name)
			default:
				loss.add(it)
				loss.Example = cmp.Or(loss.Example, c.labelOf(it)+": "+rowsText(len(got))+", base "+rowsText(len(want)))
			}
		}
	}
	// If want has emptied the table, as an outbox, a new row that got leaves there is a Loss too.
	for _, it := range c.items {
		isLeftByGot := it.isGot && !it.isSeeded() && !it.isDeleted()
		if c.emptied && isLeftByGot && len(it.writers()) > 0 {
			loss.add(it)
			loss.Example = cmp.Or(loss.Example, c.labelOf(it)+": left, base deleted")
		}
	}
	loss.Of = max(loss.Of, loss.Count) // Count may include rows that only got has
	if loss.Count > 0 {
		c.Losses = append(c.Losses, loss)
	}
}

// wasDeleted reports whether want has deleted a row that only got has. That holds for a seeded row, since both runs
// began with it. A new row is recognised by the message that inserted it.
func (c *buildComparison) wasDeleted(it *item) bool {
	if c.deletedOf == nil {
		c.deletedOf = map[int64]bool{}
		for _, r := range c.want.tables[c.name] {
			if r.isDeleted() && !c.emptied { // findMissingRows treats an emptied table separately
				c.deletedOf[r.changes[0].Owner] = true
			}
		}
	}
	return it.isSeeded() || c.deletedOf[it.changes[0].Owner]
}

func (c *buildComparison) newLoss(f Field) Loss {
	return Loss{Field: f, Rows: map[string][]int64{}, Of: c.wantRows}
}

// add counts a row under an id that is the same in every run: the lowest message that wrote it, or else its label.
func (l *Loss) add(it *item) {
	writers := it.writers()
	id := fmt.Sprint(it.label)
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
