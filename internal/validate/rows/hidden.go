package rows

import (
	"fmt"
	"slices"
)

// This file finds the defects that equal rows can hide, by the number of commits that wrote them.

// isCountable reports whether each message writes a column in as many commits in every reference run.
func (t *table) isCountable(column string, v *Variation) bool {
	return v.of(t.name, fieldID{column: column, part: commits}).Stability == Stable
}

// effects returns the listed columns, and "" if the rows are listed.
func (t *table) effects() (columns []string) {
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

// cancellations finds a missing effect for which a repeated one has made up, so that the rows are equal.
func (t *table) cancellations(v *Variation) (found []Difference) {
	got, want := t.sides()
	for _, column := range t.effects() {
		d := Difference{Column: column}
		wrote := t.commitsOf(got, column)
		d.blameCommits(wrote, t.commitsOf(want, column), t.isCountable(column, v))
		d.Missing = slices.DeleteFunc(d.Missing, func(message int64) bool { return wrote.byOwner[message] > 0 })
		if len(d.Missing) == 0 || len(d.Repeated) == 0 && d.UnnamedRepeats == 0 {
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

// rewrites finds the columns that were not compared exactly, and that the drill has updated more or less
// often than the reference run. A second effect may be in a random value, or below the rounding of a float.
func (t *table) rewrites(v *Variation) (found []Difference) {
	got, want := t.sides()
	for _, f := range t.fields {
		reported := slices.ContainsFunc(found, func(d Difference) bool { return d.Column == f.column })
		if reported || !t.updated[f.column] || !t.isUnproven(f, v) {
			continue
		}
		d := Difference{Column: f.column}
		if !d.blameCommits(t.commitsOf(got, f.column), t.commitsOf(want, f.column), t.isCountable(f.column, v)) || d.Writes == d.ReferenceWrites {
			continue
		}
		d.Doubt = "only in its number of writes: its values are random or rounded"
		d.Lines = []string{fmt.Sprintf("%s: written in %d commits, reference %d", Name(t.name, f.column), d.Writes, d.ReferenceWrites)}
		found = append(found, d)
	}
	return found
}

// isUnproven reports whether a field may differ although the comparison has found nothing. A time that moves
// with the run does not count, since a sound service may refresh it.
func (t *table) isUnproven(f *field, v *Variation) bool {
	e := t.equalityOf(f, v)
	isNoise := v.of(t.name, f.fieldID).Stability == noise && f.part != layout
	return isNoise || e.masksUUIDs || e.maxError > 0 && t.mismatches(f, equality{}) != nil
}
