package sweepdoc

import (
	"fmt"
	"slices"
	"strconv"

	"spillway/internal/analysis/sweep"
	"spillway/internal/report/document"
	"spillway/internal/report/words"
	"spillway/internal/result"
)

// minCellsShown is the number of cells that every screen has.
const minCellsShown = 3

// cellsTable ranks the cells, with their outcomes first, so that no narrow page hides them.
func cellsTable(a answer, metrics []column) document.Table {
	t := document.Table{
		Importance: document.Important,
		Head:       []string{"cell", "outcome"},
		KeptRows:   min(len(a.Rows), minCellsShown),
		Hint: "Each value is the median of a cell's valid runs. On the page, green matches the best cell under the same conditions, " +
			"orange is at least 1.5 times worse, and red misses a limit.",
	}
	if len(metrics) == 0 {
		return t
	}

	settings := settingColumns(a.Report)
	metrics = slices.DeleteFunc(slices.Clone(metrics), func(c column) bool { return c.isCost })
	columns := slices.Concat(settings, metrics)
	for _, i := range droppingOrder(metrics) {
		t.Optional = append(t.Optional, len(t.Head)+len(settings)+i)
	}
	for i := len(settings) - 1; i > 0; i-- { // a last resort, since the cells may then look alike
		t.Optional = append(t.Optional, len(t.Head)+i)
	}
	for _, c := range columns {
		t.Head = append(t.Head, c.short)
	}

	for _, cell := range a.Ranked() {
		row := []document.Cell{{Text: strconv.Itoa(cell + 1)}, outcomeCell(a, cell)}
		for _, c := range columns {
			row = append(row, c.cells[cell].Cell)
		}
		t.Rows = append(t.Rows, row)
	}
	return t.WithoutEmptyColumns()
}

// droppingOrder returns the indices of the columns that a narrow screen may drop, the least telling first. It keeps
// the most telling one.
func droppingOrder(columns []column) (order []int) {
	worth := func(c column) (n int) {
		if !c.isAlike() {
			n += 2
		}
		if c.decides || c.path == result.StormPath {
			n++
		}
		return n
	}

	for i := range slices.Backward(columns) {
		order = append(order, i)
	}
	slices.SortStableFunc(order, func(i, j int) int { return worth(columns[i]) - worth(columns[j]) })
	return order[:max(0, len(order)-1)]
}

func outcomeCell(a answer, cell int) document.Cell {
	c := document.Cell{Text: a.Standing(cell)}
	switch row := &a.Rows[cell]; {
	case row.Broken || row.GaveUp() || (row.Failed && !row.Undecided):
		c.Tone = document.Bad
	case !row.Eligible:
		c.Tone = document.Warn
	case a.IsRecommended(cell):
		c.Tone = document.Good
	}
	return c
}

// runsTable has the costs of each cell, and links to its runs.
func runsTable(r *sweep.Report, metrics []column, folder document.Folder) document.Table {
	costs := slices.DeleteFunc(slices.Clone(metrics), func(c column) bool { return !c.isCost })
	t := document.Table{
		Head: []string{"cell"},
		Hint: "A cell is unbeaten (Pareto-optimal) if no other under the same conditions is better in one figure without being worse in another.",
	}
	for _, c := range costs {
		t.Head = append(t.Head, c.title)
	}
	t.Head = append(t.Head, "unbeaten", "bottleneck", "valid runs", "reports")

	for cell, row := range r.Rows {
		cells := document.Cells(strconv.Itoa(cell + 1))
		for _, c := range costs {
			cells = append(cells, c.cells[cell].Cell)
		}

		unbeaten := "no"
		if row.ParetoOptimal {
			unbeaten = "yes"
		}
		runs := strconv.Itoa(row.Runs)
		if row.NoisyRuns > 0 {
			runs += fmt.Sprintf(" (%d noisy)", row.NoisyRuns)
		}
		t.Rows = append(t.Rows, slices.Concat(cells, document.Cells(unbeaten, words.Bottleneck(row.Bottleneck), runs), []document.Cell{reportsCell(row.RunDirs, folder)}))
	}
	return t.WithoutEmptyColumns()
}

// reportsCell numbers the runs that have a page.
func reportsCell(dirs []string, folder document.Folder) document.Cell {
	c := document.Cell{IsProse: true}
	for _, dir := range dirs {
		if href := folder.RunHref(dir); href != "" {
			c.Links = append(c.Links, document.Link{Text: strconv.Itoa(len(c.Links) + 1), Href: href})
		}
	}
	return c
}

// cellNotes returns the problems in the runs of all cells and in the final, except the mainNotes.
func cellNotes(r *sweep.Report) (notes []string) {
	for cell := range r.Rows {
		for _, note := range notesOf(r, cell) {
			notes = append(notes, cellsText(cell)+": "+note)
		}
	}
	if r.Choice != nil && r.Choice.Final != nil {
		notes = append(notes, r.Choice.Final.Warnings...)
	}

	main := mainNotes(r)
	return slices.DeleteFunc(notes, func(note string) bool { return slices.Contains(main, note) })
}
