//go:build all

package e2e

import (
	"fmt"
	"math"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"spillway/internal/result"
	"spillway/internal/result/describe"
	"spillway/internal/testutil/must"
	"spillway/internal/upgrade"
)

// checkWhileRunning asks for the tiles of the profile disturbed at the last sample of its load.
func (p prometheus) checkWhileRunning(t *testing.T, r run) {
	t.Helper()
	underLoad := fmt.Sprintf(`max_over_time((timestamp(spillway_phase{run_id=%[1]q}) and on (phase) spillway_phase{run_id=%[1]q,phase="load"} == 1)[1h:1s])`, r.Run.ID)
	last := p.at(t, underLoad, r.Run.FinishedAt)
	if len(last) != 1 {
		t.Fatalf("last sample of the load: %v", last)
	}
	overview := boards(t)["Run overview"]
	tile := func(title string) float64 {
		got := p.at(t, interpolate(overview.query(t, title), 5*time.Minute, time.Second, r), time.UnixMilli(int64(last[0].last()*1000)+1))
		if len(got) != 1 {
			t.Errorf("%s shows %v, want one value", title, got)
			return math.NaN()
		}
		return got[0].last()
	}
	const running = 4
	settings := describe.RunSettings(r.Result).Values
	for title, want := range map[string]float64{
		"Verdict": running, "Rate": 100, "Breaker": 1,
		"Workers": settings["workers.count"], "Prefetch": settings["workers.prefetch"], "Concurrency": settings["workers.concurrency"],
	} {
		if got := tile(title); got != want {
			t.Errorf("%s is %v, want %v", title, got, want)
		}
	}
	for _, m := range result.Measures() {
		got := tile(m.Name)
		final, _ := m.Value(r.Result)
		highest := final + seriesPrecision
		switch m.Name {
		case result.ConfirmLatencyName: // a few samples can move a p99 anywhere, and buckets are a factor of 2.5 apart
			highest = 2.5 * r.Latency.Confirm.Max
		case result.InboxThroughputName: // a mean of rates between samples
			highest = 2 * final
		}
		if got <= 0 || got > highest {
			t.Errorf("%s is %v so far, and %v in the end", m.Name, got, final)
		}
	}
}

// checkRunBounds requires that the link "Zoom to the run" finds a run of two days ago.
func (p prometheus) checkRunBounds(t *testing.T, r run) {
	t.Helper()
	want := map[string]time.Time{"run_start": r.Run.StartedAt, "run_end": r.Run.FinishedAt}
	for _, v := range boards(t)["Run overview"].Templating.List {
		if at, isBound := want[v.Name]; isBound {
			delete(want, v.Name)
			got := p.at(t, interpolate(strings.TrimPrefix(v.Query, "query_result"), 5*time.Minute, time.Second, r), r.Run.FinishedAt.Add(48*time.Hour))
			if len(got) != 1 || time.UnixMilli(int64(got[0].last())).Sub(at).Abs() > time.Minute {
				t.Errorf("%s is %v, want about %d", v.Name, got, at.UnixMilli())
			}
		}
	}
	if len(want) > 0 {
		t.Errorf("the dashboard lacks the variables %v", want)
	}
}

// checkOpenPanels requires data in every panel that is not in a collapsed row.
func (p prometheus) checkOpenPanels(t *testing.T, r run, mayBeEmpty ...string) {
	t.Helper()
	for _, b := range boards(t) {
		for _, panel := range b.open {
			lines := 0
			for i := range panel.Targets {
				lines += len(p.queryPanel(t, panel, i, dashboardRanges[0], r))
			}
			if lines == 0 && len(panel.Targets) > 0 && !slices.Contains(mayBeEmpty, panel.Title) {
				t.Errorf("%s, %s is empty for the run %s", b.Title, panel.Title, r.Run.Name)
			}
		}
	}
}

// checkEarlierRelease pushes a run that has only the unsmoothed storm size, which the dashboards must
// show under that name.
func checkEarlierRelease(t *testing.T) {
	dir := filepath.Join(suite.repository, "internal", "cli", "testdata", "releases", "16933ef2", "fault")
	receiver := startReceiver(t, "", t.TempDir(), receiverFlag)
	wantExit(t, spillway(t, call{args: []string{"push", dir, "--remote-write", receiver.address}}), 0, "pushed")
	r := run{Result: must.Get(upgrade.ReadResult(dir))(t)}
	queries := 0
	for _, b := range boards(t) {
		for _, panel := range b.Panels {
			for i, target := range panel.Targets {
				if !strings.Contains(target.Expr, "_retry_storm_") {
					continue
				}
				var got, want []float64
				for _, l := range receiver.queryPanel(t, panel, i, dashboardRanges[0], r) {
					got = append(got, slices.Max(l.values))
				}
				if strings.HasSuffix(target.LegendFormat, "unsmoothed") || (panel.Title == "Runs" && unsmoothedStorm.MatchString(target.Expr)) {
					want = knownValue(t, r, result.UnsmoothedStormPath)
					queries++
				}
				if !slices.Equal(got, want) {
					t.Errorf("%s, %s, query %d: %v, want %v", b.Title, panel.Title, i, got, want)
				}
			}
		}
	}
	if queries != 4 {
		t.Errorf("%d queries show the unsmoothed size, want 4", queries)
	}
}
