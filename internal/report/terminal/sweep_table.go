package terminal

import (
	"cmp"
	"slices"
	"strings"

	"spillway/internal/analysis/sweep"
	"spillway/internal/report/table"
)

// Limits of a screen's table.
const (
	minCellsShown = 4
	maxAxisColumn = 3 // with more axes, their values share one column
)

// sweepTables returns the table of cells, best first, with their settings, measures and outcomes.
// It adds as many other objectives as fit the terminal's columns (0 for a pipe). If the outcomes do
// not fit, they go on a line below the table. If the measures do not fit either, they continue in a
// second table.
func sweepTables(r *sweep.Report, columns int) []Field {
	if len(r.Objectives) == 0 { // no run is valid
		return nil
	}
	layout := sweepLayout{cells: r.Ranked(), width: min(cmp.Or(columns, tableColumns), tableColumns)}
	settings := table.SweepSettings(r)
	if len(r.Axes) > maxAxisColumn {
		settings = slices.Replace(settings, 0, len(r.Axes), joinedColumn(settings[:len(r.Axes)]))
	}
	lead := slices.Concat(settings, table.SweepMeasures(r))
	objectives := slices.DeleteFunc(table.SweepObjectives(r), func(c table.SweepColumn) bool { return c.Short == "" })
	if r.MeasureOf(0) < 0 && len(objectives) > 0 { // the most important objective is not among the measures
		lead = append(lead, objectives[0])
		objectives = objectives[1:]
	}
	outcomes := table.SweepOutcomes(r)
	if layout.fits(append(slices.Clone(lead), outcomes)) {
		return layout.asFields(layout.fillColumns(lead, objectives, outcomes))
	}
	if layout.fits(lead) {
		return append(layout.asFields(layout.fillColumns(lead, objectives)), listField("Outcome", 2, r.Answer().StandingTexts()...))
	}
	n := len(lead)
	for n > len(settings) && !layout.fits(lead[:n]) {
		n--
	}
	return append(layout.asFields(lead[:n]), layout.asFields(layout.fillColumns(lead[n:], objectives, outcomes))...)
}

// sweepLayout formats columns of a sweep for a screen.
type sweepLayout struct {
	cells []int // in the order of the rows
	width int
}

// fillColumns returns the first columns, as many optional ones as fit, and the last ones.
func (l sweepLayout) fillColumns(first, optional []table.SweepColumn, last ...table.SweepColumn) []table.SweepColumn {
	for n := len(optional); ; n-- {
		if all := slices.Concat(first, optional[:n], last); n == 0 || l.fits(all) {
			return all
		}
	}
}

func (l sweepLayout) fits(columns []table.SweepColumn) bool {
	return longestLine(alignColumns(l.tableRows(columns), nil, tableColumns/2)) <= l.width
}

func (l sweepLayout) asFields(columns []table.SweepColumn) []Field {
	rows := l.tableRows(columns)
	headerLines := len(rows) - len(l.cells)
	return tableFields(rows, minCellsShown+headerLines-1, l.width)
}

// tableRows returns the table under the short titles. They take two lines if one has a space.
func (l sweepLayout) tableRows(columns []table.SweepColumn) [][]string {
	rows := table.SweepRows(columns, l.cells)
	above := make([]string, len(rows[0]))
	for i, c := range columns {
		rows[0][i+1] = c.Short
		if first, rest, found := strings.Cut(c.Short, " "); found {
			above[i+1] = first
			rows[0][i+1] = rest
		}
	}
	if strings.Join(above, "") == "" {
		return rows
	}
	return slices.Insert(rows, 0, above)
}

// joinedColumn returns one column with the texts of several.
func joinedColumn(columns []table.SweepColumn) table.SweepColumn {
	joined := table.SweepColumn{Short: columns[0].Short, Texts: slices.Clone(columns[0].Texts)}
	for _, c := range columns[1:] {
		joined.Short += "," + c.Short
		for cell, text := range c.Texts {
			joined.Texts[cell] += " " + text
		}
	}
	return joined
}
