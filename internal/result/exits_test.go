package result

import (
	"encoding/json"
	"reflect"
	"strings"
	"testing"

	"spillway/internal/profile"
)

// reread encodes a result, and decodes it as a stored one.
func reread(t *testing.T, r *Result) *Result {
	t.Helper()
	r.Schema = Schema
	r.Observed = SeeAll
	data, err := json.Marshal(r)
	if err != nil {
		t.Fatal(err)
	}
	read, err := decode(strings.NewReader(string(data)), nil)
	if err != nil {
		t.Fatal(err)
	}
	return read
}

func TestRead_derivesExitsOfReleases(t *testing.T) {
	t.Parallel()
	for sentence, want := range map[string]ServiceExit{
		"process 1 of the service exited unexpectedly: exit status 0: bye (service-1.log)":           {"1", new(0)},
		"process relay of the service exited unexpectedly: exit status 10 (service-relay.log)":       {"relay", new(10)},
		"process 2 of the service exited unexpectedly: exit status 1: exit status 0 (service-2.log)": {"2", new(1)},
		"process 1 of the service exited unexpectedly: signal: killed (service-1.log)":               {"1", nil},
		"process 1 of the service could not be restarted: no such file":                              {"1", nil},
		"process 1 of the service did not exit within 10s of SIGTERM, and was killed":                {"1", nil},
		"the service did not exit in time after SIGTERM, and was killed":                             {"", nil},
	} {
		r := reread(t, &Result{Service: &UserService{}, Findings: []Finding{{Code: CodeForeign, What: "other"}, {Code: CodeServiceEnded, What: sentence}}})
		if !reflect.DeepEqual(r.Service.Exits, []ServiceExit{want}) || r.Crashed() == want.IsClean() {
			t.Errorf("%s: exits %v, crashed %t", sentence, r.Service.Exits, r.Crashed())
		}
	}
}

func TestCrashed_readsOnlyTheValues(t *testing.T) {
	t.Parallel()
	r := reread(t, &Result{
		Service:  &UserService{Exits: []ServiceExit{{"1", new(0)}}},
		Findings: []Finding{{Code: CodeServiceEnded, What: "in other words"}},
	})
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

func TestRead_derivesTheCheckOfAFinding(t *testing.T) {
	t.Parallel()
	check := Check{Name: CheckQueued}.With(CheckFail, "3 are queued").WithFix("wait")
	stated := check.Finding
	stated.Code = CodeExpectation
	r := reread(t, &Result{Checks: Checks{check}, Findings: []Finding{{Code: CodeExpectation, What: "another"}, stated}})
	if r.Findings[0].Check != "" || r.Findings[1].Check != CheckQueued {
		t.Errorf("%+v", r.Findings)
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
