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

// course is one choice of settings over the scenario.
type course struct {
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

	courses := coursesOf(p, name)
	panels := append(agePanels(p, courses), backlogPanel(courses))
	if p.IsForFleet() {
		panels = append(panels, panel("Instances", courses, func(s *plan.State) float64 { return float64(s.Instances) }))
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

func plannedCourse(name string, moments []plan.Moment) course {
	c := course{name: name, colour: document.Teal}
	for _, m := range moments {
		c.states = append(c.states, m.Fixed)
	}
	return c
}

func coursesOf(p *plan.Plan, name string) []course {
	moments := p.SimulatedScenario().Timeline
	courses := []course{plannedCourse(name, moments)}
	if moments[0].Scaled != nil {
		scaled := course{name: "with the autoscaler", colour: document.Purple}
		for _, m := range moments {
			scaled.states = append(scaled.states, *cmp.Or(m.Scaled, &m.Fixed))
		}
		courses = append(courses, scaled)
	}

	if current := p.Baseline().Timeline; len(current) == len(moments) {
		name = "current settings"
		if currentLossText(p) != "" {
			name += ", without the messages that they park"
		}
		courses = append(courses, course{name, document.Grey, current})
	}
	return courses
}

func panel(title string, courses []course, value func(*plan.State) float64) document.Panel {
	p := document.Panel{Title: title}
	for _, c := range courses {
		series := document.Series{Name: c.name, Colour: c.colour}
		for i := range c.states {
			series.Values = append(series.Values, value(&c.states[i]))
		}
		p.Series = append(p.Series, series)
	}
	return p
}

func backlogPanel(courses []course) document.Panel {
	return panel("Backlog (messages)", courses, func(s *plan.State) float64 { return s.Backlog })
}

// agePanel charts the oldest age of a class, or of all messages if that is "".
func agePanel(class string, courses []course) document.Panel {
	p := panel(result.Joined(" of ", "Oldest message", class), courses, func(s *plan.State) float64 {
		if class == "" {
			return s.OldestSeconds
		}
		return s.ClassAges[class]
	})
	p.IsDuration = true
	return p
}

// agePanels returns a panel for each class that an objective names. That of all messages would only repeat the oldest
// class, so it then needs a limit of its own.
func agePanels(p *plan.Plan, courses []course) (panels []document.Panel) {
	for _, class := range p.WorstClasses(plan.ChartedClasses) {
		if _, isCharted := courses[0].states[0].ClassAges[class]; isCharted {
			panels = append(panels, withLimit(agePanel(class, courses), p, result.ClassPath(class, model.OldestPath)))
		}
	}

	if total := withLimit(agePanel("", courses), p, model.OldestPath); total.Limit > 0 || len(panels) == 0 {
		panels = slices.Insert(panels, 0, total)
	}
	return panels
}

// withLimit adds the upper limit on the very figure that a panel shows, if there is one.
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
