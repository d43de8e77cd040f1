package plandoc

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"spillway/internal/analysis/plan"
	"spillway/internal/model"
	"spillway/internal/report/document"
	"spillway/internal/report/words"
	"spillway/internal/result"
)

// curve has the simulated states of one choice of settings, in the order of time. Each panel draws it as a line.
type curve struct {
	name   string
	colour document.Colour
	states []plan.State
}

// timeline charts the scenario of a plan. The ages come first, since the objectives are about them.
func timeline(p *plan.Plan) document.Timeline {
	switch {
	case p.IsMissed():
		return timelineNamed(p, "closest settings")
	case p.IsForFleet():
		return timelineNamed(p, "fixed fleet")
	default:
		return timelineNamed(p, "planned settings")
	}
}

func timelineNamed(p *plan.Plan, name string) document.Timeline {
	moments := p.SimulatedScenario().Timeline
	if len(moments) < 2 {
		return document.Timeline{}
	}

	curves := curvesOf(p, name)
	panels := append(agePanels(p, curves), backlogPanel(curves))
	if p.IsForFleet() {
		panels = append(panels, panel("Instances", curves, func(s *plan.State) float64 { return float64(s.Instances) }))
	}

	t := timelineOf(moments, panels)
	start := moments[0].Seconds
	if from := p.SimulatedScenario().OutageFromSeconds; from != nil {
		t.Shade = document.Shade{Name: "the outage", From: *from - start, To: *from - start + p.Asked.OutageSeconds}
	}

	traffic := p.Asked.TrafficFile
	switch {
	case traffic.DateText(start) != "":
		t.Start = traffic.DateText(start)
		t.DateAt = func(second float64) time.Time {
			date, _ := traffic.DateAt(start + second)
			return date
		}
	case start > 0:
		t.Start = result.DurationText(start) + " into the traffic"
	}
	return t
}

// timelineOf adds the load to some panels. It needs two moments or more.
func timelineOf(moments []plan.Moment, panels []document.Panel) document.Timeline {
	load := document.Series{Colour: document.Blue}
	for _, m := range moments {
		load.Values = append(load.Values, m.RatePerSecond)
	}

	return document.Timeline{
		Description: "One simulated run. A figure may peak after the chart ends.",
		Seconds:     (moments[1].Seconds - moments[0].Seconds) * float64(len(moments)),
		Panels:      append(panels, document.Panel{Title: "Load (msg/s)", Series: []document.Series{load}}),
	}
}

func plannedCurve(name string, moments []plan.Moment) curve {
	c := curve{name: name, colour: document.Teal}
	for _, m := range moments {
		c.states = append(c.states, m.Fixed)
	}
	return c
}

func curvesOf(p *plan.Plan, name string) []curve {
	moments := p.SimulatedScenario().Timeline
	curves := []curve{plannedCurve(name, moments)}
	if moments[0].Scaled != nil {
		scaled := curve{name: "with the autoscaler", colour: document.Purple}
		for _, m := range moments {
			scaled.states = append(scaled.states, *cmp.Or(m.Scaled, &m.Fixed))
		}
		curves = append(curves, scaled)
	}

	if current := p.Baseline().Timeline; len(current) == len(moments) {
		label := "current settings"
		if currentLossText(p) != "" {
			label += ", without the messages that they park"
		}
		curves = append(curves, curve{label, document.Grey, current})
	}
	return curves
}

func panel(title string, curves []curve, value func(*plan.State) float64) document.Panel {
	p := document.Panel{Title: title}
	for _, c := range curves {
		series := document.Series{Name: c.name, Colour: c.colour}
		for i := range c.states {
			series.Values = append(series.Values, value(&c.states[i]))
		}
		p.Series = append(p.Series, series)
	}
	return p
}

func backlogPanel(curves []curve) document.Panel {
	return panel("Backlog (messages)", curves, func(s *plan.State) float64 { return s.Backlog })
}

// agePanel charts the oldest age of a class, or of all messages if that is "".
func agePanel(class string, curves []curve) document.Panel {
	p := panel(result.Joined(" of ", "Oldest message", class), curves, func(s *plan.State) float64 {
		if class == "" {
			return s.OldestSeconds
		}
		return s.ClassAges[class]
	})
	p.IsDuration = true
	return p
}

// agePanels returns a panel for each class that an objective names. The age of all messages is that of the oldest
// class, so it gets a panel only if an objective limits it, or if no class has one.
func agePanels(p *plan.Plan, curves []curve) (panels []document.Panel) {
	for _, class := range p.WorstClasses(plan.ChartedClasses) {
		if _, isCharted := curves[0].states[0].ClassAges[class]; isCharted {
			panels = append(panels, withLimit(agePanel(class, curves), p, result.ClassPath(class, model.OldestPath)))
		}
	}

	if total := withLimit(agePanel("", curves), p, model.OldestPath); total.Limit > 0 || len(panels) == 0 {
		panels = slices.Insert(panels, 0, total)
	}
	return panels
}

// withLimit draws the objective for the figure at path into a panel, if the plan has one that is an upper limit.
func withLimit(panel document.Panel, p *plan.Plan, path string) document.Panel {
	for _, o := range p.ObjectiveOutcomes() {
		if o.Path == path && strings.HasPrefix(o.Op, "<") {
			panel.Limit = o.Value
			panel.Title += " " + words.Limit(o.Threshold)
			break
		}
	}
	return panel
}
