package terminal_test

import (
	"encoding/json"
	"encoding/xml"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"

	"spillway/internal/drill"
	"spillway/internal/fault"
	"spillway/internal/profile"
	"spillway/internal/report"
	"spillway/internal/report/terminal"
	"spillway/internal/result"
	"spillway/internal/testutil/golden"
	"spillway/internal/testutil/must"
)

func TestTable(t *testing.T) {
	t.Parallel()
	table := golden.Rendered(t, terminal.Drills, outcomes())
	for _, want := range []string{"rounds 50, time without a response 1.50 s, 10 offered, 7 applied, 3 parked", "a>1: not measured", "skipped", "inconclusive"} {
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
		Faults:     []result.Fault{{Evidence: result.Evidence{"rounds": 11032}}},
		Thresholds: []result.ThresholdOutcome{{Expression: "a<1", Observed: &observed}},
	}
	table := golden.Rendered(t, terminal.Drills, []drill.Result{drill.NewResult("large", res, nil, 1)})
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
	for name, write := range map[string]func(io.Writer, []drill.Result) error{"table": terminal.Drills, "JSON": drill.JSON, "JUnit": report.DrillsJUnit} {
		text := golden.Rendered(t, write, []drill.Result{last})
		if !strings.Contains(text, "inconclusive: broker: refused") || strings.Contains(text, "\x1b") {
			t.Errorf("%s:\n%s", name, text)
		}
	}
	table := golden.Rendered(t, terminal.Drills, []drill.Result{all[0], last})
	if all[0].Attempts != 1 || !strings.Contains(table, "  pass  ") || !strings.Contains(table, "  pass (attempt 3)  ") {
		t.Errorf("want the attempt only in the second row:\n%s", table)
	}
}

func TestJSONAndJUnit(t *testing.T) {
	t.Parallel()
	var read struct {
		Schema string
		Drills []drill.Result
	}
	if err := json.Unmarshal([]byte(golden.Rendered(t, drill.JSON, outcomes())), &read); err != nil || read.Schema != "spillway.drills/1" || len(read.Drills) != 5 || read.Drills[3].Status != drill.Skipped {
		t.Errorf("%v: %+v", err, read)
	}
	var s struct {
		Tests    int `xml:"tests,attr"`
		Failures int `xml:"failures,attr"`
		Skipped  int `xml:"skipped,attr"`
		Cases    []struct {
			Failure *struct{} `xml:"failure"`
			Skipped *struct{} `xml:"skipped"`
		} `xml:"testcase"`
	}
	must.Do(t, xml.Unmarshal([]byte(golden.Rendered(t, report.DrillsJUnit, outcomes())), &s))
	if s.Tests != 5 || s.Failures != 3 || s.Skipped != 1 || s.Cases[1].Failure == nil || s.Cases[3].Skipped == nil || s.Cases[0].Failure != nil {
		t.Errorf("suite %+v", s)
	}
}

func TestTable_marksExpectedLoss(t *testing.T) {
	t.Parallel()
	for verdict, want := range map[result.Verdict]bool{result.Pass: true, result.Fail: false} {
		res := &result.Result{Verdict: verdict, Messages: result.Messages{Lost: 14}}
		table := golden.Rendered(t, terminal.Drills, []drill.Result{drill.NewResult("early-ack", res, nil, 1)})
		if got := strings.Contains(table, "14 lost, which this drill expects"); got != want {
			t.Errorf("%s: marked as expected: %t, want %t\n%s", verdict, got, want, table)
		}
	}
}

func TestReportText(t *testing.T) {
	t.Parallel()
	warnings := []result.Finding{{Code: result.CodeUnlimitedPrefetch, What: "no prefetch limit"}}
	skipped := drill.Skip("reordering", "no order")
	skipped.Title = "reordering"
	r := &drill.Report{Name: "inventory", Page: "out/drills.html", Drills: []drill.Result{
		{Title: "steady load", Status: drill.Pass, Summary: "200 of 200 applied", Warnings: warnings},
		{Title: "duplicates", Status: drill.Fail, Summary: "40 applied twice", Remedies: []string{"add an inbox"}, Warnings: warnings, Details: "explain a", Reproduce: "run a"},
		{Title: "crash", Status: drill.Fail, Summary: "2 applied twice", Remedies: []string{"add an inbox"}, Details: "explain b", Reproduce: "run b"},
		skipped,
	}}
	const want = `FAIL  inventory: 2 of 4 drills failed, 1 passed, 1 skipped

  pass  steady load  200 of 200 applied
  FAIL  duplicates   40 applied twice
  FAIL  crash        2 applied twice
  skip  reordering   no order

  Fix:        add an inbox
  Warning:    no prefetch limit (steady load)
  Details:    explain a
  Reproduce:  run a
  Report:     out/drills.html
`
	var got strings.Builder
	must.Do(t, terminal.Suite(&got, r))
	if got.String() != want {
		t.Errorf("got\n%s\nwant\n%s", got.String(), want)
	}
	if r.Drills = []drill.Result{skipped}; r.Verdict() != result.Invalid {
		t.Errorf("a suite that was skipped has the verdict %s", r.Verdict())
	}
}

func TestSuite_listsEachDefectThatHasAFix(t *testing.T) {
	t.Parallel()
	res := &result.Result{Verdict: result.Fail, Run: result.Run{ExitCode: result.ExitBroken}, Messages: result.Messages{Lost: 1}}
	codes := []string{result.CodeAckedWithoutEffect, result.CodePrefetchStalled, result.CodeCrashLoop, result.CodeNoReconnect, result.CodeNotIdempotent}
	for _, code := range codes {
		res.Findings = append(res.Findings, result.Finding{Severity: result.Error, Code: code, What: "saw " + code, Fix: "mend " + code})
	}
	o := drill.NewResult("poison-message", res, nil, 1)
	judgement := (&drill.Trial{Drill: &drill.ServiceDrill{Name: o.Name}, Profile: &profile.Profile{}, Result: res}).Judge()
	judgement.Apply(&o)
	answer := &drill.Answer{Report: drill.Report{Drills: []drill.Result{o}}}
	screen := golden.Rendered(t, terminal.DrillAnswer, answer)
	for _, text := range []string{screen, golden.Rendered(t, report.DrillsMarkdown, answer), golden.Rendered(t, report.DrillsJUnit, answer.Drills)} {
		for _, code := range codes {
			if lower := strings.ToLower(text); !strings.Contains(lower, "saw "+code) || !strings.Contains(lower, "mend "+code) {
				t.Errorf("%s or its fix is missing:\n%s", code, text)
			}
		}
	}
	if strings.Count(screen, "saw ") != len(codes) || strings.Count(screen, "\n") > terminal.ScreenLines {
		t.Errorf("want one line for each defect:\n%s", screen)
	}
}

func outcomes() []drill.Result {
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
	return []drill.Result{
		drill.NewResult("passes", &result.Result{Verdict: result.Pass}, nil, 1),
		drill.NewResult("fails", failed, nil, 2),
		drill.NewResult("proves nothing", invalid, nil, 3),
		drill.NewResult("cannot be had", nil, fmt.Errorf("fault x: %w: no server of ours", fault.ErrUnavailable), 0),
		drill.NewResult("does not start", nil, fmt.Errorf("broker: refused"), 0),
	}
}
