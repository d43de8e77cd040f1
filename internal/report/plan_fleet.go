package report

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"spillway/internal/analysis/format"
	"spillway/internal/analysis/plan"
	"spillway/internal/report/table"
	"spillway/internal/result"
)

// fleetPage shows a fleet plan. It begins with what a budget decision needs: the number of
// instances, one chart, and the assumptions. The settings for an engineer follow.
func fleetPage(a *plan.Plan) *answerPage {
	f := a.Fleet
	p := &answerPage{
		Verdict:  a.Verdict(),
		Class:    planClass(a),
		Headline: asSentence(a.Headline()),
		Name:     f.Name,
		Details:  fleetDetails(a),
		Timeline: newTimeline(a),
	}
	if len(a.MissingRunSets) > 0 {
		p.Next = a.Next
		p.NextFirst = true
	}
	p.addSections(
		section{Title: "Assumptions", List: slices.Concat(f.Assumptions, asSentences(a.Caveats()))},
		section{Title: "What to set", Table: gridOf(table.Fleet(a)), List: fleetSettings(a)},
		section{Title: "What breaks first", List: asSentences(table.HeadroomTexts(a))},
		section{
			Title: "Demand on the shared servers",
			Table: gridOf(table.Demand(a)),
			List:  asSentences(table.DiskTexts(a)),
		},
		section{Title: "Measured", List: slices.Concat(
			[]string{measuredText(a.Instances) + " " + a.Certainty.Hardware + "."},
			verificationSentences(a.Verification),
			prefixedSentences("Excluded: ", a.Certainty.Excluded),
		)},
	)
	return p
}

func asSentences(texts []string) (out []string) {
	for _, text := range texts {
		out = append(out, asSentence(text))
	}
	return out
}

func fleetDetails(a *plan.Plan) []string {
	lines := asSentences(slices.Concat(a.Misses, a.Notes))
	f := a.Fleet
	if a.Undecided != "" {
		lines = append(lines, "Not confirmed: "+a.Undecided+".")
	}
	if len(f.Sizes) == 2 {
		lines = append(lines, fmt.Sprintf("Without the outage, %s would be enough.", format.Count(f.Sizes[0].Instances)))
	}
	if s := f.Scaler; s != nil && s.Min < s.Max {
		lines = append(lines, fmt.Sprintf("An autoscaler runs %s at quiet times, and %s on average over the chart.",
			format.Count(s.Min), result.NumberText(s.MeanInstances)))
	}
	return lines
}

func fleetSettings(a *plan.Plan) (lines []string) {
	for _, item := range [][2]string{
		{"Prefetch: ", table.PrefetchText(a.Fleet)}, {"Database connections: ", a.ConnectionsText()}, {"Autoscaler: ", table.ScalerText(a.Fleet)},
		{"To deploy, next to this page: ", strings.Join(a.Fleet.Files, ", ")},
	} {
		if item[1] != "" {
			lines = append(lines, item[0]+item[1]+".")
		}
	}
	return lines
}

func measuredText(rows []plan.InstanceRow) string {
	var texts []string
	for _, row := range rows {
		texts = append(texts, table.InstanceText(row))
	}
	return "Instances: " + strings.Join(texts, "; ") + ". All else is simulated from that. The test machine:"
}

// verificationSentences says in one sentence what the scaled-down run measured, if there was one.
func verificationSentences(v *plan.Verification) []string {
	if v == nil {
		return nil
	}
	var figures []string
	for _, row := range v.Rows {
		cells := row.Cells()
		figures = append(figures, row.Name+" "+cells[2]+" (predicted "+cells[1]+")")
	}
	return []string{"In a run of " + v.Run + ": " + strings.Join(figures, "; ") + "."}
}

// timeline is one chart of panels that share their time axis. Positions are percentages.
type timeline struct {
	Panels []timelinePanel
	Ticks  []tick
	Outage *extent
	Scaled bool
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

// newTimeline returns the chart of a fleet's scenario, or nil if it has none.
func newTimeline(a *plan.Plan) *timeline {
	moments := a.Fleet.Timeline
	if len(moments) < 2 || !(moments[1].Seconds > 0) {
		return nil
	}
	span := moments[1].Seconds * float64(len(moments))
	unit, name := timeUnit(span)
	t := &timeline{Scaled: moments[0].Scaled != nil}
	for _, at := range newScale([]float64{span / unit}, false).ticks {
		if at*unit <= span {
			t.Ticks = append(t.Ticks, tick{At: percentOf(at * unit / span), Text: result.NumberText(at) + " " + name})
		}
	}
	if from := a.Fleet.OutageFromSeconds; from != nil {
		t.Outage = extentBetween(percentOf(*from/span), percentOf(min(1, (*from+a.Asked.OutageSeconds)/span)))
	}
	values := func(of func(*plan.Moment) float64) (all []float64) {
		for i := range moments {
			all = append(all, of(&moments[i]))
		}
		return all
	}
	states := func(of func(*plan.State) float64) map[string][]float64 {
		lines := map[string][]float64{"c-teal": values(func(m *plan.Moment) float64 { return of(&m.Fixed) })}
		if t.Scaled {
			lines["c-purple"] = values(func(m *plan.Moment) float64 { return of(cmp.Or(m.Scaled, &m.Fixed)) })
		}
		return lines
	}
	unit, name = timeUnit(max(a.Fleet.ObjectiveSeconds, a.Asked.OutageSeconds))
	ages := states(func(s *plan.State) float64 { return s.OldestSeconds / unit })
	if objective := a.Fleet.ObjectiveSeconds; objective > 0 {
		ages["c-orange dashed"] = values(func(*plan.Moment) float64 { return objective / unit })
	}
	t.Panels = []timelinePanel{
		newPanel("Load (msg/s)", map[string][]float64{"c-blue": values(func(m *plan.Moment) float64 { return m.RatePerSecond })}),
		newPanel("Instances", states(func(s *plan.State) float64 { return float64(s.Instances) })),
		newPanel("Backlog (messages)", states(func(s *plan.State) float64 { return s.Backlog })),
		newPanel("Oldest message ("+name+")", ages),
	}
	return t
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
