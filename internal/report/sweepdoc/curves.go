package sweepdoc

import (
	"cmp"
	"slices"
	"strconv"
	"time"

	"spillway/internal/analysis/sweep"
	"spillway/internal/profile"
	"spillway/internal/report/document"
	"spillway/internal/result"
)

// curveColours is read-only. It has a colour for each curve that a plot can have.
var curveColours = []document.Colour{document.Teal, document.Orange, document.Blue, document.Purple, document.Sky, document.Grey}

// maxPlotted is beyond any value of a setting that a plot can show.
const maxPlotted = 1e15

// curve connects the cells that differ only on the x axis.
type curve struct {
	name  string // their other values; "" if only one key is varied
	cells []int
}

// addCurves plots each figure in which the cells differ over the varied number with the most values, if there is one.
func addCurves(s *document.Section, r *sweep.Report, columns []column) {
	var across int
	var xs []float64
	var xAxis document.Axis
	for i, a := range r.Axes {
		if values, axis := numericAxis(a); len(values) > len(xs) {
			across = i
			xs = values
			xAxis = axis
		}
	}
	if len(xs) == 0 {
		return
	}

	curves := curvesOf(r, across)
	for _, c := range columns {
		if c.isCost || (c.isAlike() && !c.isThroughput) {
			continue
		}

		plot := document.Plot{Title: c.title, X: xAxis}
		var ys []float64
		for i, curve := range curves {
			line := document.Line{Name: cmp.Or(curve.name, c.title), Colour: curveColours[i]}
			for _, cell := range curve.cells {
				line.Points = append(line.Points, document.Point{X: xs[r.Rows[cell].Cell[across]], Y: c.cells[cell].value, IsHollow: !r.Rows[cell].Eligible})
				if y := c.cells[cell].value; y != nil {
					ys = append(ys, *y)
				}
			}
			slices.SortFunc(line.Points, func(a, b document.Point) int { return cmp.Compare(a.X, b.X) })
			plot.Lines = append(plot.Lines, line)
		}

		plot.Y = scaledFor(document.Axis{Title: "median", Format: c.format}, ys)
		s.Add(plot)
	}
}

// curvesOf returns the curves of the best cells, as many as have a colour.
func curvesOf(r *sweep.Report, across int) (curves []curve) {
	for _, cell := range r.Ranked() {
		name := ""
		for i, value := range r.Values(r.Rows[cell].Cell) {
			if i != across {
				name = result.Joined(" ", name, keyName(r, r.Axes[i].Key)+"="+value)
			}
		}

		if i := slices.IndexFunc(curves, func(c curve) bool { return c.name == name }); i >= 0 {
			curves[i].cells = append(curves[i].cells, cell)
		} else if len(curves) < len(curveColours) {
			curves = append(curves, curve{name, []int{cell}})
		}
	}
	return curves
}

// numericAxis returns the values of an axis, with durations in seconds, or nil unless all are numbers that a plot can show.
func numericAxis(a profile.Axis) (xs []float64, axis document.Axis) {
	axis = document.Axis{Title: a.Key, Format: result.NumberText, IsInteger: true}
	for _, text := range a.Values {
		value, err := strconv.ParseFloat(text, 64)
		if d, durationErr := time.ParseDuration(text); err != nil && durationErr == nil {
			value = d.Seconds()
			err = nil
			axis.Format = result.DurationText
			axis.IsInteger = false
		}
		if err != nil || !(value >= 0 && value < maxPlotted) {
			return nil, axis
		}

		axis.IsInteger = axis.IsInteger && value == float64(int64(value))
		xs = append(xs, value)
	}
	return xs, scaledFor(axis, xs)
}

// scaledFor makes an axis logarithmic if its values are far apart. On a linear one, 1, 10 and 100 would crowd one edge.
func scaledFor(axis document.Axis, values []float64) document.Axis {
	const minLogRange = 20
	if len(values) > 0 && slices.Min(values) > 1/maxPlotted && slices.Max(values) >= minLogRange*slices.Min(values) {
		axis.IsLog = true
		axis.Title += " (log scale)"
	}
	return axis
}
