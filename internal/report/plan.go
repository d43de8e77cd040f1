package report

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"spillway/internal/analysis/format"
	"spillway/internal/analysis/plan"
	"spillway/internal/report/table"
	"spillway/internal/result"
)

// planPage shows the recommendation and its confidence.
func planPage(a *plan.Plan, links linker) *answerPage {
	if a.Fleet != nil {
		return fleetPage(a)
	}
	p := &answerPage{
		Verdict:  a.Verdict(),
		Headline: a.Headline(),
		Details:  planDetails(a),
		Next:     a.Next,
	}
	if s := a.Scenario; s != nil {
		p.Name = s.Name
		p.Timeline = newTimeline(chartInput{
			moments:    s.Timeline,
			name:       "planned settings",
			objective:  s.ObjectiveSeconds,
			outageFrom: s.OutageFromSeconds,
			outage:     a.Asked.OutageSeconds,
		})
	}
	p.addSections(
		section{
			Title: "Ignored by the model",
			Text:  []string{"The plan does not account for these settings, so any of its figures may be wrong."},
			List:  a.Certainty.Ignored,
		},
		trafficSection(a.Asked.TrafficFile),
		settingsSection(a),
		section{Title: "Objectives", Table: objectivesTable(a)},
		retriesSection(a),
		verificationSection(a.Verification, links),
		instancesSection(a.Instances),
		drainSection(a),
		expectedSection(a),
		section{Title: "Demand on the shared servers", Table: gridOf(table.Demand(a))},
		section{Title: "What breaks first", List: planLimits(a)},
		daySection(a.Day),
		section{Title: "Based on", List: planBasis(&a.Certainty)},
	)
	return p
}

func retriesSection(a *plan.Plan) section {
	s := section{Title: table.RetriesTitle(a), Table: gridOf(table.Retries(a))}
	if a.HasOutageTable() {
		s.Title += " in the outage"
	}
	return s
}

// trafficSection says how a file of traffic was read, so that a reader notices a wrong column or unit.
func trafficSection(file *plan.TrafficFile) section {
	if file == nil {
		return section{}
	}
	return section{Title: "Recorded traffic", List: append([]string{file.Name + ": " + file.Reading + "."}, asSentences(file.Notes)...)}
}

// predictionPage shows what a run of a profile would measure.
func predictionPage(a *plan.Prediction, _ linker) *answerPage {
	p := &answerPage{
		Verdict:  "PREDICTED",
		Headline: a.Headline,
		Timeline: newTimeline(chartInput{moments: a.Timeline, name: "one simulated run"}),
	}
	g := &grid{Head: []string{"figure", "predicted"}}
	for _, row := range table.Prediction(a) {
		g.Rows = append(g.Rows, []cell{{Text: row[0]}, {Text: row[1], Class: "prose"}})
	}
	p.addSections(section{Title: "What to expect", Table: g})
	return p
}

// expectedSection has the simulated figures that the table of retries lacks. The confidence of a plan without a
// Scenario does not cover the formulas, so that shows every estimate.
func expectedSection(a *plan.Plan) section {
	const title = "What to expect"
	if a.Scenario == nil {
		return section{Title: title, Table: gridOf(table.Expected(a)), List: prefixedSentences("Two estimates disagree: ", a.Differences)}
	}
	rows := table.ExpectedBesideRetries(a)
	for i := range rows {
		rows[i] = rows[i][:2]
	}
	return section{Title: title, Table: gridOf(rows)}
}

// scenarioSentences completes the question of a plan for the built-in workers.
func scenarioSentences(a *plan.Plan) []string {
	s := a.Scenario
	if s == nil {
		return nil
	}
	lines := []string{"The handler: " + s.Handler + "."}
	if s.Outage != "" {
		lines = append(lines, "In the outage, "+s.Outage+".")
	}
	if len(a.Retries) > 0 && result.OrZero(a.Retries[0].Simulated.Parked) > 0 { // or they would look better in the chart
		lines = append(lines, "The current settings park "+format.Count(*a.Retries[0].Simulated.Parked)+" messages, which then leave the backlog.")
	}
	for _, o := range a.Objectives {
		lines = append(lines, "Objective: "+o.Expression)
	}
	for _, implied := range a.ImpliedObjectives() {
		if implied.OK {
			lines = append(lines, "Implied objective: "+implied.Text+".")
		} else {
			lines = append(lines, "Implied objective, missed: "+implied.Text+".")
		}
	}
	if backlog := table.PeakBacklogText(a); backlog != "" {
		lines = append(lines, "Backlog: "+backlog+".")
	}
	return lines
}

