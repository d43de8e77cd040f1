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
	IsEffect      bool   // Rules.Effects lists it
	InPlace       bool   // the service updates that column
	IsLayout      bool   // only the order of the items in a list differs
	OnlyWriters   bool   // the rows are equal, but other messages wrote them
	IsCounter     bool   // it is updated, and has only numbers
	WritersVary   bool   // it is a counter, and even reference runs differ in which messages change it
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
	SkippedLate                  // the drill's rows equal those of a run that leaves the late events out
	AppliedLate                  // late events had another effect than in the published order
)

// IsLate reports whether late events caused the difference.
func (c Cause) IsLate() bool { return c == SkippedLate || c == AppliedLate }

// Overlaps reports whether another difference is about the same column, or about the rows of the
// same table.
func (d *Difference) Overlaps(other Difference) bool {
	coversColumn := other.Column == d.Column || other.Column == ""
	return other.Table == d.Table && coversColumn
}

// Name returns the table or column as the rules list it.
func (d *Difference) Name() string { return Name(d.Table, d.Column) }

// Compare compares the state of a drill with that of a reference run. variation is the result of Learn. If it is nil,
// every field counts as Stable.
func Compare(got, want *State, rules *Rules, variation *Variation) (comparison Comparison) {
	for _, name := range tablesOf(got, want) {
		t := newTable(name, got, want, rules, variation)
		if t == nil {
			comparison.TooWide = append(comparison.TooWide, name)
			continue
		}
		found := t.findDifferences(variation, &comparison)
		if len(found) == 0 { // equal rows can hide a defect that the number of commits shows
			found = append(t.findCancelledEffects(variation), t.findWriteCountDifferences(variation)...)
		}
		if len(found) > 0 {
			t.annotateDifferences(found, variation)
		}
		comparison.Differences = append(comparison.Differences, found...)
	}
	slices.Sort(comparison.Omitted)
	comparison.Omitted = slices.Compact(comparison.Omitted)
	return comparison
}

// findDifferences matches the rows by the fields that identify them, and then compares the other
// fields. It notes in comparison what it leaves out.
func (t *table) findDifferences(variation *Variation, comparison *Comparison) (found []Difference) {
	t.noteOmissions(variation, comparison)
	keys, values := t.sortFields(variation)
	keyStability := Stable // of the least stable key; a higher value is less stable
	for _, f := range keys {
		t.divideGroups(f, t.equalityOf(f, variation))
		keyStability = max(keyStability, variation.behaviourOf(t.name, f.fieldID).Stability)
	}
	if d, differs := t.compareRows(); differs {
		d.Stability = keyStability
		found = append(found, d)
	}
	if d, differs := t.findLeftoverRows(); differs {
		found = append(found, d)
	}
	for _, f := range values {
		d, differs := t.compareField(f, variation)
		if differs && !slices.ContainsFunc(found, d.addsNothingTo) {
			found = append(found, d)
		}
	}
	return found
}

// sortFields returns the fields by which rows are matched, and those that are then compared. Of the latter, exact and
// stable ones come first, since they divide the groups in which the others are compared.
func (t *table) sortFields(variation *Variation) (keys, values []*field) {
	var unreliable []*field
	for _, f := range t.fields {
		stability := variation.behaviourOf(t.name, f.fieldID).Stability
		switch {
		case stability == noise || t.isRedundant(f, variation): // not compared
		case !t.equalityOf(f, variation).isExact():
			unreliable = append(unreliable, f)
		case f.identifiesRow:
			keys = append(keys, f)
		case stability != Stable:
			unreliable = append(unreliable, f)
		default:
			values = append(values, f)
		}
	}
	return keys, append(values, unreliable...)
}

// addsNothingTo reports whether another difference is in the same column and at least as stable, so it proves as much.
func (d *Difference) addsNothingTo(other Difference) bool {
	return other.Column == d.Column && other.Stability <= d.Stability
}

// isRedundant reports whether a field describes the row that a foreign key refers to, although the
// key itself is the same in every run and can be compared directly.
func (t *table) isRedundant(f *field, variation *Variation) bool {
	if f.part != parent || variation == nil {
		return false
	}
	key := fieldID{column: f.column, part: content}
	known := variation.behaviourOf(t.name, key)
	isSameInEveryRun := known.Stability == Stable && known.equality == nil
	return t.byID[key] != nil && isSameInEveryRun
}

func (t *table) equalityOf(f *field, variation *Variation) equality {
	if eq := variation.behaviourOf(t.name, f.fieldID).equality; eq != nil {
		return *eq
	}
	return t.usualEquality(f)
}

