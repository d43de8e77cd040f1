package terminal_test

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/joshdk/go-junit"
	"golang.org/x/perf/benchfmt"

	"spillway/internal/analysis/compare"
	"spillway/internal/analysis/gate"
	"spillway/internal/analysis/gate/gatetest"
	"spillway/internal/report"
	"spillway/internal/report/terminal"
	"spillway/internal/result"
	"spillway/internal/result/resulttest"
	"spillway/internal/testutil/golden"
	"spillway/internal/testutil/must"
)

func TestASlowedHandlerFailsInEveryFormat(t *testing.T) {
	t.Parallel()
	r := gatetest.Judged(t, resulttest.Runs(10, 40, 1), resulttest.Runs(10, 44, 2), true)
	if r.Status != gate.Fail {
		t.Errorf("status %s, want %s", r.Status, gate.Fail)
	}
	golden.Equal(t, "gate/slowed.txt", golden.Rendered(t, terminal.Gate, r.Answer("")))
	golden.Equal(t, "gate/slowed.screen.txt", terminal.GateScreen(r, 0).Text(0))
	golden.Equal(t, "gate/slowed.narrow.txt", terminal.GateScreen(r, 44).Text(44))
	golden.Equal(t, "gate/slowed.md", golden.Rendered(t, report.GateMarkdown, r))
	xml := golden.Rendered(t, report.GateJUnit, r)
	golden.Equal(t, "gate/slowed.xml", xml)
	suites, err := junit.Ingest([]byte(xml))
	if err != nil || len(suites) != 1 {
		t.Fatalf("%d suites, %v", len(suites), err)
	}
	if got, want := suites[0].Totals, (junit.Totals{Tests: len(r.Checks), Passed: len(r.Checks) - 8, Failed: 2, Skipped: 6}); got != want {
		t.Errorf("a JUnit reader sees %+v, want %+v", got, want)
	}
}

// TestBenchstatReadsEveryRun parses the file with benchfmt, the package that benchstat uses.
func TestBenchstatReadsEveryRun(t *testing.T) {
	t.Parallel()
	was, now := resulttest.Runs(10, 40, 1), resulttest.Runs(10, 44, 2)
	text := golden.Rendered(t, report.GateBenchmarks, gatetest.Judged(t, was, now, true))
	golden.Equal(t, "gate/slowed.bench", text)
	file := benchfmt.NewReader(strings.NewReader(text), "slowed.bench")
	seen := map[string][]float64{}
	for file.Scan() {
		switch record := file.Result().(type) {
		case *benchfmt.Result:
			value, ok := record.Value("latency_seconds.service.p50")
			if !ok || string(record.Name) != "Busy" || record.Iters != 5400 {
				t.Errorf("%s, %d iterations, handler time there: %v", record.Name, record.Iters, ok)
			}
			seen[record.GetConfig("side")] = append(seen[record.GetConfig("side")], value)
		case *benchfmt.SyntaxError:
			t.Error(record)
		}
	}
	for side, runs := range map[string][]*result.Result{"baseline": was, "candidate": now} {
		want := make([]float64, len(runs))
		for i, r := range runs {
			want[i] = r.Latency.Service.P50
		}
		if !slices.Equal(seen[side], want) {
			t.Errorf("%s: %v, want %v", side, seen[side], want)
		}
	}
	if better := file.Units().GetBetter("rates.applied_per_second"); file.Err() != nil || better != 1 {
		t.Errorf("more goodput is better: %d, %v", better, file.Err())
	}
}

func TestTheSameAgainPasses(t *testing.T) {
	t.Parallel()
	golden.Equal(t, "gate/same.txt", golden.Rendered(t, terminal.Gate, gatetest.Judged(t, resulttest.Runs(10, 40, 1), resulttest.Runs(10, 40, 2), true).Answer("")))
}

