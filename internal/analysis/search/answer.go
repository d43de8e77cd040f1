package search

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"spillway/internal/analysis/compare"
	"spillway/internal/analysis/format"
	"spillway/internal/analysis/series"
	"spillway/internal/profile"
	"spillway/internal/result"
)

// NoRun is the headline of a series without a finished run.
const NoRun = "No result: no run was completed."

// Started returns the searches that have a run.
func (s *Series) Started() []*Search {
	return slices.DeleteFunc(slices.Clone(s.Searches), func(search *Search) bool { return len(search.Probes) == 0 })
}

// buildSummary returns the text of the result, under the first search's headline. A series has several
// searches if it finds the longest outage at several loads. Their headlines go into the details.
func (s *Series) buildSummary(next []series.Next) Summary {
	first := s.Searches[0]
	out := Summary{
		Name:     first.ProfileFor(first.First).Name,
		Dir:      s.Dir,
		Headline: NoRun,
		Details:  []string{},
		Notes:    s.summaryNotes(),
		Next:     append([]series.Next{}, next...),
	}
	for i, search := range s.Started() {
		if i == 0 {
			out.Headline = search.Headline()
			out.BottleneckDetail = search.bottleneckLine()
		} else {
			out.Details = append(out.Details, search.Headline())
		}
		out.Details = append(out.Details, search.detailLines()...)
	}
	if len(s.Started()) > 0 {
		out.Details = append(out.Details, "Tested "+s.Conditions().Question()+".")
	}
	return out
}

// Question names the arrivals and the objectives, as in "for messages arriving at random, with p99<1s".
func (c Conditions) Question() string {
	return result.Joined(", ", "for messages "+format.Arrivals(c.Arrivals), listAfter("with ", c.Objectives))
}

// IgnoredText names the thresholds that were not judged, or is "".
func (c Conditions) IgnoredText() string { return listAfter("the profile's ", c.Ignored) }

func listAfter(prefix string, thresholds []string) string {
	if len(thresholds) == 0 {
		return ""
	}
	return prefix + profile.WithShortNames(format.List(thresholds))
}

func (s *Series) summaryNotes() []string {
	notes := append([]string{}, s.LengthNotes()...)
	if text := s.TimeScaleText(); text != "" {
		notes = append(notes, "Time scale "+text+".")
	}
	if text := s.Conditions().IgnoredText(); text != "" {
		notes = append(notes, "Not checked: "+text+".")
	}
	if s.TooBusy() {
		notes = append(notes, s.Busy().Notes()...)
	}
	return notes
}

// TimeScaleText converts the longest survived outage to production time, if topology.time_scale sped up the runs.
// Otherwise it returns "". If a timer was not scaled, the conversion does not hold, and it returns a warning about
// that timer instead. Either text starts with the scale.
func (s *Series) TimeScaleText() string {
	if len(s.Results) == 0 || s.Searches[0].IsRate() {
		return ""
	}
	var survived, timers []string
	for _, search := range s.Started() {
		low, _ := search.Answer()
		if r := s.scaledRunThatHeld(search, low); r != nil {
			scale, _ := r.TimeScale()
			timers = append(timers, r.UnscaledTimers()...)
			survived = append(survived, fmt.Sprintf("%g: an outage of %s stands for %s",
				scale, search.ValueText(low), search.ValueText(low/scale)))
		}
	}
	if len(timers) > 0 { // at full length, the outage may not be survived
		return fmt.Sprintf("%g: %s", s.Searches[0].ProfileFor(s.Searches[0].First).Topology.TimeScale, timers[0])
	}
	return strings.Join(survived, "; ")
}

// scaledRunThatHeld returns the first run of a search that passed at a value with shortened delays, or nil.
func (s *Series) scaledRunThatHeld(search *Search, value float64) *result.Result {
	for _, r := range s.Results {
		held := slices.ContainsFunc(search.probesAt(value), func(p Probe) bool { return p.Run == r.Run.ID && p.Holds })
		if _, shortened := r.TimeScale(); shortened && held {
			return r
		}
	}
	return nil
}

// LengthNotes says which runs of a rate search were lengthened or ended early.
func (s *Series) LengthNotes() []string {
	first := s.Searches[0]
	if goal, ok := first.Goal.(Rate); ok && len(first.Probes) > 0 {
		return append(goal.lengthNotes(first.Values()), compare.ShortenedNotes(s.Results)...)
	}
	return nil
}

// IsRate reports whether the search is for a rate, and not for an outage.
func (s *Search) IsRate() bool {
	_, ok := s.Goal.(Rate)
	return ok
}

// Verdict says in a few words how much is known of the limit.
func (r RateReport) Verdict() string {
	systemFailed := r.Missed != nil && !r.OwnLimit
	return verdictOf(r.Sustained > 0, systemFailed)
}

