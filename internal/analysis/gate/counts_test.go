package gate

import (
	"context"
	"encoding/json"
	"fmt"
	"math"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"spillway/internal/analysis/compare"
	"spillway/internal/result"
	"spillway/internal/testutil/golden"
	"spillway/internal/testutil/must"
)

const (
	sqlPrice  = "select id, cents from prices where id = $1"
	sqlOutbox = "select * from outbox for update skip locked"
	messages  = 200
)

// service describes a build, and the run of it that is being made.
type service struct {
	pair                 int
	handler, cpu, leak   float64 // per message
	commits, publishes   float64
	heartbeats           float64 // publishes per second without messages
	tail                 float64 // added to the p99
	statements           []result.Statement
	unread               string
	busy, invalid, stuck bool
}

// runs adds a statement with its calls and blocks per message, and its calls per second without messages.
func (s *service) runs(text string, calls, blocks, idle float64) {
	s.statements = append(s.statements, result.Statement{
		Text: text, Calls: int64(calls * messages), Rows: int64(min(calls, blocks) * messages), Blocks: int64(blocks * messages), IdleCallsPerSecond: &idle,
	})
}

// result returns a run of 4 s. On a busy machine, the noise grows with the percentile, and some runs have a queue.
func (s *service) result(id string, source *rand.Rand) *result.Result {
	noisy := func(x, noise float64) *float64 {
		if !s.busy {
			noise = 0.005
		}
		return new(x * math.Exp(noise*source.NormFloat64()))
	}
	queue := 0.0
	if s.busy && source.Float64() < 0.1 {
		queue = 0.1 * source.Float64()
	}
	w := &result.Work{Messages: messages, Seconds: 4, CommitsPerMessage: &s.commits, PublishesPerMessage: &s.publishes, IdlePublishesPerSecond: &s.heartbeats}
	r := &result.Result{
		Verdict: result.Pass, Run: result.Run{ID: id, Name: "shop"}, Profile: json.RawMessage(`{"service":{"queue":"orders"}}`), Work: w,
		Messages: result.Messages{Offered: messages, Applied: messages}, Rates: result.Rates{Applied: noisy(50, 0.02)}, RetryStorm: result.Storm{Amplification: new(1.0)},
		Latency: result.Latencies{Sojourn: &result.Latency{P1: new(*noisy(s.handler+0.004, 0.025) + queue), P50: *noisy(s.handler+0.01, 0.15) + 2*queue, P99: *noisy(0.1, 0.3) + 3*queue + s.tail}},
		Inbox:   result.Inbox{WALBytesPerMessage: noisy(700*s.commits, 0.05)},
		Process: result.Process{AllocationsPerMessage: new(100 * float64(s.pair) * s.handler)},
		Service: &result.UserService{
			LatencyEnd: result.EndCommit, CPUSecondsPerMessage: noisy(s.cpu, 0.05), MemoryPeakBytes: noisy(100e6+s.leak*messages, 0.02), MemoryGrowthBytesPerMessage: noisy(s.leak, 0.05),
		},
	}
	if s.busy {
		r.Process.OthersShareOfMachine = new(0.9)
	}
	if s.invalid {
		r.Verdict = result.Invalid
	}
	if s.unread != "" {
		r.Findings = []result.Finding{{Severity: result.Info, Code: result.CodeStatementsUnread, What: s.unread}}
		return r
	}
	w.Statements, w.StatementsPerMessage, w.RowsPerMessage, w.BlocksPerMessage = s.statements, new(0.0), new(0.0), new(0.0)
	for i, st := range w.Statements {
		*w.StatementsPerMessage += float64(st.Calls) / messages
		*w.RowsPerMessage += float64(st.Rows) / messages
		*w.BlocksPerMessage += float64(st.Blocks) / messages
		if s.stuck {
			w.Statements[i].IdleCallsPerSecond = nil
		}
	}
	return r
}

// gated runs a gate with counts on a busy machine. both and change may be nil; change is the candidate's.
func gated(t *testing.T, seed uint64, both, change func(*service)) *Report {
	t.Helper()
	source := rand.New(rand.NewPCG(seed, seed))
	run := func(_ context.Context, step compare.Step) (*result.Result, error) {
		s := &service{pair: step.Pair, handler: 0.02, cpu: 0.002, commits: 1, busy: true}
		s.runs(sqlPrice, 1, 3, 0)
		s.runs("insert into orders values ($1)", 1, 8, 0)
		if both != nil {
			both(s)
		}
		if change != nil && step.Side == compare.B {
			change(s)
		}
		return s.result(fmt.Sprint(step), source), nil
	}
	return must.Get(Gate{Policy: Default(), Counts: true, StopEarly: true}.Run(t.Context(), compare.Loop{Pairs: 15, Run: run}))(t)
}

