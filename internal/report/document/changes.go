package document

import (
	"fmt"
	"math"
	"slices"
	"strings"
)

// Changes is a forest plot: a row for each metric, with its change as a dot and its confidence interval as a bar, on a
// common axis. One without a median is not shown.
type Changes struct {
	Title  string // of the axis
	Legend string
	Rows   []Change
}

// Change is one metric of a comparison. Its numbers are ratios of the new value to the old one.
type Change struct {
	Name      string
	Values    string // both values, as text
	Outcome   string
	Tone      Tone
	Median    *float64  // nil without data
	Low, High *float64  // bounds of the confidence interval; nil if there is none
	Pairs     []float64 // one ratio per pair of runs
	Limit     *float64  // ratio beyond which the metric fails; nil if there is no limit
}

func (c Changes) isEmpty() bool {
	return !slices.ContainsFunc(c.Rows, func(row Change) bool { return row.Median != nil })
}

func (Changes) template() string { return "changes" }

// changesView is Changes as charts.html draws it. Positions are percentages of the plot's width.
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

func (c Changes) layOut() changesView {
	v := changesView{Title: c.Title, Legend: c.Legend}
	for _, percent := range []float64{-50, -20, -5, 0, 5, 20, 100} {
		t := tick{At: changePosition(1 + percent/100), Text: "0", Zero: percent == 0}
		if !t.Zero {
			t.Text = strings.Replace(fmt.Sprintf("%+g", percent), "-", "−", 1)
		}
		v.Ticks = append(v.Ticks, t)
	}
	for _, row := range c.Rows {
		v.Rows = append(v.Rows, row.layOut())
	}
	return v
}

func (c *Change) layOut() changeRow {
	r := changeRow{Name: c.Name, Values: c.Values, Outcome: c.Outcome, Class: string(c.Tone)}
	if c.Median != nil {
		r.Median = new(changePosition(*c.Median))
	}
	if c.Low != nil && c.High != nil {
		r.Interval = extentBetween(changePosition(*c.Low), changePosition(*c.High))
	}
	for _, ratio := range c.Pairs {
		r.Pairs = append(r.Pairs, changePosition(ratio))
	}
	if c.Limit != nil {
		at := changePosition(*c.Limit)
		r.Limit = &at
		r.Beyond = extentBetween(at, 100)
		if *c.Limit < 1 {
			r.Beyond = extentBetween(0, at)
		}
	}
	return r
}
