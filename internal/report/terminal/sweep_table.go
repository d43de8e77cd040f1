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

// sweepTables returns the table of cells, best first, with their settings, metrics and outcomes. If it is too wide for the
// terminal's columns (0 for a pipe), it first loses the costs that decide nothing. Then the outcomes go on a line below it,
// and then the measures that decide nothing move to a second table, which a full screen drops.
func sweepTables(r *sweep.Report, columns int) []Field {
	if len(r.Objectives) == 0 { // no run is valid
		return nil
	}
	layout := sweepLayout{cells: r.Ranked(), width: min(cmp.Or(columns, tableColumns), tableColumns)}
	settings := table.SweepSettings(r)
	if len(r.Axes) > maxAxisColumn {
		settings = slices.Replace(settings, 0, len(r.Axes), joinedColumn(settings[:len(r.Axes)]))
	}
	decides := func(c table.SweepColumn) bool { return c.Ranks || r.HasThreshold(c.Path) }
	metrics := table.SweepMeasures(r)
	var costs []table.SweepColumn
	objectives := table.SweepObjectives(r)
	for _, c := range append(objectives, table.SweepThresholds(r, slices.Concat(metrics, objectives))...) {
		if decides(c) {
			c.Short = cmp.Or(c.Short, strings.ToLower(c.Title))
			metrics = append(metrics, c)
		} else if c.Short != "" {
			costs = append(costs, c)
		}
	}
	outcomes := table.SweepOutcomes(r)
	if lead := slices.Concat(settings, metrics); layout.fits(append(slices.Clone(lead), outcomes)) {
		return layout.asFields(layout.fillColumns(lead, costs, outcomes))
	}
	var others []table.SweepColumn
	for _, short := range []string{"confirm p99", "retry storm/s", "oldest age", "recovery"} { // the least telling first
		i := slices.IndexFunc(metrics, func(c table.SweepColumn) bool { return c.Short == short && !decides(c) })
		if i >= 0 && !layout.fits(slices.Concat(settings, metrics)) {
			others = append(others, metrics[i])
			metrics = slices.Delete(metrics, i, i+1)
		}
	}
	lead := slices.Concat(settings, metrics)
	if layout.fits(lead) {
		return slices.Concat(layout.asFields(lead), layout.asOptionalFields(others), []Field{listField("Outcome", 2, r.Answer().StandingTexts()...)})
	}
	n := len(lead)
	for n > len(settings) && !layout.fits(lead[:n]) {
		n--
	}
	return append(layout.asFields(lead[:n]), layout.asFields(layout.fillColumns(lead[n:], others, outcomes))...)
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

// asOptionalFields returns a table that a full screen leaves out at once, or nil without columns.
func (l sweepLayout) asOptionalFields(columns []table.SweepColumn) []Field {
	if len(columns) == 0 {
		return nil
	}
	fields := l.asFields(columns)
	return []Field{{Table: append(fields[0].Table, ""), Whole: true}}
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
