package rows

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
)

// table has the rows of one table in two states, split into fields. A difference is a group whose two sides have
// different numbers of items, or different values in the next field.
type table struct {
	name      string
	schema    Table
	rules     *Rules
	got, want *State

	items         []*item
	fields        []*field // in the order of comparisonRank
	byID          map[fieldID]*field
	lastGroup     int             // the highest item.group
	updated       map[string]bool // the columns that an update has changed
	emptied       bool            // want has deleted every row that it inserted, as from an outbox
	serialColumns map[string]bool // columns of new rows that are left out, since a sequence numbers them
}

// item is a row on one side of a comparison.
type item struct {
	*row
	isGot bool
	run   *Run // the run that its values come from
	// group is the same for the items that agree in all fields compared so far. label shows some of
	// those fields, to identify the row for the user.
	group    int
	label    []labelPart
	reported bool // its difference is reported, so further fields leave it out
}

// MaxFields limits the fields of one table: its columns, and the paths within its JSON documents.
const MaxFields = 10_000

// newTable lines up the rows of a table. It returns nil if they have more than MaxFields.
func newTable(name string, got, want *State, rules *Rules, variation *Variation) *table {
	t := &table{
		name: name, schema: want.run.Tables[name], rules: rules, got: got, want: want,
		byID: map[fieldID]*field{}, updated: map[string]bool{}, serialColumns: map[string]bool{},
	}
	if t.schema.Columns == nil { // want's catalog lacks the table
		t.schema = got.run.Tables[name]
	}
	inserted, remaining := want.countNew(name)
	t.emptied = inserted > 0 && remaining == 0
	t.addRows(got, want, variation)
	t.addRows(want, got, variation)
	if len(t.byID) > MaxFields {
		return nil
	}
	t.fields = slices.Collect(maps.Values(t.byID))
	for _, f := range t.fields {
		f.identifiesRow = t.identifiesRow(f)
		f.isEffect = t.isEffect(f.column)
		f.rank = t.comparisonRank(f)
	}
	slices.SortFunc(t.fields, func(a, b *field) int {
		return cmp.Or(a.rank-b.rank, strings.Compare(a.column, b.column), strings.Compare(a.path, b.path), int(a.part)-int(b.part))
	})
	return t
}

// countNew returns how many rows a state has inserted into a table, and how many of them remain.
func (s *State) countNew(table string) (inserted, remaining int) {
	for _, r := range s.tables[table] {
		if !r.isSeeded() {
			inserted++
		}
		if !r.isSeeded() && !r.isDeleted() {
			remaining++
		}
	}
	return inserted, remaining
}

// addRows adds the rows of one state. A seeded row that only this state has changed is also added to the
// other side, as it was before.
func (t *table) addRows(s, other *State, variation *Variation) {
	isGot := s == t.got
	changedByOther := map[string]int{} // a count, since rows without a key can share a seedID
	for _, r := range other.tables[t.name] {
		if r.isSeeded() {
			changedByOther[t.seedID(r)]++
		}
	}
	for _, r := range s.tables[t.name] {
		for _, c := range r.changes {
			for _, column := range c.Updated {
				t.updated[column] = true
			}
		}
		switch {
		case t.emptied && !r.isSeeded(): // want has no final rows to compare, so take each row as it was inserted
			t.addItem(&item{row: r, isGot: isGot}, r.changes[0].New, s, variation)
		case !r.isDeleted():
			t.addItem(&item{row: r, isGot: isGot}, r.after, s, variation)
		}
		if !r.isSeeded() {
			continue
		}
		id := t.seedID(r)
		if changedByOther[id] > 0 {
			changedByOther[id]--
			continue
		}
		untouched := &row{before: r.before, after: r.before}
		t.addItem(&item{row: untouched, isGot: !isGot}, r.before, s, variation)
	}
}

// seedID identifies a seeded row in both states: by its key, or else by all its values.
func (t *table) seedID(r *row) string {
	if len(t.schema.Keys) == 0 {
		return r.before.valuesKey()
	}
	isOutsideKey := func(v Value) bool { return !slices.Contains(t.schema.primaryKey(), v.Column) }
	return slices.DeleteFunc(slices.Clone(r.before), isOutsideKey).valuesKey()
}

// addItem splits the values of an item, which are from the state s.
func (t *table) addItem(it *item, values Row, s *State, variation *Variation) {
	it.run = s.run
	t.items = append(t.items, it)
	for _, value := range values {
		if t.rules.Ignores(t.name, value.Column) {
			continue
		}
		column := t.schema.Columns[value.Column]
		key := t.referredKey(value, s)
		if p := s.parentOf(key, value.Text); p != nil {
			t.addCell(fieldID{column: value.Column, part: parent}, it, false, []atom{{text: parentLabel(p, key, s)}})
			if s.run.Tables[key.table].Columns[key.column].Serial || variation.isGenerated(key) {
				continue // the key differs between runs, so only the row that it refers to is compared
			}
		}
		if column.Serial && !it.isSeeded() {
			t.serialColumns[value.Column] = true
			continue
		}
		for id, atoms := range splitValue(value.Column, column.Type, value.Text) {
			if id.part == content && it.isSeeded() && t.schema.isKey(id.column) {
				id.part = seededKey // kept apart from the keys of new rows, which may vary between runs
			}
			t.addCell(id, it, value.Names, atoms)
		}
	}
}

