//go:build linux && servers

package e2e

import (
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"spillway/internal/result"
)

func TestMemoryLimit_isRefusedForABrokerGivenByAddress(t *testing.T) {
	t.Parallel()
	end := spillway(t, sharedServers(t).call(short(set("topology.memory_limit=4GB")...)...))
	if end.code != result.ExitEnvironment || !strings.Contains(end.stderr, "this one was given by address") {
		t.Errorf("exit %d\n%s", end.code, end.output())
	}
}

func TestMemoryLimit_belowTheIdleSizeEndsTheRunAndIsRestored(t *testing.T) {
	t.Parallel()
	env := takeStack(t).env()
	end := spillway(t, call{args: short(set("topology.memory_limit=10MB")...), env: env})
	if end.code != result.ExitEnvironment || !regexp.MustCompile(`idle size of [1-9]\d+ MiB`).MatchString(strings.Join(strings.Fields(end.stderr), " ")) {
		t.Errorf("exit %d\n%s", end.code, end.output())
	}

	killed, _ := startBlocked(t, env)
	waiting := start(t, call{args: short(), env: env})
	waiting.awaitOutput("waiting: a server of the running stack is reserved")
	killed.signal(syscall.SIGKILL)
	if end := waiting.wait(); end.code != 0 {
		t.Errorf("exit %d after the kill\n%s", end.code, end.output())
	}

	roomy := runProfile(t, call{args: short(set("topology.memory_limit=64GB")...), env: env}, 0)
	if m := roomy.MemoryLimit; m.BlockedAtBacklog != nil || *m.AlarmAtEnd {
		t.Errorf("%+v\n%s", m, roomy.stdout)
	}
}

// checkNotBlocked returns a run on a stack, and fails if an alarm has blocked it.
func checkNotBlocked(t *testing.T, env []string) run {
	t.Helper()
	r := runProfile(t, call{args: short(), env: env}, 0)
	if blocked := *r.Signals.BlockedSeconds; blocked > 0 {
		t.Errorf("a normal run was blocked for %v s", blocked)
	}
	return r
}

// startBlocked returns an endless run whose backlog has reached its limit, and the run's directory.
func startBlocked(t *testing.T, env []string) (*process, string) {
	t.Helper()
	const room = 40 << 20
	limit := int64(*checkNotBlocked(t, env).Utilization.BrokerResidentPeakBytes) + room

	dir := filepath.Join(t.TempDir(), "out")
	sets := set(fmt.Sprint("topology.memory_limit=", limit), "workers.count=0", "load.size=64kB", "load.shed_after=1s", "drain.timeout=2s",
		"expect.shed=any", "expect.confirmed_shortage=any")
	p := start(t, call{args: short(append(sets, "-z", endless, "-o", dir)...), env: env})
	eventually(t, "a blocked publisher", func() bool {
		series, err := result.ReadSeries(dir)
		return err == nil && slices.ContainsFunc(series.Numbers["blocked_seconds"], func(x float64) bool { return x > 0 })
	})
	return p, dir
}

func TestMemoryLimit_isReachedByABacklog(t *testing.T) {
	t.Parallel()
	env := takeStack(t).env()
	p, dir := startBlocked(t, env)
	p.signal(syscall.SIGINT)

	r := readRun(t, p.wait(), dir, result.ExitInterrupted)
	backlog := result.OrZero(r.MemoryLimit.BlockedAtBacklog)
	if backlog == 0 || backlog > r.Messages.Confirmed || r.Messages.Lost != 0 || !strings.Contains(r.stdout, "at a backlog of "+result.CountText(backlog)) {
		t.Errorf("blocked at a backlog of %d:\n%s", backlog, r.stdout)
	}
	checkNotBlocked(t, env)
}
