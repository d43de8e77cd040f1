package sweep_test

import (
	"bytes"
	"slices"
	"strings"
	"testing"

	"spillway/internal/analysis/sweep"
	"spillway/internal/analysis/sweep/sweeptest"
	"spillway/internal/profile"
	"spillway/internal/report"
	"spillway/internal/report/doctest"
	"spillway/internal/result"
	"spillway/internal/testutil/golden"
	"spillway/internal/testutil/must"
)

// The first run of the better setting is slow, without a sign of noise.
func TestFigures_countTheFinal(t *testing.T) {
	t.Parallel()
	s, _ := sweeptest.SeriesOf(t, profile.Axis{Key: "workers.concurrency", Values: []string{"4", "8"}}, func(job sweep.Job) *result.Result {
		switch {
		case job.Cell == 0:
			return sweeptest.Measured(90, 20, 1)
		case strings.Contains(job.Dir, "final"):
			return sweeptest.Measured(120, 20, 1)
		default:
			return sweeptest.Measured(70, 20, 1)
		}
	})
	r := must.Get(s.Go(t.Context()))(t)
	if !r.IsRecommended(1) || *r.Shown(1, 0) != 120 || r.Rows[1].Runs != 1+r.Choice.Final.Pairs || strings.Contains(doctest.Text(t, r), "Trade-off") {
		t.Errorf("want cell 2 with 120 msg/s in all its runs, and no trade-off:\n%s", doctest.Text(t, r))
	}
}

func TestTradeOffs_nameTheBetterCell(t *testing.T) {
	t.Parallel()
	for want, other := range map[string]*result.Result{
		"Inbox throughput is 50 % lower than in cell 1":        sweeptest.Measured(1000, 30, 1),
		"Latency p99 is 50 % higher than in cell 1":            sweeptest.Measured(500, 20, 1),
		"Commits per message is 10 times as high as in cell 1": sweeptest.Measured(500, 30, 0.1),
		"Commits per message is above the 0 in cell 1":         sweeptest.Measured(500, 30, 0),
	} {
		r := sweeptest.Report([]profile.Axis{prefetch}, other, sweeptest.Measured(500, 30, 1), sweeptest.Fails(result.Fail, 3, "late"))
		r.Choice.Final = &sweep.Final{Tie: &sweep.Tie{Winner: 1}}
		if got := doctest.Words(doctest.Text(t, r)); !strings.Contains(got, "Trade-off "+want) {
			t.Errorf("%q, want %q", got, want)
		}
	}
}

func TestMeasures_useOneStormSizeForAllCells(t *testing.T) {
	t.Parallel()
	run := func(smoothed *float64) *result.Result {
		r := sweeptest.Measured(500, 20, 1)
		r.RetryStorm = result.Storm{SizePerSecond: new(375.0), SmoothedPerSecond: smoothed}
		return r
	}
	for want, last := range map[float64]*result.Result{44.6: run(new(44.6)), 375: run(nil)} {
		r := sweeptest.Report([]profile.Axis{prefetch}, run(new(44.6)), run(new(44.6)), last)
		if screen := doctest.Screen(t, r); strings.Count(screen, " "+result.NumberText(want)+"\n") != len(r.Rows) {
			t.Errorf("want a storm of %v in every cell:\n%s", want, screen)
		}
	}
}

func TestAdjusted_isShownEverywhere(t *testing.T) {
	t.Parallel()
	s, _ := sweeptest.SeriesOf(t, prefetch, func(job sweep.Job) *result.Result {
		return sweeptest.Measured([]float64{100, 500, 400}[job.Cell], 20, 1)
	})
	for i, n := range []int{1, 16, 256} {
		s.Profiles[i].Workers = profile.Workers{Count: 2, Prefetch: n, AckBatch: min(n, 64)}
	}
	r := must.Get(s.Go(t.Context()))(t)
	if got := r.Settings(1); !slices.Equal(got, []string{"workers.prefetch=16", "workers.ack_batch=16"}) {
		t.Errorf("settings %q, want the lowered ack batch too", got)
	}
	var saved bytes.Buffer
	must.Do(t, r.JSON(&saved))
	for want, text := range map[string]string{
		"--set workers.prefetch=16 --set workers.ack_batch=16": doctest.Screen(t, r),
		"3 finalist 256 64 400 ":                               doctest.Screen(t, r),
		",400,64":                                              golden.Rendered(t, report.SweepCSV, r),
		`"workers.ack_batch": "16"`:                            saved.String(),
	} {
		if !strings.Contains(strings.Join(strings.Fields(text), " "), want) {
			t.Errorf("no %q in\n%s", want, text)
		}
	}
}
