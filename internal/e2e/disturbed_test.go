//go:build all

package e2e

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"spillway/internal/result"
	"spillway/internal/testutil/programtest"
)

// These tests are meant to run under tools/disturb: make lab STUDY=disturbed. A gate may then be
// undecided, but it must neither fail a sound change nor pass a defective one.

const (
	// disturbedPairs are enough for a gate to fail on its times.
	disturbedPairs = "8"
	// disturbedTimeout only ends a hang. A gate repeats the runs that a pause has made invalid.
	disturbedTimeout = 30 * time.Minute
)

var (
	passOrUndecided = []int{result.ExitPass, result.ExitInvalid}
	failOrUndecided = []int{result.ExitMissed, result.ExitBroken, result.ExitInvalid}
)

// checkGateExit runs a gate. A verdict on times is statistical, and make lab STUDY=gate tolerates 2.5 %
// of false alarms. So a regression in a sound change counts only if a second gate reports it too.
// Any other wrong verdict counts at once.
func checkGateExit(t *testing.T, c call, allowed []int) {
	t.Helper()
	c.timeout = disturbedTimeout
	c.args = append(c.args, "--quiet")
	end := spillway(t, c)
	if end.code == result.ExitMissed && !slices.Contains(allowed, end.code) {
		t.Logf("repeating a false alarm:\n%s", end.stdout)
		end = spillway(t, c)
	}
	verdict, _, _ := strings.Cut(end.stdout, "\n")
	t.Logf("exit %d: %s", end.code, verdict)
	if !slices.Contains(allowed, end.code) {
		t.Errorf("want one of the exit codes %v\n%s", allowed, end.output())
	}
}

func TestDisturbedGate_ofAService(t *testing.T) {
	programtest.Study(t, "disturbed")
	t.Parallel()
	for name, row := range map[string]struct {
		edit    func(schema string) string
		allowed []int
	}{
		"a comment":     {func(schema string) string { return schema + "-- a comment\n" }, passOrUndecided},
		"no unique key": {withoutUniqueKey, failOrUndecided},
		"a silent drop": {withSilentDrop, failOrUndecided},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			repository, c := inventoryRepository(t, "gate", "load/p.yaml", "--base", "main", "--pairs", disturbedPairs, "--drills", "duplicate-delivery")
			repository.Commit(t, "change", changedSchema(t, c, row.edit))
			checkGateExit(t, c, row.allowed)
		})
	}
}

func TestDisturbedGate_ofTheBuiltInWorkers(t *testing.T) {
	programtest.Study(t, "disturbed")
	t.Parallel()
	for name, row := range map[string]struct {
		handler string
		allowed []int
	}{
		"the same handler": {"40ms", passOrUndecided},
		"a slower handler": {"80ms", failOrUndecided},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := sharedServers(t)
			baseline := filepath.Join(t.TempDir(), "baseline")
			settings := set("load.rate=120", "load.duration=3s", "workers.concurrency=2", "workers.service.mean=40ms", "expect.busy_machine=true")
			accept := s.call(slices.Concat([]string{"gate", "gate", "--baseline", baseline, "--accept", "a test"}, settings)...)
			if end := spillway(t, accept); end.code != result.ExitPass {
				t.Fatalf("accept: exit %d\n%s", end.code, end.output())
			}
			c := s.call("gate", "--baseline", baseline, "--pairs", disturbedPairs, "--set", "workers.service.mean="+row.handler)
			c.env = append(c.env, "TMPDIR="+t.TempDir()) // with a lock of its own
			checkGateExit(t, c, row.allowed)
		})
	}
}
