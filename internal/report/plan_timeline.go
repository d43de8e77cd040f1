package report

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"spillway/internal/analysis/plan"
	"spillway/internal/result"
)

// timeline is one chart of panels that share their time axis. Positions are percentages.
type timeline struct {
	Panels       []timelinePanel
	Ticks        []tick
	Outage       *extent
	Name, Other  string // of the two lines; Other is "" if there is one
	HasObjective bool
	Start        string // how far into the traffic the chart begins, or ""
}

type timelinePanel struct {
	Title string
	Ticks []tick
	Lines []timelineLine
}

type timelineLine struct {
	Class  string
	Points string // of an SVG polyline
}

// chartInput is what a timeline shows. Its times are in seconds.
type chartInput struct {
	moments      []plan.Moment
	name         string // of Moment.Fixed
	hasInstances bool
	objective    float64 // 0 for none
	outageFrom   *float64
	outage       float64
}

// newTimeline returns the chart of a scenario, or nil if it has none.
func newTimeline(in chartInput) *timeline {
	moments := in.moments
	if len(moments) < 2 || !(moments[1].Seconds > moments[0].Seconds) {
		return nil
	}
	start := moments[0].Seconds
	span := (moments[1].Seconds - start) * float64(len(moments))
	unit, name := timeUnit(span)
	t := &timeline{Name: in.name, HasObjective: in.objective > 0}
	if moments[0].Scaled != nil {
		t.Other = "with the autoscaler"
	} else if moments[0].Current != nil {
		t.Other = "current settings"
	}
	if start > 0 {
		t.Start = result.DurationText(start)
	}
	for _, at := range newScale([]float64{span / unit}, false).ticks {
		if at*unit <= span {
			t.Ticks = append(t.Ticks, tick{At: percentOf(at * unit / span), Text: result.NumberText(at) + " " + name})
		}
	}
	if in.outageFrom != nil {
		from := *in.outageFrom - start
		t.Outage = extentBetween(percentOf(from/span), percentOf(min(1, (from+in.outage)/span)))
	}
	t.addPanels(in)
	return t
}

func (t *timeline) addPanels(in chartInput) {
	moments := in.moments
	values := func(of func(*plan.Moment) float64) (all []float64) {
		for i := range moments {
			all = append(all, of(&moments[i]))
		}
		return all
	}
	states := func(of func(*plan.State) float64) map[string][]float64 {
		lines := map[string][]float64{"c-teal": values(func(m *plan.Moment) float64 { return of(&m.Fixed) })}
		if t.Other != "" {
			lines["c-purple"] = values(func(m *plan.Moment) float64 { return of(cmp.Or(m.Scaled, m.Current, &m.Fixed)) })
		}
		return lines
	}
	oldest := slices.Max(values(func(m *plan.Moment) float64 { return m.Fixed.OldestSeconds }))
	unit, name := timeUnit(cmp.Or(in.objective, oldest))
	ages := states(func(s *plan.State) float64 { return s.OldestSeconds / unit })
	if objective := in.objective; objective > 0 {
		ages["c-orange dashed"] = values(func(*plan.Moment) float64 { return objective / unit })
	}
	t.Panels = []timelinePanel{
		newPanel("Load (msg/s)", map[string][]float64{"c-blue": values(func(m *plan.Moment) float64 { return m.RatePerSecond })}),
		newPanel("Instances", states(func(s *plan.State) float64 { return float64(s.Instances) })),
		newPanel("Backlog (messages)", states(func(s *plan.State) float64 { return s.Backlog })),
		newPanel("Oldest message ("+name+")", ages),
	}
	if !in.hasInstances {
		t.Panels = slices.Delete(t.Panels, 1, 2)
	}
}

// timeUnit returns the largest unit of which a time has at least three.
func timeUnit(seconds float64) (unit float64, name string) {
	switch {
	case seconds >= 3*3600:
		return 3600, "h"
	case seconds >= 3*60:
		return 60, "min"
	default:
		return 1, "s"
	}
}

// newPanel draws lines, given by their classes.
func newPanel(title string, lines map[string][]float64) timelinePanel {
	highest := []float64{1}
	for _, values := range lines {
		highest = append(highest, slices.Max(values))
	}
	y := newScale(highest, false)
	p := timelinePanel{Title: title}
	top := y.ticks[len(y.ticks)-1]
	for _, at := range []float64{0, top / 2, top} {
		p.Ticks = append(p.Ticks, tick{At: percentOf(1 - y.position(at)), Text: result.NumberText(at)})
	}
	for _, class := range slices.Sorted(maps.Keys(lines)) {
		var points strings.Builder
		values := lines[class]
		for i, value := range values {
			fmt.Fprintf(&points, "%g,%g ", percentOf(float64(i)/float64(len(values)-1)), percentOf(1-y.position(max(0, min(value, top)))))
		}
		p.Lines = append(p.Lines, timelineLine{class, points.String()})
	}
	return p
}
