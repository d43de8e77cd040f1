package gatedoc_test

import (
	"fmt"
	"html"
	"regexp"
	"slices"
	"strings"
	"testing"

	"spillway/internal/analysis/compare"
	"spillway/internal/analysis/gate"
	"spillway/internal/analysis/gate/gatetest"
	"spillway/internal/report/document"
	"spillway/internal/report/document/documenttest"
	"spillway/internal/report/gatedoc"
	"spillway/internal/result"
	"spillway/internal/result/resulttest"
	"spillway/internal/testutil/must"
)

func documentOf(r *gate.Report) *document.Document {
	return gatedoc.Gate(gatedoc.GateAnswer(r, ""), document.Folder{})
}

func screenOf(t *testing.T, r *gate.Report) string {
	t.Helper()
	return document.Terminal{}.Screen(documenttest.Checked(t, documentOf(r)))
}

func judged(t *testing.T, g gate.Gate, handler float64) *gate.Report {
	t.Helper()
	g.Policy = gate.Default()
	r := must.Get(g.Judge(compare.Side{Runs: resulttest.Runs(10, 40, 1)}, compare.Side{Runs: resulttest.Runs(10, handler, 2)}, true))(t)
	r.Base = "main"
	return r
}

// drilled returns the report of a gate with a base, to which it adds checks.
func drilled(t *testing.T, status gate.Status, change func(*gatetest.Service), checks ...gate.Check) *gate.Report {
	t.Helper()
	r := gatetest.Gated(t, 1, nil, change)
	r.Base = "1a2b3c4, the merge base with origin/main"
	r.Checks = slices.Concat(r.Checks, []gate.Check{{Name: "drill duplicate-delivery", IsDrill: true, Status: gate.Pass, Reason: "6 duplicates, none applied twice", Final: true}}, checks)
	r.Status = status
	return r
}

func TestGate_golden(t *testing.T) {
	t.Parallel()
	lost := resulttest.Runs(1, 40, 2)
	gatetest.Loses(lost[0])
	for name, r := range map[string]*gate.Report{
		"pass": drilled(t, gate.Pass, nil,
			gate.Check{Name: "drill crash-before-ack", IsDrill: true, Status: gate.Known, Reason: "the baseline fails it too: 2 messages were lost", Final: true}),
		"n-plus-1": drilled(t, gate.Fail, gatetest.NPlusOne),
		"drill": drilled(t, gate.Broken, nil,
			gate.Check{Name: "drill crash-before-ack", IsDrill: true, Status: gate.Broken, Reason: "6 messages were acked and lost"},
			gate.Check{Name: "drill failed-commit", IsDrill: true, Status: gate.Unknown, Reason: "fail, and not compared with the baseline"}),
		"broken":   gatetest.Judged(t, resulttest.Runs(1, 40, 1), lost, true),
		"slowed":   judged(t, gate.Gate{}, 44),
		"accepted": judged(t, gate.Gate{AcceptFor: []string{"it is needed"}}, 44),
		"tails": gatetest.Judged(t, gatetest.StormRuns(4, gatetest.MildStorm, 0.02, 1),
			gatetest.StormRuns(4, gatetest.Storm{P99: 5.6, Age: 5.7, Size: 50, Recovery: 5.4}, 0.02, 2), true),
	} {
		documenttest.Golden(t, "gate/"+name+".txt", documentOf(r))
	}
}

func TestGate_namesALongCauseAndShowsItWhole(t *testing.T) {
	t.Parallel()
	r := drilled(t, gate.Broken, nil, gate.Check{Name: "effects", Status: gate.Broken, Reason: "4 events are missing: " + strings.Repeat("long ", 50) + "end"})
	if got := screenOf(t, r); !strings.HasPrefix(got, "FAIL  shop: broken guarantee; effects\n") || !strings.Contains(got, "end\n") {
		t.Errorf("the screen hides the cause:\n%s", got)
	}
}

func TestGate_keepsAStatementAsItIs(t *testing.T) {
	t.Parallel()
	r := gatetest.Gated(t, 1, nil, func(s *gatetest.Service) { s.Runs("update \"<b>`@all|\x1b[2J\" set a = messages.lost", 1, 1, 0) })
	for _, got := range []string{screenOf(t, r), document.Markdown(documentOf(r))} {
		if want := " `update \"<b>'@all|\\x1b[2J\" set a = messages.lost` now"; !strings.Contains(got, want) {
			t.Errorf("no %s in:\n%s", want, got)
		}
	}
}