func nPlusOne(s *service) {
	s.statements = s.statements[1:]
	s.runs(sqlPrice, 11, 33, 0)
}

func TestCounts_failAndNameTheCause(t *testing.T) {
	t.Parallel()
	poller := func(s *service) { s.runs(sqlOutbox, 0.4, 1, 20) }
	for name, c := range map[string]struct {
		both, change func(*service)
		pairs        int
		says         string
	}{
		"N+1":                   {nil, nPlusOne, 2, "regression; `select … from prices where id = $1` now runs 11 times per message, was 1"},
		"invalid timings":       {func(s *service) { s.invalid = true }, nPlusOne, 2, "now runs 11 times per message, was 1"},
		"one query, by a timer": {poller, func(s *service) { s.runs("begin", 1.01, 0, 0); s.runs("select $1", 1, 1, 0) }, 2, "`select $1` now runs once per message, was 0"},
		"dropped index":         {nil, func(s *service) { s.statements[0].Blocks = 45 * messages }, 3, "from prices where id = $1` now touches 45 blocks per call, was 3"},
		"more rows":             {nil, func(s *service) { s.statements[1].Rows *= 2 }, 3, "values ($1)` now touches 2 rows per call, was 1"},
		"second commit":         {nil, func(s *service) { s.commits = 2 }, 2, "Writing commits per message: 2, up from 1"},
		"a publish":             {nil, func(s *service) { s.publishes = 1 }, 2, "Publishes per message: 1, up from 0"},
		"leak":                  {nil, func(s *service) { s.leak = 1e6 }, 3, "Service memory growth per message: "},
		"CPU time":              {nil, func(s *service) { s.cpu *= 2 }, 3, "Service CPU time per message: "},
		"slow tail":             {nil, func(s *service) { s.tail = 5 }, 6, "End-to-end latency p99: "},
		"slower handler":        {nil, func(s *service) { s.handler *= 1.3 }, 3, "End-to-end latency p1: worse by 19.2 %"},
	} {
		r := gated(t, 1, c.both, c.change)
		if headline := r.Screen(0).Headline; r.Status != Fail || len(r.Comparison.AllA) != c.pairs || !strings.Contains(headline, c.says) {
			t.Errorf("%s: %s after %d pairs, want %q after %d", name, headline, len(r.Comparison.AllA), c.says, c.pairs)
		}
	}
}

func TestCounts_passAndNameWhatIsOpen(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		both, change func(*service)
		path         string
		want         Status
		reason       string
	}{
		"a poller":                           {nil, func(s *service) { s.runs(sqlOutbox, 2, 20, 100) }, "work.statements_per_message", Pass, ""},
		"a poller that is faster under load": {nil, func(s *service) { s.runs(sqlOutbox, 4, 20, 150) }, "work.statements_per_message", Unknown, "may be a timer"},
		"a poller that writes": {
			nil, func(s *service) { s.runs("update leases set at = now()", 1, 2, 50); s.commits = 2 }, "work.commits_per_message", Unknown, "may be the work of timers",
		},
		"a heartbeat":         {nil, func(s *service) { s.publishes, s.heartbeats = 1, 50 }, "work.publishes_per_message", Pass, ""},
		"a slow timer":        {nil, func(s *service) { s.runs("select count(*) from orders", 0.01, 50, 0) }, "work.blocks_per_message", Unknown, "may be a timer"},
		"a renamed statement": {nil, func(s *service) { s.statements[0].Text += " limit $2" }, "work.statements_per_message", Pass, ""},
		"smaller batches": {
			func(s *service) { s.runs("update outbox set sent = $1", 0.1, 1, 0); s.statements[2].Rows = messages }, func(s *service) { s.statements[2].Calls *= 7 },
			"work.statements_per_message", Unknown, "the size of batches",
		},
		"a plan that flips": {
			nil, func(s *service) { s.statements[0].Blocks *= int64(1 + 20*(s.pair%3)) }, "work.blocks_per_message", Unknown, "11 to 131, was 11, which has not repeated",
		},
		"slow tails, but for one run": {
			nil, func(s *service) { s.tail = float64(min(1, s.pair-1)) }, "latency_seconds.sojourn.p99", Noisy, "too noisy",
		},
		"no pg_stat_statements": {func(s *service) { s.unread = "not loaded" }, nPlusOne, "work.statements_per_message", Unknown, "not loaded"},
		"no drain":              {func(s *service) { s.stuck = true }, nPlusOne, "work.statements_per_message", Unknown, "did not drain"},
	} {
		r := gated(t, 1, c.both, c.change)
		for _, check := range r.Checks {
			named := strings.Contains(r.Screen(0).Headline, result.NameOf(c.path))
			if check.Name == c.path && (r.Status != Pass || check.Status != c.want || !strings.Contains(check.Reason, c.reason) || named == (c.want == Pass)) {
				t.Errorf("%s: %s is %s (%s), want %s (%s), in %s", name, c.path, check.Status, check.Reason, c.want, c.reason, r.Screen(0).Headline)
			}
		}
	}
}

