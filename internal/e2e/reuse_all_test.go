//go:build all

package e2e

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"spillway/internal/experiment/origin"
	"spillway/internal/testutil/gittest"
	"spillway/internal/testutil/must"
)

func TestSearch_reusesNoFinishedSearchOfUnknownCode(t *testing.T) {
	t.Parallel()
	c := sharedServers(t).call(slices.Concat([]string{"search", "steady", "--max-rate", "40", "-o", "out"}, busy,
		set("thresholds=[]", "load.rate=40", "load.duration=8s", "load.warmup=0s", "effect={kind: command, command: [./handler]}"))...)
	c.dir = t.TempDir()
	gittest.Repository(c.dir).Write(t, map[string]string{"handler": acceptingHandler})
	if end := spillway(t, c); end.code != 0 {
		t.Fatalf("exit %d\n%s", end.code, end.output())
	}
	if end := spillway(t, c); end.code != 2 || !strings.Contains(end.stderr, "holds the runs of a finished command") {
		t.Errorf("exit %d\n%s", end.code, end.output())
	}
}

func TestDrill_repeatsARandomDrillOfOtherServers(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	c := sharedServers(t).call(slices.Concat([]string{"drill", "--random", "1", "--seed", "1", "-o", dir}, busy)...)
	check := func(isReused bool) {
		t.Helper()
		if end := spillway(t, c); end.code != 0 || strings.Contains(end.stdout, "1 run of an earlier command") != isReused {
			t.Fatalf("exit %d, want 0 and a reused run = %t\n%s", end.code, isReused, end.output())
		}
	}
	check(false)
	check(true)

	stored := filepath.Join(dir, "random-1")
	o := origin.Read(stored)
	o.Servers = "RabbitMQ 3.13.0"
	must.Do(t, o.Write(stored))
	check(false)
}
