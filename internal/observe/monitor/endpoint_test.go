package monitor

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"spillway/internal/observe/latency"
	"spillway/internal/observe/ledger"
	"spillway/internal/observe/metrics"
	"spillway/internal/result"
	"spillway/internal/testutil/must"
)

// beginRun exports a run, and returns the function that ends it with a pass.
func beginRun(t *testing.T, e *Endpoint, id, targets string) (pass func()) {
	t.Helper()
	registry, res := prometheus.NewRegistry(), &result.Result{Verdict: result.Pass}
	res.Run = result.Run{ID: id, Labels: map[string]string{"only_" + id: "x"}}
	m := must.Get(metrics.New(registry, metrics.Options{
		RunID: id, Labels: res.Run.Labels, Latencies: latency.NewSet(), Counts: ledger.New(nil, 0, 0).Counts,
	}))(t)
	end := must.Get(e.export(&Config{Run: res.Run, TargetsDir: targets, Logf: func(string, ...any) {}}, func() prometheus.Gatherer { return registry }))(t)
	return func() {
		m.SetResult(res)
		end(res)
	}
}

// runsWith returns the ids of the runs that have a metric.
func runsWith(t *testing.T, e *Endpoint, metric string) (ids []string) {
	t.Helper()
	for _, family := range must.Get(e.Gather())(t) {
		for _, series := range family.GetMetric() {
			for _, label := range series.GetLabel() {
				if family.GetName() == metric && label.GetName() == "run_id" {
					ids = append(ids, label.GetValue())
				}
			}
		}
	}
	slices.Sort(ids)
	return slices.Compact(ids)
}

func TestEndpoint_keepsAddressAndEarlierResults(t *testing.T) {
	t.Parallel()
	pushing, targets := 0, t.TempDir()
	e := &Endpoint{Addr: "127.0.0.1:0", Push: func(prometheus.Gatherer) func() { pushing++; return func() { pushing-- } }}
	defer e.Close()
	beginRun(t, e, "a", targets)()
	addr := e.server.Addr()
	beginRun(t, e, "b", targets)()
	pass := beginRun(t, e, "c", targets)
	if e.server.Addr() != addr || pushing != 1 {
		t.Errorf("address %s, want %s; %d runs are pushed, want 1", e.server.Addr(), addr, pushing)
	}
	for metric, want := range map[string][]string{"spillway_verdict": {"a", "b"}, "spillway_acks_total": {"c"}} {
		if got := runsWith(t, e, metric); !slices.Equal(got, want) {
			t.Errorf("%s of %v, want %v", metric, got, want)
		}
	}
	if files := must.Get(filepath.Glob(filepath.Join(targets, "*")))(t); len(files) != 1 {
		t.Errorf("targets %v, want one", files)
	}
	pass()
	e.replace(prometheus.NewRegistry(), time.Now().Add(resultRetention+time.Second))
	if got := runsWith(t, e, "spillway_verdict"); !slices.Equal(got, []string{"c"}) {
		t.Errorf("after the retention: verdicts of %v, want that of the last run", got)
	}
}

func TestEndpoint_movesTargetToNewStack(t *testing.T) {
	t.Parallel()
	e, first, second := &Endpoint{Addr: "127.0.0.1:0"}, t.TempDir(), t.TempDir()
	count := func(dir string) int { return len(must.Get(os.ReadDir(dir))(t)) }
	beginRun(t, e, "a", first)()
	beginRun(t, e, "b", second)()
	if count(first) != 0 || count(second) != 1 {
		t.Errorf("%d and %d targets, want 0 and 1", count(first), count(second))
	}
	if e.Close(); count(second) != 0 {
		t.Error("the target remains after Close")
	}
}

// Scrapes count towards process.allocations_per_message, which must not drift from run to run.
func TestEndpoint_earlierResultsAddFewAllocations(t *testing.T) { //nolint:paralleltest // counts the allocations of the process
	e := &Endpoint{Addr: "127.0.0.1:0"}
	defer e.Close()
	var allocations []float64
	for _, id := range []string{"a", "b", "c", "d", "e", "f"} {
		pass := beginRun(t, e, id, "")
		allocations = append(allocations, testing.AllocsPerRun(2, func() { must.Get(e.Gather())(t) }))
		pass()
	}
	if allocations[5] > 1.2*allocations[0] {
		t.Errorf("allocations of a scrape in each run: %v", allocations)
	}
}
