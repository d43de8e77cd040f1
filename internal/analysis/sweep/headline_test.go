package sweep_test

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"spillway/internal/analysis/format"
	"spillway/internal/analysis/sweep"
	"spillway/internal/analysis/sweep/sweeptest"
	"spillway/internal/profile"
	"spillway/internal/report"
	"spillway/internal/result"
	"spillway/internal/testutil/golden"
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

func markdownOf(t *testing.T, r *sweep.Report) string {
	t.Helper()
	dir := t.TempDir()
	var saved bytes.Buffer
	must.Do(t, r.JSON(&saved))
	must.Do(t, os.WriteFile(filepath.Join(dir, report.FileAnswer), saved.Bytes(), 0o644))
	return golden.Written(t, must.Get(report.ReadAnswer(dir))(t).Markdown)
}

func TestAnswer_comparesWithTheProfile(t *testing.T) {
	t.Parallel()
	priority := format.SettingChange{Key: "load.classes.reset.priority", To: "9"}
	for name, tt := range map[string]struct {
		report *sweep.Report
		wants  []string
	}{
		"its own setting was run": {sweepFrom(t, 1), []string{
			"**RECOMMENDED** Prefetch 16&#58; 500 msg/s, p99 20.0 ms\n", "| End-to-end latency p99 | 900 ms | 20.0 ms | &#60; 1 s | met |", "| workers.prefetch | 1 | 16 |",
			"**Confidence:** Good&#58; measured in ",
		}},
		"it was not": {sweepFrom(t, 50), []string{"| End-to-end latency p99 | not measured | 20.0 ms |", "| workers.prefetch | 50 | 16 |"}},
		"it is the best": {sweepFrom(t, 16), []string{
			"The current settings&#58; 500 msg/s", "| End-to-end latency p99 | 20.0 ms | 20.0 ms |", "the profile already has these settings",
		}},
		"every run had a given setting": {sweepFrom(t, 1, priority), []string{
			"Priority for reset and prefetch 16", "| End-to-end latency p99 | not measured |", "--set load.classes.reset.priority=9 --set workers.prefetch=16\n",
		}},
	} {
		text := markdownOf(t, tt.report)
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

	if leader, _ := r.Answer().Best(); r.Answer().Verdict() != "UNDECIDED" || r.Ranked()[0] != leader {
		t.Errorf("%s: cell %d leads, but the order is %v", r.Answer().Verdict(), leader, r.Ranked())
	}
}

func TestFinal_readsAsARatio(t *testing.T) {
	t.Parallel()
	if got := sweepFrom(t, 1).Answer().FinalText("cell 2", "cell 3", ""); !strings.Contains(got, "Inbox throughput of cell 3 was 0.80 times that of cell 2") {
		t.Error(got)
	}
}
