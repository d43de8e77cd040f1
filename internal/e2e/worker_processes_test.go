//go:build linux

package e2e

import (
	"net/url"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"spillway/internal/testutil/must"
)

// inProcesses returns the arguments of a short run with two worker processes.
func inProcesses(more ...string) []string {
	return short(append([]string{
		"--set", "workers.processes=2", "--set", "workers.concurrency=8", "--set", "inbox.strategy=transaction", "--set", "topology.delivery_limit=-1",
	}, more...)...)
}

// workerProcesses returns the children of a run.
func workerProcesses(t *testing.T, pid int) []proc {
	t.Helper()
	return slices.DeleteFunc(descendants(t, pid), func(p proc) bool { return !strings.HasPrefix(p.arguments, "spillway worker") })
}

// The database password is only in the environment: the URI that the processes receive has none.
func TestWorkerProcesses_reportAllEvents(t *testing.T) {
	t.Parallel()
	long(t)
	s := sharedServers(t)
	role, password := s.role(t)
	s.grantCreate(t, role)
	at := must.Get(url.Parse(role.postgres))(t)
	at.User = url.User(at.User.Username())
	role.postgres = at.String()
	r := runProfile(t, call{args: inProcesses("--set", "workers.fail.transient=0.2"), env: append(role.env(), "PGPASSWORD="+password)}, 0)
	r.noErrors(t)
	m := r.Messages
	if m.Offered != shortOffers || m.Applied != shortOffers || m.RetriesScheduled == 0 || m.Delivered != shortOffers+m.RetriesScheduled || m.DuplicateDeliveries != 0 {
		t.Errorf("account %+v", m)
	}
	if n := r.Latency.Service.Count; n != shortMeasures {
		t.Errorf("%d service times, want those of the %d measured messages", n, shortMeasures)
	}
	if p := r.Latency.Sojourn; p.Min <= 0 || p.Max > r.Phases[len(r.Phases)-1].EndSeconds {
		t.Errorf("sojourn %+v: the processes' clocks do not agree", p)
	}
	s.checkCleanedUp(t, r.Run.ID)
}

// TestWorkerProcesses_replacedAfterKill kills both processes at each point, with time between for
// new ones to begin.
func TestWorkerProcesses_replacedAfterKill(t *testing.T) {
	t.Parallel()
	long(t)
	s := sharedServers(t)
	r := runProfile(t, call{args: inProcesses("-r", "40", "-z", "10s", "--set", "workers.fail.transient=0.3", "--set", `faults=[
		{kind: workers.kill, point: before-commit, times: 2, from: 0s, for: 1s},
		{kind: workers.kill, point: after-commit, times: 2, from: 3s, for: 1s},
		{kind: workers.kill, point: after-retry, times: 2, from: 6s, for: 1s}]`), env: s.env()}, 0)
	r.noErrors(t)
	m := r.Messages
	if m.Applied != m.Offered || m.Lost+m.DuplicateEffects+m.MissingEffects != 0 || m.Redelivered < 6 {
		t.Errorf("account %+v, want each applied once, and a redelivery for each kill", m)
	}
	for _, f := range r.Faults {
		if f.Evidence["rounds"] != 2 {
			t.Errorf("evidence %v, want two kills", f.Evidence)
		}
	}
	if len(r.Faults) != 3 || m.DuplicateDeliveries < 4 {
		t.Errorf("%d faults, %d duplicates absorbed, want one for each kill after a commit or a retry", len(r.Faults), m.DuplicateDeliveries)
	}
	s.checkCleanedUp(t, r.Run.ID)
}

func TestWorkerProcesses_earlyAckLosesMessagesOnKill(t *testing.T) {
	t.Parallel()
	long(t)
	s := sharedServers(t)
	for _, ack := range []string{"auto", "on-delivery", "before-commit"} {
		t.Run(ack, func(t *testing.T) {
			t.Parallel()
			r := runProfile(t, call{args: inProcesses("-r", "80", "-z", "3s", "--set", "workers.ack="+ack,
				"--set", "faults=[{kind: workers.kill, point: before-commit, times: 3, from: 0s, for: 2s}]"), env: s.env()}, 4)
			r.finding(t, "lost")
			// An ack before the COMMIT may still be on its way to the socket when the kill comes.
			if m := r.Messages; m.Lost == 0 || m.DuplicateEffects != 0 || m.Applied+m.Lost != m.Offered {
				t.Errorf("account %+v, want messages of the kills lost, and the others applied", m)
			}
			s.discard(t, r.Run.ID)
		})
	}
}

func TestWorkerProcesses_unexpectedExitInvalidatesRun(t *testing.T) {
	t.Parallel()
	long(t)
	s := sharedServers(t)
	dir := filepath.Join(t.TempDir(), "out")
	p := start(t, call{args: inProcesses("-r", "50", "-z", endless, "-o", dir), env: s.env()})
	p.awaitSecond(1)
	var workers []proc
	eventually(t, "two processes of workers", func() bool {
		workers = workerProcesses(t, p.cmd.Process.Pid)
		return len(workers) == 2
	})
	killed := workers[0].pid
	must.Do(t, syscall.Kill(killed, syscall.SIGKILL))
	eventually(t, "another in its place", func() bool {
		now := workerProcesses(t, p.cmd.Process.Pid)
		return len(now) == 2 && !slices.ContainsFunc(now, func(one proc) bool { return one.pid == killed })
	})
	p.signal(syscall.SIGINT)
	r := readRun(t, p.wait(), dir, 5)
	if message := r.finding(t, "worker-died"); !strings.Contains(message, "killed") {
		t.Errorf("finding %q", message)
	}
	if m := r.Messages; m.Applied != m.Offered {
		t.Errorf("account %+v: another process takes the place", m)
	}
	s.discard(t, r.Run.ID)
}

func TestWorkerProcesses_frozenHoldsMessagesUntilTimeout(t *testing.T) {
	t.Parallel()
	long(t)
	s := sharedServers(t)
	skipSlot(t) // 30 messages a second
	r := runProfile(t, call{args: inProcesses("-r", "30", "-z", "12s", "--set", "workers.heartbeat=2s", "--set", "faults=[{kind: workers.freeze, from: 0s, for: 10s}]"), env: s.env()}, 0)
	r.noErrors(t)
	if m := r.Messages; m.Applied != m.Offered || m.Redelivered == 0 {
		t.Errorf("account %+v, want redeliveries and each applied once", m)
	}
	if age := r.OldestAge.Unsettled; age == nil || age.Max < 2 {
		t.Errorf("oldest %+v, want the trapped messages to show", age)
	}
	s.checkCleanedUp(t, r.Run.ID)
}
