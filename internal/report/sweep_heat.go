package report

import (
	"slices"
	"strings"

	"spillway/internal/analysis/stats"
	"spillway/internal/analysis/sweep"
)

// heatLayout is the layout of a heat map over the first two axes. Further axes are fixed at the
// values of the best cell.
type heatLayout struct {
	Across, Down  string   // profile keys of the two axes; Down is "" with a single axis
	Columns, Rows []string // values of the two axes
	Fixed         string   // values of the other axes; may be empty
	Cells         [][]int  // index in Report.Rows, by the map's row and column; -1 if not sampled
}

// baseCell returns the cell whose values a chart uses for the axes that it does not show.
func baseCell(r *sweep.Report) sweep.Cell {
	if r.Choice == nil {
		return r.Rows[0].Cell
	}
	return r.Rows[r.Choice.Winner()].Cell
}

// heatLayoutOf returns the layout of the heat map.
func heatLayoutOf(r *sweep.Report) heatLayout {
	base := baseCell(r)
	across := r.Axes[0]
	down := []string{""}
	h := heatLayout{Across: across.Key, Columns: across.Values}
	if len(r.Axes) > 1 {
		h.Down = r.Axes[1].Key
		down = r.Axes[1].Values
	}
	h.Rows = down
	var fixed []string
	for axis := 2; axis < len(r.Axes); axis++ {
		fixed = append(fixed, r.Axes[axis].Key+"="+r.Axes[axis].Values[base[axis]])
	}
	h.Fixed = strings.Join(fixed, " ")
	places := make(map[string]int, len(r.Rows)) // each cell's index in r.Rows plus 1, so that 0 means absent
	for i, row := range r.Rows {
		places[row.Cell.Key()] = i + 1
	}
	for y := range down {
		line := make([]int, len(across.Values))
		for x := range line {
			cell := slices.Clone(base)
			cell[0] = x
			if len(cell) > 1 {
				cell[1] = y
			}
			line[x] = places[cell.Key()] - 1
		}
		h.Cells = append(h.Cells, line)
	}
	return h
}

// Shades of a heat map, from matching the best cell under the same conditions (the axes that are
// not tuned, such as a network delay) to several times worse.
const (
	noShade   = -1 // the cell is not eligible
	bestShade = 0
)

// shadeOf returns how dark a cell is in the map of the k-th objective: from 0 (bestShade) to 4,
// or noShade. cell is an index in r.Rows.
func shadeOf(r *sweep.Report, cell, k int) int {
	row := &r.Rows[cell]
	switch {
	case !row.Eligible:
		return noShade
	case r.Objectives[k].WithinTolerance(row.Regrets[k]):
		return bestShade
	}
	shade := 1
	for _, edge := range []float64{1.5, 2.5, 5} { // factors by which the cell is worse than the best
		if row.Regrets[k] >= edge {
			shade++
		}
	}
	return shade
}

// mediansOf returns the values of the k-th objective, of the cells that have one.
func mediansOf(r *sweep.Report, k int) (values []float64) {
	for _, row := range r.Rows {
		if x := row.Medians[k]; x != nil {
			values = append(values, *x)
		}
	}
	return values
}

// isAlike reports whether all cells are within the tolerance of each other in the k-th objective.
func isAlike(r *sweep.Report, k int) bool {
	values := mediansOf(r, k)
	return len(values) > 1 && r.Objectives[k].WithinTolerance(stats.Ratio(slices.Min(values), slices.Max(values)))
}
