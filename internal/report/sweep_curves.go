package report

import (
	"cmp"
	"slices"
	"strconv"
	"time"

	"spillway/internal/analysis/sweep"
	"spillway/internal/profile"
	"spillway/internal/result"
)

// sweepCurves shows throughput and latency over a varied number.
type sweepCurves struct {
	Text  string
	Plots []plotView
}

// curveColours has a colour for each curve that a plot can have.
var curveColours = []string{"teal", "orange", "blue", "purple", "sky", "grey"}

// minLogRange is the ratio of the highest to the lowest value from which an axis is logarithmic.
// On a linear one, the values 1, 10 and 100 would crowd the left edge.
const minLogRange = 20

// curveLayout says which cells the curves connect.
type curveLayout struct {
	across int       // index of the axis on the x axis
	xs     []float64 // its values
	x      axis
	other  int   // index of the axis that has a curve for each value; -1 if there is none
	values []int // indices of its values that have a curve
}

// sweepCurvesOf returns nil unless a key with numbers or durations is varied, and measured.
func sweepCurvesOf(r *sweep.Report) *sweepCurves {
	layout, ok := curveLayoutOf(r)
	if !ok {
		return nil
	}
	plots := layout.objectivePlots(r)
	subject := "Throughput and latency"
	if profile.IsQueueCount(r.Axes[layout.across].Key) {
		plots = layout.measurePlots(r, func(m result.Measure) bool { return m.Unit == "" || isBrokerCost(m) })
		subject = "Oldest-message age, confirm latency and the broker's cost"
	} else if costs := layout.measurePlots(r, func(m result.Measure) bool { return m.Name == result.SubscriberLatencyName || isBrokerCost(m) }); costs != nil {
		plots = append(plots, costs...)
		subject = "Throughput, latency and the broker's cost"
	}
	views := plotViews(plots...)
	if len(views) == 0 {
		return nil
	}
	return &sweepCurves{Text: subject + layout.captionText(r), Plots: views}
}

func isBrokerCost(m result.Measure) bool { return m == result.BrokerMemory || m == result.BrokerCPU }

// measurePlots returns a plot for each selected measure, which is a time or the broker's memory.
func (l *curveLayout) measurePlots(r *sweep.Report, isSelected func(result.Measure) bool) (plots []plot) {
	for k, m := range r.Measures {
		if !isSelected(m) {
			continue
		}
		p := plot{title: result.NameOf(m.Path), x: l.x, y: axis{title: "time", format: result.DurationText}}
		if m == result.BrokerMemory {
			p.y = axis{title: "memory", format: result.BytesText}
		}
		p.lines = l.plotLines(r, p.title, func(cell int) *float64 { return r.Rows[cell].Measures[k] })
		plots = append(plots, p)
	}
	return plots
}

func (l *curveLayout) objectivePlots(r *sweep.Report) (plots []plot) {
	for k, o := range r.Scored() {
		p := plot{title: o.Title(), x: l.x}
		switch {
		case o.Metric().HigherIsBetter():
			p.y = axis{title: "messages/s", format: result.NumberText}
		case o.Path == sweep.SojournPath:
			p.y = scaledFor(axis{title: "latency", format: result.DurationText}, mediansOf(r, k))
		default:
			continue
		}
		p.lines = l.plotLines(r, p.title, func(cell int) *float64 { return r.Shown(cell, k) })
		plots = append(plots, p)
	}
	return plots
}

// curveLayoutOf puts the numeric axis with the most values on the x axis, or the first of several.
func curveLayoutOf(r *sweep.Report) (l curveLayout, ok bool) {
	for i, a := range r.Axes {
		if xs, x := numericAxis(a); len(xs) > len(l.xs) {
			l = curveLayout{across: i, xs: xs, x: x, other: -1, values: []int{0}}
		}
	}
	if len(l.xs) == 0 || len(r.Axes) == 1 {
		return l, len(l.xs) > 0
	}
	l.other = 0
	if l.across == 0 {
		l.other = 1
	}
	l.values = nil
	for _, cell := range r.Ranked() {
		if v := r.Rows[cell].Cell[l.other]; len(l.values) < len(curveColours) && !slices.Contains(l.values, v) {
			l.values = append(l.values, v)
		}
	}
	slices.Sort(l.values)
	return l, true
}

// numericAxis returns the values of an axis, with durations in seconds, or nil unless all are numbers
// that a plot can show.
func numericAxis(a profile.Axis) (xs []float64, x axis) {
	x = axis{title: a.Key, format: result.NumberText, integer: true}
	for _, text := range a.Values {
		value, err := strconv.ParseFloat(text, 64)
		if d, durationErr := time.ParseDuration(text); err != nil && durationErr == nil {
			value = d.Seconds()
			err = nil
			x.format = result.DurationText
			x.integer = false
		}
		if err != nil || !(value >= 0 && value < maxPlotted) {
			return nil, x
		}
		x.integer = x.integer && value == float64(int64(value))
		xs = append(xs, value)
	}
	return xs, scaledFor(x, xs)
}

// scaledFor makes an axis logarithmic if its values are far apart.
func scaledFor(a axis, values []float64) axis {
	if len(values) > 0 && slices.Min(values) > 1/maxPlotted && slices.Max(values) >= minLogRange*slices.Min(values) {
		a.log = true
		a.title += " (log scale)"
	}
	return a
}

// plotLines returns the curves of one figure.
func (l *curveLayout) plotLines(r *sweep.Report, title string, valueOf func(cell int) *float64) (lines []plotLine) {
	for i, v := range l.values {
		line := plotLine{name: title, colour: curveColours[i]}
		want := slices.Clone(baseCell(r))
		if l.other >= 0 {
			want[l.other] = v
			line.name = r.Axes[l.other].Key + "=" + r.Axes[l.other].Values[v]
		}
		for cell, row := range r.Rows {
			want[l.across] = row.Cell[l.across]
			if slices.Equal(row.Cell, want) {
				line.points = append(line.points, point{l.xs[row.Cell[l.across]], valueOf(cell), !row.Eligible})
			}
		}
		slices.SortFunc(line.points, func(a, b point) int { return cmp.Compare(a.x, b.x) })
		lines = append(lines, line)
	}
	return lines
}

// captionText continues the subject of the caption. It says what the curves leave out, and what else changes along them.
func (l *curveLayout) captionText(r *sweep.Report) string {
	text := " over " + r.Axes[l.across].Key + ". Each dot is a cell; a hollow one is not eligible."
	if l.other >= 0 && len(l.values) < len(r.Axes[l.other].Values) {
		text += " Only the best " + strconv.Itoa(len(l.values)) + " values of " + r.Axes[l.other].Key + " have a curve."
	}
	fixed := ""
	for i, value := range r.Values(baseCell(r)) {
		if i != l.across && i != l.other {
			fixed += " " + r.Axes[i].Key + "=" + value
		}
	}
	if fixed != "" {
		text += " All with" + fixed + "."
	}
	if adjusted := r.Answer().AdjustedText(); adjusted != "" {
		text += " Along the curves, " + adjusted + "."
	}
	return text
}
