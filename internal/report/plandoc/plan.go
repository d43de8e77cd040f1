// Package plandoc builds the documents of a capacity plan and of a prediction, from their stored answers.
package plandoc

import (
	"slices"

	"spillway/internal/analysis/format"
	"spillway/internal/analysis/plan"
	"spillway/internal/report/document"
	"spillway/internal/report/words"
	"spillway/internal/result"
)

// Plan returns the document of a plan. Its opening has what a decision needs: the outcome with the current and the new
// settings, what to change, and how sure that is.
func Plan(p *plan.Plan, folder document.Folder) *document.Document {
	if len(p.Scenarios) > 0 {
		return scenariosDocument(p, folder)
	}

	d := &document.Document{Verdict: p.Verdict(), Tone: toneOf(p), Headline: Headline(p), Question: Question(p), Subject: p.SimulatedScenario().Name, Next: p.Next}

	opening := d.Section("")
	opening.Add(mainFigures(p)...)
	addReasons(opening, p)
	addSettings(opening, p)
	addConfidence(opening, p)
	opening.Add(timeline(p))

	addSettingsTable(d, p)
	addVerification(d.Section("Predicted and measured"), p.Verification, document.Important, folder)
	addDrain(d.Section("Draining "+format.Count(p.Asked.Backlog)+" messages with the planned settings"), p)
	addFleet(d.Section("The fleet"), p)
	addExpected(d.Section("What to expect"), p)
	addLimits(d.Section("What breaks first"), p)
	addInstances(d.Section("Your service"), p)
	addDemand(d.Section("Demand on the shared servers"), p)
	addDay(d.Section("Over a day"), p.Day)
	addAssumptions(d.Section("Assumptions and notes"), p)
	return d
}

func toneOf(p *plan.Plan) document.Tone {
	return words.ToneOf(result.ThresholdOutcome{OK: p.Met, Undecided: p.Undecided != ""})
}

// maxReasons is the number of reasons for a verdict that no screen leaves out.
const maxReasons = 3

// addReasons says why the plan is missed or undecided, and what would help.
func addReasons(s *document.Section, p *plan.Plan) {
	var implied []string
	for _, objective := range p.ImpliedObjectives() {
		if !objective.OK {
			implied = append(implied, "implied: "+objective.Text)
		}
	}
	s.Note(document.Essential, "Missed", implied...)

	isHeadline := func(reason string) bool { return p.IsMissed() && reason == leadingMiss(p) }
	reasons := append(slices.DeleteFunc(p.OtherMisses(), isHeadline), p.Undecided)
	kept := min(len(reasons), maxReasons)
	s.Add(document.Note{Importance: document.Essential, Label: "Why", Texts: reasons[:kept], Tone: toneOf(p)})
	s.Note(document.Important, "Also", reasons[kept:]...)
	s.Note(document.Essential, "Current", currentLossText(p))

	var thresholds []string
	for _, t := range p.MissedThresholds {
		thresholds = append(thresholds, words.Threshold(t.Expression)+" would be missed: expected "+t.Text())
	}
	s.Note(document.Important, "Thresholds", thresholds...)

	if p.Offer != nil {
		s.Add(optionNote(document.Essential, "Offer", p.Offer))
	}
}

// currentLossText warns that the current settings only seem faster. It is "" unless they park more messages than the plan.
func currentLossText(p *plan.Plan) string {
	parked := result.OrZero(p.Current().Simulated.Parked)
	if parked < 1 || parked <= 2*result.OrZero(p.Simulated.Parked) {
		return ""
	}
	return "the current settings park " + result.Plural(int(parked), "message") + " instead of handling them"
}

// optionNote describes other settings than the plan's.
func optionNote(importance document.Importance, label string, o *plan.Option) document.Note {
	texts := []string{result.Joined(": ", o.Name, o.Outcome)}
	if storm := result.OrZero(o.Simulated.PeakReturnsPerSecond); storm >= 1 {
		texts = append(texts, "at most "+format.Count(storm)+" retries/s")
	}
	return document.Note{Importance: importance, Label: label, Texts: []string{format.Clauses(texts...)}, Code: []string{words.SetFlags(o.Sets)}}
}

// addSettings gives the line that applies the plan. That of a missed plan is no advice, so it stays off the screen.
func addSettings(s *document.Section, p *plan.Plan) {
	const maxEssential = 400 // runes: five lines

	line := document.Note{Importance: document.Essential, Label: "Settings", Code: []string{words.SetFlags(p.AllSets())}}
	for _, setting := range p.Settings {
		if setting.Path == "" { // no key can apply it
			line.Texts = append(line.Texts, setting.Value)
		}
	}
	switch {
	case p.IsMissed():
		line.Label = "Closest"
		line.Importance = document.Detail
	case len(line.Code[0]) > maxEssential:
		line.Importance = document.Important
	}
	s.Add(line)

	if p.Alternative != nil {
		alternative := optionNote(document.Important, "Or", p.Alternative)
		s.Note(alternative.Importance, alternative.Label, alternative.Texts...)
		s.Add(document.Note{Label: "Its settings", Code: alternative.Code})
	}
}

// addSettingsTable lists the settings with their reasons, the changed ones first.
func addSettingsTable(d *document.Document, p *plan.Plan) {
	unchanged := slices.DeleteFunc(p.AllSettings(), p.Changes)
	table := document.Table{Head: []string{"setting", "current", "new", "reason"}}
	for _, s := range append(p.ChangedSettings(), unchanged...) {
		row := []document.Cell{{Text: s.Key()}, valueCell(p.ValueBefore(s)), valueCell(s.Value), document.Prose(s.Reason)}
		if s.Path == "" {
			row[0].Text = "deployment"
		}
		table.Rows = append(table.Rows, row)
	}

	title := "What to change"
	if p.IsMissed() {
		title = "The closest settings, which still miss"
		table.Hint = "They come closest to all objectives together, so a single figure may be worse than now."
	}

	s := d.Section(title)
	s.Add(table.WithoutEmptyColumns())
	if p.Demand != nil && p.Demand.LimitIsGiven {
		s.Note(document.Important, "Connections", connectionsText(p))
	} else {
		s.Note(document.Useful, "Connections", connectionsText(p))
	}
}

// valueCell lets a long value wrap, such as a list of queues.
func valueCell(value string) document.Cell {
	const maxUnwrapped = 24
	return document.Cell{Text: value, IsProse: len(value) > maxUnwrapped}
}

// connectionsText returns the database connections beside their limit, or "" if they are unknown.
func connectionsText(p *plan.Plan) string {
	if p.Connections == nil {
		return ""
	}

	switch text := format.Count(*p.Connections) + " per database"; {
	case p.Demand == nil || p.Demand.ConnectionLimit == nil:
		return text
	case p.Demand.LimitIsGiven:
		return text + ", of at most " + format.Count(*p.Demand.ConnectionLimit)
	default:
		return text + "; the test server allows " + format.Count(*p.Demand.ConnectionLimit)
	}
}
