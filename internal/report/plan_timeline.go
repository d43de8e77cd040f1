package report

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"spillway/internal/analysis/format"
	"spillway/internal/analysis/plan"
	"spillway/internal/profile"
	"spillway/internal/result"
)

// timeline is one chart of panels that share their time axis. Positions are percentages.
type timeline struct {
	Panels []timelinePanel
	Ticks  []tick
	Outage *extent
	Legend []timelineKey
	Start  string // where in the traffic the chart begins, or ""
}

type timelineKey struct{ Class, Name string }

type timelinePanel struct {
	Title string
	Ticks []tick
	Lines []timelineLine
}

type timelineLine struct {
	Class  string
	Points string // of an SVG polyline
}

// The classes of the lines. A panel draws them in the order of these names, so the plan is on top.
const (
	loadLine     = "c-blue"
	baselineLine = "c-grey"
	limitLine    = "c-orange dashed"
	scaledLine   = "c-purple"
	plannedLine  = "c-teal"
)

// chartInput is what a timeline shows. Its times are in seconds.
type chartInput struct {
	moments      []plan.Moment
	name         string       // of Moment.Fixed
	baseline     []plan.State // by moment; may be empty
	hasInstances bool
	ages         []agePanel
	outageFrom   *float64
	outage       float64
	traffic      *plan.TrafficFile // may be nil
}

// agePanel charts the oldest age of a class, or of all messages if that is "".
type agePanel struct {
	class string
	limit profile.Threshold // the zero value for none
}

// planTimeline returns the chart of a plan, or nil if it has none.
func planTimeline(a *plan.Plan) *timeline {
	in := chartInput{
		moments: a.Moments(), name: "planned settings", baseline: a.Baseline().Timeline, ages: agePanelsOf(a),
		outage: a.Asked.OutageSeconds, traffic: a.Asked.TrafficFile,
	}
	if a.Verdict() == "MISSED" {
		in.name = "closest settings"
	}

	switch {
	case a.Fleet != nil:
		in.name = "fixed fleet"
		in.hasInstances = true
		in.outageFrom = a.Fleet.OutageFromSeconds
	case a.Scenario != nil:
		in.outageFrom = a.Scenario.OutageFromSeconds
	}
	return newTimeline(in)
}

// agePanelsOf returns a panel for each class that an objective names. That of all messages would only repeat the oldest
// class, so it then needs a limit of its own.
func agePanelsOf(a *plan.Plan) (panels []agePanel) {
	for _, class := range a.WorstClasses(plan.ChartedClasses) {
		if moments := a.Moments(); len(moments) > 0 && hasKey(moments[0].Fixed.ClassAges, class) {
			panels = append(panels, agePanel{class, limitOnAge(a, class)})
		}
	}
	if total := limitOnAge(a, ""); total.Op != "" || len(panels) == 0 {
		panels = slices.Insert(panels, 0, agePanel{limit: total})
	}
	return panels
}

func hasKey(ages map[string]float64, class string) bool {
	_, ok := ages[class]
	return ok
}

// limitOnAge returns the objective that the oldest age of a class, or of all messages, can be held against. A backlog is as old
// as its drain has lasted.
func limitOnAge(a *plan.Plan, class string) profile.Threshold {
	objectives := a.ObjectiveOutcomes()
	for _, prefix := range []string{plan.OldestPath, "latency_seconds.sojourn.", plan.DrainPath} {
		for _, o := range objectives {
			owner, path := result.SplitClass(o.Path)
			isUpperLimit := strings.HasPrefix(o.Op, "<") && o.Value > 0
			if owner == class && strings.HasPrefix(path, prefix) && isUpperLimit {
				return o.Threshold
			}
		}
	}
	return profile.Threshold{}
}