func TestNamesFromOutsideCannotDrawInAReport(t *testing.T) {
	t.Parallel()
	now := resulttest.Runs(10, 40, 2)
	now[0].Run.Name = "a|b\x1b[2J<img src=x>\n# c @octocat :tada: $x$ #1"
	r := gatetest.Judged(t, resulttest.Runs(10, 40, 1), now, true)
	for _, text := range []string{
		golden.Rendered(t, terminal.Gate, r.Answer("")), golden.Rendered(t, report.GateMarkdown, r), golden.Rendered(t, report.GateJUnit, r), golden.Rendered(t, report.GateBenchmarks, r),
	} {
		for _, evil := range []string{"\x1b", "\n# c", "a|b\x1b"} {
			if strings.Contains(text, evil) {
				t.Errorf("%q came through", evil)
			}
		}
	}
	markdown := golden.Rendered(t, report.GateMarkdown, r)
	for _, alive := range []string{"<img", "@octocat", ":tada:", "$x$", " #1"} {
		if strings.Contains(strings.ReplaceAll(markdown, `\$`, ""), alive) {
			t.Errorf("%s came through:\n%s", alive, markdown)
		}
	}
	for name, want := range map[string]string{"": "\nBenchmarkRun ", "slow-ed x": "\nBenchmarkSlow_ed_x "} {
		r.Name = name
		if text := golden.Rendered(t, report.GateBenchmarks, r); !strings.Contains(text, want) {
			t.Errorf("no %q in\n%s", want, text)
		}
	}
}

// One pair has no noise estimate, so no metric may be shown as passed.
func TestScreen_brokenGuaranteeInFirstPair(t *testing.T) {
	t.Parallel()
	was, now := resulttest.Runs(1, 40, 1), resulttest.Runs(1, 40, 2)
	gatetest.Loses(now[0])
	now[0].Messages.Lost = 2
	golden.Equal(t, "gate/broken.screen.txt", terminal.GateScreen(gatetest.Judged(t, was, now, true), 0).Text(0))
}

func TestScreen_aLongCauseIsNamedAndShownWhole(t *testing.T) {
	t.Parallel()
	r := gatetest.Judged(t, resulttest.Runs(10, 40, 1), resulttest.Runs(10, 40, 2), true)
	r.Status = gate.Broken
	r.Checks = append(r.Checks, gate.Check{Name: "effects", Status: gate.Broken, Reason: "4 events are missing: " + strings.Repeat("long ", 50) + "end"})
	screen := terminal.GateScreen(r, 0)
	if !strings.Contains(screen.Headline, "effects: 4 events are missing; see Details") || !strings.Contains(screen.Text(0), "end\n") {
		t.Errorf("the screen hides the cause:\n%s", screen.Text(0))
	}
}

func TestCounts_screens(t *testing.T) {
	t.Parallel()
	golden.Equal(t, "gate/n-plus-1.screen.txt", terminal.GateScreen(gatetest.Gated(t, 1, nil, gatetest.NPlusOne), 80).Text(80))
	golden.Equal(t, "gate/uncounted.screen.txt", terminal.GateScreen(gatetest.Gated(t, 1, func(s *gatetest.Service) { s.Unread = "not loaded" }, nil), 80).Text(80))
}

func TestCounts_statementsStayText(t *testing.T) {
	t.Parallel()
	r := gatetest.Gated(t, 1, nil, func(s *gatetest.Service) { s.Runs("update \"<b>`@all|\x1b[2J\" set a = messages.lost", 1, 1, 0) })
	for _, c := range []struct{ got, want string }{
		{terminal.GateScreen(r, 0).Text(0), "`update \"<b>'@all|\\x1b[2J\" set a = messages.lost` now"},
		{golden.Rendered(t, report.GateMarkdown, r), " `update \"<b>'@all|\\x1b[2J\" set a = messages.lost` now"},
		{golden.Rendered(t, report.GateJUnit, r), "&lt;b&gt;&#39;@all|\\x1b[2J"},
	} {
		if !strings.Contains(c.got, c.want) {
			t.Errorf("no %s in:\n%s", c.want, c.got)
		}
	}
}

func TestTails_text(t *testing.T) {
	t.Parallel()
	r := gatetest.Judged(t, gatetest.StormRuns(4, gatetest.MildStorm, 0.02, 1), gatetest.StormRuns(4, gatetest.Storm{P99: 5.6, Age: 5.7, Size: 50, Recovery: 5.4}, 0.02, 2), true)
	if !r.CanStop() {
		t.Errorf("not settled after 4 pairs: %s", r.Headline())
	}
	golden.Equal(t, "gate/tails.txt", golden.Rendered(t, terminal.Gate, r.Answer("")))
}

