package report

import (
	"cmp"
	"strconv"
	"strings"

	"spillway/internal/analysis/format"
	"spillway/internal/analysis/plan"
	"spillway/internal/report/table"
	"spillway/internal/result"
)

// planPage shows the recommendation and its confidence.
func planPage(a *plan.Plan, links linker) *answerPage {
	p := &answerPage{opening: planOpening(a), Timeline: planTimeline(a), Next: a.Next}
	assumptions := assumptionsSection(a)
	assumptions.IsMain = true
	p.addSections(assumptions)
	if a.Fleet != nil {
		p.addFleetSections(a)
		return p
	}

	p.addSections(
		settingsSection(a),
		section{Title: "All objectives", Table: objectivesTable(a), List: furtherMisses(a)},
		retriesSection(a),
		verificationSection(a.Verification, links),
		instancesSection(a.Instances),
		drainSection(a),
		expectedSection(a),
		section{Title: "Demand on the shared servers", Table: gridOf(table.Demand(a))},
		section{Title: "What breaks first", List: planLimits(a)},
		daySection(a.Day),
	)
	return p
}

// furtherMisses returns the reasons that the opening only counts.
func furtherMisses(a *plan.Plan) []string {
	misses := a.OtherMisses()
	return asSentences(misses[min(len(misses), table.WorstShown):])
}

func retriesSection(a *plan.Plan) section {
	s := section{Title: table.RetriesTitle(a), Table: gridOf(table.Retries(a))}
	if a.HasOutageTable() {
		s.Title += " in the outage"
	}
	return s
}

// predictionPage shows what a run of a profile would measure.
func predictionPage(a *plan.Prediction, _ linker) *answerPage {
	p := &answerPage{
		opening:  opening{Verdict: "PREDICTED", Headline: a.Headline},
		Timeline: newTimeline(chartInput{moments: a.Timeline, name: "one simulated run", ages: []agePanel{{}}}),
	}
	g := &grid{Head: []string{"figure", "predicted"}}
	for _, row := range table.Prediction(a) {
		g.Rows = append(g.Rows, []cell{{Text: row[0]}, {Text: row[1], Class: "prose"}})
	}
	p.addSections(section{Title: "What to expect", Table: g, IsMain: true})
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
	s := section{Title: title, Table: gridOf(rows)}
	if backlog := table.PeakBacklogText(a); backlog != "" {
		s.List = []string{"Backlog: " + backlog + "."}
	}
	return s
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

// settingsSection has all settings, also those that stay. For a missed plan, they are those that came closest.
func settingsSection(a *plan.Plan) section {
	rows := settingRows(a, a.AllSettings())
	if a.Connections != nil {
		rows = append(rows, []string{"database connections", "", a.ConnectionsText(), "opened by the handlers, per database"})
	}

	s := section{Title: "All settings", Table: settingsGrid(rows)}
	if a.Verdict() == "MISSED" {
		s.Title = "The closest settings, which still miss"
	}
	if a.Alternative != nil {
		s.List = []string{"Instead of these: " + table.OptionText(a.Alternative) + "."}
	}
	return s
}

// objectivesTable returns nil if each objective has a tile.
func objectivesTable(a *plan.Plan) *grid {
	if len(a.Objectives) < maxTiles {
		return nil
	}

	g := &grid{Head: []string{"objective", "outcome", "current", "predicted"}}
	for _, o := range a.ObjectiveOutcomes() {
		status := table.ObjectiveStatus(a, o.After)
		outcome := cell{Text: status, Class: statusClass(status)}
		if a.Verification != nil {
			outcome.Text += " in the run"
		}
		g.Rows = append(g.Rows, []cell{thresholdCell(o.Text), outcome, {Text: cmp.Or(o.Before.Text(), noValue)}, {Text: cmp.Or(o.After.Text(), "no value")}})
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