// Verdict says in a few words how much is known of the limit, over all loads.
func (r OutageReport) Verdict() string {
	anyPassed := slices.ContainsFunc(r.Loads, func(l LoadReport) bool { return l.Survived > 0 })
	anyFailed := slices.ContainsFunc(r.Loads, func(l LoadReport) bool { return l.Missed != nil })
	return verdictOf(anyPassed, anyFailed)
}

func verdictOf(anyPassed, anyFailed bool) string {
	switch {
	case anyPassed && anyFailed:
		return "LIMIT FOUND"
	case anyPassed:
		return "LOWER BOUND"
	case anyFailed:
		return "ALL FAILED"
	default:
		return "UNKNOWN"
	}
}

// Headline states the limit that was found.
func (s *Search) Headline() string {
	low, high := s.Answer()
	return s.AnswerText(low, high, s.HitOwnLimit(high))
}

// detailLines returns the lines below the headline.
func (s *Search) detailLines() []string {
	low, high := s.Answer()
	lines := []string{"Based on " + s.Support(low, high) + "."}
	if noneHeld := low == 0; noneHeld && !s.HitOwnLimit(high) {
		lines = append(lines, fmt.Sprintf("At %s: %s.", s.ValueText(high), s.FailureReason(high)))
	}
	lines = append(lines, s.Caveats()...)
	if text := s.NotJudgedText(); text != "" {
		lines = append(lines, "Not judged: "+text+".")
	}
	if !s.IsRate() {
		return lines
	}
	if knee := KneeBelow(s.Knee(), low); knee != nil {
		lines = append(lines, fmt.Sprintf("Knee: %s. Above it, the sojourn p99 is more than twice that at %s.",
			s.ValueText(*knee), s.ValueText(s.Values()[0])))
	}
	if why := s.WhyNoRate(); why != "" {
		return append(lines, "Limit: "+why)
	}
	if line := s.bottleneckLine(); line != "" {
		lines = append(lines, line)
	}
	return lines
}

func (s *Search) bottleneckLine() string {
	b, at := s.Bottleneck()
	if b == nil || !s.IsRate() {
		return ""
	}
	return "Bottleneck at " + s.ValueText(at) + ": " + b.Description()
}

// DetailsWithoutBottleneck returns the details of a stored answer, except the line that repeats
// RateReport.Bottleneck.
func (s *Summary) DetailsWithoutBottleneck() []string {
	return slices.DeleteFunc(slices.Clone(s.Details), func(line string) bool { return line == s.BottleneckDetail })
}

// Caveats returns sentences on why the system's limit may differ from the result.
func (s *Search) Caveats() (lines []string) {
	_, high := s.Answer()
	// A failure at spillway's own limit needs no caveat: it does not count as the system's limit.
	failures := s.failuresAt(high)
	if slices.ContainsFunc(failures, func(p Probe) bool { return !p.noiseMayExplain() }) {
		return nil
	}
	if i := slices.IndexFunc(failures, func(p Probe) bool { return p.CPUShortage != "" && !p.OwnLimit }); i >= 0 {
		lines = append(lines, fmt.Sprintf("spillway was short of CPU at %s (%s), so the system's limit may be higher.",
			s.ValueText(high), failures[i].CPUShortage))
	} else if s.failedOnlyInNoise(high) && !s.HitOwnLimit(high) {
		lines = append(lines, fmt.Sprintf("%s failed only in noisy runs, so the limit may be higher.", s.ValueText(high)))
	}
	fellBehindAtLowestRate := s.LongerRuns() > 0
	if goal, ok := s.Goal.(Rate); ok && fellBehindAtLowestRate {
		lines = append(lines, fmt.Sprintf("The system's limit is unknown. spillway cannot test a lower rate in runs of %v, since a run needs %d messages.",
			goal.longestDuration(), minMessages))
	}
	return lines
}

// Support describes how many runs support each end of the result.
func (s *Search) Support(low, high float64) string {
	var ends []string
	if low > 0 {
		passed, failed := s.Votes(low)
		ends = append(ends, fmt.Sprintf("%s passed %s", s.ValueText(low), timesText(passed, passed+failed)))
	}
	if !math.IsInf(high, 1) {
		passed, failed := s.Votes(high)
		ends = append(ends, fmt.Sprintf("%s failed %s", s.ValueText(high), timesText(failed, passed+failed)))
	}
	return fmt.Sprintf("%s: %s", result.RunsText(len(s.Probes)), strings.Join(ends, ", "))
}

func timesText(n, total int) string {
	switch {
	case n < total:
		return fmt.Sprintf("%d of %d times", n, total)
	case n == 1:
		return "once"
	default:
		return fmt.Sprintf("%d times", n)
	}
}
