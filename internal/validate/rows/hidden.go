package rows

import (
	"fmt"
	"slices"
)

// This file finds the defects that equal rows can hide, by the number of commits that wrote them.

// isCountable reports whether each message writes a column in as many commits in every reference run.
func (t *table) isCountable(column string, variation *Variation) bool {
	return variation.behaviourOf(t.name, fieldID{column: column, part: commits}).Stability == Stable
}

// effectColumns returns the columns that the rules list as effects. It includes "" if they list the
// table itself.
func (t *table) effectColumns() (columns []string) {
	if t.rules.Lists(t.name, "") {
		columns = append(columns, "")
	}
	for _, f := range t.fields {
		if f.isEffect && !slices.Contains(columns, f.column) {
			columns = append(columns, f.column)
		}
	}
	return columns
}

// findCancelledEffects finds a missing effect that a repeated effect has cancelled out, so that the
// rows are equal.
func (t *table) findCancelledEffects(variation *Variation) (found []Difference) {
	got, want := t.itemsBySide()
	for _, column := range t.effectColumns() {
		d := Difference{Column: column, OnlyWriters: true}
		wrote := countCommits(got, column)
		d.blameCommits(wrote, countCommits(want, column), t.isCountable(column, variation))
		d.Missing = slices.DeleteFunc(d.Missing, func(message int64) bool { return wrote.byOwner[message] > 0 })
		if len(d.Missing) == 0 || !d.HasRepeats() {
			continue
		}
		if len(d.Repeated) == 0 {
			d.Doubt = "a commit that names no message made up for it"
		}
		d.Lines = []string{fmt.Sprintf("%s: equal, but message %d never wrote it, and another commit made up for that", Name(t.name, column), d.Missing[0])}
		found = append(found, d)
	}
	return found
}

// findWriteCountDifferences finds the columns that were not compared exactly, and that the drill has updated more or less
// often than the reference run. A second effect may be in a random value, or below the rounding of a float.
func (t *table) findWriteCountDifferences(variation *Variation) (found []Difference) {
	got, want := t.itemsBySide()
	for _, f := range t.fields {
		reported := slices.ContainsFunc(found, func(d Difference) bool { return d.Column == f.column })
		if reported || !t.updated[f.column] || !t.mayDifferUnseen(f, variation) {
			continue
		}
		d := Difference{Column: f.column}
		blamed := d.blameCommits(countCommits(got, f.column), countCommits(want, f.column), t.isCountable(f.column, variation))
		if !blamed || d.Writes == d.ReferenceWrites {
			continue
		}
		d.Doubt = "only in its number of writes: its values are random or rounded"
		d.Lines = []string{fmt.Sprintf("%s: written in %d commits, reference %d", Name(t.name, f.column), d.Writes, d.ReferenceWrites)}
		found = append(found, d)
	}
	return found
}

// mayDifferUnseen reports whether a field may differ although the comparison has found nothing. A time that moves
// with the run does not count, since a sound service may refresh it.
func (t *table) mayDifferUnseen(f *field, variation *Variation) bool {
	eq := t.equalityOf(f, variation)
	isNoise := variation.behaviourOf(t.name, f.fieldID).Stability == noise && f.part != layout
	if isNoise || eq.masksUUIDs {
		return true
	}
	return eq.maxError > 0 && t.findMismatches(f, equality{}) != nil
}