// newTimeline returns the chart of a scenario, or nil if it has none.
func newTimeline(in chartInput) *timeline {
	moments := in.moments
	if len(moments) < 2 || !(moments[1].Seconds > moments[0].Seconds) {
		return nil
	}
	if len(in.baseline) != len(moments) {
		in.baseline = nil
	}

	start := moments[0].Seconds
	span := (moments[1].Seconds - start) * float64(len(moments))
	t := &timeline{Legend: in.legend(), Panels: in.panels()}
	if date := in.traffic.DateText(start); date != "" {
		t.Start = date
		t.Ticks = dateTicks(in.traffic, start, span)
	} else {
		t.Ticks = durationTicks(span)
		if start > 0 {
			t.Start = result.DurationText(start) + " into the traffic"
		}
	}

	if in.outageFrom != nil {
		from := *in.outageFrom - start
		t.Outage = extentBetween(percentOf(from/span), percentOf(min(1, (from+in.outage)/span)))
	}
	return t
}

func durationTicks(span float64) (ticks []tick) {
	unit, name := timeUnit(span)
	for _, at := range newScale([]float64{span / unit}, false).ticks {
		if at*unit <= span {
			ticks = append(ticks, tick{At: percentOf(at * unit / span), Text: result.NumberText(at) + " " + name})
		}
	}
	return ticks
}

// dateTicks returns ticks at round times of day. start and span are seconds of the traffic, which has dates.
func dateTicks(traffic *plan.TrafficFile, start, span float64) (ticks []tick) {
	const maxTicks = 4 // more would not fit on a phone
	steps := []time.Duration{
		10 * time.Second, time.Minute, 5 * time.Minute, 15 * time.Minute, time.Hour, 3 * time.Hour, 6 * time.Hour,
		plan.Day, 2 * plan.Day, 7 * plan.Day, 28 * plan.Day,
	}
	i := slices.IndexFunc(steps, func(step time.Duration) bool { return span <= maxTicks*step.Seconds() })
	if i < 0 {
		return nil
	}

	step := steps[i]
	layout := "15:04"
	switch {
	case step >= plan.Day:
		layout = "2 Jan"
	case step < time.Minute:
		layout = time.TimeOnly
	}

	first, _ := traffic.DateAt(start)
	round := min(step, plan.Day)
	for at := first.Add(round - 1).Truncate(round).Sub(first).Seconds(); at <= span; at += step.Seconds() {
		date, _ := traffic.DateAt(start + at)
		ticks = append(ticks, tick{At: percentOf(at / span), Text: date.Round(time.Second).Format(layout)})
	}
	return ticks
}

func (in *chartInput) legend() []timelineKey {
	keys := []timelineKey{{plannedLine, in.name}}
	if in.moments[0].Scaled != nil {
		keys = append(keys, timelineKey{scaledLine, "with the autoscaler"})
	}
	if in.baseline != nil {
		keys = append(keys, timelineKey{baselineLine, "current settings"})
	}
	if slices.ContainsFunc(in.ages, func(p agePanel) bool { return p.limit.Op != "" }) {
		keys = append(keys, timelineKey{limitLine, "limit"})
	}
	return keys
}

// panels returns the ages first, since the objectives are about them.
func (in *chartInput) panels() (panels []timelinePanel) {
	for _, age := range in.ages {
		panels = append(panels, in.agePanel(age))
	}
	panels = append(panels, countPanel("Backlog (messages)", in.lines(func(s *plan.State) float64 { return s.Backlog })))
	if in.hasInstances {
		panels = append(panels, countPanel("Instances", in.lines(func(s *plan.State) float64 { return float64(s.Instances) })))
	}

	load := make([]float64, len(in.moments))
	for i := range in.moments {
		load[i] = in.moments[i].RatePerSecond
	}
	return append(panels, countPanel("Load (msg/s)", map[string][]float64{loadLine: load}))
}

// lines returns a value of each kind of state that the chart has, by the class of its line.
func (in *chartInput) lines(value func(*plan.State) float64) map[string][]float64 {
	lines := map[string][]float64{}
	for i := range in.moments {
		m := &in.moments[i]
		lines[plannedLine] = append(lines[plannedLine], value(&m.Fixed))
		if in.moments[0].Scaled != nil {
			lines[scaledLine] = append(lines[scaledLine], value(cmp.Or(m.Scaled, &m.Fixed)))
		}
		if in.baseline != nil {
			lines[baselineLine] = append(lines[baselineLine], value(&in.baseline[i]))
		}
	}
	return lines
}

