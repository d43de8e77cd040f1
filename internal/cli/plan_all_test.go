//go:build all

package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"spillway/internal/result"
	"spillway/internal/sys/fspath"
	"spillway/internal/sys/owned"
	"spillway/internal/testutil/must"
)

func TestPlan_fleetWritesItsFilesAndKeepsOthers(t *testing.T) {
	t.Parallel()
	from, out := t.TempDir(), t.TempDir()
	for _, count := range []string{"1", "2"} {
		writeRun(t, filepath.Join(from, count), exampleService, func(r *result.Result) { r.Run.ID = count }, "service.count="+count)
	}
	traffic := filepath.Join(t.TempDir(), "traffic.csv")
	must.Do(t, os.WriteFile(traffic, []byte("\ufefftime;id\r\n0,5;1\r\n30,25;2\r\n59,5;3\r\n"), 0o644))
	args := []string{"plan", "--from", from, "--traffic", traffic, "--rate", "100", "--slo", "oldest_age_seconds.unsettled.max<1m", "-o", out}
	code, stdout, stderr := runCommand(t, "", args...)
	page := string(must.Get(os.ReadFile(filepath.Join(out, result.FileReport)))(t))
	if code != result.ExitPass || !strings.Contains(stdout, "scaledobject.yaml, alerts.yaml") || strings.Count(page, "<polyline") != 8 {
		t.Fatalf("exit %d, %d lines in the chart:\n%s%s", code, strings.Count(page, "<polyline"), stdout, stderr)
	}
	if !strings.Contains(page, ">traffic.csv: 3 arrivals, one in each row") || strings.Count(page, traffic) != strings.Count(page, "--traffic "+traffic) {
		t.Errorf("the page lacks the reading of the file, or has its directory outside a command:\n%s", page)
	}
	if _, saved, _ := runCommand(t, "", "report", out); !strings.Contains(saved, "recorded traffic of 1 min") {
		t.Errorf("the saved plan reads:\n%s", saved)
	}
	alerts := filepath.Join(out, "alerts.yaml")
	must.Do(t, os.WriteFile(alerts, []byte("mine"), 0o644))
	if code, _, stderr = runCommand(t, "", args...); code == result.ExitPass || string(must.Get(os.ReadFile(alerts))(t)) != "mine" {
		t.Errorf("exit %d over a user's own file: %s", code, stderr)
	}
	owned.Dir{Path: out}.Forget("alerts.yaml") // it is now the user's own file, and no edit of the plan's
	runCommand(t, "", "plan", "--from", from, "--rate", "100", "-o", out)
	if fspath.Exists(filepath.Join(out, "scaledobject.yaml")) || !fspath.Exists(alerts) {
		t.Error("a plan without a fleet must remove the scaler of the last one, and only that")
	}
}
