package e2e

import (
	"fmt"
	"maps"
	"math"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"spillway/internal/result"
)

// dashboardRanges are time ranges with the step that Grafana gives a half-width panel in a window
// of 1,920 pixels, at a minimum step of 1 s.
var dashboardRanges = []dashboardRange{
	{5 * time.Minute, time.Second}, {time.Hour, 5 * time.Second}, {6 * time.Hour, 20 * time.Second}, {7 * 24 * time.Hour, 10 * time.Minute},
}

type dashboardRange struct{ length, step time.Duration }

// topRow has the paths in result.json of the four measures, in their order.
var topRow = []struct{ title, path string }{
	{"Oldest-message age", "oldest_age_seconds.unsettled.max"},
	{"Confirm latency", "latency_seconds.confirm.p99"},
	{"Retry storm size", "retry_storm.size_per_second"},
	{"Inbox throughput", "inbox.applied_per_second"},
}

// interpolate replaces Grafana's variables. The profiles of the runs are chosen, and all brokers
// and instances.
func interpolate(query string, length, step time.Duration, runs ...run) string {
	var ids, profiles []string
	for _, r := range runs {
		ids, profiles = append(ids, r.Run.ID), append(profiles, r.Run.Name)
	}
	format := func(d time.Duration) string { return fmt.Sprintf("%.0fs", d.Seconds()) }
	return strings.NewReplacer(
		"$runs", strings.Join(ids, "|"), "$run", ids[0], "$profile", strings.Join(profiles, "|"), "$broker", ".*", "$instance", ".*",
		"$__range", format(length), "$__interval", format(step), "$__rate_interval", format(max(step+time.Second, 4*time.Second)),
	).Replace(query)
}

// queryPanel runs the i-th query of a panel as Grafana would, in a range that ends a fifth of its
// length after the last of the runs.
func (p prometheus) queryPanel(t *testing.T, panel boardPanel, i int, in dashboardRange, runs ...run) []line {
	t.Helper()
	target, end := panel.Targets[i], runs[len(runs)-1].Run.FinishedAt.Add(in.length/5)
	query := interpolate(target.Expr, in.length, in.step, runs...)
	if target.Instant {
		return p.at(t, query, end)
	}
	aligned := func(at time.Time) string { return strconv.FormatInt(at.Truncate(in.step).Unix(), 10) }
	var answer struct{ Result []line }
	p.get(t, "/api/v1/query_range", url.Values{
		"query": {query}, "start": {aligned(end.Add(-in.length))}, "end": {aligned(end)}, "step": {in.step.String()},
	}, &answer)
	return numbers(answer.Result)
}

func (p prometheus) at(t *testing.T, query string, at time.Time) []line {
	t.Helper()
	var answer struct{ Result []line }
	p.get(t, "/api/v1/query", url.Values{"query": {query}, "time": {at.Format(time.RFC3339Nano)}}, &answer)
	return numbers(answer.Result)
}

