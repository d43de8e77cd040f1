package document

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"spillway/internal/result"
)

// Timeline is a chart of panels that share their time axis. All its series have a value for each step.
type Timeline struct {
	Description string  // in the legend, and for a screen reader
	Seconds     float64 // the time that it spans
	Start       string  // says where it begins; may be empty

	// DateAt returns the date at a second of the chart. If it is nil, the axis has durations.
	DateAt func(second float64) time.Time

	Shade  Shade
	Panels []Panel
}

// Shade marks a period of a Timeline, in seconds. The zero value is none.
type Shade struct {
	Name     string
	From, To float64
}

// Panel is one figure over time.
type Panel struct {
	Title      string
	IsDuration bool
	Series     []Series // the first is drawn on top
	Limit      float64  // on this very figure; 0 for none
}

// Series is a line of a Panel.
type Series struct {
	Name   string // in the legend; may be empty
	Colour Colour
	Values []float64
}

func (t Timeline) isEmpty() bool  { return len(t.Panels) == 0 || !(t.Seconds > 0) }
func (Timeline) template() string { return "timelines" }

// timelineView is a Timeline as charts.html draws it. Positions are percentages.
type timelineView struct {
	Timeline

	Views  []panelView
	Ticks  []tick
	Shaded *extent
	Legend []polyline
}

type panelView struct {
	Title string
	Ticks []tick
	Lines []polyline
}

type polyline struct{ Name, Class, Points string }

func (t Timeline) layOut() timelineView {
	v := timelineView{Timeline: t, Ticks: durationTicks(t.Seconds)}
	if t.DateAt != nil {
		v.Ticks = dateTicks(t.DateAt, t.Seconds)
	}
	if t.Shade.To > t.Shade.From {
		v.Shaded = extentBetween(percentOf(t.Shade.From/t.Seconds), percentOf(t.Shade.To/t.Seconds))
	}

	for _, panel := range t.Panels {
		view := panel.layOut()
		v.Views = append(v.Views, view)
		for _, line := range slices.Backward(view.Lines) {
			key := polyline{Name: line.Name, Class: line.Class}
			if key.Name != "" && !slices.Contains(v.Legend, key) {
				v.Legend = append(v.Legend, key)
			}
		}
	}
	return v
}

// layOut gives durations a logarithmic axis if a linear one would hide the first series and its limit below another.
func (p Panel) layOut() panelView {
	const maxLinearRatio = 20

	highest := p.Limit
	for _, s := range p.Series {
		highest = max(highest, slices.Max(s.Values))
	}
	if !p.IsDuration {
		y := newScale([]float64{max(1, highest)}, false)
		return p.draw(y, endsAndMiddle(y), result.NumberText)
	}

	ofInterest := p.Limit
	if ofInterest == 0 {
		ofInterest = slices.Max(p.Series[0].Values)
	}
	if ofInterest > 0 && highest > maxLinearRatio*ofInterest {
		y := newScale([]float64{max(ofInterest/maxLinearRatio, 1/maxPlotted), highest}, true)
		p.Title += " (log scale)"
		return p.draw(y, roundDurationsOf(y), briefDurationText)
	}

	unit, _ := timeUnit(highest)
	y := newScale([]float64{highest / unit}, false)
	for i := range y.ticks {
		y.ticks[i] *= unit
	}
	return p.draw(y, endsAndMiddle(y), briefDurationText)
}

func (p Panel) draw(y scale, ticks []float64, text func(float64) string) panelView {
	v := panelView{Title: p.Title}
	for _, at := range ticks {
		v.Ticks = append(v.Ticks, tick{At: percentOf(1 - y.position(at)), Text: text(at)})
	}

	if p.Limit > 0 {
		v.Lines = append(v.Lines, polyline{"limit", "c-orange dashed", pointsOf([]float64{p.Limit, p.Limit}, y)})
	}
	for _, s := range slices.Backward(p.Series) {
		v.Lines = append(v.Lines, polyline{s.Name, "c-" + string(s.Colour), pointsOf(s.Values, y)})
	}
	return v
}

func pointsOf(values []float64, y scale) string {
	bottom := y.ticks[0]
	top := y.ticks[len(y.ticks)-1]

	var points strings.Builder
	for i, value := range values {
		fmt.Fprintf(&points, "%g,%g ", percentOf(float64(i)/float64(len(values)-1)), percentOf(1-y.position(max(bottom, min(value, top)))))
	}
	return points.String()
}
