//go:build linux && all

package e2e

import (
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"spillway/internal/result"
	"spillway/internal/testutil/must"
	"spillway/internal/upgrade"
)

// startSeries starts a search or sweep with one instance of each role. Its own TMPDIR keeps it from
// waiting for the machine lock of other tests.
func startSeries(t *testing.T, args ...string) *instanceRun {
	t.Helper()
	x := &instanceRun{t: t, dir: filepath.Join(t.TempDir(), "out"), env: append(sharedServers(t).env(), sharedSecret, "TMPDIR="+t.TempDir())}
	x.lead = start(t, call{env: x.env, args: append(args, "-o", x.dir, "--load-instances", "1", "--work-instances", "1", "--listen", "127.0.0.1:0")})
	x.leadAddr = x.lead.capture(`listening on (\S+) for`)
	x.members = []*process{x.join("load", "load"), x.join("work", "work")}
	return x
}

// checkMembersExit fails unless every member exits with 0 after so many runs.
func (x *instanceRun) checkMembersExit(runs int) {
	x.t.Helper()
	for _, m := range x.members {
		if end := m.wait(); end.code != 0 || strings.Count(end.stderr, "joined ") < runs {
			x.t.Errorf("an instance ended with exit %d, want 0 after %d runs:\n%s", end.code, runs, end.output())
		}
	}
}

func TestSweep_usesInstances(t *testing.T) {
	t.Parallel()
	x := startSeries(t, slices.Concat([]string{"sweep", "steady", "--vary", "workers.prefetch=64,128", "--repeat", "1", "--pairs", "1"},
		set("thresholds=[]", "load.rate=200", "load.duration=750ms", "load.warmup=0s"), fewQueues, busy)...)
	if end := x.lead.wait(); end.code != result.ExitInvalid || !strings.Contains(end.stdout, "--pairs 8") {
		t.Errorf("exit %d, want an undecided sweep that asks for more pairs:\n%s", end.code, end.output())
	}
	x.checkMembersExit(4)
	cells, final := must.Get(filepath.Glob(filepath.Join(x.dir, "cells", "*", "01")))(t), must.Get(filepath.Glob(filepath.Join(x.dir, "final", "*", "?", "01")))(t)
	if len(cells) != 2 || len(final) != 2 {
		t.Fatalf("runs %v and %v, want two of each", cells, final)
	}
	for _, dir := range append(cells, final...) {
		if r := must.Get(upgrade.ReadResult(dir))(t); len(r.Run.Instances) != 2 || r.Messages.Applied != 150 {
			t.Errorf("%s: %d messages applied by %+v, want 150 by two instances", dir, r.Messages.Applied, r.Run.Instances)
		}
	}
}

func TestSearch_releasesInstancesOnInterrupt(t *testing.T) {
	t.Parallel()
	x := startSeries(t, slices.Concat([]string{"search", "steady"}, set("load.rate=40", "load.duration=9s", "load.warmup=0s"), fewQueues, busy)...)
	x.lead.awaitOutput("run 2 of about ")
	x.lead.signal(syscall.SIGINT)
	if end := x.lead.wait(); end.code != result.ExitInterrupted || !strings.Contains(end.stdout, " 1 run: 40 msg/s ") || !strings.Contains(end.stdout, "--work-instances 1") {
		t.Errorf("exit %d, want 130, the answer so far, and the command that continues:\n%s", end.code, end.output())
	}
	x.checkMembersExit(1)
	if r := must.Get(upgrade.ReadResult(filepath.Join(x.dir, "40", "01")))(t); len(r.Run.Instances) != 2 {
		t.Errorf("instances %+v, want two", r.Run.Instances)
	}
}
