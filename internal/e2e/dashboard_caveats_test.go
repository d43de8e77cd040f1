//go:build all

package e2e

import (
	"maps"
	"slices"
	"strings"
	"testing"
)

// overloaded offers three times what its workers take, so it falls behind on any machine, and its full
// queue nacks publishes.
const overloaded = `name: overloaded
load: {rate: 30, duration: 4s}
workers: {count: 1, concurrency: 2, prefetch: 2, rate_limit: 10}
topology: {time_scale: 0.01, jitter: false, max_length: 20}
faults: [{kind: workers.fail, from: 1s, for: 2s, fail: {transient: 1}}]
retry: {attempts: 100}
expect: {busy_machine: true}
`

// TestDashboardsShowCaveatsAndSettings checks two runs as they were sent live, and as they are pushed later.
func TestDashboardsShowCaveatsAndSettings(t *testing.T) {
	t.Parallel()
	live := startReceiver(t, "", t.TempDir(), receiverFlag)
	runWith := func(commit string, flags ...string) run {
		c := sharedServers(t).call(append([]string{"run", "-", "--remote-write", live.address, "--label", "commit=" + commit}, flags...)...)
		c.stdin = overloaded
		return runProfile(t, c, 0)
	}
	plain := runWith("plain")
	other := runWith("other", "--breaker", "--set", "load.arrivals=poisson")
	if !plain.FellBehind() || plain.Backpressure().Nacked == 0 {
		t.Fatalf("the run did not fall behind, or met no nack: %s", plain.stdout)
	}
	pushed := startReceiver(t, "", t.TempDir(), receiverFlag)
	wantExit(t, spillway(t, call{args: []string{"push", plain.dir, other.dir, "--remote-write", pushed.address}}), 0, "pushed")
	for _, p := range []prometheus{live, pushed} {
		p.checkFinalValues(t, plain, other)
		p.checkDifferingSettings(t, plain, other)
	}
}

func (p prometheus) checkDifferingSettings(t *testing.T, plain, other run) {
	t.Helper()
	sideBySide := boards(t)["Runs side by side"]
	differing := sideBySide.panel(t, "Settings that differ")
	got := map[string]string{}
	for _, l := range p.queryPanel(t, differing, 0, dashboardRanges[0], plain, other) {
		got[l.labels["key"]] = l.labels["run_id"] + " " + l.labels["value"] + " " + l.labels["default"]
	}
	want := map[string]string{"workers.breaker.enabled": other.Run.ID + " true false", "load.arrivals": other.Run.ID + " poisson constant"}
	if !maps.Equal(got, want) {
		t.Errorf("the settings that differ are %v, want %v", got, want)
	}
	if rows := p.queryPanel(t, differing, 0, dashboardRanges[0], other); len(rows) > 0 {
		t.Errorf("one run differs from itself: %v", rows)
	}
	var settings []string
	for _, l := range p.queryPanel(t, sideBySide.panel(t, "Runs"), 0, dashboardRanges[0], plain, other) {
		settings = append(settings, l.labels["label_settings"])
	}
	slices.Sort(settings)
	if len(settings) != 2 || !strings.HasSuffix(settings[0], "breaker off") || !strings.HasSuffix(settings[1], "breaker on") {
		t.Errorf("the column Settings has %q", settings)
	}
}
