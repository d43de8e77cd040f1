package cli

import (
	"path/filepath"
	"strings"
	"testing"

	"spillway/internal/result"
)

// The run is saved as a pass, as earlier releases did.
func TestInterruptedRun_isListedAsSuchAndNeverUsed(t *testing.T) {
	t.Parallel()
	results := t.TempDir()
	cut := filepath.Join(results, "cut")
	whole := filepath.Join(results, "whole")
	writeSteadyRunIn(t, cut, func(r *result.Result) { r.Run.ID, r.Run.ExitCode = "cut-short", result.ExitInterrupted })
	writeSteadyRunIn(t, whole, func(*result.Result) {})
	for _, row := range []struct {
		args []string
		code int
		says string
	}{
		{[]string{"report", results}, result.ExitPass, "1 INTERRUPTED"},
		{[]string{"report", cut}, result.ExitPass, "INTERRUPTED  "},
		{[]string{"compare", cut, whole}, result.ExitInvalid, "run cut-short was interrupted"},
		{[]string{"plan", "--from", cut, "--rate", "50", "-o", t.TempDir()}, result.ExitInvalid, "every run was interrupted"},
		{[]string{"plan", "--from", results, "--rate", "50", "--verbose", "-o", t.TempDir()}, result.ExitPass, "cut-short was interrupted, and did not count"},
	} {
		if code, stdout, stderr := runCommand(t, "", row.args...); code != row.code || !strings.Contains(stdout+stderr, row.says) {
			t.Errorf("%v: exit %d, want %d and %q in\n%s%s", row.args, code, row.code, row.says, stdout, stderr)
		}
	}
}

func TestRunWithoutPercentiles_calibratesNoPlan(t *testing.T) {
	t.Parallel()
	dir := writeSteadyRun(t, func(r *result.Result) { result.OmitPercentiles(r, r.Latency.Confirm.Count+1) })
	code, _, stderr := runCommand(t, "", "plan", "--from", dir, "--rate", "50", "-o", t.TempDir())
	if code != result.ExitInvalid || !strings.Contains(stderr, "too few samples") {
		t.Errorf("exit %d, want 5 for too few samples: %s", code, stderr)
	}
}