// referredKey returns the key that a value refers to, or the zero value. A UUID refers to the
// primary key that has the same value, even without a foreign key constraint.
func (t *table) referredKey(value Value, s *State) parentKey {
	column := t.schema.Columns[value.Column]
	const uuidLength = 36
	isUUIDWithoutConstraint := column.Parent == "" && len(value.Text) == uuidLength && uuidPattern.MatchString(value.Text)
	if !isUUIDWithoutConstraint {
		return parentKey{column.Parent, column.ParentColumn}
	}
	for _, key := range s.primaryKeys() {
		isOwnColumn := key == parentKey{t.name, value.Column}
		if !isOwnColumn && s.parentOf(key, value.Text) != nil {
			return key
		}
	}
	return parentKey{}
}

func (t *table) addCell(id fieldID, it *item, names bool, atoms []atom) {
	f := t.byID[id]
	if f == nil {
		f = &field{fieldID: id}
		t.byID[id] = f
	}
	f.cells = append(f.cells, cell{it, atoms})
	if names && id.path == "" {
		f.namesMessage = true
	}
}

// parentLabel identifies a new row without its generated key: by another key, by the values that name a
// message, or else by the message that inserted it.
func parentLabel(r *row, key parentKey, s *State) string {
	schema := s.run.Tables[key.table]
	first := r.changes[0]
	identifiesParent := func(v Value) bool { return v.Names }
	if i := slices.IndexFunc(schema.Keys, func(k []string) bool { return !slices.Contains(k, key.column) }); i >= 0 {
		identifiesParent = func(v Value) bool { return slices.Contains(schema.Keys[i], v.Column) }
	}
	var parts []string
	for _, v := range first.New {
		isForeignKey := schema.Columns[v.Column].Parent != "" // its value may be generated too
		if identifiesParent(v) && !isForeignKey {
			parts = append(parts, v.Column+"="+layoutText(v.Text))
		}
	}
	slices.Sort(parts)
	if len(parts) == 0 {
		parts = []string{"message " + strconv.FormatInt(first.Owner, 10)}
	}
	return key.table + "[" + strings.Join(parts, ", ") + "]"
}

// identifiesRow reports whether a field is part of a row's identity, so that rows which differ in
// it are different rows.
func (t *table) identifiesRow(f *field) bool {
	if t.updated[f.column] || f.part == times || f.part == layout {
		return false
	}
	isForeignKey := f.part == parent || t.schema.Columns[f.column].Parent != ""
	return f.namesMessage || isForeignKey || t.schema.isKey(f.column)
}

// isEffect reports whether the user has listed a column as an effect, by its own name or by that of its table. The
// column "" stands for the rows.
func (t *table) isEffect(column string) bool {
	if column == "" {
		return t.rules.HasEffectIn(t.name)
	}
	if t.rules.Lists(t.name, column) {
		return true
	}
	isTableListed := t.rules.Lists(t.name, "")
	return isTableListed && t.isImpliedEffect(column)
}

// isImpliedEffect reports whether listing the table makes a column an effect. It does if the reference run updates the
// column as a sum, such as a balance. If that run neither inserts nor deletes a row, the user can only mean updates, so
// other columns count too, such as a status. Adding one never counts: that may be a version or a number of attempts.
func (t *table) isImpliedEffect(column string) bool {
	isInsertedOrDeleted := func(r *row) bool { return !r.isSeeded() || r.isDeleted() }
	onlyUpdated := !slices.ContainsFunc(t.want.tables[t.name], isInsertedOrDeleted)
	mayBeSum := !IsBookkeeping(column) && t.schema.Columns[column].Parent == ""
	isCovered := func(c *Change) bool {
		if !slices.Contains(c.Updated, column) {
			return false
		}
		if onlyUpdated && c.amountAdded(column) != 1 {
			return true
		}
		return mayBeSum && c.addsToSum(column)
	}
	return slices.ContainsFunc(t.want.tables[t.name], func(r *row) bool { return slices.ContainsFunc(r.changes, isCovered) })
}

// amountAdded returns what an update has added to a column, or NaN if that is no number.
func (c *Change) amountAdded(column string) float64 {
	return parseNumber(c.New.textOrEmpty(column)) - parseNumber(c.Old.textOrEmpty(column))
}

// addsToSum reports whether an update has changed one number to another, and not by one.
func (c *Change) addsToSum(column string) bool {
	_, wasSet := c.Old.columnText(column)
	_, isSet := c.New.columnText(column)
	amount := math.Abs(c.amountAdded(column))
	isUpdate := wasSet && isSet
	return isUpdate && amount > 0 && amount != 1
}

// comparisonRank returns the place of a field in the order of comparison. If two fields each have
// the right values, but the values are paired wrongly, the later field is blamed. So effects come
// after the fields that describe their row, and possible serial numbers come after the effects.
func (t *table) comparisonRank(f *field) int {
	const (
		identityRank = iota
		descriptionRank
		effectRank
		serialRank
		layoutRank
	)
	isPlainContent := f.part == content && !f.isEffect && !f.namesMessage
	switch {
	case f.part == layout:
		return layoutRank
	case isPlainContent && t.maybeSerial(f):
		return serialRank
	case f.identifiesRow:
		return identityRank
	case f.isEffect:
		return effectRank
	default:
		return descriptionRank
	}
}

// maybeSerial reports whether a field has integers that are never updated, and that identify a row or never repeat.
func (t *table) maybeSerial(f *field) bool {
	if t.updated[f.column] || !f.allAtoms(isInteger) {
		return false
	}
	got, want := f.distinctTexts()
	neverRepeats := len(got)+len(want) == len(f.cells)
	return f.identifiesRow || neverRepeats
}

func isNumeric(a atom) bool { return a.isNumber }

func isInteger(a atom) bool { return a.isNumber && !strings.ContainsAny(a.text, ".eE") }
