//go:build all

package pairs

import (
	"slices"
	"testing"

	"spillway/internal/analysis/search"
	"spillway/internal/testutil/gittest"
)

const (
	gatePairs    = "4" // the fewest that can pass
	serviceDrill = "duplicate-delivery"
)

// A command is one of spillway's, with the flags that make it short.
type command struct {
	name string
	// prepare does what must precede the command in the trial's directory, and returns its arguments.
	prepare func(t *testing.T, tr *trial) []string
	// files has the flags that write the answer in a further format, and their files.
	files map[string]string
}

// commands has the slowest first.
var commands = []command{
	{name: "plan", prepare: fixed(profileFile)},
	{name: "search", prepare: fixed(profileFile, "--set", "load.duration="+search.MinDuration.String(), "--set", "load.warmup=0s")},
	{
		name: "gate", prepare: prepareGate,
		files: map[string]string{"--markdown": "gate.md", "--junit": "gate.xml", "--bench": "gate.txt", "--csv": "gate.csv"},
	},
	{
		name: "drill", prepare: prepareDrill,
		files: map[string]string{"--markdown": "drills.md", "--junit": "drills.xml", "--json": "drills.json"},
	},
	{name: "sweep", prepare: prepareSweep},
	{name: "run", prepare: fixed(profileFile)},
}

func fixed(args ...string) func(*testing.T, *trial) []string {
	return func(*testing.T, *trial) []string { return args }
}

func prepareSweep(_ *testing.T, tr *trial) []string {
	vary := "workers.prefetch=8,16"
	if tr.hasService() {
		vary = "service.count=1,2"
	}
	return []string{profileFile, "--vary", vary, "--repeat", "1", "--pairs", "1"}
}

// prepareGate compares a service with its last commit, and the built-in workers with a baseline.
func prepareGate(t *testing.T, tr *trial) []string {
	t.Helper()
	if tr.hasService() {
		gittest.New(t, tr.dir, map[string]string{"version": "1"}).Write(t, map[string]string{"version": "2"})
		return []string{profileFile, "--base", "main", "--pairs", gatePairs, "--drills", serviceDrill}
	}

	accept := []string{profileFile, "--baseline", "baseline", "--accept", "a test"}
	if tr.spillway(t, slices.Concat([]string{"gate"}, accept)...).code != 0 {
		return accept // which shows why
	}
	return []string{"--baseline", "baseline", "--pairs", gatePairs}
}

// prepareDrill gives the features to a built-in drill as flags, since drill takes only the profile of a service.
func prepareDrill(t *testing.T, tr *trial) []string {
	t.Helper()
	if tr.hasService() {
		return []string{profileFile, "--only", serviceDrill}
	}

	keys := profileOf(t, tr.profile)
	keys["thresholds"] = []any{} // they count on the drill's own load
	return append([]string{"poison"}, setFlags(t, "", keys)...)
}
