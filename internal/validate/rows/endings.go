package rows

import "slices"

// This file learns how a job leaves the rows that it has finished, as in an outbox.

// Endings has, by table, what later commits do to nearly every row that a message has inserted.
type Endings map[string][]ending

// ending is one mark of a finished row.
type ending struct {
	column string // "" if the row is deleted
	isSet  bool   // the column is no longer null, whatever its value
	text   string // otherwise its new value
}

// isOfMessage reports whether a message has inserted the row.
func (r *row) isOfMessage() bool { return !r.isSeeded() && r.changes[0].Owner != Unowned }

// endings returns the marks that later commits have given a new row.
func (r *row) endings() (all []ending) {
	if r.after == nil {
		return []ending{{column: ""}} // deleted
	}
	var stored Row // the row as its first commit left it
	for _, c := range r.changes {
		if c.Commit == r.changes[0].Commit {
			stored = c.New
		}
	}
	for _, v := range r.after {
		switch was, wasSet := stored.columnText(v.Column); {
		case IsBookkeeping(v.Column):
		case !wasSet:
			all = append(all, ending{column: v.Column, isSet: true})
		case was != v.Text:
			all = append(all, ending{column: v.Column, text: v.Text})
		}
	}
	return all
}

// Endings learns from a run without faults. A mark counts if nine rows in ten have it.
func (s *State) Endings() Endings {
	usual := Endings{}
	for table, all := range s.tables {
		stored := slices.DeleteFunc(slices.Clone(all), func(r *row) bool { return !r.isOfMessage() })
		rowsWith := map[ending]int{}
		for _, r := range stored {
			for _, e := range r.endings() {
				rowsWith[e]++
			}
		}
		for e, n := range rowsWith {
			if n > 1 && 10*n >= 9*len(stored) {
				usual[table] = append(usual[table], e)
			}
		}
	}
	return usual
}

// Unfinished returns the messages with a row that lacks a usual ending.
func (s *State) Unfinished(usual Endings) map[int64]bool {
	unfinished := map[int64]bool{}
	for table, marks := range usual {
		for _, r := range s.tables[table] {
			if !r.isOfMessage() || r.after == nil {
				continue
			}
			has := r.endings()
			if slices.ContainsFunc(marks, func(e ending) bool { return !slices.Contains(has, e) }) {
				unfinished[r.changes[0].Owner] = true
			}
		}
	}
	return unfinished
}
