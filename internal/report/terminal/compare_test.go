package terminal_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"spillway/internal/analysis/compare"
	"spillway/internal/report/terminal"
	"spillway/internal/result"
	"spillway/internal/result/resulttest"
	"spillway/internal/testutil/golden"
	"spillway/internal/testutil/must"
)

func TestPairsWithASlowerHandler(t *testing.T) {
	t.Parallel()
	golden.Equal(t, "compare/paired.txt", golden.Rendered(t, terminal.Comparison, compared(t, side("now", 10, 40, 1), side("slowed", 10, 44, 2), compare.Options{Metrics: compare.Default(), OmitAbsent: true, Paired: true}).Summary("")))
}

func TestRunsThatAreNoPairs(t *testing.T) {
	t.Parallel()
	b := side("elsewhere", 7, 36, 2)
	for i, r := range b.Runs {
		r.Environment.Host.CPUs = 8
		if i == 3 {
			r.Verdict = result.Invalid
		}
	}
	b.Runs[0].Run.ExitCode, b.Runs[0].Verdict = 4, result.Fail
	golden.Equal(t, "compare/unpaired.txt", golden.Rendered(t, terminal.Comparison, compared(t, side("here", 6, 40, 1), b, compare.Options{Metrics: compare.Default(), OmitAbsent: true}).Summary("")))
}

func TestAMachineThatSlowsDownIsTold(t *testing.T) {
	t.Parallel()
	a, b := side("a", 10, 40, 1), side("b", 10, 40, 2)
	for i := range a.Runs {
		a.Runs[i].Latency.Service.P50 *= 1 + 0.04*float64(i)
		b.Runs[i].Latency.Service.P50 *= 1 + 0.04*float64(i)
	}
	said := golden.Rendered(t, terminal.Comparison, compared(t, a, b, compare.Options{Metrics: compare.Default(), OmitAbsent: true, Paired: true}).Summary(""))
	if want := "Service time p50 of a drifted by +3"; !strings.Contains(said, want) {
		t.Errorf("no %q in:\n%s", want, said)
	}
}

func TestAServiceIsComparedByItsOwnCosts(t *testing.T) {
	t.Parallel()
	a, b := side("a", 8, 40, 1), side("b", 8, 40, 2)
	for i, r := range slices.Concat(a.Runs, b.Runs) {
		r.Service, r.Work = &result.UserService{LatencyEnd: result.EndCommit, MemoryPeakBytes: new(1e8)}, &result.Work{StatementsPerMessage: new(float64(1 + i/8))}
		r.Process.AllocationsPerMessage = new(float64(100 * (i + 1)))
	}
	a.Runs[0].Service.MemoryPeakBytes = nil
	said := golden.Rendered(t, terminal.Comparison, compared(t, a, b, compare.Options{Metrics: compare.DefaultFor(slices.Concat(a.Runs, b.Runs)), OmitAbsent: true, Paired: true}).Summary(""))
	if !strings.HasPrefix(said, "Keep A: B is worse in Statements per message (+100.0 %)\n") || strings.Contains(said, "spillway's") || strings.Contains(said, "memory") {
		t.Errorf("want only the statements to be worse, and neither spillway's cost nor a metric that a run lacks:\n%s", said)
	}
	if c := compared(t, a, b, compare.Options{Metrics: compare.Default(), OmitAbsent: true, Paired: true}); len(c.Warnings) > 0 {
		t.Errorf("warnings %q, want none about the drift of spillway's allocations", c.Warnings)
	}
}