func TestAccept_showsWhatAndWhy(t *testing.T) {
	t.Parallel()
	judge := func(handler float64, reasons ...string) *gate.Report {
		r := must.Get(gate.Gate{Policy: gate.Default(), AcceptFor: reasons}.Judge(compare.Side{Runs: resulttest.Runs(10, 40, 1)}, compare.Side{Runs: resulttest.Runs(10, handler, 2)}, true))(t)
		r.Base = "main"
		return r
	}
	const reason = "<b>needed</b> @all"
	accepted := judge(44, reason)
	for _, c := range []struct{ got, want string }{
		{terminal.GateScreen(accepted, 0).Text(0), "PASS  busy: OK to merge, with an accepted slowdown; Goodput: 9.1 % lower"},
		{terminal.GateScreen(accepted, 0).Text(0), reason},
		{terminal.GateScreen(accepted, 0).Fields[0].Table[1], "accepted"},
		{golden.Rendered(t, report.GateMarkdown, accepted), "&#60;b&#62;needed&#60;/b&#62; &#64;&#8203;all"},
		{terminal.GateScreen(judge(44), 0).Text(0), "\n    Spillway-Allow: rates.applied_per_second by 13%; REASON\n"},
		{judge(40, reason).Headline(), "OK to merge; "},
	} {
		if !strings.Contains(c.got, c.want) {
			t.Errorf("no %q in\n%s", c.want, c.got)
		}
	}
	if xml := golden.Rendered(t, report.GateJUnit, accepted); strings.Contains(xml, "<failure") {
		t.Errorf("JUnit has a failure:\n%s", xml)
	}
}

func TestScreen_keepsTheRowsThatFail(t *testing.T) {
	t.Parallel()
	r := gatetest.Judged(t, resulttest.Runs(10, 40, 1), resulttest.Runs(10, 44, 2), true)
	failed := r.Checks[slices.IndexFunc(r.Checks, func(c gate.Check) bool { return c.Status == gate.Fail && c.Row != nil })]
	want := []string{"Goodput", "Service time p50"}
	for _, class := range []string{"a", "b", "c", "password-resets-of-all-regions"} {
		row := *failed.Row
		row.Metric.Path = result.ClassPath(class, "latency_seconds.sojourn.p99")
		check := failed
		check.Row = &row
		r.Checks = append(r.Checks, check)
		want = append(want, "End-to-end latency p99 of "+class)
	}

	screen := terminal.GateScreen(r, 80)
	screen.Fields = append(screen.Fields, terminal.Field{Label: "Fix", Text: strings.Repeat("word ", 280), Lines: 3, Whole: true})
	text := screen.Text(80)
	for _, name := range want {
		if !regexp.MustCompile(`\n  ` + name + `  .* fail\n`).MatchString(text) {
			t.Errorf("no row %q in\n%s", name, text)
		}
	}
	if strings.Contains(text, " pass\n") {
		t.Errorf("a row that passes has stayed on a full screen:\n%s", text)
	}
}

func TestScreen_keepsTheFourMeasuresAndTheChangedKeys(t *testing.T) {
	t.Parallel()
	was, now := gatetest.StormRuns(10, gatetest.MildStorm, 0.02, 1), gatetest.StormRuns(10, gatetest.MildStorm, 0.02, 2)
	for i, r := range slices.Concat(was, now) {
		r.Latency.Confirm = &result.Latency{Count: 100, P99: 0.004}
		r.Inbox.AppliedPerSecond = r.Rates.Applied
		r.RetryStorm.SmoothedPerSecond = new(0.0)
		r.Profile = []byte(`{}`)
		if i >= len(was) {
			r.Profile = []byte(`{"workers": {"prefetch": 77, "count": 7, "ack_batch": 7}}`)
		}
	}
	screen := terminal.GateScreen(gatetest.Judged(t, was, now, true), 80)
	screen.Fields = append(screen.Fields, terminal.Field{Label: "Fix", Text: strings.Repeat("word ", 280), Lines: 3, Whole: true})
	text := screen.Text(80)
	for _, m := range result.Measures() {
		if !strings.Contains(text, "\n  "+m.Name) {
			t.Errorf("no row %q in\n%s", m.Name, text)
		}
	}
	if !strings.Contains(text, "workers.prefetch:") {
		t.Errorf("a changed key is missing:\n%s", text)
	}
}
