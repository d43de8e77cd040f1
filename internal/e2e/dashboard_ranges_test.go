//go:build servers

package e2e

import (
	"fmt"
	"math"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"
)

// dashboardRanges are time ranges with the step that Grafana gives a half-width panel in a window
// of 1,920 pixels, at a minimum step of 1 s.
var dashboardRanges = []dashboardRange{
	{5 * time.Minute, time.Second}, {time.Hour, 5 * time.Second}, {6 * time.Hour, 20 * time.Second}, {7 * 24 * time.Hour, 10 * time.Minute},
}

type dashboardRange struct{ length, step time.Duration }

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
	peaks := []string{fourMeasures[0], fourMeasures[2], fourMeasures[3], "Work queue"}
	for _, b := range dashboards {
		for _, panel := range b.Panels {
			for i, target := range panel.Targets {
				want := highest(p.queryPanel(t, panel, i, dashboardRanges[0], r))
				for _, in := range dashboardRanges[1:] {
					got := highest(p.queryPanel(t, panel, i, in, r))
					if slices.Contains(fourMeasures, panel.Title) && got <= 0 && !unsmoothedStorm.MatchString(target.Expr) {
						t.Errorf("%s, %s, range %v: no value above 0: %s", b.Title, panel.Title, in.length, target.Expr)
					}
					if panel.Title == "Throughput" && got < *r.Rates.Applied/3 { // the run's length must not dilute it
						t.Errorf("%s, Goodput, range %v: at most %v, but %v in the result", b.Title, in.length, got, *r.Rates.Applied)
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
	for _, title := range []string{"Lost", "Duplicate effects", "Missing effects", "Parked", "Message account"} {
		if got := ask(title); len(got) > 0 {
			t.Errorf("%s shows %v before the audit", title, got)
		}
	}
}
