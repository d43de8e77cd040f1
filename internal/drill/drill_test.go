package drill

import (
	"encoding/json"
	"encoding/xml"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"

	"spillway/internal/fault"
	"spillway/internal/result"
	"spillway/internal/testutil/golden"
	"spillway/internal/testutil/must"
)

func outcomes() []Outcome {
	observed := 3.0
	failed := &result.Result{
		Run: result.Run{ID: "r", ExitCode: 3}, Verdict: result.Fail, Dir: "results/x",
		Faults:     []result.Fault{{Evidence: map[string]float64{"rounds": 50, "silent_seconds": 1.5}}},
		Thresholds: []result.ThresholdOutcome{{Expression: "messages.parked==0", Observed: &observed}, {Expression: "a>1"}, {Expression: "b>1", OK: true}},
		Messages:   result.Messages{Offered: 10, Applied: 7, Parked: 3},
	}
	invalid := &result.Result{
		Run: result.Run{ExitCode: 5}, Verdict: result.Invalid,
		Findings: []result.Finding{{Severity: result.Info, What: "no reason"}, {Severity: result.Error, What: "no mark\x1b[31m"}},
	}
	return []Outcome{
		NewOutcome("passes", &result.Result{Verdict: result.Pass}, nil, 1),
		NewOutcome("fails", failed, nil, 2),
		NewOutcome("proves nothing", invalid, nil, 3),
		NewOutcome("cannot be had", nil, fmt.Errorf("fault x: %w: no server of ours", fault.ErrUnavailable), 0),
		NewOutcome("does not start", nil, fmt.Errorf("broker: refused"), 0),
	}
}

// render returns the outcomes in one of the formats.
func render(t *testing.T, write func(io.Writer, []Outcome) error, all []Outcome) string {
	t.Helper()
	return golden.Written(t, func(w io.Writer) error { return write(w, all) })
}

func TestNewOutcome_status(t *testing.T) {
	t.Parallel()
	all := outcomes()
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

func TestTable(t *testing.T) {
	t.Parallel()
	table := render(t, Table, outcomes())
	for _, want := range []string{"rounds 50, silent seconds 1.5, 10 offered, 7 applied, 3 parked", "a>1: not measured", "skipped", "inconclusive"} {
		if !strings.Contains(table, want) {
			t.Errorf("no %q in\n%s", want, table)
		}
	}
	if strings.Contains(table, "\x1b") {
		t.Error("an escape reached the terminal")
	}
}

func TestTable_printsLargeCountsInFull(t *testing.T) {
	t.Parallel()
	observed := 9999.7
	res := &result.Result{
		Verdict:    result.Fail,
		Faults:     []result.Fault{{Evidence: map[string]float64{"rounds": 11032}}},
		Thresholds: []result.ThresholdOutcome{{Expression: "a<1", Observed: &observed}},
	}
	table := render(t, Table, []Outcome{NewOutcome("large", res, nil, 1)})
	for _, want := range []string{"rounds 11032,", "a<1: observed 10000"} {
		if !strings.Contains(table, want) {
			t.Errorf("no %q in\n%s", want, table)
		}
	}
}

func TestOutcome_showsEarlierAttempts(t *testing.T) {
	t.Parallel()
	all := outcomes()
	last := all[0]
	all[2].RecordPrevious(&all[4]) // a third attempt, after two inconclusive ones
	last.RecordPrevious(&all[2])
	if want := []string{"inconclusive: broker: refused", "inconclusive: no mark\x1b[31m"}; last.Attempts != 3 || !slices.Equal(last.Earlier, want) {
		t.Errorf("attempts %d, earlier %q; want 3 and %q", last.Attempts, last.Earlier, want)
	}
	for name, write := range map[string]func(io.Writer, []Outcome) error{"table": Table, "JSON": JSON, "JUnit": JUnit} {
		text := render(t, write, []Outcome{last})
		if !strings.Contains(text, "inconclusive: broker: refused") || strings.Contains(text, "\x1b") {
			t.Errorf("%s:\n%s", name, text)
		}
	}
	if first := all[0]; first.Attempts != 1 || first.statusText() != "pass" || last.statusText() != "pass (attempt 3)" {
		t.Errorf("%q and %q", first.statusText(), last.statusText())
	}
}

func TestJSONAndJUnit(t *testing.T) {
	t.Parallel()
	var read struct {
		Schema string
		Drills []Outcome
	}
	if err := json.Unmarshal([]byte(render(t, JSON, outcomes())), &read); err != nil || read.Schema != "spillway.drills/1" || len(read.Drills) != 5 || read.Drills[3].Status != Skipped {
		t.Errorf("%v: %+v", err, read)
	}
	var s result.Suite
	must.Do(t, xml.Unmarshal([]byte(render(t, JUnit, outcomes())), &s))
	if s.Tests != 5 || s.Failures != 3 || s.Skipped != 1 || s.Cases[1].Failure == nil || s.Cases[3].Skipped == nil || s.Cases[0].Failure != nil {
		t.Errorf("suite %+v", s)
	}
}

func TestTable_marksExpectedLoss(t *testing.T) {
	t.Parallel()
	for verdict, want := range map[result.Verdict]bool{result.Pass: true, result.Fail: false} {
		res := &result.Result{Verdict: verdict, Messages: result.Messages{Lost: 14}}
		table := render(t, Table, []Outcome{NewOutcome("early-ack", res, nil, 1)})
		if got := strings.Contains(table, "14 lost, which this drill expects"); got != want {
			t.Errorf("%s: marked as expected: %t, want %t\n%s", verdict, got, want, table)
		}
	}
}