func planDetails(a *plan.Plan) []string {
	lines := append(scenarioSentences(a), asSentences(a.Misses)...)
	if a.Offer != nil {
		lines = append(lines, "Offer: "+table.OptionText(a.Offer)+".")
	}
	if a.Alternative != nil {
		lines = append(lines, "Instead of the recommended settings: "+table.OptionText(a.Alternative)+".")
	}

	switch v := a.Verification; {
	case v != nil && v.Met:
		lines = append(lines, "Verified by a run: "+v.Run+".")
	case v != nil:
		lines = append(lines, "A run did not confirm it: "+v.Run+".")
	case a.IsUntried():
		lines = append(lines, "Not verified: these settings have not been run.")
	}
	lines = append(lines, "Confidence: "+a.Certainty.Level+".")
	return append(lines, prefixedSentences("– ", a.Certainty.Reasons)...)
}

func prefixedSentences(prefix string, texts []string) []string {
	lines := make([]string, len(texts))
	for i, text := range texts {
		lines[i] = prefix + text + "."
	}
	return lines
}

// gridOf returns a table whose header is the first row.
func gridOf(rows [][]string) *grid {
	if len(rows) == 0 {
		return nil
	}
	g := &grid{Head: rows[0]}
	for _, row := range rows[1:] {
		g.Rows = append(g.Rows, textCells(row...))
	}
	return g
}

func settingsSection(a *plan.Plan) section {
	s := section{
		Title: "Recommended settings",
		Table: &grid{Head: []string{"setting", "value", "reason"}},
		List:  a.Notes,
	}
	if !a.Met {
		s.Title = "Settings"
	}
	for _, setting := range a.Settings {
		s.Table.Rows = append(s.Table.Rows, []cell{{Text: cmp.Or(setting.Path, "deployment")}, {Text: setting.Value}, {Text: setting.Reason, Class: "prose"}})
	}
	if a.Connections != nil {
		s.Table.Rows = append(s.Table.Rows, textCells("database connections", a.ConnectionsText(), "opened by the handlers, per database"))
	}
	if a.Scenario != nil {
		s.Table.Head = []string{"setting", "current", "planned", "reason"}
		for i, row := range s.Table.Rows {
			current := cell{}
			if i < len(a.Settings) {
				current.Text = a.Settings[i].Current
			}
			s.Table.Rows[i] = slices.Insert(row, 1, current)
		}
	}
	s.Code = table.SetFlags(a.Sets())
	return s
}

func objectivesTable(a *plan.Plan) *grid {
	g := &grid{Head: []string{"objective", "outcome", "predicted"}}
	for _, o := range a.Objectives {
		status := table.ObjectiveStatus(a, o)
		outcome := cell{Text: status, Class: map[string]string{"met": "good", "open": "warn", "missed": "bad"}[status]}
		if a.Verification != nil {
			outcome.Text += " in the run"
		}
		g.Rows = append(g.Rows, []cell{thresholdCell(o.Expression), outcome, {Text: cmp.Or(o.Text(), "no value")}})
	}
	return g
}

func verificationSection(v *plan.Verification, links linker) section {
	if v == nil {
		return section{}
	}
	g := &grid{Head: []string{"metric", "predicted", "measured", "error", "run"}}
	var reasons []string
	unsure := map[string][]string{} // names of metrics, by the reason why their prediction was uncertain
	for _, c := range v.Rows {
		row := textCells(c.Cells()...)
		if c.Measured == nil {
			row[2].Text = result.NotMeasured
		}
		if c.Unsure != "" {
			if unsure[c.Unsure] == nil {
				reasons = append(reasons, c.Unsure)
			}
			unsure[c.Unsure] = append(unsure[c.Unsure], c.Name)
		}
		g.Rows = append(g.Rows, append(row, links.runLinksCell(v.Directory)))
	}
	for i, reason := range reasons {
		reasons[i] = "The prediction of " + strings.Join(unsure[reason], ", ") + " was uncertain: " + reason + "."
	}
	return section{Title: "Predicted and measured", Table: g, List: append(reasons, v.Bottleneck)}
}

