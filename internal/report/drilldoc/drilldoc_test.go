package drilldoc_test

import (
	"encoding/json"
	"encoding/xml"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"spillway/internal/drill"
	"spillway/internal/fault"
	"spillway/internal/profile"
	"spillway/internal/report"
	"spillway/internal/report/document"
	"spillway/internal/report/document/documenttest"
	"spillway/internal/report/drilldoc"
	"spillway/internal/result"
	"spillway/internal/testutil/golden"
	"spillway/internal/testutil/must"
)

func screenOf(t *testing.T, a *drill.Answer) string {
	t.Helper()
	return document.Terminal{}.Screen(documenttest.Checked(t, drilldoc.Build(a, document.Folder{})))
}

func suiteOf(drills ...drill.Result) *drill.Answer {
	return &drill.Answer{Report: drill.Report{Name: "inventory", Drills: drills}}
}

// Package report has the golden files of recorded drills.
func TestBuild_golden(t *testing.T) {
	t.Parallel()
	random := drill.BuiltInAnswer(outcomes(), nil)
	random.Coverage = &drill.CoverageTable{Settings: []string{"direct", "outbox"}, Faults: []drill.FaultCoverage{{Kind: "postgres.stop", Counts: map[string]int{"outbox": 2}}, {Kind: "workers.kill"}}}

	for name, answer := range map[string]*drill.Answer{
		"random":     random,
		"service":    serviceAnswer(),
		"incomplete": drill.BuiltInAnswer([]drill.Result{{Name: "poison", Status: drill.Pass, Reused: true}}, []drill.Job{{Name: "poison"}, {Name: "reorder"}}),
	} {
		documenttest.Golden(t, name+".txt", drilldoc.Build(answer, document.Folder{}))
	}
}

func serviceAnswer() *drill.Answer {
	warnings := []result.Finding{{Code: result.CodeUnlimitedPrefetch, What: "no prefetch limit"}}
	passed := func(title string, seconds float64, omitted string) drill.Result {
		equal := &result.EqualRows{Omitted: []string{omitted}, TimeToleranceSeconds: seconds}
		return drill.Result{Title: title, Status: drill.Pass, Summary: "200 of 200 applied", Warnings: warnings, Tables: []string{"orders", "stock"}, Equal: equal}
	}

	steady := passed("steady load", 19, "stock.etag")
	steady.Checks = result.Checks{{Name: result.CheckAcks, Status: result.CheckUnknown, Evidence: "not observed"}}
	lost := passed("crash", 99, "of a failed drill")
	lost.Status = drill.Fail
	lost.Summary = "7 messages were acked and lost"
	lost.Problems = []result.Problem{{What: lost.Summary, Why: "the service acks early in hunter2", Fix: "ack after the commit"}}
	lost.Remedies = []string{"ack after the commit"}
	lost.Reproduce = "spillway drill b"
	lost.Redact(strings.NewReplacer("hunter2", "***").Replace)

	return suiteOf(
		steady,
		drill.NewResult("restart", nil, errors.New("it exited\nthe end of its output:\n  Traceback:\n    boom"), 0),
		drill.Result{Title: "duplicates", Status: drill.Fail, Summary: "40 applied twice", Remedies: []string{"add an inbox"}, Details: "spillway explain a", Reproduce: "spillway drill a"},
		lost,
		passed("deadlock", 12, result.OmittedLateEvents),
		drill.Skip("reordering", "no order"),
	)
}

func TestBuild_headlineOfASeriesThatStopsEarly(t *testing.T) {
	t.Parallel()
	const saved = `{"schema": "spillway.drills/1", "name": "a", "context": {"steady-load": {}, "reordering": {}, "deadlock": {"stop_reason": "why"}},
		"drills": [%s, {"name": "deadlock", "status": "inconclusive"}]}`
	for first, want := range map[string]string{
		`{"name": "steady-load", "status": "fail", "attempts": 1}`:                           "a: why",
		`{"name": "reordering", "status": "fail", "attempts": 1}`:                            "a: why; 1 of 2 drills failed",
		`{"name": "steady-load", "status": "inconclusive", "attempts": 1, "exit_code": 130}`: "a: interrupted; 1 of 2 drills inconclusive",
	} {
		answer := must.Get(drill.ReadAnswer(fmt.Appendf(nil, saved, first)))(t)
		if got := drilldoc.Build(answer, document.Folder{}).Headline; got != want {
			t.Errorf("%q, want %q", got, want)
		}
	}
}