// checkFinalValues compares the overview's top row, the table of runs and the trend with
// result.json. The runs are in their order, and each has a commit of its own.
func (p prometheus) checkFinalValues(t *testing.T, passed, failed run) {
	t.Helper()
	if lost, _, _ := failed.Lookup("messages.lost"); passed.Verdict != result.Pass || failed.Verdict != result.Fail || lost == 0 {
		t.Fatalf("verdicts %s and %s with %v lost, want a pass, and a failure that lost messages", passed.Verdict, failed.Verdict, lost)
	}
	all := boards(t)
	overview, sideBySide := all["Run overview"], all["Runs side by side"]
	table := sideBySide.panel(t, "Runs")
	for _, in := range dashboardRanges {
		for i, r := range []run{passed, failed} {
			check := func(where string, got []line, want ...float64) {
				t.Helper()
				if !slices.EqualFunc(got, want, func(l line, v float64) bool { return l.last() == v }) {
					t.Errorf("run %s, range %v: %s shows %v, want %v", r.Run.Name, in.length, where, got, want)
				}
			}
			// Grafana merges cells into one row only if their labels are equal.
			row := p.queryPanel(t, table, 0, in, r)
			cell := func(column int) []line {
				return slices.DeleteFunc(p.queryPanel(t, table, column, in, passed, failed), func(l line) bool { return len(row) != 1 || !maps.Equal(l.labels, row[0].labels) })
			}
			verdict := float64(i + 1)
			check("Verdict", p.queryPanel(t, overview.panel(t, "Verdict"), 0, in, r), verdict)
			check("the table's verdict", cell(0), verdict)
			for j, m := range topRow {
				want := knownValue(t, r, m.path)
				check(m.title, p.queryPanel(t, overview.panel(t, m.title), 0, in, r), want...)
				check("the table's "+m.title, cell(1+j), want...)
				check("the trend of "+m.title, slices.DeleteFunc(p.queryPanel(t, sideBySide.panel(t, m.title+" by commit"), 0, in, passed, failed), func(l line) bool {
					return !strings.HasPrefix(l.labels["commit"], r.Run.Labels["commit"]+" ")
				}), want...)
			}
			check("Lost or duplicated", p.queryPanel(t, overview.panel(t, "Lost or duplicated"), 0, in, r), knownValue(t, r, "messages.lost")...)
			check("the table's lost", cell(1+len(topRow)), knownValue(t, r, "messages.lost")...)
		}
	}
}

// knownValue returns the value at a path of result.json, or nothing if it is null.
func knownValue(t *testing.T, r run, path string) []float64 {
	t.Helper()
	value, known, err := r.Lookup(path)
	if err != nil {
		t.Fatalf("%s: %v", path, err)
	}
	if !known {
		return nil
	}
	return []float64{value}
}

// checkGraphs runs every query of the dashboards at every range. A peak must be as high as at a
// step of one second.
func (p prometheus) checkGraphs(t *testing.T, r run, dashboards ...board) {
	t.Helper()
	highest := func(lines []line) float64 {
		peak := math.Inf(-1)
		for _, l := range lines {
			peak = max(peak, slices.Max(l.values))
		}
		return peak
	}
	fourMeasures := []string{"Oldest-message age over time", "Confirm latency over time", "Retry storm size over time", "Inbox throughput over time"}
	peaks := []string{fourMeasures[0], fourMeasures[2], fourMeasures[3], "Work queue", "Goodput"}
	for _, b := range dashboards {
		for _, panel := range b.Panels {
			for i, target := range panel.Targets {
				want := highest(p.queryPanel(t, panel, i, dashboardRanges[0], r))
				for _, in := range dashboardRanges[1:] {
					got := highest(p.queryPanel(t, panel, i, in, r))
					if slices.Contains(fourMeasures, panel.Title) && got <= 0 {
						t.Errorf("%s, %s, range %v: no value above 0: %s", b.Title, panel.Title, in.length, target.Expr)
					}
					if slices.Contains(peaks, panel.Title) && got != want {
						t.Errorf("%s, %s, range %v: peak %v, want %v: %s", b.Title, panel.Title, in.length, got, want, target.Expr)
					}
				}
			}
		}
	}
}

// checkUnknownBeforeAudit asks for final values at the time of the run's first sample.
func (p prometheus) checkUnknownBeforeAudit(t *testing.T, r run) {
	t.Helper()
	first := p.at(t, fmt.Sprintf(`min_over_time(timestamp(spillway_build_info{run_id=%q})[10m:1s])`, r.Run.ID), r.Run.FinishedAt)
	if len(first) != 1 {
		t.Fatalf("first sample: %v", first)
	}
	overview := boards(t)["Run overview"]
	ask := func(title string) []line {
		return p.at(t, interpolate(overview.query(t, title), time.Hour, time.Second, r), time.UnixMilli(int64(first[0].last()*1000)+1))
	}
	if len(ask("Phase")) != 1 {
		t.Error("no phase at the first sample")
	}
	for _, title := range []string{"Verdict", topRow[0].title, topRow[1].title, topRow[2].title, topRow[3].title, "Lost or duplicated", "Parked", "Message account"} {
		if got := ask(title); len(got) > 0 {
			t.Errorf("%s shows %v before the audit", title, got)
		}
	}
}
