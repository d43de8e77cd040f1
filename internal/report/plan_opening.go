package report

import (
	"cmp"
	"slices"
	"strings"

	"spillway/internal/analysis/format"
	"spillway/internal/analysis/plan"
	"spillway/internal/report/table"
	"spillway/internal/result"
)

// planOpening returns what a decision needs: the outcome, how sure it is, and what to change.
func planOpening(a *plan.Plan) opening {
	o := opening{Verdict: a.Verdict(), Headline: a.Headline(), Question: result.Capitalised(a.Question())}
	switch {
	case a.Fleet != nil:
		o.Name = a.Fleet.Name
	case a.Scenario != nil:
		o.Name = a.Scenario.Name
	}

	o.Lead.add("Why", format.Clauses(table.WhyTexts(a)...))
	if a.Offer != nil {
		o.Lead = append(o.Lead, Note{Label: "Offer", Text: asSentence(result.Joined(": ", a.Offer.Name, a.Offer.Outcome)), Code: table.SetFlags(a.Offer.Sets)})
	}
	o.Lead.add("Confidence", a.Certainty.Level+": "+verificationClause(a))
	o.setTiles(planTiles(a))

	if a.Verdict() != "MISSED" && len(a.Settings) > 0 {
		o.setChanges("What to change", settingRows(a, a.ChangedSettings()), table.SetFlags(a.AllSets()))
	}
	return o
}

// verificationClause says whether a run has had the planned settings.
func verificationClause(a *plan.Plan) string {
	switch v := a.Verification; {
	case v != nil && v.Met:
		return "verified by a run of " + v.Run
	case v != nil:
		return "not confirmed by a run of " + v.Run
	case a.RunOfSettings != "":
		return "these settings have been run at this rate"
	default:
		return "predicted from " + result.RunsText(len(a.Certainty.Calibration)) + ", and not verified by a run of these settings"
	}
}

// planTiles returns a tile for each figure of the answer, and one for its cost.
func planTiles(a *plan.Plan) (tiles []tile) {
	baseline := a.Baseline()
	for _, o := range a.Outcomes() {
		t := tile{Name: result.NameOf(o.Path), Value: cmp.Or(o.After.Text(), "not known"), Limit: limitText(o.Threshold)}
		t.Before = cmp.Or(o.Before.Text(), "not known")
		if baseline.FallsBehind {
			t.Before = "falls behind"
		}
		if o.HasLimit() {
			t.Status = table.ObjectiveStatus(a, result.ThresholdOutcome{OK: o.IsMet})
		}
		if o.Measured != nil {
			t.Statistic = "in a run: " + result.ValueText(o.Path, *o.Measured)
		}
		tiles = append(tiles, t)
	}

	if n, noun := a.TotalWorkers(); n > 0 {
		cost := tile{Name: result.Capitalised(noun) + "s", Value: format.Count(n), Before: "not known"}
		if baseline.Instances > 0 {
			cost.Before = format.Count(baseline.Instances)
		}
		tiles = slices.Insert(tiles, min(len(tiles), maxTiles-1), cost)
	}
	return tiles
}

// settingRows returns the rows for settingsGrid.
func settingRows(a *plan.Plan, settings []plan.Setting) (rows [][]string) {
	for _, s := range settings {
		rows = append(rows, []string{cmp.Or(s.Key(), "deployment"), a.ValueBefore(s), s.Value, s.Reason})
	}
	return rows
}

// assumptionsSection has all that the plan takes for granted, and all that lowers the confidence in it.
func assumptionsSection(a *plan.Plan) section {
	g := &grid{}
	add := func(topic string, texts ...string) {
		texts = slices.DeleteFunc(slices.Clone(texts), func(text string) bool { return text == "" })
		if len(texts) > 0 {
			g.Rows = append(g.Rows, []cell{{Text: topic}, {Text: strings.Join(asSentences(texts), "\n"), Class: "prose"}})
		}
	}

	add("Confidence", append([]string{a.Certainty.Level + ": " + verificationClause(a)}, a.Certainty.Reasons...)...)
	if ignored := a.Certainty.Ignored; len(ignored) > 0 {
		add("Ignored by the model", strings.Join(ignored, ", "), "any figure may therefore be wrong")
	}
	if file := a.Asked.TrafficFile; file != nil { // so that a reader notices a wrong column or unit
		add("Recorded traffic", append([]string{file.Name + ": " + file.Reading}, file.Notes...)...)
	}
	if s := a.Scenario; s != nil {
		add("Handler", s.Handler)
		add("In the outage", s.Outage, outageDateText(a))
	}
	if a.Fleet != nil {
		add("Assumed", a.Fleet.Assumptions...)
	}
	if a.Assumption != "" {
		add("Beyond the runs", "these instances are enough if "+a.Assumption)
	}

	var implied []string
	for _, objective := range a.ImpliedObjectives() {
		if !objective.OK {
			objective.Text += " (missed)"
		}
		implied = append(implied, objective.Text)
	}
	add("Implied objectives", implied...)

	add("Measured on", a.Certainty.Hardware)
	if runs := a.Certainty.Calibration; len(runs) > 0 {
		add("Runs", append([]string{strings.Join(runs, ", ")}, a.Certainty.Bottlenecks...)...)
	}
	add("Excluded", a.Certainty.Excluded...)
	add("Notes", a.Notes...)
	return section{Title: "Assumptions and confidence", Table: g}
}

// outageDateText returns "" unless the outage of the built-in workers is in traffic with dates.
func outageDateText(a *plan.Plan) string {
	from := a.Scenario.OutageFromSeconds
	if from == nil || a.Asked.TrafficFile.DateText(*from) == "" {
		return ""
	}
	return "it comes at the worst moment, " + a.Asked.TrafficFile.DateText(*from)
}