func TestTheAnswerComesFirst(t *testing.T) {
	t.Parallel()
	const handler = "latency_seconds.service.p50"
	for want, row := range map[string]struct {
		runs   int
		metric string
		change func(i int, b *result.Result)
	}{
		"Keep A: B is worse in Service time p50 (+100.0 %)\nConfidence: 10 pairs; the false-positive rate is below 1 in 20": {10, handler, func(_ int, b *result.Result) { b.Latency.Service.P50 *= 2 }},
		"Choose B: it is better in Service time p50 (-50.0 %)\nConfidence: 10 pairs":                                        {10, handler, func(_ int, b *result.Result) { b.Latency.Service.P50 /= 2 }},
		"B is neither better nor worse, but differs in Deliveries (+100.0 %)\n":                                             {10, "messages.delivered", func(_ int, b *result.Result) { b.Messages.Delivered *= 2 }},
		"No significant difference; more runs may reveal a small one\nConfidence: 10 pairs":                                 {10, handler, func(_ int, _ *result.Result) {}},
		"Undecided: too few runs to tell a change from noise; add more runs\nConfidence: none, because 1 pair is too few":   {1, handler, func(_ int, b *result.Result) { b.Latency.Service.P50 *= 2 }},
		"Run run-1-3 of b broke a guarantee; investigate that first\nConfidence: certain; a single violation is conclusive\n": {10, handler, func(i int, b *result.Result) {
			if i == 2 {
				b.Verdict, b.Run.ExitCode = result.Fail, result.ExitBroken
			}
		}},
		"Choose B: it is better in Service time p50 (-50.0 %)\nConfidence: 10 pairs, but the machines differ (host.cpus: 2 vs 8); run both": {10, handler, func(_ int, b *result.Result) {
			b.Latency.Service.P50, b.Environment.Host.CPUs = b.Latency.Service.P50/2, 8
		}},
		"Inconsistent runs; find the cause before you choose: Service time p50 of b: the runs form two groups, and 4 of 10 are 3.0 times as high as the rest": {10, handler, func(i int, b *result.Result) {
			if i < 4 {
				b.Latency.Service.P50 *= 3
			}
		}},
	} {
		a, b := side("a", row.runs, 40, 1), side("b", row.runs, 40, 1)
		for i, r := range b.Runs {
			a.Runs[i].Run.ID, a.Runs[i].Messages.Delivered, r.Messages.Delivered = fmt.Sprint("a", i), 5400, 5400
			row.change(i, r)
		}
		if got := golden.Rendered(t, terminal.Comparison, compared(t, a, b, compare.Options{Metrics: []compare.Metric{{Path: row.metric}}, Paired: true}).Summary("")); !strings.HasPrefix(got, want) {
			t.Errorf("%s\nwant %s", got, want)
		}
	}
}

func TestTimesWithDifferentEndPointsAreNotCompared(t *testing.T) {
	t.Parallel()
	for rows, want := range map[int]string{
		10: "they end at the row's time in a, and at the commit in b",
		1:  "they end at the commit or the row's time in a, and at the commit in b",
	} {
		a := side("a", 10, 40, 1)
		for _, r := range a.Runs[:rows] {
			r.Service = &result.UserService{LatencyEnd: result.EndRow}
		}
		c := compared(t, a, side("b", 10, 40, 2), compare.Options{Metrics: compare.Default(), OmitAbsent: true})
		for _, row := range c.Rows {
			if unknown := row.Summary().Outcome == "unknown"; unknown != strings.Contains(row.Metric.Path, "sojourn") {
				t.Errorf("%s is %s", row.Metric.Path, row.Summary().Outcome)
			}
		}
		if text := golden.Rendered(t, terminal.Comparison, c.Summary("")); strings.Count(text, want) != 1 || !strings.HasSuffix(c.Summary("").Headline, "latencies are not comparable") {
			t.Errorf("want %q once in\n%s", want, text)
		}
	}
}

// side returns n runs with the given service time in milliseconds.
func side(name string, n int, handler float64, seed uint64) compare.Side {
	return compare.Side{Name: name, Runs: resulttest.Runs(n, handler, seed)}
}

func compared(t *testing.T, a, b compare.Side, o compare.Options) *compare.Comparison {
	t.Helper()
	return must.Get(compare.Of(a, b, o))(t)
}
