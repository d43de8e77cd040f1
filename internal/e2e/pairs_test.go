//go:build servers

package e2e

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"spillway/internal/testutil/must"
	"spillway/internal/upgrade"
)

// The candidate's transient failures reorder the events about one order. Without --metric, the capacity that they cost would end the gate before its pairs.
func TestGate_stopsAtBrokenGuarantee(t *testing.T) {
	t.Parallel()
	s := sharedServers(t)
	work := t.TempDir()
	file, baseline, runs := filepath.Join(work, "ordered.yaml"), filepath.Join(work, "baseline"), filepath.Join(work, "runs")
	ordered := `name: ordered
load: {rate: 300, duration: 1s, aggregates: {versions: 10, open: 10}}
workers: {count: 1, concurrency: 1}
topology: {tiers: [50ms, 100ms], jitter: false}
inbox: {strategy: transaction}
expect: {order_violations: 0, busy_machine: true}
`
	must.Do(t, os.WriteFile(file, []byte(ordered), 0o600))
	if end := spillway(t, call{args: []string{"gate", "--baseline", baseline, "--accept", "a test", file}}); end.code != 0 {
		t.Fatalf("accept: exit %d\n%s", end.code, end.output())
	}
	end := spillway(t, call{args: []string{"gate", "--baseline", baseline, "--set", "workers.fail.transient=0.2", "--metric", "throughput", "-o", runs}, env: s.env()})
	if end.code != 4 || !strings.Contains(end.stdout, "FAIL  ordered: broken guarantee; events were applied to their order out of sequence") {
		t.Errorf("exit %d\n%s", end.code, end.output())
	}
	for side, want := range map[string]int{"a": 0, "b": 4} {
		if r, err := upgrade.ReadResult(filepath.Join(runs, side, "01")); err != nil || r.Run.ExitCode != want {
			t.Errorf("%s: %v, want a run with exit code %d", side, err, want)
		}
		if _, err := os.Stat(filepath.Join(runs, side, "02")); err == nil {
			t.Errorf("%s: a second pair was run, which could decide nothing more", side)
		}
	}
}