// agePanel has a logarithmic axis if a linear one would hide the plan and its limit below another line.
func (in *chartInput) agePanel(panel agePanel) timelinePanel {
	const maxLinearRatio = 20
	title := result.Joined(" of ", "Oldest message", panel.class)
	lines := in.lines(func(s *plan.State) float64 {
		if panel.class == "" {
			return s.OldestSeconds
		}
		return s.ClassAges[panel.class]
	})

	ofInterest := cmp.Or(panel.limit.Value, slices.Max(lines[plannedLine]))
	if _, path := result.SplitClass(panel.limit.Path); path != "" {
		lines[limitLine] = slices.Repeat([]float64{panel.limit.Value}, len(in.moments))
		title += "; " + format.ShortName(path) + " " + limitText(panel.limit)
	}

	highest := highestOf(lines)
	if ofInterest > 0 && highest > maxLinearRatio*ofInterest {
		y := newScale([]float64{max(ofInterest/maxLinearRatio, 1/maxPlotted), highest}, true)
		return newPanel(title+" (log scale)", lines, y, roundDurationsOf(y), briefDurationText)
	}

	unit, _ := timeUnit(highest)
	y := newScale([]float64{highest / unit}, false)
	for i := range y.ticks {
		y.ticks[i] *= unit
	}
	return newPanel(title, lines, y, endsAndMiddle(y), briefDurationText)
}

// roundDurationsOf returns the ticks of a logarithmic axis of seconds that fit a panel: the lowest, a middle and the highest round one.
func roundDurationsOf(y scale) []float64 {
	round := slices.DeleteFunc([]float64{0.001, 0.01, 0.1, 1, 10, 60, 600, 3600, 10 * 3600, 100 * 3600, 1000 * 3600}, func(at float64) bool {
		return y.position(at) < -0.01 || y.position(at) > 1.01
	})
	if len(round) < 3 {
		return round
	}
	return []float64{round[0], round[len(round)/2], round[len(round)-1]}
}

func briefDurationText(seconds float64) string {
	if seconds > 0 && seconds < 1 {
		return result.NumberText(seconds*1e3) + " ms"
	}
	unit, name := timeUnit(1.5 * seconds)
	return result.NumberText(seconds/unit) + " " + name
}

func countPanel(title string, lines map[string][]float64) timelinePanel {
	y := newScale([]float64{max(1, highestOf(lines))}, false)
	return newPanel(title, lines, y, endsAndMiddle(y), result.NumberText)
}

func highestOf(lines map[string][]float64) (highest float64) {
	for _, values := range lines {
		highest = max(highest, slices.Max(values))
	}
	return highest
}

// endsAndMiddle returns the ticks of a linear axis that fit a panel.
func endsAndMiddle(y scale) []float64 {
	top := y.ticks[len(y.ticks)-1]
	return []float64{0, top / 2, top}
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
func newPanel(title string, lines map[string][]float64, y scale, ticks []float64, text func(float64) string) timelinePanel {
	p := timelinePanel{Title: title}
	for _, at := range ticks {
		p.Ticks = append(p.Ticks, tick{At: percentOf(1 - y.position(at)), Text: text(at)})
	}

	bottom := y.ticks[0]
	top := y.ticks[len(y.ticks)-1]
	for _, class := range slices.Sorted(maps.Keys(lines)) {
		var points strings.Builder
		values := lines[class]
		for i, value := range values {
			fmt.Fprintf(&points, "%g,%g ", percentOf(float64(i)/float64(len(values)-1)), percentOf(1-y.position(max(bottom, min(value, top)))))
		}
		p.Lines = append(p.Lines, timelineLine{class, points.String()})
	}
	return p
}
