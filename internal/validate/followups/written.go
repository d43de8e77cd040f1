package followups

import (
	"maps"
	"slices"
	"strconv"
	"strings"

	"spillway/internal/validate/rows"
)

// This file tells whether a message wrote the same in two runs.

// field is what a message can write.
type field struct {
	table, column string
	kind          fieldKind
}

type fieldKind uint8

const (
	inserted fieldKind = iota
	updated            // the new value, or what was added to a number
	deleted
	replaced // the old value of an updated number
)

// written has the values that a message has written to each field, joined in the order of its commits. A message that
// lowers a stock from 10 to 7 has "-3" in the column's updated field and "10" in its replaced field, each with a
// valueEnd.
type written map[field]string

const (
	valueEnd = "\x00"
	wholeRow = "" // the column of a field that counts inserted or deleted rows, with a "+" for each
	blanked  = "" // the text of a field whose values blankIdentifiers has dropped
)

// AddRows records what each message of the run has written.
func (r *Run) AddRows(changes *rows.Run, rules *rows.Rules) {
	r.hasRows = true
	for i := range changes.Changes {
		c := &changes.Changes[i]
		m := r.Messages[c.Owner]
		if m == nil {
			continue
		}
		if m.written == nil {
			m.written = written{}
		}
		m.written.addChange(c, changes.Tables[c.Table].Columns, rules)
	}
	r.blankIdentifiers()
}

func (w written) addChange(c *rows.Change, columns map[string]rows.Column, rules *rows.Rules) {
	isDelete := c.New == nil
	isInsert := c.Old == nil
	if isDelete {
		w[field{c.Table, wholeRow, deleted}] += "+"
	} else if isInsert {
		w[field{c.Table, wholeRow, inserted}] += "+"
	}
	for _, v := range c.New {
		text := v.Text
		if column := columns[v.Column]; column.Serial || strings.HasPrefix(column.Type, "timestamp") {
			text = "" // such values differ between runs, so only the write itself is recorded
		}
		switch {
		case rules.Ignores(c.Table, v.Column):
		case isInsert:
			w[field{c.Table, v.Column, inserted}] += text + valueEnd
		case slices.Contains(c.Updated, v.Column):
			w.addUpdate(c, v.Column, text)
		}
	}
}

// addUpdate records an updated column. For a number it records the amount added, which message order does not change.
func (w written) addUpdate(c *rows.Change, column, text string) {
	if i := slices.IndexFunc(c.Old, func(v rows.Value) bool { return v.Column == column }); i >= 0 {
		from, fromErr := strconv.ParseFloat(c.Old[i].Text, 64)
		if to, toErr := strconv.ParseFloat(text, 64); fromErr == nil && toErr == nil {
			text = strconv.FormatFloat(to-from, 'g', 6, 64) // more digits would show rounding errors
			w[field{c.Table, column, replaced}] += c.Old[i].Text + valueEnd
		}
	}
	w[field{c.Table, column, updated}] += text + valueEnd
}

// minForIdentifier is the number of distinct values from which a column may be an identifier. A
// status has fewer.
const minForIdentifier = 10

// blankIdentifiers drops the values of the fields in which most messages have a value of their own. Such keys
// and documents differ between runs. Replaced numbers are kept, since foundSameNumbers must see how they differ.
func (r *Run) blankIdentifiers() {
	writers := map[field]int{}
	values := map[field]map[string]bool{}
	for _, m := range r.Messages {
		for f, text := range m.written {
			if values[f] == nil {
				values[f] = map[string]bool{}
			}
			values[f][text] = true
			writers[f]++
		}
	}
	for _, m := range r.Messages {
		for f := range m.written {
			distinct := len(values[f])
			isIdentifier := distinct >= minForIdentifier && 2*distinct > writers[f]
			if isIdentifier && f.kind != replaced {
				m.written[f] = blanked
			}
		}
	}
}

// runPair compares the messages of two runs.
type runPair struct {
	drill, reference *Run
	noise            map[field]bool // its value differs for every message, as that of a process id does
}

func newRunPair(drill, reference *Run) *runPair {
	p := &runPair{drill: drill, reference: reference, noise: map[field]bool{}}
	wasEqual := map[field]bool{}
	differing := map[field]int{}
	for drillSeq, m := range drill.Messages {
		inReference := reference.Messages[drillSeq]
		if inReference == nil {
			continue
		}
		for f, text := range m.written {
			theirs, found := inReference.written[f]
			if found && text == theirs {
				wasEqual[f] = true
			} else if found {
				differing[f]++
			}
		}
	}
	const minDiffering = 3 // messages
	for f, n := range differing {
		p.noise[f] = n >= minDiffering && !wasEqual[f] && f.kind != replaced
	}
	return p
}

// isEqual reports whether two messages have written the same to a field.
func (p *runPair) isEqual(f field, m, inReference *Message) bool {
	ours, inOurs := m.written[f]
	theirs, inTheirs := inReference.written[f]
	isComparable := ours != blanked && theirs != blanked && !p.noise[f]
	valuesDiffer := isComparable && ours != theirs
	return inOurs == inTheirs && !valuesDiffer
}

// wroteAlike reports whether a message has made the same decision as in the reference run. It
// ignores what a relay writes, and further writes to tables without an effect, as after a
// redelivery. It also ignores a missing outbox row, since that row is the event that was lost.
func (p *runPair) wroteAlike(m, inReference *Message, rules *rows.Rules) bool {
	outboxes := inReference.outboxTables(p.reference.Revisited)
	for f := range inReference.written {
		if f.kind == replaced || p.isEqual(f, m, inReference) { // a replaced number was only found, not written
			continue
		}
		isEffect := rules.HasEffectIn(f.table)
		isOutbox := slices.Contains(outboxes, f.table)
		isWriteOfRelay := isOutbox && f.kind != inserted
		isMissingOutboxRow := isOutbox && !isEffect && !slices.Contains(m.Inserted, f.table)
		isFurtherWrite := !isEffect && m.written.extendsValues(inReference.written, f)
		isIgnored := isWriteOfRelay || isMissingOutboxRow || isFurtherWrite
		if !isIgnored {
			return false
		}
	}
	return len(m.written) > 0 && !hasFurtherEffect(m, inReference, rules, outboxes)
}

// extendsValues reports whether the values of a field in w start with its values in other.
func (w written) extendsValues(other written, f field) bool {
	return w[f] != "" && strings.HasPrefix(w[f], other[f])
}

// hasFurtherEffect reports whether a message wrote a field of an effect table that it did not write in the reference.
func hasFurtherEffect(m, inReference *Message, rules *rows.Rules, outboxes []string) bool {
	for f := range m.written {
		if _, found := inReference.written[f]; !found && rules.HasEffectIn(f.table) && !slices.Contains(outboxes, f.table) {
			return true
		}
	}
	return false
}

// foundSameNumbers reports whether a message has found the same numbers as in the reference run in
// the rows that it updated.
func foundSameNumbers(m, inReference *Message) bool {
	for f, text := range inReference.written {
		if f.kind == replaced && m.written[f] != text {
			return false
		}
	}
	return true
}

// wasRelayed reports whether a message's row in a table was updated or deleted just as in the
// reference run.
func (p *runPair) wasRelayed(table string, m, inReference *Message) bool {
	fields := slices.DeleteFunc(slices.Collect(maps.Keys(inReference.written)), func(f field) bool {
		return f.table != table || f.kind == inserted || f.kind == replaced
	})
	return len(fields) > 0 && !slices.ContainsFunc(fields, func(f field) bool { return !p.isEqual(f, m, inReference) })
}
