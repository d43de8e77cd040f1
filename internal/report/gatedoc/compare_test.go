package gatedoc_test

import (
	"fmt"
	"math"
	"reflect"
	"slices"
	"strings"
	"testing"

	"spillway/internal/analysis/compare"
	"spillway/internal/analysis/gate/gatetest"
	"spillway/internal/report/document"
	"spillway/internal/report/document/documenttest"
	"spillway/internal/report/gatedoc"
	"spillway/internal/result"
	"spillway/internal/result/resulttest"
	"spillway/internal/testutil/golden"
	"spillway/internal/testutil/must"
)

func TestPairsWithASlowerHandler(t *testing.T) {
	t.Parallel()
	golden.Equal(t, "compare/paired.txt", textOf(t, compared(t, side("now", 10, 40, 1), side("slowed", 10, 44, 2), compare.Options{Metrics: compare.Default(), OmitAbsent: true, Paired: true})))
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
	golden.Equal(t, "compare/unpaired.txt", textOf(t, compared(t, side("here", 6, 40, 1), b, compare.Options{Metrics: compare.Default(), OmitAbsent: true})))
}

func TestAMachineThatSlowsDownIsTold(t *testing.T) {
	t.Parallel()
	a, b := side("a", 10, 40, 1), side("b", 10, 40, 2)
	for i := range a.Runs {
		a.Runs[i].Latency.Service.P50 *= 1 + 0.04*float64(i)
		b.Runs[i].Latency.Service.P50 *= 1 + 0.04*float64(i)
	}
	said := textOf(t, compared(t, a, b, compare.Options{Metrics: compare.Default(), OmitAbsent: true, Paired: true}))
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
	said := textOf(t, compared(t, a, b, compare.Options{Metrics: compare.DefaultFor(slices.Concat(a.Runs, b.Runs)), OmitAbsent: true, Paired: true}))
	if !strings.HasPrefix(said, "Keep A: B is worse in Statements per message (+100.0 %)\n") || strings.Contains(said, "spillway's") || strings.Contains(said, "memory") {
		t.Errorf("want only the statements to be worse, and neither spillway's cost nor a metric that a run lacks:\n%s", said)
	}
	if c := compared(t, a, b, compare.Options{Metrics: compare.Default(), OmitAbsent: true, Paired: true}); len(c.Warnings) > 0 {
		t.Errorf("warnings %v, want none about the drift of spillway's allocations", c.Warnings)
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
		"Keep A: B is worse in Service time p50 (+100.0 %)\n\n  Confidence  10 pairs; the false-positive rate is below 1 in 20": {10, handler, func(_ int, b *result.Result) { b.Latency.Service.P50 *= 2 }},
		"Choose B: it is better in Service time p50 (-50.0 %)\n\n  Confidence  10 pairs":                                        {10, handler, func(_ int, b *result.Result) { b.Latency.Service.P50 /= 2 }},
		"B is neither better nor worse, but differs in Deliveries (+100.0 %)\n":                                                 {10, "messages.delivered", func(_ int, b *result.Result) { b.Messages.Delivered *= 2 }},
		"No significant difference; more runs may reveal a small one\n\n  Confidence  10 pairs":                                 {10, handler, func(_ int, _ *result.Result) {}},
		"Undecided: too few runs to tell a change from noise; add more runs\n\n  Confidence  none, because 1 pair is too few":   {1, handler, func(_ int, b *result.Result) { b.Latency.Service.P50 *= 2 }},
		"Run run-1-3 of b broke a guarantee; investigate that first\n\n  Confidence  certain; a single violation is conclusive\n": {10, handler, func(i int, b *result.Result) {
			if i == 2 {
				b.Verdict, b.Run.ExitCode = result.Fail, result.ExitBroken
			}
		}},
		"Choose B: it is better in Service time p50 (-50.0 %)\n\n  Confidence  10 pairs, but the machines differ (host.cpus: 2 vs 8); run both": {10, handler, func(_ int, b *result.Result) {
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
		if got := textOf(t, compared(t, a, b, compare.Options{Metrics: []compare.Metric{{Path: row.metric}}, Paired: true})); !strings.HasPrefix(oneLine(got), oneLine(want)) {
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
		if text := textOf(t, c); strings.Count(text, want) != 1 || !strings.HasSuffix(gatedoc.ComparisonSummary(c, "").Headline, "latencies are not comparable") {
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

// outageSide returns n runs with a fault and the given smoothed storm size.
func outageSide(name string, n int, size float64, seed uint64) compare.Side {
	runs := gatetest.StormRuns(n, gatetest.Storm{P99: 1, Age: 4, Size: size, Recovery: 2}, 0, seed)
	for _, r := range runs {
		r.RetryStorm.SizePerSecond = new(600.0)
		r.Latency.Confirm = &result.Latency{P99: 0.02}
		r.Inbox.AppliedPerSecond = new(size / 2)
	}
	return compare.Side{Name: name, Runs: runs}
}

// tableOf returns the rows of a comparison's table, with single spaces.
func tableOf(t *testing.T, c *compare.Comparison) (rows []string) {
	t.Helper()
	_, text, _ := strings.Cut(textOf(t, c), "  metric ")
	text, _, _ = strings.Cut(text, "\n  Values are")
	for _, line := range strings.Split(text, "\n")[1:] {
		rows = append(rows, oneLine(line))
	}
	return rows
}

func TestComparison_leadsWithTheMeasures(t *testing.T) {
	t.Parallel()
	row := func(name, values string) string { return name + " undecided " + values + " unknown 1.000" }
	age, confirm := row("Oldest-message age", "4.00 s 4.00 s 0.0 %"), row("Confirm latency p99", "20.0 ms 20.0 ms 0.0 %")
	storm, inbox := row("Retry storm size", "200/s 100/s -50.0 %"), row("Inbox throughput", "100/s 50/s -50.0 %")
	recovery, parked := row("Recovery time", "2.00 s 2.00 s 0.0 %"), row("Messages parked", "0 0 0.0 %")
	for name, c := range map[string]struct {
		change func(a, b *result.Result)
		want   []string
	}{
		"a fault":  {func(_, _ *result.Result) {}, []string{age, confirm, storm, inbox, recovery, parked}},
		"no fault": {func(a, b *result.Result) { a.Faults, b.Faults = nil, nil }, []string{age, confirm, storm, inbox}},
		"no recovery": {func(_, b *result.Result) { b.RetryStorm.RecoverySeconds = nil },
			[]string{age, confirm, storm, inbox, "Recovery time unknown 2.00 s - - - - no recovery was seen in 1 of 1 runs of b", parked}},
		"a fault on one side": {func(a, _ *result.Result) { a.Faults, a.RetryStorm.RecoverySeconds = nil, nil },
			[]string{age, confirm, storm, inbox, "Recovery time unknown - 2.00 s - - - a had no fault", parked}},
		"an older run": {func(a, _ *result.Result) { a.RetryStorm.SmoothedPerSecond = nil },
			[]string{age, confirm, row("Unsmoothed retry storm size", "600/s 600/s 0.0 %"), inbox, recovery, parked}},
	} {
		a, b := outageSide("a", 1, 200, 1), outageSide("b", 1, 100, 2)
		c.change(a.Runs[0], b.Runs[0])
		rows := tableOf(t, compared(t, a, b, compare.Options{Metrics: compare.Default(), OmitAbsent: true, Measures: compare.TestMeasures}))
		if !slices.Equal(rows[:len(c.want)], c.want) {
			t.Errorf("%s: got\n%s\nwant it to start with\n%s", name, strings.Join(rows, "\n"), strings.Join(c.want, "\n"))
		}
	}
}

func TestComparison_measuresLeaveOtherTestsAsTheyAre(t *testing.T) {
	t.Parallel()
	a, b := outageSide("a", 8, 200, 1), outageSide("b", 8, 100, 2)
	summary := func(use compare.MeasureUse, metrics ...compare.Metric) compare.Summary {
		return gatedoc.ComparisonSummary(compared(t, a, b, compare.Options{Metrics: metrics, OmitAbsent: true, Paired: true, Measures: use}), "")
	}
	without, with := summary(compare.OmitMeasures, compare.Default()...), summary(compare.TestMeasures, compare.Default()...)
	if !reflect.DeepEqual(without.Rows, with.Rows) || without.Certainty != with.Certainty {
		t.Errorf("the measures changed the other rows from\n%+v\nto\n%+v", without, with)
	}
	if want := "Trade-off: B is better in Retry storm size (-50.0 %), and worse in Inbox throughput (-50.0 %)"; with.Headline != want {
		t.Errorf("got %q, want %q", with.Headline, want)
	}
	if got, want := *with.Measures[2].P, 6*2.0/256; math.Abs(got-want) > 1e-9 {
		t.Errorf("p of the storm is %v, want %v: 8 of 8 pairs, corrected for six measures", got, want)
	}
	chosen := summary(compare.ShowMeasures, compare.Metric{Path: result.StormPath})
	if chosen.Headline != "Choose B: it is better in Retry storm size (-50.0 %)" || chosen.Measures[3].Outcome != compare.OutcomeInfo || len(chosen.OtherRows()) > 0 {
		t.Errorf("with a chosen metric, want only that tested, and shown once: %+v", chosen)
	}
}

func textOf(t *testing.T, c *compare.Comparison) string {
	t.Helper()
	a := &compare.Answer{Comparisons: []compare.Summary{gatedoc.ComparisonSummary(c, "")}}
	return document.Terminal{}.Full(documenttest.Checked(t, gatedoc.Compare(a, document.Folder{})))
}

func oneLine(text string) string { return strings.Join(strings.Fields(text), " ") }
