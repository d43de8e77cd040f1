//go:build linux && all

package e2e

import (
	"slices"
	"strings"
	"syscall"
	"testing"
)

func TestInstances_killedInstanceEndsRunWithoutLoss(t *testing.T) {
	t.Parallel()
	s := sharedServers(t)
	x := startWithInstances(t, s, 1, 2, slices.Concat(short(), []string{"-r", "50", "-z", endless})...)
	x.lead.awaitSecond(1)
	late := x.join("work", "work-3") // as after a restart of its machine
	late.awaitOutput("the run started without this instance")
	x.members[2].signal(syscall.SIGKILL)
	r := readRun(t, x.lead.wait(), x.dir, 5)
	if message := r.finding(t, "instance-gone"); !strings.HasPrefix(message, "work-2 was lost at ") {
		t.Errorf("finding %q", message)
	}
	if m := r.Messages; m.Applied != m.Offered || m.Offered == 0 || m.Offered > r.dueAt(50) {
		t.Errorf("account %+v, want what was offered until then, and all of it applied", m)
	}
	for _, m := range slices.Concat(x.members[:2], []*process{late}) {
		if end := m.wait(); end.code != 0 {
			t.Errorf("an instance ended with exit %d:\n%s", end.code, end.output())
		}
	}
	s.discard(t, r.Run.ID)
}

func TestInstances_drainStopsWithoutWorkers(t *testing.T) {
	t.Parallel()
	s := sharedServers(t)
	x := startWithInstances(t, s, 0, 1, slices.Concat(short(), []string{"-r", "50", "-z", endless}, set("workers.service.mean=5s"))...)
	x.lead.awaitSecond(1)
	x.members[0].signal(syscall.SIGKILL)
	r := readRun(t, x.lead.wait(), x.dir, 5)
	r.finding(t, "instance-gone")
	if !strings.Contains(r.stdout, "drain: all workers have exited") {
		t.Errorf("the lead waited for workers:\n%s", r.stdout)
	}
	if m := r.Messages; m.QueuedAtEnd == 0 || m.Lost != 0 || m.Applied+m.QueuedAtEnd != m.Offered {
		t.Errorf("account %+v, want the rest queued and none lost", m)
	}
	s.discard(t, r.Run.ID)
}

func TestLead_rejectsUnexpectedInstances(t *testing.T) {
	t.Parallel()
	s := sharedServers(t)
	x := startLead(t, s, 1, 0, append(short(), "--join-timeout", endless)...)
	for want, one := range map[string]*process{
		"the peer has a different token": x.join("load", "a", "SPILLWAY_TOKEN="+strings.Repeat("guess!", 6)),
		"the run has no work instances":  x.join("work", "b"),
	} {
		if end := one.wait(); end.code != 6 || !strings.Contains(end.stderr, want) {
			t.Errorf("exit %d with %q, want 6 with %q", end.code, end.stderr, want)
		}
	}
	x.join("load", "c")
	r := readRun(t, x.lead.wait(), x.dir, 0)
	if all := r.Run.Instances; len(all) != 1 || all[0].Name != "c" {
		t.Errorf("instances %+v, want only c", all)
	}
	s.checkCleanedUp(t, r.Run.ID)
}

func TestLead_timesOutWithoutInstances(t *testing.T) {
	t.Parallel()
	skipSlot(t)
	s := sharedServers(t)
	x := startLead(t, s, 1, 0, append(short(), "--join-timeout", "1s")...)
	const want = "instances are missing: expected 1 load instance; joined within 1s: none"
	if end := x.lead.wait(); end.code != 6 || !strings.Contains(end.stderr, want) {
		t.Errorf("the lead ended with exit %d and %q, want 6 and %q", end.code, end.stderr, want)
	}
	s.checkCleanedUp(t, x.lead.capture(`run (\S+):`))
}
