package rows

import (
	"cmp"
	"maps"
	"slices"
	"time"
)

// Comparison is the result of Compare.
type Comparison struct {
	Differences []Difference
	// Omitted names what was not compared, such as "orders.id".
	Omitted []string
	// Tolerance is how far times could be apart and count as equal; 0 if no time needed it.
	Tolerance time.Duration
	// TooWide has the tables that exceed MaxFields, and were not compared.
	TooWide []string
}

// Difference is a column, or the rows of a table, in which a drill differs from a reference run.
type Difference struct {
	Table, Column string // Column is "" for the rows
	IsEffect      bool   // the rules list it
	InPlace       bool   // the service updates that column
	IsLayout      bool   // only the order of the items in a list differs
	IsCounter     bool   // it is updated, and has only numbers
	Stability     Stability
	Cause         Cause
	Doubt         string // how a sound service could have caused it, or ""
	Blame
	// Lines show the first rows, such as "accounts[id=1].balance: 99880, reference 99893".
	Lines []string
}

// Cause is what further runs have shown about a difference. Compare leaves it 0.
type Cause uint8

// The causes.
const (
	LostUpdate  Cause = iota + 1 // handlers read a row, and then overwrite each other's change
	SkippedLate                  // it is what remains if the late events are left out
	AppliedLate                  // late events did something else than in the published order
)

// IsLate reports whether the difference is one from the published order.
func (c Cause) IsLate() bool { return c == SkippedLate || c == AppliedLate }

// Overlaps reports whether another difference is about the same column, or about the rows that have it.
func (d *Difference) Overlaps(other Difference) bool {
	return other.Table == d.Table && (other.Column == d.Column || other.Column == "")
}

// Name returns the table or column as the rules list it.
func (d *Difference) Name() string { return Name(d.Table, d.Column) }

// Compare compares the state of a drill with that of a reference run. v may be nil.
func Compare(got, want *State, rules *Rules, v *Variation) (c Comparison) {
	for _, name := range tablesOf(got, want) {
		t := newTable(name, got, want, rules, v)
		if t == nil {
			c.TooWide = append(c.TooWide, name)
			continue
		}
		found := t.compare(v, &c)
		if len(found) == 0 {
			found = append(t.cancellations(v), t.rewrites(v)...)
		}
		if len(found) > 0 {
			t.qualify(found, v)
		}
		c.Differences = append(c.Differences, found...)
	}
	slices.Sort(c.Omitted)
	c.Omitted = slices.Compact(c.Omitted)
	return c
}

// compare matches the rows by the fields that identify them, and then compares the others. It notes in c
// what it leaves out.
func (t *table) compare(v *Variation, c *Comparison) (found []Difference) {
	t.noteLimits(v, c)
	var exact, inexact []*field
	identity := Stable
	for _, f := range t.fields {
		switch b, e := v.of(t.name, f.fieldID), t.equalityOf(f, v); {
		case b.Stability == noise || t.isRedundant(f, v):
		case !e.isExact() || b.Stability != Stable && !f.identifies:
			inexact = append(inexact, f)
		case f.identifies:
			t.divide(f, e)
			identity = max(identity, b.Stability)
		default:
			exact = append(exact, f)
		}
	}
	if d, differs := t.compareRows(); differs {
		d.Stability = identity
		found = append(found, d)
	}
	if d, differs := t.leftovers(); differs {
		found = append(found, d)
	}
	for _, f := range slices.Concat(exact, inexact) {
		d, differs := t.compareField(f, v)
		if differs && !slices.ContainsFunc(found, d.addsNothingTo) {
			found = append(found, d)
		}
	}
	return found
}

// addsNothingTo reports whether another difference of the table proves as much about the same column.
func (d *Difference) addsNothingTo(other Difference) bool {
	return other.Column == d.Column && other.Stability <= d.Stability
}

// isRedundant reports whether a field stands for a foreign key that is itself the same in every run.
func (t *table) isRedundant(f *field, v *Variation) bool {
	key := fieldID{column: f.column}
	return f.part == parent && v != nil && t.byID[key] != nil && v.of(t.name, key) == behaviour{}
}

func (t *table) equalityOf(f *field, v *Variation) equality {
	if e := v.of(t.name, f.fieldID).equality; e != nil {
		return *e
	}
	return t.usualEquality(f)
}

