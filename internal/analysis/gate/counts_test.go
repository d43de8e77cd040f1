package gate_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"spillway/internal/analysis/compare"
	"spillway/internal/analysis/gate"
	"spillway/internal/analysis/gate/gatetest"
	"spillway/internal/result"
	"spillway/internal/testutil/must"
)

func quietMachine(s *gatetest.Service)  { s.Busy = false }
func slowerHandler(s *gatetest.Service) { s.Handler *= 1.3 }

func TestCounts_failAndNameTheCause(t *testing.T) {
	t.Parallel()
	poller := func(s *gatetest.Service) { s.Runs(gatetest.SQLOutbox, 0.4, 1, 20) }
	for name, c := range map[string]struct {
		both, change func(*gatetest.Service)
		pairs        int
		says         string
	}{
		"N+1":                   {nil, gatetest.NPlusOne, 2, "regression; `select … from prices where id = $1` now runs 11 times per message, was 1"},
		"invalid timings":       {func(s *gatetest.Service) { s.Invalid = true }, gatetest.NPlusOne, 2, "now runs 11 times per message, was 1"},
		"one query, by a timer": {poller, func(s *gatetest.Service) { s.Runs("begin", 1.01, 0, 0); s.Runs("select $1", 1, 1, 0) }, 2, "`select $1` now runs once per message, was 0"},
		"dropped index":         {nil, func(s *gatetest.Service) { s.Statements[0].Blocks = 45 * gatetest.Messages }, 3, "from prices where id = $1` now touches 45 blocks per call, was 3"},
		"more rows":             {nil, func(s *gatetest.Service) { s.Statements[1].Rows *= 2 }, 3, "values ($1)` now touches 2 rows per call, was 1"},
		"second commit":         {nil, func(s *gatetest.Service) { s.Commits = 2 }, 2, "Writing commits per message: 2, up from 1"},
		"a publish":             {nil, func(s *gatetest.Service) { s.Publishes = 1 }, 2, "Publishes per message: 1, up from 0"},
		"leak":                  {nil, func(s *gatetest.Service) { s.Leak = 1e6 }, 3, "Service memory growth per message: "},
		"CPU time":              {nil, func(s *gatetest.Service) { s.CPU *= 2 }, 3, "Service CPU time per message: "},
		"slow tail":             {nil, func(s *gatetest.Service) { s.Tail = 5 }, 6, "Latency p99: "},
		"slower handler":        {nil, slowerHandler, 6, "Latency p1: worse by "},
		"on a quiet machine":    {quietMachine, slowerHandler, 3, "Latency p1: worse by 2"},
	} {
		r := gatetest.Gated(t, 1, c.both, c.change)
		if headline := documentOf(r).Headline; r.Status != gate.Fail || len(r.Comparison.AllA) != c.pairs || !strings.Contains(headline, c.says) {
			t.Errorf("%s: %s after %d pairs, want %q after %d", name, headline, len(r.Comparison.AllA), c.says, c.pairs)
		}
	}
}

func TestCounts_passAndNameWhatIsOpen(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		both, change func(*gatetest.Service)
		path         string
		want         gate.Status
		reason       string
	}{
		"a poller":                           {nil, func(s *gatetest.Service) { s.Runs(gatetest.SQLOutbox, 2, 20, 100) }, "work.statements_per_message", gate.Pass, ""},
		"a poller that is faster under load": {nil, func(s *gatetest.Service) { s.Runs(gatetest.SQLOutbox, 4, 20, 150) }, "work.statements_per_message", gate.Unknown, "may be a timer"},
		"a poller that writes": {
			nil, func(s *gatetest.Service) { s.Runs("update leases set at = now()", 1, 2, 50); s.Commits = 2 }, "work.commits_per_message", gate.Unknown, "may be the work of timers",
		},
		"a heartbeat":         {nil, func(s *gatetest.Service) { s.Publishes, s.Heartbeats = 1, 50 }, "work.publishes_per_message", gate.Pass, ""},
		"a slow timer":        {nil, func(s *gatetest.Service) { s.Runs("select count(*) from orders", 0.01, 50, 0) }, "work.blocks_per_message", gate.Unknown, "may be a timer"},
		"a renamed statement": {nil, func(s *gatetest.Service) { s.Statements[0].Text += " limit $2" }, "work.statements_per_message", gate.Pass, ""},
		"smaller batches": {
			func(s *gatetest.Service) {
				s.Runs("update outbox set sent = $1", 0.1, 1, 0)
				s.Statements[2].Rows = gatetest.Messages
			}, func(s *gatetest.Service) { s.Statements[2].Calls *= 7 },
			"work.statements_per_message", gate.Unknown, "the size of batches",
		},
		"a plan that flips": {
			nil, func(s *gatetest.Service) { s.Statements[0].Blocks *= int64(1 + 20*(s.Pair%3)) }, "work.blocks_per_message", gate.Unknown, "11 to 131, was 11, which has not repeated",
		},
		"slow tails in one run": {
			nil, func(s *gatetest.Service) { s.Tail = float64(max(0, 2-s.Pair)) }, "latency_seconds.sojourn.p99", gate.Noisy, "too noisy",
		},
		"no pg_stat_statements": {func(s *gatetest.Service) { s.Unread = "not loaded" }, gatetest.NPlusOne, "work.statements_per_message", gate.Unknown, "not loaded"},
		"no drain":              {func(s *gatetest.Service) { s.Stuck = true }, gatetest.NPlusOne, "work.statements_per_message", gate.Unknown, "did not drain"},
	} {
		r := gatetest.Gated(t, 1, c.both, c.change)
		for _, check := range r.Checks {
			named := strings.Contains(documentOf(r).Headline, result.NameOf(c.path))
			if check.Name == c.path && (r.Status != gate.Pass || check.Status != c.want || !strings.Contains(check.Reason, c.reason) || named == (c.want == gate.Pass)) {
				t.Errorf("%s: %s is %s (%s), want %s (%s), in %s", name, c.path, check.Status, check.Reason, c.want, c.reason, documentOf(r).Headline)
			}
		}
	}
}