// noteOmissions records in comparison what is left out of the table, and the tolerance of its
// times.
func (t *table) noteOmissions(variation *Variation, comparison *Comparison) {
	for column := range t.serialColumns {
		comparison.Omitted = append(comparison.Omitted, Name(t.name, column))
	}
	for _, f := range t.fields {
		name := Name(t.name, f.column)
		isNoise := variation.behaviourOf(t.name, f.fieldID).Stability == noise
		switch eq := t.equalityOf(f, variation); {
		case t.isRedundant(f, variation): // no omission, since the key is compared instead
		case isNoise && f.part == layout:
			comparison.Omitted = append(comparison.Omitted, "the order within "+name)
		case isNoise && f.path != "":
			comparison.Omitted = append(comparison.Omitted, "a part of "+name)
		case isNoise:
			comparison.Omitted = append(comparison.Omitted, name)
		case eq.masksUUIDs:
			comparison.Omitted = append(comparison.Omitted, "random UUIDs in "+name)
		case eq.comparesTimes():
			comparison.Tolerance = timeTolerance(t.got.run, t.want.run)
		}
	}
}

// itemsBySide returns the items of each state.
func (t *table) itemsBySide() (got, want []*item) { return sidesOf(t.items) }

func sidesOf(items []*item) (got, want []*item) {
	for _, it := range items {
		if it.isGot {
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
			it.reported = true
		}
	}
	return d, differs
}

// findLeftoverRows finds the rows that the drill has left in a table which the reference run has emptied.
func (t *table) findLeftoverRows() (d Difference, differs bool) {
	_, remaining := t.got.countNew(t.name)
	if !t.emptied || remaining == 0 {
		return d, false
	}
	d.Doubt = "the service may yet remove those that are left"
	d.Writes = int64(remaining)
	d.addLine(t.name, rowsText(remaining), rowsText(0))
	return d, true
}

// compareField compares a field within each group. If the sides agree exactly, it also divides the groups by it.
func (t *table) compareField(f *field, variation *Variation) (d Difference, differs bool) {
	eq := t.equalityOf(f, variation)
	mismatches := t.findMismatches(f, eq)
	if mismatches == nil {
		if eq.isExact() {
			t.divideGroups(f, eq)
		}
		return d, false
	}
	d.Column = f.column
	d.Stability = variation.behaviourOf(t.name, f.fieldID).Stability
	d.InPlace = t.updated[f.column]
	d.IsLayout = f.part == layout
	d.IsCounter = d.InPlace && f.part == content && f.allAtoms(isNumeric)
	d.WritersVary = d.IsCounter && !t.isCountable(f.column, variation)
	t.blameMismatches(&d, f, mismatches, variation)
	return d, true
}

// blameMismatches adds the blame and the example lines to d. It blames the messages that wrote the column in more or
// fewer commits than in the reference run. Only if there are none does it go by size: a value that has moved further
// than in the reference run is a repeated effect, and any other a missing one. Size is the weaker evidence, since one
// wrong value can shift all later ones.
func (t *table) blameMismatches(d *Difference, f *field, mismatches []mismatch, variation *Variation) {
	groups := t.itemsByGroup()
	var byCommits, bySize Blame
	for i := range mismatches {
		m := &mismatches[i]
		got, want := sidesOf(groups[m.group])
		blamed := byCommits.blameCommits(countCommits(got, f.column), countCommits(want, f.column), t.isCountable(f.column, variation))
		if !blamed {
			movedFurther := t.distanceMoved(f, m.got) > t.distanceMoved(f, m.want)
			bySize.blameSize(movedFurther, groups[m.group])
		}
		gotText, wantText := mismatchTexts(m)
		d.addLine(t.labelOf(groups[m.group][0])+"."+f.column+f.path, gotText, wantText)
	}
	d.Blame = bySize
	if byCommits.HasRepeats() || byCommits.HasMissing() {
		d.Blame = byCommits
	}
	d.Writes = byCommits.Writes // bySize counts no writes
	d.ReferenceWrites = byCommits.ReferenceWrites
}

// annotateDifferences adds what holds for all differences of the table.
func (t *table) annotateDifferences(found []Difference, variation *Variation) {
	doubt := t.tableDoubt(variation)
	for i := range found {
		d := &found[i]
		d.Table = t.name
		d.IsEffect = t.isEffect(d.Column)
		d.Doubt = cmp.Or(d.Doubt, doubt)
		// If even the number of rows varies between reference runs, nothing in the table is stable.
		d.Stability = max(d.Stability, variation.behaviourOf(t.name, fieldID{part: rowCount}).Stability)
	}
}

// tableDoubt returns how a sound service could have caused a difference in this table, even if all
// reference runs agree. It returns "" if there is no such explanation.
func (t *table) tableDoubt(variation *Variation) string {
	inserted, _ := t.got.countNew(t.name)
	wantInserted, wantRemaining := t.want.countNew(t.name)
	got, want := t.itemsBySide()
	isPool := variation != nil && variation.pools[t.name]
	removesNewRows := wantRemaining < wantInserted // as a relay does in an outbox
	differsOnlyInRemovals := inserted == wantInserted && len(got) != len(want)
	switch {
	case t.crossesTimePeriod():
		return "the start of a new minute, hour or day may explain that"
	case isPool && len(t.got.tables[t.name]) == len(t.want.tables[t.name]):
		return "each message takes any free row, and as many were taken"
	case removesNewRows && differsOnlyInRemovals:
		return "the service also removes rows there, and it inserted as many"
	default:
		return ""
	}
}