func TestBuild_keepsTextsLiteral(t *testing.T) {
	t.Parallel()
	const text = "=1|<script>@me\n```\x1b"
	texts := []string{text}
	a := suiteOf(
		drill.Result{Name: "a", Title: text, Status: drill.Fail, Summary: text, Notes: texts, Remedies: texts, Description: text},
		drill.Result{Name: "b", Status: drill.Pass, Tables: texts, Warnings: []result.Finding{{What: text}}},
	)
	a.Name = text
	a.Incomplete = text

	d := drilldoc.Build(a, document.Folder{})
	if markdown := document.Markdown(d); strings.ContainsAny(markdown, "@\x1b") || regexp.MustCompile("<script|1[|]|``").MatchString(markdown) {
		t.Errorf("Markdown has markup from a text:\n%s", markdown)
	}
	if strings.Contains(golden.Rendered(t, document.HTML, d), "<script") || strings.Contains(screenOf(t, a), "\x1b") {
		t.Error("the page has markup from a text, or the screen has an escape")
	}
}

func TestBuild_showsTheFailureAmongManyRandomDrills(t *testing.T) {
	t.Parallel()
	all := append(slices.Repeat(outcomes()[:1], 2000), outcomes()[1])
	d := drilldoc.Build(drill.BuiltInAnswer(all, nil), document.Folder{})
	for _, text := range []string{document.Terminal{}.Screen(d), document.Markdown(d)} {
		if !strings.Contains(text, "messages.parked==0") {
			t.Errorf("the failure is missing in\n%s", text)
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
	drills := []drill.Result{last}
	for _, text := range []string{screenOf(t, drill.BuiltInAnswer(drills, nil)), golden.Rendered(t, drill.JSON, drills), golden.Rendered(t, report.DrillsJUnit, drills)} {
		if !strings.Contains(text, "inconclusive: broker: refused") || strings.Contains(text, "\x1b") {
			t.Errorf("an attempt is missing, or an escape is not:\n%s", text)
		}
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

func TestEvidence_marksExpectedLoss(t *testing.T) {
	t.Parallel()
	for verdict, want := range map[result.Verdict]bool{result.Pass: true, result.Fail: false} {
		res := &result.Result{Verdict: verdict, Messages: result.Messages{Lost: 14}}
		table := drilldoc.Evidence(new(drill.NewResult("early-ack", res, nil, 1)))
		if got := strings.Contains(table, "14 lost, which this drill expects"); got != want {
			t.Errorf("%s: marked as expected: %t, want %t\n%s", verdict, got, want, table)
		}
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
	screen := screenOf(t, answer)
	for _, text := range []string{screen, document.Markdown(drilldoc.Build(answer, document.Folder{})), golden.Rendered(t, report.DrillsJUnit, answer.Drills)} {
		for _, code := range codes {
			if lower := strings.ToLower(text); !strings.Contains(lower, "saw "+code) || !strings.Contains(lower, "mend "+code) {
				t.Errorf("%s or its fix is missing:\n%s", code, text)
			}
		}
	}
	if strings.Count(screen, "saw ") != len(codes) || strings.Count(screen, "\n") > document.ScreenLines {
		t.Errorf("want one line for each defect:\n%s", screen)
	}
}

func outcomes() []drill.Result {
	observed := 9999.7
	failed := &result.Result{
		Run: result.Run{ID: "r", ExitCode: 3}, Verdict: result.Fail, Dir: "results/x",
		Faults:     []result.Fault{{Evidence: result.Evidence{"rounds": 11032, "silent_seconds": 1.5}}},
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

func TestBuild_statesEachStoredProblemOnce(t *testing.T) {
	t.Parallel()
	failed := drill.Result{Name: "crash", Status: drill.Fail, Summary: "7 were lost: early acks", Remedies: []string{"ack later", "add an inbox"}, Diagnoses: 2}
	failed.Problems = []result.Problem{
		{What: "7 were lost", Why: "early acks", Fix: "ack later"},
		{What: "3 were doubled", Why: "no key", Fix: "add an inbox"},
		{What: "lost", Why: "a full queue", Fix: "raise its limit"},
	}

	stored := must.Get(drill.ReadAnswer(must.Get(json.Marshal(suiteOf(failed)))(t)))(t)
	text := document.Terminal{}.Full(drilldoc.Build(stored, document.Folder{}))
	for _, part := range []string{"early acks", "ack later", "no key", "add an inbox", "lost\n", "a full queue", "raise its limit"} {
		if got := strings.Count(text, part); got != 1 {
			t.Errorf("%q occurs %d times in\n%s", part, got, text)
		}
	}
}
