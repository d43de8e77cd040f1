package sweep

import (
	"slices"
	"strings"
)

// Heat is the layout of a heat map over the first two axes. Further axes are fixed at the values of
// the best cell.
type Heat struct {
	Across, Down  string   // profile keys of the two axes; Down is "" with a single axis
	Columns, Rows []string // values of the two axes
	Fixed         string   // values of the other axes; may be empty
	Cells         [][]int  // index in Report.Rows, by the map's row and column; -1 if not sampled
}

// Heat returns the layout of the heat map.
func (r *Report) Heat() Heat {
	base := Cell(make([]int, len(r.Axes)))
	if r.Choice != nil {
		base = r.Rows[r.Choice.Best].Cell
	}
	across, down := r.Axes[0], []string{""}
	h := Heat{Across: across.Key, Columns: across.Values}
	if len(r.Axes) > 1 {
		h.Down, down = r.Axes[1].Key, r.Axes[1].Values
	}
	h.Rows = down
	var fixed []string
	for axis := 2; axis < len(r.Axes); axis++ {
		fixed = append(fixed, r.Axes[axis].Key+"="+r.Axes[axis].Values[base[axis]])
	}
	h.Fixed = strings.Join(fixed, " ")
	places := make(map[string]int, len(r.Rows)) // each cell's index in r.Rows plus 1, so that 0 means absent
	for i, row := range r.Rows {
		places[row.Cell.key()] = i + 1
	}
	for y := range down {
		line := make([]int, len(across.Values))
		for x := range line {
			cell := slices.Clone(base)
			cell[0] = x
			if len(cell) > 1 {
				cell[1] = y
			}
			line[x] = places[cell.key()] - 1
		}
		h.Cells = append(h.Cells, line)
	}
	return h
}

// Shades of a heat map, from matching the best cell under the same conditions (the axes that are
// not tuned, such as a network delay) to several times worse.
const (
	NoShade   = -1 // the cell is not eligible
	BestShade = 0
)

// Shade returns how dark a cell is in the map of the k-th objective: from 0 (BestShade) to 4,
// or NoShade. cell is an index in r.Rows.
func (r *Report) Shade(cell, k int) int {
	row := &r.Rows[cell]
	switch {
	case !row.Eligible:
		return NoShade
	case r.Objectives[k].withinTolerance(row.regrets[k]):
		return BestShade
	}
	shade := 1
	for _, edge := range []float64{1.5, 2.5, 5} { // factors by which the cell is worse than the best
		if row.regrets[k] >= edge {
			shade++
		}
	}
	return shade
}

// IsRecommended reports whether a cell has the recommended settings.
func (r *Report) IsRecommended(cell int) bool {
	outcome, best := r.Outcome()
	return outcome == Recommended && r.settingsText(r.Rows[cell].Cell) == r.settingsText(r.Rows[best].Cell)
}
