package search

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"spillway/internal/analysis/compare"
	"spillway/internal/analysis/format"
	"spillway/internal/result"
)

// valuesBeside is the number of tested values that a screen shows on each side of the limit.
const valuesBeside = 3

// Screen returns the answer that fits a screen, without its links. columns is the width of the
// terminal, or 0.
func (s *Series) Screen(columns int) result.Screen {
	screen, started := result.Screen{Headline: noRun}, s.started()
	switch len(started) {
	case 0:
	case 1:
		screen.Headline, screen.Fields = started[0].headline(), started[0].fields(columns, s.TooBusy())
	default:
		screen.Headline, screen.Fields = started[0].headline(), loadFields(started, columns)
	}
	screen.Fields = append(screen.Fields, format.List("Incomplete", 2, s.stopped))
	screen.Fields = append(screen.Fields, s.Busy().Fields(s.TooBusy())...)
	if len(started) > 0 {
		unchecked := compare.Unchecked(s.results...)
		if len(s.SLOs) == 0 {
			unchecked = append(unchecked, "latency, since there is no --slo")
		}
		screen.Fields = append(screen.Fields, format.List("Not checked", 2, unchecked...), format.List("Notes", 0, s.lengthNotes()...))
	}
	return screen
}

// fields describes one search. If the machine was too busy, other fields explain spillway's own limit.
func (s *Search) fields(columns int, tooBusy bool) []result.Field {
	low, high := s.Answer()
	rows := format.Table(s.screenTable(), valuesBeside+1, columns, 2, 1)
	if !math.IsInf(high, 1) && (!tooBusy || !s.HitOwnLimit(high)) {
		rows = append(rows, result.Field{Label: "Failed", Text: "at " + s.ValueText(high) + ": " + s.failureReason(high), Lines: 3})
	}
	if b, at := s.Bottleneck(); b.Identified() || b != nil && b.Label() == result.BottleneckUnclear {
		rows = append(rows, result.Field{Label: "Limit", Text: fmt.Sprintf("%s, at %s. %s", b.Name, s.ValueText(at), limitText(b)), Lines: 3})
	}
	rows = append(rows, format.List("Confidence", 2, append([]string{s.support(low, high)}, s.doubts()...)...))
	if knee := s.knee(); knee != nil && *knee < low && s.isRate() {
		rows = append(rows, result.Field{Label: "Knee", Text: fmt.Sprintf("above %s, the p99 is more than twice that at %s", s.ValueText(*knee), s.ValueText(s.values()[0]))})
	}
	return rows
}

// limitText returns the advice. If that changes no setting, the evidence must say which lock or
// statement it means.
func limitText(b *result.Bottleneck) string {
	if b.Advice == "" || b.Identified() && len(b.Set) == 0 {
		return strings.TrimSpace(b.Advice + " " + b.Evidence)
	}
	return b.Advice
}

// screenTable returns the tested values that are nearest to the limit.
func (s *Search) screenTable() [][]string {
	rows := [][]string{{"outage", "goodput/s", "recovery", "end-to-end p99", "outcome"}}
	if s.isRate() {
		rows[0][0], rows[0][2] = "offered/s", "end-to-end p50"
	}
	_, high := s.Answer()
	points := s.points()
	limit, _ := slices.BinarySearch(s.values(), high)
	for _, p := range points[max(0, limit-valuesBeside):min(len(points), limit+valuesBeside)] {
		value, middle := result.NumberText(p.Rate), p.P50
		if !s.isRate() {
			value, middle = s.ValueText(p.Rate), s.RecoveryAt(p.Rate)
		}
		rows = append(rows, []string{value, orDash(p.Goodput, result.NumberText), orDash(middle, result.DurationText), orDash(p.P99, result.DurationText), s.outcome(p.Rate)})
	}
	return rows
}

// outcome describes the runs of a value in a few words. A row shows their medians, so it says if
// they disagree.
func (s *Search) outcome(value float64) string {
	switch passed, failed := s.votes(value); {
	case passed > 0 && failed > 0:
		return fmt.Sprintf("failed %d of %d", failed, passed+failed)
	case s.HitOwnLimit(value):
		return "spillway's limit"
	case failed > 0:
		return "failed"
	default:
		return s.VerdictText(Probe{Holds: true})
	}
}

// loadFields returns the result at each load, and why each found no longer outage.
func loadFields(searches []*Search, columns int) []result.Field {
	rows, reasons := [][]string{loadHeader}, []string{}
	for _, s := range searches {
		load := s.load()
		rows = append(rows, load.cells())
		if _, high := s.Answer(); !math.IsInf(high, 1) {
			reasons = append(reasons, fmt.Sprintf("%s at %s: %s", s.ValueText(high), format.Rate(load.Rate), s.failureReason(high)))
		}
	}
	return append(format.Table(rows, 2*valuesBeside, columns, 3), format.List("Failed", 3, reasons...))
}
