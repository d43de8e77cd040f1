package textfile

import (
	"errors"
	"slices"
	"strings"
)

// ErrTotals is returned, in a PositionError, for a last row that sums up the rows above it.
var ErrTotals = errors.New("this looks like a row of totals; remove it, or change it if it is data")

// totalLabels are what spreadsheets and people call a row of totals.
var totalLabels = []string{"total", "totals", "grand total", "subtotal", "sum", "summe", "gesamt", "ergebnis", "totale", "totaal", "итого", "合計", "合计"}

// totals watches the rows of a table for the label of a row of totals.
type totals struct {
	columns []int // columns that have held a label: there, the word is a name or a value
	started bool  // whether there was a row
	last    *Row  // set if the latest row has a label in a new column, which is the last of columns
}

func (t *totals) observe(row *Row) {
	const maxColumns = 64 // bounds the search in a very wide table
	t.last = nil
	for i, cell := range row.Cells[:min(len(row.Cells), maxColumns)] {
		if isTotalLabel(cell) && !slices.Contains(t.columns, i) {
			t.columns = append(t.columns, i)
			if t.started {
				t.last = new(row.Clone())
			}
		}
	}
	t.started = true
}

func isTotalLabel(cell string) bool {
	if cell == "" || cell[0] < 'A' { // most cells are numbers
		return false
	}
	cell = strings.TrimSuffix(cell, ":")
	return slices.ContainsFunc(totalLabels, func(label string) bool { return len(cell) == len(label) && strings.EqualFold(cell, label) })
}

// CheckTotals returns ErrTotals if the row that Next returned last is labelled as a row of totals.
// Call it at the end of a table in which such a row would pass for data.
func (t *Table) CheckTotals() error {
	if t.totals.last == nil {
		return nil
	}
	return t.totals.last.At(t.totals.columns[len(t.totals.columns)-1], ErrTotals)
}
