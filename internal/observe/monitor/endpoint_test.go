package monitor

import (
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
func beginRun(t *testing.T, e *Endpoint, id, stackURL string) (pass func()) {
	t.Helper()
	registry, res := prometheus.NewRegistry(), &result.Result{Verdict: result.Pass}
	res.Run = result.Run{ID: id, Labels: map[string]string{"only_" + id: "x"}}
	m := must.Get(metrics.New(registry, metrics.Options{
		RunID: id, Labels: res.Run.Labels, Latencies: latency.NewSet(), Counts: ledger.New(nil, 0, 0).Counts,
	}))(t)
	end := must.Get(e.export(&Config{Run: res.Run, Dir: t.TempDir(), Prometheus: stackURL, Logf: func(string, ...any) {}}, func() prometheus.Gatherer { return registry }))(t)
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
	e := &Endpoint{Addr: "127.0.0.1:0"}
	defer e.Close()
	beginRun(t, e, "a", "")()
	addr := e.server.Addr()
	beginRun(t, e, "b", "")()
	pass := beginRun(t, e, "c", "")
	if e.server.Addr() != addr {
		t.Errorf("address %s, want %s", e.server.Addr(), addr)
	}
	for metric, want := range map[string][]string{"spillway_verdict": {"a", "b"}, "spillway_acks_total": {"c"}} {
		if got := runsWith(t, e, metric); !slices.Equal(got, want) {
			t.Errorf("%s of %v, want %v", metric, got, want)
		}
	}
	pass()
	e.replace(prometheus.NewRegistry(), time.Now().Add(resultRetention+time.Second))
	if got := runsWith(t, e, "spillway_verdict"); !slices.Equal(got, []string{"c"}) {
		t.Errorf("after the retention: verdicts of %v, want that of the last run", got)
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