func TestGate_keepsFailuresAndMeasuresOnAFullScreen(t *testing.T) {
	t.Parallel()
	was, now := gatetest.StormRuns(10, gatetest.MildStorm, 0.02, 1), gatetest.StormRuns(10, gatetest.MildStorm, 0.02, 2)
	for _, r := range slices.Concat(was, now) {
		r.Latency.Confirm = &result.Latency{Count: 100, P99: 0.004}
		r.Inbox.AppliedPerSecond = r.Rates.Applied
		r.RetryStorm.SmoothedPerSecond = new(0.0)
	}
	for _, r := range now {
		r.Latency.Service.P50 *= 2
	}

	d := documentOf(gatetest.Judged(t, was, now, true))
	d.Section("").Note(document.Essential, "Fix", strings.Repeat("word ", 280))
	got := document.Terminal{}.Screen(d)
	for _, name := range []string{"Service time p50", result.OldestAgeName, result.ConfirmLatencyName, result.RetryStormName, result.InboxThroughputName} {
		if !strings.Contains(got, "\n  "+name) {
			t.Errorf("no row %q in\n%s", name, got)
		}
	}
	if strings.Contains(got, "Deliveries per message") {
		t.Errorf("a row that passes has stayed on a full screen:\n%s", got)
	}
}

func TestGate_fitsAScreen(t *testing.T) {
	t.Parallel()
	long := strings.Repeat("a long\x1b[2J\ntext ", 40)
	troubled := func(handler float64, seed uint64) []*result.Result {
		runs := resulttest.Runs(10, handler, seed)
		for _, r := range runs {
			r.Run.Name = long
			r.Process.OthersShareOfMachine = new(0.9)
			for i := range 30 {
				r.Checks = append(r.Checks, result.Check{Name: fmt.Sprint("check ", i), Status: result.CheckUnknown, Evidence: long})
				r.Thresholds = append(r.Thresholds, result.ThresholdOutcome{Expression: fmt.Sprint("latency_seconds.service.p50<", i), Observed: &handler, OK: handler <= 40})
			}
		}
		return runs
	}
	broken := troubled(80, 2)
	gatetest.Loses(broken[0])
	broken[0].Findings = []result.Finding{{Severity: result.Error, What: long, Why: long, Fix: "ack after the commit"}}

	for _, runs := range [][]*result.Result{troubled(40, 2), troubled(80, 2), broken} {
		got := document.Terminal{Columns: 80}.Screen(documentOf(gatetest.Judged(t, troubled(40, 1), runs, true)))
		if strings.Count(got, "\n") > document.ScreenLines || strings.Contains(got, "\x1b") {
			t.Errorf("%d lines:\n%s", strings.Count(got, "\n"), got)
		}
	}
}

func TestGate_showsAReviewerWhatToDo(t *testing.T) {
	t.Parallel()
	r := judged(t, gate.Gate{Allowances: []gate.Trailer{{Value: "<all>", Commit: "1a2b3c4"}}}, 44)
	unfolded, _, _ := strings.Cut(document.Markdown(documentOf(r)), "<details>")
	for _, want := range []string{"- **Ignored:** Spillway-Allow&#58; &#60;all&#62; (commit 1a2b3c4)", "| fail |", "\nSpillway-Allow: rates.applied_per_second by 13%; REASON\n"} {
		if !strings.Contains(unfolded, want) {
			t.Errorf("no %q in\n%s", want, unfolded)
		}
	}
}

var (
	htmlTag  = regexp.MustCompile(`<[^>]*>`)
	htmlCode = regexp.MustCompile(`<code>.*?</code>`)
)

func TestGate_usersTextStaysTextInMarkdown(t *testing.T) {
	t.Parallel()
	const sql = "select '<b>' || a_b * @all from t"
	commentWith := func(text string) string {
		r := drilled(t, gate.Fail, nil,
			gate.Check{Name: "log", Status: gate.Fail, Reason: text + " in `" + sql + "`"},
			gate.Check{Name: text, Status: gate.Pass, Reason: "is a new table"},
			gate.Check{Name: "drill poison", IsDrill: true, Status: gate.Known, Reason: text})
		r.AcceptedFor = []string{text}
		return documenttest.Comment(t, documentOf(r))
	}
	wantTags := htmlTag.FindAllString(commentWith("plain"), -1)
	for _, text := range []string{
		"a`b", "a ` b", "a ```", "it's `open", "a | b", "</details><img src=x>", "@all #1", "a\n\n# b\n- c", "**a** _b_ [c](d) ~~e~~ $f$", `a\`, "&lt;",
	} {
		page := commentWith(text)
		if tags := htmlTag.FindAllString(page, -1); !slices.Equal(tags, wantTags) {
			t.Errorf("%q changes the structure:\n%s", text, page)
		}
		if code := htmlCode.FindAllString(page, -1); len(code) != 1 || html.UnescapeString(code[0]) != "<code>"+sql+"</code>" {
			t.Errorf("%q: code %q, want the SQL", text, code)
		}
		shown := html.UnescapeString(htmlTag.ReplaceAllString(htmlCode.ReplaceAllString(page, ""), ""))
		if n := strings.Count(strings.ReplaceAll(shown, "\u200b", ""), result.Plain(text)); n < 4 || strings.Contains(shown, "@all") || strings.Contains(shown, "#1") {
			t.Errorf("%q is shown %d times, want 4 or more, and never as a reference:\n%s", text, n, shown)
		}
	}
}
