package sweep_test

import (
	"strings"
	"testing"

	"spillway/internal/analysis/format"
	"spillway/internal/analysis/sweep"
	"spillway/internal/analysis/sweep/sweeptest"
	"spillway/internal/profile"
	"spillway/internal/report/doctest"
	"spillway/internal/result"
	"spillway/internal/testutil/must"
)

// sweepFrom sweeps the prefetch of a profile that has its own. Of 1, 16 and 256, 16 is the best.
func sweepFrom(t *testing.T, own int, given ...format.SettingChange) *sweep.Report {
	t.Helper()
	s, _ := sweeptest.SeriesOf(t, prefetch, func(job sweep.Job) *result.Result {
		return sweeptest.Measured([]float64{100, 500, 400}[job.Cell], []float64{900, 20, 40}[job.Cell], 1)
	})
	for i, n := range []int{1, 16, 256} {
		s.Profiles[i].Workers = profile.Workers{Prefetch: n}
		s.Profiles[i].Thresholds = []string{"p99<1s"}
	}
	s.Base = &profile.Profile{Workers: profile.Workers{Prefetch: own}}
	s.Given = given
	return must.Get(s.Go(t.Context()))(t)
}

func TestAnswer_comparesWithTheProfile(t *testing.T) {
	t.Parallel()
	priority := format.SettingChange{Key: "load.classes.reset.priority", To: "9"}
	for name, tt := range map[string]struct {
		report *sweep.Report
		wants  []string
	}{
		"its own setting was run": {sweepFrom(t, 1), []string{
			"RECOMMENDED Use prefetch 16, for 500 msg/s at a p99 latency of 20.0 ms ", " 900 ms 20.0 ms < 1 s met", "workers.prefetch 1 16", "Confidence good: measured in ",
		}},
		"it was not":     {sweepFrom(t, 50), []string{"no cell has the current settings", "workers.prefetch 50 16"}},
		"it is the best": {sweepFrom(t, 16), []string{"Keep the current settings, for 500 msg/s"}},
		"every run had a given setting": {sweepFrom(t, 1, priority), []string{
			"Use priority for reset and prefetch 16", "no cell has the current settings", "--set load.classes.reset.priority=9 --set workers.prefetch=16 ",
		}},
	} {
		text := doctest.Words(doctest.Text(t, tt.report))
		for _, want := range tt.wants {
			if !strings.Contains(text, want) {
				t.Errorf("%s: no %q in\n%s", name, want, text)
			}
		}
	}
}

func TestRanked_startsWithTheLeaderOfAnUndecidedFinal(t *testing.T) {
	t.Parallel()
	r := sweepFrom(t, 1)
	r.Choice.Best, *r.Choice.RunnerUp = *r.Choice.RunnerUp, r.Choice.Best
	r.Choice.Final.Verdict = ""

	if decision, leader := r.Decision(); decision != sweep.Undecided || r.Ranked()[0] != leader {
		t.Errorf("%s: cell %d leads, but the order is %v", decision, leader, r.Ranked())
	}
}

func TestFinal_readsAsARatio(t *testing.T) {
	t.Parallel()
	if got := doctest.Text(t, sweepFrom(t, 1)); !strings.Contains(got, "Inbox throughput of cell 3 was 0.80 times that of cell 2") {
		t.Error(got)
	}
}