func instancesSection(rows []plan.InstanceRow) section {
	g := &grid{Head: []string{"instances", "measured msg/s", "state", "run"}}
	line := plotLine{name: "measured", colour: "teal"}
	for _, r := range rows {
		g.Rows = append(g.Rows, textCells(append(table.InstanceCells(r, strconv.Itoa), r.Run)...))
		line.points = append(line.points, point{float64(r.Count), &r.RatePerSecond, !r.Saturated})
	}
	return section{
		Title: "Your service",
		Text:  []string{"A hollow dot is a run that was not saturated: its capacity may be higher."},
		Table: g,
		Plots: plotViews(plot{
			title: "Throughput",
			x:     countAxis("instances"),
			y:     axis{title: "processed (msg/s)", format: result.NumberText},
			lines: []plotLine{line},
		}),
	}
}

func countAxis(title string) axis {
	return axis{title: title, format: result.NumberText, integer: true}
}

func drainSection(a *plan.Plan) section {
	unit := "workers"
	if len(a.Instances) > 0 {
		unit = "instances"
	}
	g := &grid{Head: []string{unit, "drain time", "msg/s", "rate", "limited by"}}
	line := plotLine{name: "predicted", colour: "teal"}
	deadline := plotLine{name: "objective", colour: "orange", dashed: true}
	for _, r := range a.Drain {
		rate := "untested"
		if r.Measured {
			rate = "reached in a run"
		}
		g.Rows = append(g.Rows, textCells(append(table.DrainCells(r, strconv.Itoa), rate, r.LimitedBy)...))
		line.points = append(line.points, point{float64(r.Workers), r.Seconds, !r.Measured})
		deadline.points = append(deadline.points, point{x: float64(r.Workers), y: &a.Asked.WithinSeconds})
	}
	p := plot{
		title: "Drain time",
		x:     countAxis(unit),
		y:     axis{title: "drain time (s)", format: result.NumberText},
		lines: []plotLine{line},
	}
	if a.Asked.WithinSeconds > 0 {
		p.lines = append(p.lines, deadline)
	}
	return section{
		Title: "Draining " + format.Count(a.Asked.Backlog) + " messages",
		Text:  []string{"A hollow dot needs a rate that no run has reached."},
		Plots: plotViews(p),
		Table: g,
	}
}

func planLimits(a *plan.Plan) (lines []string) {
	for _, l := range a.Limits {
		lines = append(lines, "Above "+format.Rate(l.RatePerSecond)+": "+l.What+".")
	}
	for _, alarm := range table.Alarms(a.Alarms) {
		lines = append(lines, asSentence(alarm))
	}
	if len(a.Instances) > 0 {
		return asSentences(table.HeadroomTexts(a))
	}
	for _, v := range a.Variants {
		lines = append(lines, asSentence(v.Name+": "+v.Outcome))
	}
	return lines
}

func daySection(day []plan.DayInterval) section {
	g := &grid{Head: []string{"from", "msg/s", "utilization", "workers needed", "oldest message"}}
	for _, h := range day {
		g.Rows = append(g.Rows, textCells(table.DayCells(h, format.Share)...))
	}
	return section{Title: "Over a day", Table: g}
}

func planBasis(c *plan.Certainty) []string {
	lines := []string{c.Hardware}
	if len(c.Calibration) > 0 {
		lines = append(lines, "Runs: "+strings.Join(c.Calibration, ", "))
	}
	return slices.DeleteFunc(slices.Concat(lines, c.Bottlenecks, prefixedSentences("Excluded: ", c.Excluded)), func(line string) bool { return line == "" })
}
