package drill

import (
	"fmt"
	"strings"
	"testing"

	"spillway/internal/fault"
	"spillway/internal/result"
)

func results() []Result {
	observed := 3.0
	failed := &result.Result{
		Run: result.Run{ID: "r", ExitCode: 3}, Verdict: result.Fail, Dir: "results/x",
		Faults:     []result.Fault{{Evidence: result.Evidence{"rounds": 50, "silent_seconds": 1.5}}},
		Thresholds: []result.ThresholdOutcome{{Expression: "messages.parked==0", Observed: &observed}, {Expression: "a>1"}, {Expression: "b>1", OK: true}},
		Messages:   result.Messages{Offered: 10, Applied: 7, Parked: 3},
	}
	invalid := &result.Result{
		Run: result.Run{ExitCode: 5}, Verdict: result.Invalid,
		Findings: []result.Finding{{Severity: result.Info, What: "no reason"}, {Severity: result.Error, What: "no mark\x1b[31m"}},
	}
	return []Result{
		NewResult("passes", &result.Result{Verdict: result.Pass}, nil, 1),
		NewResult("fails", failed, nil, 2),
		NewResult("proves nothing", invalid, nil, 3),
		NewResult("cannot be had", nil, fmt.Errorf("fault x: %w: no server of ours", fault.ErrUnavailable), 0),
		NewResult("does not start", nil, fmt.Errorf("broker: refused"), 0),
	}
}

func TestNewResult_status(t *testing.T) {
	t.Parallel()
	all := results()
	for i, want := range []struct {
		status Status
		why    string
	}{{Pass, ""}, {Fail, "messages.parked==0: observed 3; a>1: not measured"}, {Inconclusive, "no mark\x1b[31m"}, {Skipped, "fault x: not available here: no server of ours"}, {Inconclusive, "broker: refused"}} {
		if got := strings.Join(all[i].Reasons, "; "); all[i].Status != want.status || got != want.why {
			t.Errorf("%s is %s (%s), want %s (%s)", all[i].Name, all[i].Status, got, want.status, want.why)
		}
	}
	if e := all[1].Evidence; e["rounds"] != 50 || all[1].ExitCode != 3 || all[1].Folder != "results/x" {
		t.Errorf("%+v", all[1])
	}
}
