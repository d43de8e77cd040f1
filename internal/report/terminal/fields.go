package terminal

import (
	"cmp"
	"slices"
	"unicode/utf8"

	"spillway/internal/analysis/compare"
	"spillway/internal/analysis/format"
)

// Limits of a screen's parts, in runes.
const (
	tableColumns = 80  // a table is no wider, so that it fits the usual terminal
	minCell      = 8   // a cell is cut no shorter
	maxClause    = 240 // of a part of a headline: three lines
)

// tableFields returns the fields of a screen for a table whose first row is its header, followed by
// a blank line. It returns nil if there is only the header. The screen keeps up to minRows of the
// table if it is full. If the table is too wide for the terminal's columns (0 for a pipe), the
// optional columns are dropped in the given order, and then the longest cells are cut.
func tableFields(rows [][]string, minRows, columns int, optional ...int) []Field {
	if len(rows) < 2 {
		return nil
	}
	width := min(cmp.Or(columns, tableColumns), tableColumns)
	lines := alignColumns(rows, nil, tableColumns)
	for n := 1; n <= len(optional) && longestLine(lines) > width; n++ {
		lines = alignColumns(rows, optional[:n], tableColumns)
	}
	for cell := tableColumns; cell >= minCell && longestLine(lines) > width; cell-- {
		lines = alignColumns(rows, optional, cell)
	}
	return []Field{{Table: lines, Lines: 1 + minRows}, {Table: []string{""}, Lines: 1}}
}

// alignColumns formats a table without some columns, and with cells of at most maxCell runes.
func alignColumns(rows [][]string, without []int, maxCell int) []string {
	kept := make([][]string, len(rows))
	for i, row := range rows {
		for k, cell := range row {
			if !slices.Contains(without, k) {
				kept[i] = append(kept[i], clip(cell, maxCell))
			}
		}
	}
	return alignTable(kept)
}

func longestLine(lines []string) (n int) {
	for _, line := range lines {
		n = max(n, utf8.RuneCountInString(line))
	}
	return n
}

// listField returns a field that joins the non-empty items. It is left out of a screen without any.
func listField(label string, lines int, items ...string) Field {
	notes := slices.DeleteFunc(slices.Clone(items), func(item string) bool { return item == "" })
	return Field{Label: label, Text: format.Clauses(notes...), Lines: lines, notes: notes}
}

// wholeField is like listField for a text that may contain an instruction, and so must not be shortened.
// A text above maxInstruction is taken to be a list, and may lose items after all.
func wholeField(label string, lines int, items ...string) Field {
	const maxInstruction = 320 // runes: five lines
	f := listField(label, lines, items...)
	f.Whole = utf8.RuneCountInString(f.Text) <= maxInstruction
	return f
}

// fixField returns the field that says what to do.
func fixField(text string) Field { return Field{Label: "Fix", Text: text, Lines: 3, Whole: true} }

// busyFields returns the cause for a screen, and the remedy if the answer is undecided.
func busyFields(b compare.Busy, undecided bool) []Field {
	if b.Noisy == 0 {
		return nil
	}
	rows := []Field{{Label: "Machine", Text: "timings are " + b.Text(), Lines: 4}}
	if undecided {
		rows = append(rows, fixField(b.Remedy()))
	}
	return rows
}
