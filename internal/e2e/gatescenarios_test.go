//go:build all

package e2e

import (
	"fmt"
	"strings"
	"testing"

	"spillway/internal/testutil/gittest"
)

// A gate that fails in the simulation makes only one short run.
func TestGate_failsAScenarioThatTheChangeWeakens(t *testing.T) {
	t.Parallel()
	const pods = `load: {rate: 200, duration: 2s}
workers: {count: 4, concurrency: %d, service: {mean: 20ms}}
expect: {busy_machine: true}
plan: {scenarios: [{name: day, rate: 5}, {name: surge, traffic: surge.csv, slo: [age<10s]}]}
`
	const traffic = "time_s,msg/s\n0,100\n60,%d\n120,100\n180,100\n"
	repository := gittest.New(t, t.TempDir(), map[string]string{"pods.yaml": fmt.Sprintf(pods, 16), "surge.csv": fmt.Sprintf(traffic, 1000)})
	repository.Write(t, map[string]string{"pods.yaml": fmt.Sprintf(pods, 3), "surge.csv": fmt.Sprintf(traffic, 100)})

	c := sharedServers(t).call("gate", "pods.yaml", "--base", "HEAD", "-o", "out", "--junit", "gate.xml", "--bench", "gate.txt", "--csv", "history.csv")
	c.dir, c.env = string(repository), append(c.env, "TMPDIR="+t.TempDir()) // with a lock of its own
	end := spillway(t, c)
	text := strings.Join(strings.Fields(end.stdout), " ")
	for _, want := range []string{"FAIL pods: regression; scenario surge", "the change weakens scenario surge", "Spillway-Allow: scenario surge; REASON", "plan pods.yaml --check"} {
		if end.code != 3 || !strings.Contains(text, want) {
			t.Fatalf("exit %d, want 3 and %q in\n%s", end.code, want, end.output())
		}
	}
	if strings.Contains(end.stderr, "pair 1") {
		t.Errorf("a pair was run:\n%s", end.stderr)
	}
}

// The peak needs 20 handlers.
func TestGate_judgesTheTrafficThatItsBaselineHasKept(t *testing.T) {
	t.Parallel()
	const pods = `load: {rate: 200, duration: 2s}
workers: {count: 4, concurrency: %d, service: {mean: 20ms}}
expect: {busy_machine: true}
plan: {scenarios: [{name: surge, traffic: surge.csv, slo: [age<10s]}]}
`
	const traffic = "time_s,msg/s\n0,100\n60,%d\n120,100\n180,100\n"
	dir := gittest.New(t, t.TempDir(), map[string]string{"pods.yaml": fmt.Sprintf(pods, 16), "surge.csv": fmt.Sprintf(traffic, 1000)})
	servers, lock := sharedServers(t), "TMPDIR="+t.TempDir()
	gate := func(flags ...string) (code int, output string) {
		c := servers.call(append([]string{"gate", "pods.yaml", "--baseline", "baseline"}, flags...)...)
		c.dir, c.env = string(dir), append(c.env, lock)
		end := spillway(t, c)
		return end.code, strings.Join(strings.Fields(end.output()), " ")
	}

	if code, output := gate("--accept", "the first", "--pairs", "4"); code != 0 {
		t.Fatalf("exit %d:\n%s", code, output)
	}
	dir.Write(t, map[string]string{"pods.yaml": fmt.Sprintf(pods, 3), "surge.csv": fmt.Sprintf(traffic, 100)})
	if code, output := gate(); code != 3 || !strings.Contains(output, "regression; scenario surge") {
		t.Errorf("exit %d, want 3 for the baseline's surge:\n%s", code, output)
	}
}
