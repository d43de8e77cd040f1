package plandoc

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"spillway/internal/analysis/format"
	"spillway/internal/analysis/plan"
	"spillway/internal/profile"
	"spillway/internal/report/document"
	"spillway/internal/report/words"
	"spillway/internal/result"
)

// This file has the document of a check, and of a plan for several scenarios.

func scenariosDocument(p *plan.Plan, folder document.Folder) *document.Document {
	d := &document.Document{Verdict: p.Verdict(), Tone: toneOf(p), Headline: Headline(p), Subject: p.SimulatedScenario().Name, Next: p.Next}

	opening := d.Section("")
	opening.Add(scenariosTable(p))
	addScenarioReasons(opening, p)
	if p.IsCheck {
		addFix(opening, p)
	} else {
		addSettings(opening, p)
		opening.Note(document.Essential, "Decided by", deciderTexts(p.AllSettings())...)
	}
	if f := p.Fleet; f != nil {
		opening.Note(document.Essential, "Autoscaler", fmt.Sprintf("%d to %d, one per %s messages", f.Scaler.Min, f.Scaler.Max, format.Count(f.Scaler.Target)))
		opening.Note(document.Important, "Files", strings.Join(f.Files, ", "))
	}
	addScenarioConfidence(opening, p)

	if !p.IsCheck {
		addSettingsTable(d, p)
	}
	for _, s := range p.Scenarios {
		addScenario(d.Section("Scenario "+s.Name), s, p.IsCheck, folder)
	}
	addInstances(d.Section("Your service"), p)
	addAssumptions(d.Section("Assumptions and notes"), p)
	return d
}

func isUndecided(p *plan.Plan) bool { return p.Undecided != "" }

// scenariosHeadline says which scenarios the settings miss, or else what to change.
func scenariosHeadline(p *plan.Plan) string {
	all := "all " + result.Plural(len(p.Scenarios), "scenario")
	switch len(p.Scenarios) {
	case 1:
		all = "the scenario " + p.Scenarios[0].Name
	case 2:
		all = "both scenarios"
	}
	missed := p.ScenarioNames((*plan.Plan).IsMissed)
	open := p.ScenarioNames(isUndecided)

	switch {
	case p.IsCheck && len(missed) > 0:
		return format.Clauses("The settings miss "+someOf(p, missed), listAfter("undecided: ", open))
	case p.IsCheck && len(open) > 0:
		return "The settings may miss " + someOf(p, open)
	case p.IsCheck:
		return format.Clauses("The settings meet "+all, result.NotCheckedClause(untestedServers(p)))
	case len(p.Conflict) > 0:
		return result.Capitalised(conflictText(p))
	case len(missed) > 0:
		return "No settings were found that meet " + all + "; the closest miss " + format.TruncatedList(missed)
	case len(p.Settings) == 0:
		return "The runs do not show which settings are enough for " + format.TruncatedList(open)
	default:
		return result.Capitalised(format.Clauses("for "+all+", "+proposal(p, maxChanges), listAfter("undecided: ", open)))
	}
}

func someOf(p *plan.Plan, names []string) string {
	if len(p.Scenarios) == 1 {
		return "the scenario " + names[0]
	}
	return fmt.Sprintf("%d of %d scenarios: %s", len(names), len(p.Scenarios), format.TruncatedList(names))
}

func listAfter(start string, names []string) string {
	if len(names) == 0 {
		return ""
	}
	return start + format.TruncatedList(names)
}

func conflictText(p *plan.Plan) string {
	switch len(p.Conflict) {
	case 0:
		return ""
	case 1:
		return "no settings were found that meet the scenario " + p.Conflict[0]
	default:
		return "the scenarios " + format.List(p.Conflict) + " contradict each other: no settings were found that meet both"
	}
}

// untestedServers names the rate above which a check has taken the servers on trust, if a scenario needs more.
func untestedServers(p *plan.Plan) []string {
	if !slices.ContainsFunc(p.Scenarios, func(s *plan.Plan) bool { return s.UntestedRate > 0 && s.Verification == nil }) {
		return nil
	}
	return []string{"broker and database above " + format.Rate(p.TestedRate)}
}

// scenariosTable has a row for each limit of each scenario, the missed scenarios first.
func scenariosTable(p *plan.Plan) document.Table {
	const maxKeptRows = 12
	table := document.Table{
		Importance: document.Important, Head: []string{"scenario", "figure", "current", "new", "limit", "outcome", "headroom"},
		Hint: "Headroom is the highest load, or the longest outage, at which the scenario would be met.",
	}
	if p.IsCheck {
		table.Head[3] = "value"
	}

	for _, s := range worstFirst(p.Scenarios) {
		for i, f := range limitedFigures(s) {
			row := document.Cells("", f.Name, "", f.Value, f.Limit, f.Status, "")
			row[5].Tone = f.Tone
			if !p.IsCheck {
				row[2] = document.Cell{Text: f.Current, Tone: f.CurrentTone}
			}
			if i == 0 {
				row[0].Text = s.Name
				row[6].Text = headroomText(s)
			}
			table.Rows = append(table.Rows, row)
		}
	}

	table.KeptRows = min(len(table.Rows), maxKeptRows)
	return table.WithoutEmptyColumns()
}

func worstFirst(scenarios []*plan.Plan) []*plan.Plan {
	rank := map[string]int{"MISSED": 0, "UNDECIDED": 1, "MET": 2}
	return slices.SortedStableFunc(slices.Values(scenarios), func(a, b *plan.Plan) int { return rank[a.Verdict()] - rank[b.Verdict()] })
}