func TestCounts_onABusyMachine(t *testing.T) {
	t.Parallel()
	const gates = 100
	unchanged, slower, pairs := map[gate.Status]int{}, map[gate.Status]int{}, 0
	for seed := range uint64(gates) {
		r := gatetest.Gated(t, seed, nil, nil)
		unchanged[r.Status]++
		pairs += len(r.Comparison.AllA)
		slower[gatetest.Gated(t, seed, nil, slowerHandler).Status]++
	}
	t.Logf("unchanged: %v in %.1f pairs; slower: %v", unchanged, float64(pairs)/gates, slower)
	if unchanged[gate.Fail] > gates/100 || unchanged[gate.Undecided] > gates/20 || slower[gate.Fail] < gates*95/100 || slower[gate.Pass] > 0 {
		t.Error("want at most 1 % of the unchanged to fail and 5 % undecided, and 95 % of the slower to fail")
	}
}

func TestCounts_aSlowdownFailsWithinFourPairsOnAQuietMachine(t *testing.T) {
	t.Parallel()
	for seed := range uint64(50) {
		if r := gatetest.Gated(t, seed, quietMachine, slowerHandler); r.Status != gate.Fail || len(r.Comparison.AllA) > 4 {
			t.Errorf("seed %d: %s after %d pairs", seed, r.Status, len(r.Comparison.AllA))
		}
	}
}

func TestCounts_undecidedPassNamesTheTimes(t *testing.T) {
	t.Parallel()
	r := gatedWithLows(t, map[string][]float64{compare.A: {100, 100, 100, 100, 104}, compare.B: {108, 108, 108, 108, 108}})
	if r.Status != gate.Undecided || r.AllowsMerge() {
		t.Fatalf("%s", headlineOf(r))
	}
	r.UndecidedPasses = true
	headline := documentOf(r).Headline
	_, limits, _ := strings.Cut(headline, "busy machine")
	if !r.AllowsMerge() || !strings.Contains(headline, "OK to merge") || !strings.Contains(limits, "Latency p1") || !strings.Contains(limits, "not checked") {
		t.Errorf("the first line is %q", headline)
	}
}

func TestCounts_areNotJudgedUnlessAsked(t *testing.T) {
	t.Parallel()
	r := gatetest.Gated(t, 1, nil, gatetest.NPlusOne)
	released := must.Get(gate.Gate{Policy: gate.Default()}.Judge(compare.Side{Runs: r.Comparison.AllA}, compare.Side{Runs: r.Comparison.AllB}, true))(t)
	if text := fullTextOf(released); released.Status != gate.Invalid || strings.Contains(text, "Statements") {
		t.Errorf("without counts, two pairs give:\n%s", text)
	}
}

// The values are those of unchanged services, in ms. The lowest are all the baseline's.
func TestCounts_luckyRunsFailNoCandidate(t *testing.T) {
	t.Parallel()
	for name, lows := range map[string]map[string][]float64{
		"a poller": {
			compare.A: {6.07, 7.04, 6.21, 7.46, 7.29, 7.44, 6.92, 6.73, 7.71, 7.04, 6.18},
			compare.B: {6.83, 7.14, 8.11, 7.0, 6.92, 8.49, 7.03, 7.41, 7.09, 7.05, 7.15},
		},
		"a refactoring":         refactoring,
		"an overloaded machine": {compare.A: {7.43, 4.40, 7.66, 6.23, 7.15, 4.37}, compare.B: {7.0, 8.14, 5.83, 9.5, 5.76, 8.43}},
	} {
		report := gatedWithLows(t, lows)
		i := slices.IndexFunc(report.Checks, func(c gate.Check) bool { return c.Name == gate.PathLowLatency })
		if check := report.Checks[i]; check.Status == gate.Fail {
			t.Errorf("%s: the gate fails: %s", name, check.Reason)
		}
	}
}

// refactoring has the first percentiles of a service whose functions were moved, at a load average of 25 or more.
var refactoring = map[string][]float64{compare.A: {10.6, 6.0, 6.8, 7.6}, compare.B: {11.9, 9.2, 9.1, 12.3}}

// gatedWithLows runs a gate on a busy machine, whose runs have these first percentiles, in ms.
func gatedWithLows(t *testing.T, lows map[string][]float64) *gate.Report {
	t.Helper()
	source := rand.New(rand.NewPCG(1, 1))
	run := func(_ context.Context, step compare.Step) (*result.Result, error) {
		r := (&gatetest.Service{Pair: step.Pair, Handler: 0.02, CPU: 0.002, Commits: 1, Busy: true}).Result(fmt.Sprint(step), source)
		r.Latency.Sojourn.P1 = new(lows[step.Side][step.Pair-1] / 1000)
		return r, nil
	}
	return must.Get(gate.Gate{Policy: gate.Default(), Counts: true}.Run(t.Context(), compare.Loop{Pairs: len(lows[compare.A]), Run: run}))(t)
}
