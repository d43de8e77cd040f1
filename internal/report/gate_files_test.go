package report_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/joshdk/go-junit"
	"golang.org/x/perf/benchfmt"

	"spillway/internal/analysis/compare"
	"spillway/internal/analysis/gate"
	"spillway/internal/analysis/gate/gatetest"
	"spillway/internal/report"
	"spillway/internal/result"
	"spillway/internal/result/resulttest"
	"spillway/internal/testutil/golden"
	"spillway/internal/testutil/must"
)

func TestGateJUnit_failsASlowedHandler(t *testing.T) {
	t.Parallel()
	r := gatetest.Judged(t, resulttest.Runs(10, 40, 1), resulttest.Runs(10, 44, 2), true)
	if r.Status != gate.Fail {
		t.Errorf("status %s, want %s", r.Status, gate.Fail)
	}
	xml := golden.Rendered(t, report.GateJUnit, r)
	golden.Equal(t, "golden/gate.xml", xml)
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
	golden.Equal(t, "golden/gate.bench", text)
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

func TestNamesFromOutsideCannotDrawInAReport(t *testing.T) {
	t.Parallel()
	now := resulttest.Runs(10, 40, 2)
	now[0].Run.Name = "a|b\x1b[2J<img src=x>\n# c @octocat :tada: $x$ #1"
	r := gatetest.Judged(t, resulttest.Runs(10, 40, 1), now, true)
	for _, text := range []string{
		golden.Rendered(t, report.GateJUnit, r), golden.Rendered(t, report.GateBenchmarks, r),
	} {
		for _, evil := range []string{"\x1b", "\n# c", "a|b\x1b"} {
			if strings.Contains(text, evil) {
				t.Errorf("%q came through", evil)
			}
		}
	}
	for name, want := range map[string]string{"": "\nBenchmarkRun ", "slow-ed x": "\nBenchmarkSlow_ed_x "} {
		r.Name = name
		if text := golden.Rendered(t, report.GateBenchmarks, r); !strings.Contains(text, want) {
			t.Errorf("no %q in\n%s", want, text)
		}
	}
}

func TestGateJUnit_hasNoFailureForAnAcceptedSlowdown(t *testing.T) {
	t.Parallel()
	g := gate.Gate{Policy: gate.Default(), AcceptFor: []string{"needed"}}
	r := must.Get(g.Judge(compare.Side{Runs: resulttest.Runs(10, 40, 1)}, compare.Side{Runs: resulttest.Runs(10, 44, 2)}, true))(t)
	if xml := golden.Rendered(t, report.GateJUnit, r); strings.Contains(xml, "<failure") {
		t.Errorf("JUnit has a failure:\n%s", xml)
	}
}