// briefValue is valueText for a table with many columns.
func briefValue(path string, o result.ThresholdOutcome) string {
	if o.Never {
		return "unbounded"
	}
	return valueText(path, o)
}

// limitedFigures returns those with a limit. A row for the implied requirements leads if none of them shows the verdict.
func limitedFigures(s *plan.Plan) (figures []document.Figure) {
	for _, o := range s.Outcomes() {
		if o.HasLimit() {
			f := figureOf(s, &o)
			f.Name = profile.ShortPath(o.Path)
			if o.After.Never {
				f.Value = briefValue(o.Path, o.After)
			}
			if !s.Baseline().FallsBehind {
				f.Current = briefValue(o.Path, o.Before)
			}
			figures = append(figures, f)
		}
	}

	status := result.ThresholdOutcome{OK: s.Met, Undecided: s.Undecided != ""}
	if !slices.ContainsFunc(figures, func(f document.Figure) bool { return f.Status == status.Status() }) {
		others := document.Figure{Name: "keeps up", Status: status.Status(), Tone: words.ToneOf(status)}
		if s.IsMissed() {
			others.Name = "see Why"
		}
		figures = slices.Insert(figures, 0, others)
	}
	return figures
}

func headroomText(s *plan.Plan) string {
	switch h := s.Headroom; {
	case h == nil:
		return ""
	case h.IsAtLeast:
		return "> " + words.Headroom(h.Factor, s.Asked.OutageSeconds)
	default:
		return words.Headroom(h.Factor, s.Asked.OutageSeconds)
	}
}

// addScenarioReasons says why each scenario is missed or undecided.
func addScenarioReasons(section *document.Section, p *plan.Plan) {
	whyOf := func(s *plan.Plan) string { return cmp.Or(s.Cause(), s.Undecided) }
	var reasons, margins []string
	for _, s := range worstFirst(p.Scenarios) {
		if alike := p.ScenarioNames(func(other *plan.Plan) bool { return whyOf(other) == whyOf(s) }); whyOf(s) != "" && alike[0] == s.Name {
			reasons = append(reasons, format.TruncatedList(alike)+": "+whyOf(s))
		}
		if len(s.MarginMisses) > 0 {
			margins = append(margins, s.Name+": if handlers and servers are "+format.Percent(s.Certainty.Margin)+" slower, "+s.MarginMisses[0])
		}
	}

	kept := min(len(reasons), maxReasons)
	section.Add(document.Note{Importance: document.Essential, Label: "Why", Texts: reasons[:kept], Tone: toneOf(p)})
	section.Note(document.Important, "Also", reasons[kept:]...)
	section.Note(document.Useful, "No margin", margins...)
	if p.Offer != nil {
		section.Add(optionNote(document.Essential, "Offer", p.Offer))
	}
}

// addFix gives the change that mends a check, and the scenarios that need each of its parts.
func addFix(s *document.Section, p *plan.Plan) {
	var texts, sets []string
	for _, setting := range p.Fix {
		sets = append(sets, setting.Key()+"="+setting.Value)
		for _, change := range format.ChangesInWords([]format.SettingChange{{Key: setting.Key(), From: setting.Current, To: setting.Value}}) {
			texts = append(texts, change+listAfter(", for ", setting.DecidedBy))
		}
	}

	s.Add(document.Note{Importance: document.Essential, Label: "Fix", Texts: []string{format.Clauses(texts...)}, Code: []string{words.SetFlags(sets)}})
	s.Note(document.Essential, "No fix", conflictText(p))
}

func deciderTexts(settings []plan.Setting) []string {
	var texts []string
	for _, s := range settings {
		if len(s.DecidedBy) > 0 {
			texts = append(texts, s.Key()+listAfter(": ", s.DecidedBy))
		}
	}
	return []string{format.Clauses(texts...)}
}

func addScenarioConfidence(s *document.Section, p *plan.Plan) {
	basis := "predicted from " + runsText(&p.Certainty)
	if run := p.ScenarioNames(func(s *plan.Plan) bool { return s.Verification != nil }); len(run) == len(p.Scenarios) {
		basis = "each scenario was run"
	} else if len(run) > 0 {
		basis += "; a run has had " + format.TruncatedList(run)
	}

	if u := p.Unverified; u != nil {
		s.Add(document.Note{Importance: document.Essential, Label: "Not verified", Texts: []string{u.Why}, Tone: document.Warn})
	}
	s.Note(document.Essential, "Confidence", p.Certainty.Level+": "+basis)
	s.Note(document.Useful, "Caveats", p.Certainty.Reasons...)

	onlyKeepUp := p.ScenarioNames(func(s *plan.Plan) bool { return s.Met && len(s.Objectives) == 0 && s.Asked.Backlog == 0 })
	unchecked := []string{listAfter("the latency, for lack of an slo, in ", onlyKeepUp)}
	if p.IsCheck && !p.Met {
		unchecked = append(unchecked, untestedServers(p)...)
	}
	s.Note(document.Essential, "Not checked", unchecked...)
}

// addScenario has the details of one scenario, none of which is on the screen.
func addScenario(section *document.Section, s *plan.Plan, isCheck bool, folder document.Folder) {
	section.Note(document.Detail, "Question", Question(s))
	if s.IsForWorkers() {
		section.Note(document.Detail, "Outage", s.Scenario.Outage)
	}

	name := "planned settings"
	if isCheck {
		name = "your settings"
	}
	section.Add(timelineNamed(s, name))
	if v := s.Verification; v != nil {
		section.Note(document.Detail, "Run", v.Run)
		addVerification(section, v, document.Detail, folder)
	}
	section.Note(document.Detail, "Notes", s.Notes...)
}
