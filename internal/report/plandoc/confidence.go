package plandoc

import (
	"slices"
	"strings"

	"spillway/internal/analysis/format"
	"spillway/internal/analysis/plan"
	"spillway/internal/report/document"
	"spillway/internal/result"
)

// addConfidence says how sure the plan is, and what it has not checked.
func addConfidence(s *document.Section, p *plan.Plan) {
	if u := p.Unverified; u != nil {
		s.Add(document.Note{Importance: document.Essential, Label: "Not verified", Texts: []string{u.Why}, Tone: document.Warn})
	}

	s.Note(document.Essential, "Confidence", p.Certainty.Level+": "+basisText(p))
	s.Note(document.Important, "Caveats", slices.DeleteFunc(slices.Clone(p.Certainty.Reasons), func(reason string) bool { return reason == p.Undecided })...)

	if onlyKeepsUp := p.Met && len(p.Objectives) == 0 && p.Asked.Backlog == 0; onlyKeepsUp {
		s.Note(document.Essential, "Not checked", "latency, since there is no --slo")
	}
}

// basisText says whether a run has had the planned settings.
func basisText(p *plan.Plan) string {
	runs := runsText(&p.Certainty)
	switch v := p.Verification; {
	case v != nil && v.Met:
		return "verified by a run of " + v.Run
	case v != nil:
		return "refuted by a run of " + v.Run
	case p.IsUntried():
		return "predicted from " + runs + "; these settings have not been run"
	case p.RunOfSettings != "":
		return "these settings have been run at this rate"
	default:
		return "predicted from " + runs
	}
}

func runsText(c *plan.Certainty) string {
	runs := result.RunsText(len(c.Calibration))
	if c.NoisyRuns > 0 {
		runs += " (" + format.Count(c.NoisyRuns) + " with noisy timings)"
	}
	return runs
}

func addVerification(s *document.Section, v *plan.Verification, importance document.Importance, folder document.Folder) {
	if v == nil {
		return
	}

	table := document.Table{
		Importance: importance, Head: []string{"in the run", "predicted", "measured", "error"}, KeptRows: len(v.Rows),
		Hint: "These predictions are for that run, which may be shorter or smaller than the planned scenario.",
	}
	var uncertain []string
	for _, c := range v.Rows {
		table.AddRow(c.Cells()...)
		if c.Unsure != "" {
			uncertain = append(uncertain, c.Cells()[0]+": "+c.Unsure)
		}
	}

	s.Add(table, document.Table{Rows: [][]document.Cell{{{Text: "Run"}, folder.Runs(v.Directory)}}})
	s.Note(document.Detail, "Uncertain", uncertain...)
	s.Note(document.Detail, "Bottleneck", v.Bottleneck)
}

// addAssumptions has all that the plan takes for granted.
func addAssumptions(s *document.Section, p *plan.Plan) {
	if scenario := p.Scenario; scenario != nil {
		s.Note(document.Essential, "Outage", scenario.Outage, outageDateText(p))
		s.Note(document.Detail, "Handler", scenario.Handler)
	}

	s.Note(document.Important, "Notes", p.Notes...)

	var implied []string
	for _, objective := range p.ImpliedObjectives() {
		if objective.OK {
			implied = append(implied, objective.Text)
		}
	}
	if p.HasVaryingTraffic() { // its meaning of keeping up decides the settings
		s.Note(document.Important, "Implied", implied...)
	} else {
		s.Note(document.Detail, "Implied", implied...)
	}

	if file := p.Asked.TrafficFile; file != nil { // so that a reader notices a wrong column or unit
		s.Note(document.Detail, "Traffic", append([]string{file.Name + ": " + file.Reading}, file.Notes...)...)
	}
	if p.IsForFleet() {
		s.Note(document.Detail, "Assumed", p.Fleet.Assumptions...)
	}
	if p.Assumption != "" {
		s.Note(document.Detail, "Beyond the runs", "these instances are enough if "+p.Assumption)
	}

	c := &p.Certainty
	s.Note(document.Detail, "Measured on", c.Hardware)
	s.Note(document.Detail, "Runs", append([]string{strings.Join(c.Calibration, ", ")}, c.Bottlenecks...)...)
	s.Note(document.Useful, "Excluded", c.Excluded...)
}

// outageDateText returns "" unless the outage of the built-in workers is in traffic with dates.
func outageDateText(p *plan.Plan) string {
	from := p.Scenario.OutageFromSeconds
	if from == nil || p.Asked.TrafficFile.DateText(*from) == "" {
		return ""
	}
	return "it comes at the worst moment, " + p.Asked.TrafficFile.DateText(*from)
}
