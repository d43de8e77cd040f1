//go:build linux && all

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

// workerProcesses returns the children of a run.
func workerProcesses(t *testing.T, pid int) []proc {
	t.Helper()
	return slices.DeleteFunc(descendants(t, pid), func(p proc) bool { return !strings.HasPrefix(p.arguments, "spillway worker") })
}

// The database password is only in the environment: the URI that the processes receive has none.
func TestWorkerProcesses_reportAllEvents(t *testing.T) {
	t.Parallel()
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

func TestWorkerProcesses_earlyAckLosesMessagesOnKill(t *testing.T) {
	t.Parallel()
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
	r := readRun(t, p.wait(), dir, 130)
	died, _ := r.Finding("worker-died")
	if message := r.finding(t, "worker-died"); !strings.Contains(message, "killed") || died.Severity != "error" {
		t.Errorf("finding %q", message)
	}
	if m := r.Messages; m.Applied != m.Offered {
		t.Errorf("account %+v: another process takes the place", m)
	}
	s.discard(t, r.Run.ID)
}
