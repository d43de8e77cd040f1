package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"spillway/internal/analysis/gate"
	"spillway/internal/analysis/history"
	"spillway/internal/result"
	"spillway/internal/testutil/must"
)

// copyOfRelease returns a copy of what release c2ce80c7 stored, without pages:
//
//	run/          a run of steady
//	plan/         a plan from that run
//	search/       a search of examples/workers.yaml, up to 140 msg/s
//	sweep/        a sweep of its concurrency
//	gate/         a gate that halves its concurrency, and history.csv with that gate's row
//	baseline/     that gate's baseline, accepted a second time with the runs of gate/a
//	drills/       the drill poison
func copyOfRelease(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	must.Do(t, os.CopyFS(dir, os.DirFS("testdata/releases/c2ce80c7")))
	return dir
}

func TestReport_ofRelease(t *testing.T) {
	t.Parallel()
	dir := copyOfRelease(t)
	for name, want := range map[string]string{
		"run":    "every one of 180 messages",
		"plan":   "p99 would be 18.0 ms",
		"search": "at least 140 msg/s",
		"sweep":  "The runs do not show which is better",
		"gate":   "Throughput: 50.7 % lower",
		"drills": "4962 applied, 438 parked",
	} {
		if code, out, errs := runCommand(t, "", "report", filepath.Join(dir, name), "--format", "text"); code != result.ExitPass || !strings.Contains(out, want) {
			t.Errorf("%s: exit %d, want %q in\n%s%s", name, code, want, out, errs)
		}
	}
}

func TestGate_continuesBaselineOfRelease(t *testing.T) {
	t.Parallel()
	dir := copyOfRelease(t)
	baseline := filepath.Join(dir, "baseline")
	csv := filepath.Join(dir, "history.csv")
	must.Do(t, history.Check(csv))
	if code, out, errs := runCommand(t, "", "report", csv); code != result.ExitPass || !strings.Contains(out, "Throughput") {
		t.Errorf("the report of its history: exit %d\n%s%s", code, out, errs)
	}
	if runs := must.Get(must.Get(gate.Open(baseline))(t).Runs())(t).Runs; len(runs) != 4 {
		t.Errorf("%d runs, want 4", len(runs))
	}

	code, out, errs := runCommand(t, "", "gate", "--baseline", baseline, "--accept", "third", filepath.Join(baseline, result.FileProfile))
	history := must.Get(gate.Open(baseline))(t).History
	if code != result.ExitPass || len(history) != 2 || history[0].Runs != 4 || history[1].Reason != "first" {
		t.Errorf("exit %d with the history %v\n%s%s", code, history, out, errs)
	}
}
