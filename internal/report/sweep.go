package report

import (
	"fmt"
	"io"
	"slices"
	"strconv"

	"spillway/internal/analysis/series"
	"spillway/internal/analysis/sweep"
	"spillway/internal/report/table"
	"spillway/internal/report/terminal"
	"spillway/internal/result"
)

// sweepView is the data of sweep.html. Its strings are raw; html/template escapes them.
type sweepView struct {
	heatLayout
	opening

	Measures *grid        // the best cells with the four measures; nil if no run is valid
	Others   int          // cells that Measures and Charts leave out
	Curves   *sweepCurves // nil unless a number is varied
	Charts   []*ranking   // the objective that distinguishes the cells, and the retry storm if there was one
	Remarks  noteList     // what qualifies the recommendation
	Reasons  []string     // the same in full
	Maps     []heatMap
	Alike    string       // the objectives without a heat map, since their cells do not differ
	Tables   []sweepTable // all cells; one table with all columns would be wider than the page
	Legend   []string
	Notes    []string
	Next     []series.Next
}

// heatMap shows one objective, a metric that the sweep optimises, for each combination of two
// settings.
type heatMap struct {
	Title string
	Rows  []heatRow
}

type heatRow struct {
	Name  string
	Cells []heatCell
}

type heatCell struct{ Class, Text, Href string }

type sweepTable struct {
	Head    []string
	Rows    []sweepRow
	HasRuns bool // its rows end with links to the runs
}

type sweepRow struct {
	Cells []string
	Runs  []link
}

// Sweep renders a sweep as a self-contained page without scripts. Its links are relative to the
// sweep's directory.
func Sweep(w io.Writer, r *sweep.Report) error {
	return renderPage(w, "sweep.html", newSweepView(r), nil)
}

func newSweepView(r *sweep.Report) *sweepView {
	answer := r.Answer()
	heat := heatLayoutOf(r)
	v := &sweepView{
		heatLayout: heat,
		opening:    sweepOpening(r),
		Measures:   measuresGrid(r),
		Others:     max(0, len(r.Rows)-maxBars),
		Curves:     sweepCurvesOf(r),
		Charts:     slices.DeleteFunc([]*ranking{rankingOf(r), stormRankingOf(r)}, func(chart *ranking) bool { return chart == nil }),
		Remarks:    sweepRemarks(r),
		Reasons:    answer.Explanation(),
		Tables:     allCellsTables(r),
		Legend:     table.SweepLegend(r),
		Notes:      answer.Notes(),
		Next:       r.Next,
	}
	v.Lead.add("Reused", r.Reused.Text())
	v.addHeatMaps(r, heat)
	return v
}

func sweepRemarks(r *sweep.Report) (notes noteList) {
	for _, f := range terminal.SweepRemarks(r) {
		notes.add(f.Label, f.Text)
	}
	return notes
}

// allCellsTables returns a table with the settings and measures of every cell, and one with its
// scores and runs.
func allCellsTables(r *sweep.Report) []sweepTable {
	rows := table.Sweep(r)
	split := 1 + len(table.SweepSettings(r)) + len(table.SweepMeasures(r))
	scoreColumns := func(row []string) []string { return slices.Concat(row[:1], row[split:]) }
	measures := sweepTable{Head: rows[0][:split]}
	scores := sweepTable{Head: scoreColumns(rows[0]), HasRuns: true}
	for cell, row := range rows[1:] {
		measures.Rows = append(measures.Rows, sweepRow{Cells: row[:split]})
		scores.Rows = append(scores.Rows, sweepRow{scoreColumns(row), cellRuns(r, cell)})
	}
	return []sweepTable{measures, scores}
}

// measuresGrid returns the table that leads the page.
func measuresGrid(r *sweep.Report) *grid {
	if len(r.Objectives) == 0 {
		return nil
	}
	settings := table.SweepSettings(r)
	for i := range settings { // whole keys would push the outcomes off the page
		settings[i].Title = settings[i].Short
	}
	measures := table.SweepMeasures(r)
	objectives := slices.DeleteFunc(table.SweepObjectives(r), func(c table.SweepColumn) bool { return !c.Ranks && !r.HasThreshold(c.Path) })
	metrics := slices.Concat(measures, objectives, table.SweepThresholds(r, slices.Concat(measures, objectives)))

	// On a narrow screen, the first columns must tell why a cell has won.
	decides := func(c table.SweepColumn) bool { return c.Ranks || r.HasThreshold(c.Path) }
	deciding := slices.DeleteFunc(slices.Clone(metrics), func(c table.SweepColumn) bool { return !decides(c) })
	columns := slices.Concat(settings, deciding, slices.DeleteFunc(metrics, decides), []table.SweepColumn{table.SweepOutcomes(r)})

	best := bestCells(r)
	rows := table.SweepRows(columns, best)
	g := &grid{Head: rows[0]}
	for i, texts := range rows[1:] {
		row := textCells(texts...)
		if r.IsRecommended(best[i]) {
			row[len(row)-1].Class = "good"
		}
		g.Rows = append(g.Rows, row)
	}
	return g
}

// addHeatMaps adds a heat map for each objective in which the cells differ.
func (v *sweepView) addHeatMaps(r *sweep.Report, heat heatLayout) {
	for k, o := range r.Scored() {
		if isAlike(r, k) {
			v.Alike = result.Joined(", ", v.Alike, o.Title())
			continue
		}
		m := heatMap{Title: o.Title()}
		for y, cells := range heat.Cells {
			row := heatRow{Name: heat.Rows[y]}
			for _, cell := range cells {
				row.Cells = append(row.Cells, heatCellOf(r, cell, k))
			}
			m.Rows = append(m.Rows, row)
		}
		v.Maps = append(v.Maps, m)
	}
}

// cellRuns returns links to the reports of the runs of one cell, which is a combination of
// settings.
func cellRuns(r *sweep.Report, cell int) (runs []link) {
	for _, dir := range r.RunDirs(cell) {
		if href := (linker{r.Dir, r.Dir}).reportURL(dir); href != "" {
			runs = append(runs, link{strconv.Itoa(len(runs) + 1), href})
		}
	}
	return runs
}

// heatCellOf returns one cell of an objective's heat map. cell indexes r.Rows, or is -1 for a
// combination of settings that was not run.
func heatCellOf(r *sweep.Report, cell, objective int) heatCell {
	out := heatCell{Class: "out", Text: "–"}
	if cell < 0 {
		return out
	}
	if runs := cellRuns(r, cell); len(runs) > 0 {
		out.Href = runs[0].Href
	}
	if x := r.Shown(cell, objective); x != nil {
		out.Text = r.Objectives[objective].Text(*x)
	}
	if shade := shadeOf(r, cell, objective); shade != noShade {
		out.Class = fmt.Sprintf("h%d", shade)
	}
	if r.IsRecommended(cell) {
		out.Class += " taken"
	}
	return out
}