func TestCounts_onABusyMachine(t *testing.T) {
	t.Parallel()
	const gates = 100
	unchanged, slower, pairs := map[Status]int{}, map[Status]int{}, 0
	for seed := range uint64(gates) {
		r := gated(t, seed, nil, nil)
		unchanged[r.Status]++
		pairs += len(r.Comparison.AllA)
		if r = gated(t, seed, nil, func(s *service) { s.handler *= 1.3 }); len(r.Comparison.AllA) <= 5 {
			slower[r.Status]++
		}
	}
	t.Logf("unchanged: %v in %.1f pairs; slower, within 5 pairs: %v", unchanged, float64(pairs)/gates, slower)
	if unchanged[Fail] > gates/50 || unchanged[Undecided] > gates/20 || slower[Fail] < gates*95/100 || slower[Pass] > 0 {
		t.Error("want at most 2 % of the unchanged to fail and 5 % undecided, and 95 % of the slower to fail")
	}
}

func TestCounts_screens(t *testing.T) {
	t.Parallel()
	golden.Equal(t, "n-plus-1.screen.txt", gated(t, 1, nil, nPlusOne).Screen(80).Text(80))
	golden.Equal(t, "uncounted.screen.txt", gated(t, 1, func(s *service) { s.unread = "not loaded" }, nil).Screen(80).Text(80))
}

func TestCounts_statementsStayText(t *testing.T) {
	t.Parallel()
	r := gated(t, 1, nil, func(s *service) { s.runs("update \"<b>`@all|\x1b[2J\" set a = messages.lost", 1, 1, 0) })
	for _, c := range []struct{ got, want string }{
		{r.Screen(0).Text(0), "`update \"<b>'@all|\\x1b[2J\" set a = messages.lost` now"},
		{golden.Written(t, r.Markdown), "\\`update \"&#60;b&#62;'&#64;all\\|\\\\x1b\\[2J\" set a = messages.lost\\` now"},
		{golden.Written(t, r.JUnit), "&lt;b&gt;&#39;@all|\\x1b[2J"},
	} {
		if !strings.Contains(c.got, c.want) {
			t.Errorf("no %s in:\n%s", c.want, c.got)
		}
	}
}

func TestCounts_keepTheColumnsOfAHistory(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "history.csv")
	r := gated(t, 1, nil, nPlusOne)
	must.Do(t, r.AppendHistory(path))
	must.Do(t, CheckHistory(path, GatedMetrics(true), false))

	released := must.Get(Gate{Policy: Default()}.Judge(compare.Side{Runs: r.Comparison.AllA}, compare.Side{Runs: r.Comparison.AllB}, true))(t)
	must.Do(t, released.AppendHistory(path))
	if text := golden.Written(t, released.Text); released.Status != Invalid || strings.Contains(text, "Statements") {
		t.Errorf("without counts, two pairs give:\n%s", text)
	}
}

// The values are those of an unchanged service with a poller, in ms. The three lowest are all the baseline's.
func TestCounts_luckyRunsFailNoCandidate(t *testing.T) {
	t.Parallel()
	lows := map[string][]float64{
		compare.A: {6.07, 7.04, 6.21, 7.46, 7.29, 7.44, 6.92, 6.73, 7.71, 7.04, 6.18},
		compare.B: {6.83, 7.14, 8.11, 7.0, 6.92, 8.49, 7.03, 7.41, 7.09, 7.05, 7.15},
	}
	source := rand.New(rand.NewPCG(1, 1))
	run := func(_ context.Context, step compare.Step) (*result.Result, error) {
		r := (&service{pair: step.Pair, handler: 0.02, cpu: 0.002, commits: 1, busy: true}).result(fmt.Sprint(step), source)
		r.Latency.Sojourn.P1 = new(lows[step.Side][step.Pair-1] / 1000)
		return r, nil
	}
	report := must.Get(Gate{Policy: Default(), Counts: true}.Run(t.Context(), compare.Loop{Pairs: len(lows[compare.A]), Run: run}))(t)
	i := slices.IndexFunc(report.Checks, func(c Check) bool { return c.Name == pathLowLatency })
	if check := report.Checks[i]; check.Status == Fail {
		t.Errorf("the gate fails: %s", check.Reason)
	}
}
