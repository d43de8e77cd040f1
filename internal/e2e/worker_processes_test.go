//go:build linux && all

package e2e

import "testing"

// inProcesses returns the arguments of a short run with two worker processes.
func inProcesses(more ...string) []string {
	return short(append([]string{
		"--set", "workers.processes=2", "--set", "workers.concurrency=8", "--set", "inbox.strategy=transaction", "--set", "topology.delivery_limit=-1",
	}, more...)...)
}

// TestWorkerProcesses_replacedAfterKill kills both processes at each point, with time between for
// new ones to begin.
func TestWorkerProcesses_replacedAfterKill(t *testing.T) {
	t.Parallel()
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

func TestWorkerProcesses_frozenHoldsMessagesUntilTimeout(t *testing.T) {
	t.Parallel()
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
