package rows

import (
	"cmp"
	"math"
	"slices"
	"strconv"
)

// This file compares what single messages did to a column, where the final rows do not tell the cause.

// StaleWrite is an update that wrote a wrong value: in two other runs, the same message found the
// same old value, and wrote a different new one.
type StaleWrite struct {
	Message int64
	// Overwritten is the message whose change was undone, or Unowned if none was found. Say that A turns 100 into 110,
	// and B, which adds 5, then writes 105. B has read a stale 100, and has overwritten A.
	Overwritten int64
}

// updateKey identifies an update by its message and by the old value of the column.
type updateKey struct {
	owner    int64
	oldValue string
}

// updatedValues returns the new value of each update of a column. It omits ambiguous updates, whose
// message has changed the same old value to different new ones.
func (r *Run) updatedValues(table, column string) map[updateKey]string {
	newValues := map[updateKey]string{}
	ambiguous := map[updateKey]bool{}
	for i := range r.Changes {
		c := &r.Changes[i]
		if c.Table != table || c.Owner == Unowned || !slices.Contains(c.Updated, column) {
			continue
		}
		key := updateKey{c.Owner, c.Old.textOrEmpty(column)}
		value := c.New.textOrEmpty(column)
		if other, seen := newValues[key]; seen && other != value {
			ambiguous[key] = true
		}
		newValues[key] = value
	}
	for key := range ambiguous {
		delete(newValues, key)
	}
	return newValues
}

// StaleWrites returns the stale writes to a column. reference and repeated are reference runs that had the messages in
// the same order as this run. Only a value on which both agree counts as the right one.
func (s *State) StaleWrites(reference, repeated *Run, table, column string) (stale []StaleWrite) {
	inThisRun := s.run.updatedValues(table, column)
	inReferenceRun := reference.updatedValues(table, column)
	inRepeatedRun := repeated.updatedValues(table, column)
	for _, r := range s.tables[table] {
		for i, c := range r.changes {
			key := updateKey{c.Owner, c.Old.textOrEmpty(column)}
			value, updated := inThisRun[key]
			want, inReference := inReferenceRun[key]
			isComparable := updated && inReference && slices.Contains(c.Updated, column)
			if isComparable && want == inRepeatedRun[key] && value != want {
				usualAmount := parseNumber(want) - parseNumber(key.oldValue)
				staleRead := parseNumber(value) - usualAmount
				stale = append(stale, StaleWrite{c.Owner, lastToOverwrite(r.changes[:i], column, staleRead)})
			}
		}
	}
	return stale
}

// lastToOverwrite returns the owner of the last change that overwrote the number n in a column, or
// Unowned.
func lastToOverwrite(changes []*Change, column string, n float64) int64 {
	for _, c := range slices.Backward(changes) {
		if isClose(parseNumber(c.Old.textOrEmpty(column)), n) && c.writesColumn(column) {
			return c.Owner
		}
	}
	return Unowned
}

// parseNumber returns the number in a text, 0 for null, and NaN for anything else.
func parseNumber(text string) float64 {
	n, err := strconv.ParseFloat(cmp.Or(text, "0"), 64)
	if err != nil {
		return math.NaN()
	}
	return n
}

func isClose(a, b float64) bool {
	return math.Abs(a-b) <= maxErrorOfDouble*max(1, math.Abs(a), math.Abs(b))
}

// HasContention reports whether two messages that overlap in time have updated a row one after the
// other.
func (s *State) HasContention(overlap func(earlier, later int64) bool) bool {
	for _, rows := range s.tables {
		for _, r := range rows {
			for i := 1; i < len(r.changes); i++ {
				earlier := r.changes[i-1]
				later := r.changes[i]
				isUpdate := len(later.Updated) > 0 && !later.Bookkeeping
				byTwoMessages := earlier.Owner != Unowned && later.Owner != Unowned && earlier.Owner != later.Owner
				if isUpdate && byTwoMessages && overlap(earlier.Owner, later.Owner) {
					return true
				}
			}
		}
	}
	return false
}

// addition is what a message did to a number.
type addition struct{ found, amount float64 }

// additionsByOwner returns what each message has added to a column, and the first value that it found.
func (r *Run) additionsByOwner(table, column string) map[int64]addition {
	byOwner := map[int64]addition{}
	for i := range r.Changes {
		c := &r.Changes[i]
		setsColumn := c.Table == table && c.New != nil && c.writesColumn(column)
		if !setsColumn || c.Owner == Unowned {
			continue
		}
		sum, seen := byOwner[c.Owner]
		if !seen {
			sum.found = parseNumber(c.Old.textOrEmpty(column))
		}
		sum.amount += c.amountAdded(column)
		byOwner[c.Owner] = sum
	}
	return byOwner
}

// AddsAmounts reports whether a column is a sum, such as a balance. It is one if:
//   - each message adds the same amount in this run as in the other;
//   - some message does so from different old values, as in 100 to 105 and 120 to 125, so it sets no fixed value;
//   - the amount differs from message to message, unlike that of a revision number.
//
// The column "" stands for whole rows, which are no sum.
func (r *Run) AddsAmounts(other *Run, table, column string) bool {
	theirs := other.additionsByOwner(table, column)
	amounts := map[float32]bool{} // float32 merges amounts that differ only by a rounding error
	foundOtherValue := false
	for owner, ours := range r.additionsByOwner(table, column) {
		their, inBoth := theirs[owner]
		if !inBoth {
			continue
		}
		if !isClose(ours.amount, their.amount) {
			return false
		}
		amounts[float32(ours.amount)] = true
		foundOtherValue = foundOtherValue || ours.found != their.found
	}

	addsVaryingAmounts := foundOtherValue && len(amounts) > 1
	return column != "" && addsVaryingAmounts && !r.keepsPrevious(table, column)
}

// keepsPrevious reports whether each update of a column copies an old value of its row, as previous_balance = balance
// does. Such a column is no sum, although it can change by equal amounts in two runs by chance.
func (r *Run) keepsPrevious(table, column string) bool {
	writesNewValue := func(c Change) bool {
		value := c.New.textOrEmpty(column)
		return c.Table == table && slices.Contains(c.Updated, column) && !slices.ContainsFunc(c.Old, func(old Value) bool { return old.Text == value })
	}
	return !slices.ContainsFunc(r.Changes, writesNewValue)
}

// RepeatsMessage reports whether one of the messages wrote a table in more commits than any message
// did in the reference run. No order of the messages can explain that.
func (r *Run) RepeatsMessage(reference *Run, table string, messages []int64) bool {
	most := 1 // a single commit is never a repeat
	for _, commits := range reference.commitsByOwner(table) {
		most = max(most, len(commits))
	}
	ours := r.commitsByOwner(table)
	return slices.ContainsFunc(messages, func(m int64) bool { return len(ours[m]) > most })
}

func (r *Run) commitsByOwner(table string) map[int64][]int {
	commits := map[int64][]int{}
	for i := range r.Changes {
		if c := &r.Changes[i]; c.Table == table && c.Owner != Unowned && !c.Bookkeeping {
			commits[c.Owner] = slices.Compact(append(commits[c.Owner], c.Commit))
		}
	}
	return commits
}

// CountCommits returns the number of commits that wrote more than bookkeeping to a table.
func (r *Run) CountCommits(table string) int {
	commits := map[int]bool{}
	for i := range r.Changes {
		if c := &r.Changes[i]; c.Table == table && !c.Bookkeeping {
			commits[c.Commit] = true
		}
	}
	return len(commits)
}
