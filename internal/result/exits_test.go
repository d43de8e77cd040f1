package result

import (
	"testing"

	"spillway/internal/profile"
)

func TestCrashed_readsOnlyTheValues(t *testing.T) {
	t.Parallel()
	r := &Result{
		Service:  &UserService{Exits: []ServiceExit{{"1", new(0)}}},
		Findings: []Finding{{Code: CodeServiceEnded, What: "in other words"}},
	}
	if r.Crashed() {
		t.Error("a clean exit is a crash")
	}
	r.Service.Exits = append(r.Service.Exits, ServiceExit{"1", new(3)})
	r.Findings = append(r.Findings, Finding{Code: CodeServiceEnded, What: "the second"})
	if !r.Crashed() || r.FirstCrash().What != "the second" {
		t.Errorf("crashed %t, with %q", r.Crashed(), r.FirstCrash().What)
	}
	r.Faults = []Fault{{Kind: profile.FaultPostgresStop}}
	if r.Crashed() {
		t.Error("an exit in a run with a fault is a crash")
	}
}

func TestCrashedUnderLoad_ignoresTheKillAtTheEnd(t *testing.T) {
	t.Parallel()
	r := &Result{Service: &UserService{Exits: []ServiceExit{{}}}}
	if !r.Crashed() || r.CrashedUnderLoad() {
		t.Errorf("slow to stop: crashed %t, under load %t", r.Crashed(), r.CrashedUnderLoad())
	}

	r.Service.Exits = []ServiceExit{{Process: "2"}, {}}
	if !r.CrashedUnderLoad() {
		t.Error("a process that a signal ended has not crashed")
	}
}
