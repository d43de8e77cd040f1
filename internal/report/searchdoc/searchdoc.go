// Package searchdoc builds the documents of the searches for a rate and for an outage, from their stored answers.
package searchdoc

import (
	"cmp"
	"fmt"
	"slices"

	"spillway/internal/analysis/format"
	"spillway/internal/analysis/search"
	"spillway/internal/analysis/series"
	"spillway/internal/profile"
	"spillway/internal/report/document"
	"spillway/internal/report/words"
	"spillway/internal/result"
)

// Answer returns the answer to store, a *search.RateReport or a *search.OutageReport, with the sentences of its summary.
func Answer(s *search.Series, next []series.Next) any {
	if s.Searches[0].IsRate() {
		r := s.RateReport(next)
		writeRateReasons(r)
		r.Summary.Headline = rateHeadline(r)
		if line := summarise(&r.Summary, Rate(r, document.Folder{})); r.NoRate == nil {
			r.Summary.BottleneckDetail = line
		}
		return r
	}

	r := s.OutageReport(next)
	for _, load := range r.Loads {
		for i, p := range load.Probes {
			load.Probes[i].Because = FailureText(p.Failure)
		}
	}

	r.Summary.Headline = outageHeadline(r)
	summarise(&r.Summary, Outage(r, document.Folder{}))
	return r
}

// Labels that a summary tells apart.
const (
	labelLimit = "Limit"
	labelNotes = "Notes"
)

// summarise copies the notes of a document, and returns the line that says what limits the system.
func summarise(s *search.Summary, d *document.Document) (limitLine string) {
	s.Details = []string{}
	s.Notes = []string{}
	for _, section := range d.Sections {
		for _, block := range section.Blocks {
			note, isNote := block.(document.Note)
			line := note.Label + ": " + format.Clauses(note.Texts...)

			switch {
			case !isNote || note.Label == "" || len(note.Texts) == 0:
			case note.Label == labelNotes:
				s.Notes = append(s.Notes, note.Texts...)
			case note.Label == labelLimit:
				limitLine = line
				s.Details = append(s.Details, line)
			default:
				s.Details = append(s.Details, line)
			}
		}
	}
	return limitLine
}

// newDocument returns a document without sections. Its verdict says how much is known of the limit.
func newDocument(s *search.Summary, c search.Conditions, anyPassed, anyFailed bool) *document.Document {
	d := &document.Document{IsVerdictImplied: true, Headline: s.Headline, Subject: s.Name, Next: s.Next, Verdict: "UNKNOWN", Tone: document.Warn}
	if c.Arrivals != "" {
		d.Question = result.Joined(", ", "for messages "+format.Arrivals(c.Arrivals), thresholdsAfter("with ", c.Objectives))
	}

	switch {
	case anyPassed && anyFailed:
		d.Verdict = "LIMIT FOUND"
		d.Tone = document.Good
	case anyPassed:
		d.Verdict = "LOWER BOUND"
	case anyFailed:
		d.Verdict = "ALL FAILED"
		d.Tone = document.Bad
	}
	return d
}

// thresholdsAfter lists expressions as a user types them. It returns "" for none.
func thresholdsAfter(prefix string, expressions []string) string {
	if len(expressions) == 0 {
		return ""
	}

	var short []string
	for _, expression := range expressions {
		short = append(short, profile.WithShortNames(expression))
	}
	return prefix + format.List(short)
}

// noResultHeadline is that of a search without a judged run. stop may be nil.
func noResultHeadline(stop *search.Stop, valueText func(float64) string) string {
	if stop == nil || stop.Cause == "" {
		return "No result: no run was completed."
	}
	return fmt.Sprintf("No result: the first run, at %s, %s.", valueText(stop.Value), stopVerb(stop))
}

func stopVerb(stop *search.Stop) string {
	return map[string]string{search.StopBroken: "BROKE A GUARANTEE", search.StopUndecided: "was inconclusive"}[stop.Cause]
}

// noteStop says where an incomplete search has ended.
func noteStop(s *document.Section, stop *search.Stop, valueText func(float64) string) {
	if stop == nil {
		return
	}

	text := "stopped at " + valueText(stop.Value)
	if stop.Cause != "" {
		text += ", where a run " + stopVerb(stop)
	}
	s.Add(document.Note{Importance: document.Essential, Label: "Incomplete", Texts: []string{text}, Tone: document.Warn})
}

// noteScope says what disturbed the runs, and what they have not checked.
func noteScope(s *document.Section, scope *search.Scope, c search.Conditions) {
	words.NoteMachine(s, scope.Machine, scope.TooBusy)

	var latency string
	objectives := (&profile.Profile{Thresholds: c.Objectives}).ParsedThresholds()
	if c.Arrivals != "" && !slices.ContainsFunc(objectives, search.LimitsWait) {
		latency = "latency, since no objective limits it"
	}

	s.Note(document.Important, "Not checked", append([]string{latency, thresholdsAfter("the profile's ", c.Ignored)}, scope.Unchecked...)...)
	s.Note(document.Useful, labelNotes, scope.RunNotes...)
}

// noteBottleneck names a bottleneck, which may be nil, and its advice. where is the tested value, such as "200 msg/s".
func noteBottleneck(s *document.Section, b *result.Bottleneck, where string, importance document.Importance) {
	if b == nil {
		return
	}

	name := result.Joined(" in the queue ", cmp.Or(b.Label(), result.BottleneckUnclear), b.Queue)

	if isMendedByKey := len(b.Set) > 0; isMendedByKey {
		s.Note(importance, labelLimit, name+", at "+where+".")
		s.Note(document.Detail, "Evidence", b.Evidence)
	} else { // the advice may refer to a lock or a statement that only the evidence names
		s.Note(importance, labelLimit, result.Joined(" ", name+", at "+where+".", b.Evidence))
	}
	s.Note(importance, "Advice", b.Advice)
	s.Add(document.Note{Label: "Try", Code: []string{words.SetFlags(b.Set)}})
}
