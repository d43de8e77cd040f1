package terminal

import (
	"fmt"
	"math"
	"slices"

	"spillway/internal/analysis/compare"
	"spillway/internal/analysis/format"
	"spillway/internal/analysis/search"
	"spillway/internal/report/table"
	"spillway/internal/result"
)

// valuesBeside is the number of tested values that a screen shows on each side of the limit.
const valuesBeside = 3

// SearchScreen returns the answer that fits a screen, without its links. columns is the width of the
// terminal, or 0.
func SearchScreen(s *search.Series, columns int) Screen {
	screen := Screen{Headline: search.NoRun}
	started := s.Started()
	switch len(started) {
	case 0:
	case 1:
		screen.Headline = started[0].Headline()
		screen.Fields = searchFields(started[0], columns, s.TooBusy())
	default:
		screen.Headline = started[0].Headline()
		screen.Fields = loadFields(started, columns)
	}
	screen.Fields = append(screen.Fields, listField("Time scale", 3, s.TimeScaleText()), listField("Incomplete", 2, s.Stopped))
	screen.Fields = append(screen.Fields, busyFields(s.Busy(), s.TooBusy())...)
	if len(started) > 0 {
		screen.Question = s.Conditions().Question()
		unchecked := compare.Unchecked(s.Results...)
		if !slices.ContainsFunc(s.SLOs, search.LimitsWait) {
			unchecked = append(unchecked, "latency, since no objective limits it")
		}
		unchecked = append(unchecked, s.Conditions().IgnoredText())
		screen.Fields = append(screen.Fields, wholeField("Not checked", 2, unchecked...), listField("Notes", 0, s.LengthNotes()...))
	}
	return screen
}

// searchFields describes one search. If the machine was too busy, other fields explain spillway's
// own limit.
func searchFields(s *search.Search, columns int, tooBusy bool) []Field {
	low, high := s.Answer()
	// A narrow terminal drops column 2 (the p50 or the recovery) first, and then the goodput.
	rows := tableFields(searchTable(s), valuesBeside+1, columns, 2, 1)
	if !math.IsInf(high, 1) && (!tooBusy || !s.HitOwnLimit(high)) {
		rows = append(rows, Field{
			Label: "Failed",
			Text:  "at " + s.ValueText(high) + ": " + s.FailureReason(high),
			Lines: 3,
		})
	}
	rows = append(rows, Field{Label: "Not judged", Text: s.NotJudgedText(), Lines: 3, Whole: true})
	switch b, at := s.Bottleneck(); {
	case s.WhyNoRate() != "":
		rows = append(rows, Field{Label: "Limit", Text: s.WhyNoRate(), Lines: 3, Whole: true})
	case b.Identified(), b != nil && explainsSearch(b, low):
		limit := result.Joined(" ", fmt.Sprintf("%s, at %s.", b.NameAndQueue(), s.ValueText(at)), limitText(b))
		advice := wholeField("Advice", 3, b.Advice)
		advice.notes = nil // an overlong one loses its last sentences, and keeps the change
		rows = append(rows, wholeField("Limit", 3, limit), advice)
	}
	rows = append(rows, listField("Confidence", 2, append([]string{s.Support(low, high)}, s.Caveats()...)...))
	if knee := search.KneeBelow(s.Knee(), low); knee != nil && s.IsRate() {
		rows = append(rows, Field{Label: "Knee", Text: fmt.Sprintf("above %s, the p99 is more than twice that at %s",
			s.ValueText(*knee), s.ValueText(s.Values()[0]))})
	}
	return rows
}

// explainsSearch reports whether a bottleneck that names no resource is still worth showing. low is the highest value
// that held, or 0.
func explainsSearch(b *result.Bottleneck, low float64) bool {
	return b.Label() == result.BottleneckUnclear || (low == 0 && b.Name == result.BottleneckNone)
}

// limitText returns the evidence for a bottleneck, but only if there is no advice, or if
// the advice changes no setting. Such advice refers to a lock or a statement that only the evidence
// names.
func limitText(b *result.Bottleneck) string {
	if b.Advice == "" || (b.Identified() && len(b.Set) == 0) {
		return b.EvidenceInQueue()
	}
	return ""
}

// searchTable returns the tested values that are nearest to the limit.
func searchTable(s *search.Search) [][]string {
	head := []string{"outage", "goodput/s", "recovery", "end-to-end p99"}
	if s.IsRate() {
		head = []string{"offered/s", "goodput/s", "end-to-end p50", "end-to-end p99"}
	}
	_, high := s.Answer()
	points := s.Points()
	rows := [][]string{slices.Concat(head, table.ClassHeads(points), []string{"outcome"})}
	limit, _ := slices.BinarySearch(s.Values(), high)
	for _, p := range points[max(0, limit-valuesBeside):min(len(points), limit+valuesBeside)] {
		value := result.NumberText(p.Rate)
		p50OrRecovery := p.PercentileText("p50", "-")
		if !s.IsRate() { // p.Rate then holds the length of the outage
			value = s.ValueText(p.Rate)
			p50OrRecovery = table.OrDash(s.RecoveryAt(p.Rate), result.DurationText)
		}
		figures := []string{value, table.OrDash(p.Goodput, result.NumberText), p50OrRecovery, p.PercentileText("p99", "-")}
		rows = append(rows, slices.Concat(figures, table.ClassCells(points, p, "-"), []string{valueOutcome(s, p.Rate)}))
	}
	return rows
}

// valueOutcome describes the runs of a value in a few words. A row shows their medians, so it says if
// they disagree.
func valueOutcome(s *search.Search, value float64) string {
	switch passed, failed := s.Votes(value); {
	case passed > 0 && failed > 0:
		return fmt.Sprintf("failed %d of %d", failed, passed+failed)
	case s.HitOwnLimit(value):
		return "spillway's limit"
	case failed > 0:
		return "failed"
	default:
		return s.VerdictText(search.Probe{Holds: true})
	}
}

// loadFields describes a search for the longest outage at several loads. It returns a table with a
// row for each load, and the reason why the shortest outage that failed at each load did so.
func loadFields(searches []*search.Search, columns int) []Field {
	rows := [][]string{loadHeader}
	reasons := []string{}
	for _, s := range searches {
		load := s.Load()
		rows = append(rows, loadCells(load))
		if _, high := s.Answer(); !math.IsInf(high, 1) {
			reasons = append(reasons, fmt.Sprintf("%s at %s: %s", s.ValueText(high), format.Rate(load.Rate), s.FailureReason(high)))
		}
	}
	return append(tableFields(rows, 2*valuesBeside, columns, 3), listField("Failed", 3, reasons...))
}
