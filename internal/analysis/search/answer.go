package search

import (
	"cmp"
	"fmt"
	"io"
	"math"
	"slices"
	"strconv"
	"strings"

	"spillway/internal/result"
)

// Text writes the result as text: each search with a table of its values, and a summary table if
// there are several loads. Searches without runs are omitted.
func (s *Series) Text(w io.Writer) error {
	var b strings.Builder
	started := s.started()
	for i, search := range started {
		if i > 0 {
			b.WriteString("\n")
		}
		fmt.Fprintln(&b, result.Plain(search.headline()))
		for _, line := range search.details() {
			fmt.Fprintf(&b, "  %s\n", result.Plain(line))
		}
		search.table(&b)
	}
	switch {
	case len(started) == 0:
		fmt.Fprintln(&b, noRun)
	case len(started) > 1:
		fmt.Fprintf(&b, "\n%s\n", strings.Join(result.AlignTable(loadTable(started)), "\n"))
	}
	result.WriteList(&b, "Notes", s.notes())
	_, err := io.WriteString(w, b.String())
	return err
}

const noRun = "No result: no run was completed."

func (s *Series) started() []*Search {
	return slices.DeleteFunc(slices.Clone(s.Searches), func(search *Search) bool { return len(search.Probes) == 0 })
}

// summary returns the text of the result, under the first search's headline. The headlines of other
// loads go into the details.
func (s *Series) summary(next []Next) Summary {
	first := s.Searches[0]
	out := Summary{Name: first.ProfileFor(first.First).Name, Dir: s.Dir, Headline: noRun, Details: []string{}, Notes: s.notes(), Next: append([]Next{}, next...)}
	for i, search := range s.started() {
		if i == 0 {
			out.Headline = search.headline()
		} else {
			out.Details = append(out.Details, search.headline())
		}
		out.Details = append(out.Details, search.details()...)
	}
	return out
}

func (s *Series) notes() []string {
	notes, first := []string{}, s.Searches[0]
	if goal, ok := first.Goal.(Rate); ok && len(first.Probes) > 0 {
		notes = append(notes, goal.lengthNotes(first.values())...)
	}
	return notes
}

func (s *Search) headline() string {
	low, high := s.Answer()
	return s.AnswerText(low, high, s.HitOwnLimit(high))
}

// details returns the lines below the headline.
func (s *Search) details() []string {
	low, high := s.Answer()
	lines := []string{s.confidence(low, high)}
	if low == 0 && !s.HitOwnLimit(high) {
		lines = append(lines, fmt.Sprintf("At %s: %s.", s.ValueText(high), s.failureReason(high)))
	}
	if i := slices.IndexFunc(s.Probes, func(p Probe) bool { return p.Value == high && !p.Holds && !p.OwnLimit && p.CPUShortage != "" }); i >= 0 {
		lines = append(lines, fmt.Sprintf("spillway was short of CPU at %s (%s), so the system's limit may be higher.", s.ValueText(high), s.Probes[i].CPUShortage))
	}
	goal, ok := s.Goal.(Rate)
	if !ok {
		return lines
	}
	if s.LongerRuns() > 0 {
		lines = append(lines, fmt.Sprintf("The system's limit is unknown. spillway cannot test a lower rate in runs of %v, since a run needs %d messages.", goal.longestDuration(), minMessages))
	}
	if knee := s.knee(); knee != nil && *knee < low {
		lines = append(lines, fmt.Sprintf("Knee: %s. Above it, the sojourn p99 is more than twice that at %s.", s.ValueText(*knee), s.ValueText(s.values()[0])))
	}
	if b, at := s.Bottleneck(); b != nil {
		lines = append(lines, strings.Replace(b.String(), ":", " at "+s.ValueText(at)+":", 1))
	}
	return lines
}

// confidence describes how many runs support each end of the result.
func (s *Search) confidence(low, high float64) string {
	var ends []string
	if low > 0 {
		passed, failed := s.votes(low)
		ends = append(ends, fmt.Sprintf("%s passed %s", s.ValueText(low), timesText(passed, passed+failed)))
	}
	if !math.IsInf(high, 1) {
		passed, failed := s.votes(high)
		ends = append(ends, fmt.Sprintf("%s failed %s", s.ValueText(high), timesText(failed, passed+failed)))
	}
	return fmt.Sprintf("Based on %s: %s.", result.RunsText(len(s.Probes)), strings.Join(ends, ", "))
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

// table writes the tested values in ascending order. The outcome is the last column, and left-aligned.
func (s *Search) table(b *strings.Builder) {
	rows, outcomes := s.outageRows()
	if _, ok := s.Goal.(Rate); ok {
		rows, outcomes = s.rateRows()
	}
	b.WriteString("\n")
	for i, line := range result.AlignTable(rows) {
		fmt.Fprintf(b, "%s  %s\n", line, result.Plain(outcomes[i]))
	}
}

func (s *Search) rateRows() (rows [][]string, outcomes []string) {
	rows, outcomes = [][]string{{"offered/s", "goodput/s", "sojourn p50", "p95", "p99", "runs", "bottleneck"}}, []string{"outcome"}
	for _, p := range s.points() {
		rows = append(rows, []string{
			result.NumberText(p.Rate), orDash(p.Goodput, result.NumberText), orDash(p.P50, result.DurationText), orDash(p.P95, result.DurationText),
			orDash(p.P99, result.DurationText), strconv.Itoa(len(p.Dirs)), nameOf(p.Bottleneck),
		})
		outcomes = append(outcomes, s.VerdictText(Probe{Holds: p.Holds, Because: p.Because}))
	}
	return rows, outcomes
}

func (s *Search) outageRows() (rows [][]string, outcomes []string) {
	rows, outcomes = [][]string{{"outage", "bottleneck"}}, []string{"outcome"}
	for _, p := range slices.SortedStableFunc(slices.Values(s.Probes), func(a, b Probe) int { return cmp.Compare(a.Value, b.Value) }) {
		rows, outcomes = append(rows, []string{s.ValueText(p.Value), nameOf(p.Bottleneck)}), append(outcomes, s.VerdictText(p))
	}
	return rows, outcomes
}

func orDash(x *float64, text func(float64) string) string {
	if x == nil {
		return "-"
	}
	return text(*x)
}

func nameOf(b *result.Bottleneck) string {
	if b == nil {
		return "-"
	}
	return b.Name
}

// loadTable returns a table of the results by load.
func loadTable(searches []*Search) [][]string {
	rows := [][]string{{"load", "survived", "failed", "runs"}}
	for _, s := range searches {
		low, high := s.Answer()
		rows = append(rows, []string{Rate{}.ValueText(s.ProfileFor(s.First).Load.Rate), boundText(s, low), boundText(s, high), strconv.Itoa(len(s.Probes))})
	}
	return rows
}

// boundText formats one end of a result, or "-" if it was not found.
func boundText(s *Search, value float64) string {
	if value == 0 || math.IsInf(value, 1) {
		return "-"
	}
	return s.ValueText(value)
}