// noteLimits adds to c what the comparison of the table leaves out, or tolerates.
func (t *table) noteLimits(v *Variation, c *Comparison) {
	for column := range t.numbered {
		c.Omitted = append(c.Omitted, Name(t.name, column))
	}
	for _, f := range t.fields {
		name := Name(t.name, f.column)
		isNoise := v.of(t.name, f.fieldID).Stability == noise
		switch e := t.equalityOf(f, v); {
		case t.isRedundant(f, v):
		case isNoise && f.part == layout:
			c.Omitted = append(c.Omitted, "the order within "+name)
		case isNoise && f.path != "":
			c.Omitted = append(c.Omitted, "a part of "+name)
		case isNoise:
			c.Omitted = append(c.Omitted, name)
		case e.masksUUIDs:
			c.Omitted = append(c.Omitted, "random UUIDs in "+name)
		case e.scale != 0:
			c.Tolerance = tolerance(t.got.run, t.want.run)
		}
	}
}

// sides returns the items of each state.
func (t *table) sides() (got, want []*item) { return sidesOf(t.items) }

func sidesOf(items []*item) (got, want []*item) {
	for _, it := range items {
		if it.ofGot {
			got = append(got, it)
		} else {
			want = append(want, it)
		}
	}
	return got, want
}

func (t *table) itemsByGroup() map[int][]*item {
	groups := map[int][]*item{}
	for _, it := range t.items {
		groups[it.group] = append(groups[it.group], it)
	}
	return groups
}

// compareRows finds the groups that have more rows on one side.
func (t *table) compareRows() (d Difference, differs bool) {
	groups := t.itemsByGroup()
	for _, id := range slices.Sorted(maps.Keys(groups)) {
		got, want := sidesOf(groups[id])
		if len(got) == len(want) {
			continue
		}
		differs = true
		d.blameRows(got, want)
		d.addLine(t.labelOf(groups[id][0]), rowsText(len(got)), rowsText(len(want)))
		for _, it := range groups[id] {
			it.settled = true
		}
	}
	return d, differs
}

// leftovers finds the rows that the drill has left in a table which the reference run has emptied.
func (t *table) leftovers() (d Difference, differs bool) {
	_, remaining := t.got.countNew(t.name)
	if !t.emptied || remaining == 0 {
		return d, false
	}
	d.Doubt = "the service may yet remove those that are left"
	d.Writes = int64(remaining)
	d.addLine(t.name, rowsText(remaining), rowsText(0))
	return d, true
}

func (t *table) compareField(f *field, v *Variation) (d Difference, differs bool) {
	e := t.equalityOf(f, v)
	mismatches := t.mismatches(f, e)
	if mismatches == nil {
		if e.isExact() {
			t.divide(f, e)
		}
		return d, false
	}
	d.Column, d.Stability = f.column, v.of(t.name, f.fieldID).Stability
	d.InPlace = t.updated[f.column]
	d.IsLayout = f.part == layout
	d.IsCounter = d.InPlace && f.part == content && f.all(func(a atom) bool { return a.isNumber })
	groups := t.itemsByGroup()
	var bySize Blame // only if no commits are to blame, since one wrong value can shift all later ones
	for i := range mismatches {
		m := &mismatches[i]
		got, want := sidesOf(groups[m.group])
		if !d.blameCommits(t.commitsOf(got, f.column), t.commitsOf(want, f.column), t.isCountable(f.column, v)) {
			bySize.blameSize(t.size(f, m.got) > t.size(f, m.want), groups[m.group])
		}
		gotText, wantText := showDifference(m)
		d.addLine(t.labelOf(groups[m.group][0])+"."+f.column+f.path, gotText, wantText)
	}
	if !d.HasRepeats() && !d.HasMissing() {
		bySize.Writes = d.Writes
		bySize.ReferenceWrites = d.ReferenceWrites
		d.Blame = bySize
	}
	return d, true
}

// qualify adds what holds for all differences of the table.
func (t *table) qualify(found []Difference, v *Variation) {
	doubt := t.doubt(v)
	for i := range found {
		d := &found[i]
		d.Table, d.IsEffect, d.Doubt = t.name, t.isEffect(d.Column), cmp.Or(d.Doubt, doubt)
		d.Stability = max(d.Stability, v.of(t.name, fieldID{part: rowCount}).Stability)
	}
}

// doubt returns why even equal reference runs do not show what a sound service writes to the table, or "".
func (t *table) doubt(v *Variation) string {
	inserted, _ := t.got.countNew(t.name)
	wantInserted, wantRemaining := t.want.countNew(t.name)
	got, want := t.sides()
	switch {
	case t.clockHasTurned():
		return "the start of a new minute, hour or day may explain that"
	case v != nil && v.pools[t.name] && len(t.got.tables[t.name]) == len(t.want.tables[t.name]):
		return "each message takes any free row, and as many were taken"
	case inserted == wantInserted && wantRemaining < wantInserted && len(got) != len(want):
		return "the service also removes rows there, and it inserted as many"
	default:
		return ""
	}
}
