//go:build linux && all

package e2e

import (
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

func filesIn(t *testing.T, dir string) map[string]string {
	t.Helper()
	return allOutputs(t, run{dir: dir})
}

// TestSecrets_redactedBaselineStillRuns has a service that ends if it gets a masked password.
func TestSecrets_redactedBaselineStillRuns(t *testing.T) {
	t.Parallel()
	p := plantSecrets(t, sharedServers(t))
	baseline, runs := filepath.Join(t.TempDir(), "baseline"), filepath.Join(t.TempDir(), "runs")
	gate := slices.Concat([]string{"gate", "--baseline", baseline}, p.args[1:])
	accepted := spillway(t, call{args: slices.Concat(gate, []string{"--accept", "a test"}), env: p.env})
	if accepted.code != 0 {
		t.Fatalf("accept: exit %d\n%s", accepted.code, accepted.output())
	}
	gated := spillway(t, call{args: slices.Concat(gate, []string{"--pairs", "1", "-o", runs}), env: p.env})
	if _, err := os.Stat(filepath.Join(runs, "a", "01", "result.json")); err != nil {
		t.Errorf("the baseline did not run: %v\n%s", err, gated.output())
	}
	alone := spillway(t, call{args: []string{"run", filepath.Join(baseline, "profile.yaml"), "-o", filepath.Join(t.TempDir(), "out")}, env: p.env})
	if !strings.Contains(alone.output(), "service.env.LITERAL_DB") {
		t.Errorf("a run of the saved profile does not name the masked key:\n%s", alone.output())
	}
	outputs := map[string]string{"accept": accepted.output(), "gate": gated.output()}
	maps.Copy(outputs, filesIn(t, baseline))
	maps.Copy(outputs, filesIn(t, runs))
	p.search(t, outputs)
}
