package report

import (
	"fmt"
	"math"
	"slices"
)

// change is one metric of a comparison. Its numbers are ratios B/A, where A is the baseline's value
// and B the candidate's.
type change struct {
	name, outcome, class string    // class is the outcome's CSS class
	values               string    // A and B, as text
	median               *float64  // nil without data
	low, high            *float64  // bounds of the confidence interval; nil if there is none
	pairs                []float64 // one ratio per pair of runs
	limit                *float64  // ratio beyond which the metric fails; nil if there is no limit
}

// changesView is a forest plot: a row for each metric, with its change as a dot and its confidence
// interval as a bar, on a common axis. Positions are percentages of the plot's width.
type changesView struct {
	Title  string
	Legend string
	Ticks  []tick
	Rows   []changeRow
}

type changeRow struct {
	Name, Values, Outcome, Class string
	Median, Limit                *float64
	Interval, Beyond             *extent // Beyond is the shaded region past the limit
	Pairs                        []float64
}

const (
	linearChange = 0.03 // the axis is linear for changes below 3 %, and logarithmic above
	maxRatio     = 10   // larger changes are drawn at the edge
)

// changePosition returns the position of a ratio on the axis, from 0 to 100. It compresses large
// changes, so that a limit of 2 % and a fivefold increase are both visible.
func changePosition(ratio float64) float64 {
	compress := func(ratio float64) float64 { return math.Asinh(math.Log(ratio) / linearChange) }
	const halfWidth = 0.48 // leaves room for a dot at the edge
	return percentOf(0.5 + halfWidth*compress(max(1.0/maxRatio, min(maxRatio, ratio)))/compress(maxRatio))
}

// changesOf lays out the forest plot. It returns nil if no change has data.
func changesOf(title, legend string, changes []change) *changesView {
	if !slices.ContainsFunc(changes, func(c change) bool { return c.median != nil }) {
		return nil
	}
	v := &changesView{Title: title, Legend: legend}
	for _, percent := range []float64{-50, -20, -5, 0, 5, 20, 100} {
		t := tick{At: changePosition(1 + percent/100), Text: "0", Zero: percent == 0}
		if !t.Zero {
			t.Text = withSign(percent, fmt.Sprint(math.Abs(percent)))
		}
		v.Ticks = append(v.Ticks, t)
	}
	for _, c := range changes {
		v.Rows = append(v.Rows, c.layOutRow())
	}
	return v
}

func (c *change) layOutRow() changeRow {
	r := changeRow{Name: c.name, Values: c.values, Outcome: c.outcome, Class: c.class}
	if c.median != nil {
		r.Median = new(changePosition(*c.median))
	}
	if c.low != nil && c.high != nil {
		r.Interval = extentBetween(changePosition(*c.low), changePosition(*c.high))
	}
	for _, ratio := range c.pairs {
		r.Pairs = append(r.Pairs, changePosition(ratio))
	}
	if c.limit != nil {
		at := changePosition(*c.limit)
		r.Limit = &at
		r.Beyond = extentBetween(at, 100)
		if *c.limit < 1 {
			r.Beyond = extentBetween(0, at)
		}
	}
	return r
}
