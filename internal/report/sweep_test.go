package report_test

import (
	"strings"
	"testing"

	"spillway/internal/analysis/sweep/sweeptest"
	"spillway/internal/profile"
	"spillway/internal/report"
	"spillway/internal/result"
	"spillway/internal/testutil/golden"
)

// pageOfAxes returns the page of a sweep in which cell n has a goodput of 100 n.
func pageOfAxes(t *testing.T, axes ...profile.Axis) string {
	t.Helper()
	cells := 1
	for _, a := range axes {
		cells *= len(a.Values)
	}
	var runs []*result.Result
	for i := range cells {
		runs = append(runs, sweeptest.Measured(100*float64(i+1), 20, 1))
	}
	return golden.Rendered(t, report.Sweep, sweeptest.Report(axes, runs...))
}

func TestSweepPage_leadsWithMeasures(t *testing.T) {
	t.Parallel()
	page := pageOfAxes(t, profile.Axis{Key: "inbox.strategy", Values: []string{"statement", "batch"}})
	_, body, _ := strings.Cut(page, `<div class="measures">`)
	first, _, _ := strings.Cut(body, "</table>")
	contains(t, first, `"col">Inbox throughput (/s)</th><th scope="col">End-to-end latency p99<`) // they rank the cells
	for _, m := range result.Measures() {
		contains(t, first, m.Name)
	}
	contains(t, first, "30.0 ms", "4.00 ms", "<bdi>200</bdi>")
	contains(t, page, "within noise: End-to-end latency p99, Commits per message, ")
	if maps := strings.Count(page, `class="map"`); maps != 1 || strings.Contains(page, "<svg") {
		t.Errorf("%d heat maps, want only that of the throughput, and no curve over words", maps)
	}
}

func TestSweepPage_drawsCurvesOverNumber(t *testing.T) {
	t.Parallel()
	prefetch := profile.Axis{Key: "workers.prefetch", Values: []string{"100", "1", "10"}}
	strategy := profile.Axis{Key: "inbox.strategy", Values: []string{"statement", "batch"}}
	contains(t, pageOfAxes(t, strategy, prefetch),
		"Throughput and latency over workers.prefetch.", "<h3>End-to-end latency p99</h3>",
		`<line x1="0%" y1="66.67%" x2="50%" y2="50%"/><line x1="50%" y1="50%" x2="100%" y2="83.33%"/>`,
		"inbox.strategy=statement at 1: 200<", "inbox.strategy=batch at 100: 400<", "inbox.strategy=batch at 10: 20.0 ms<")
	delay := profile.Axis{Key: "network.broker_delay", Values: []string{"0s", "10ms"}}
	contains(t, pageOfAxes(t, delay), "Inbox throughput at 10.0 ms: 200<")
}

func TestSweepPage_showsLoadFaultAndStorm(t *testing.T) {
	t.Parallel()
	axes := []profile.Axis{{Key: "topology.tiers", Values: []string{"[100ms]", "[1s]"}}}
	var runs []*result.Result
	for _, storm := range []float64{700, 175} {
		r := sweeptest.Measured(20, 900, 1)
		r.Profile = []byte(`{"load": {"rate": 20, "duration": 6}, "faults": [{"kind": "workers.fail", "from": 0.5, "for": 3}]}`)
		r.RetryStorm.SmoothedPerSecond = &storm
		runs = append(runs, r)
	}
	chart := "<strong>" + result.RetryStormName + "</strong>"
	contains(t, golden.Rendered(t, report.Sweep, sweeptest.Report(axes, runs...)),
		"; 20 msg/s for 6.00 s, evenly spaced<", "workers.fail for 3.00 s, 500 ms into the load.", chart, `width: 25%"></span></span><span class="value">175/s`)
	if strings.Contains(pageOfAxes(t, axes...), chart) {
		t.Error("a sweep without retries has a chart of the storm")
	}
}

// wideSweepPage returns the page of a sweep with three long keys, and the columns of a fault.
func wideSweepPage(t *testing.T) string {
	t.Helper()
	axes := []profile.Axis{
		{Key: "workers.breaker.enabled", Values: []string{"false", "true"}},
		{Key: "workers.breaker.open_for", Values: []string{"500ms", "2s"}},
		{Key: "topology.tiers", Values: []string{"[500ms]", "[100ms, 500ms, 3s]"}},
	}
	var runs []*result.Result
	for i := range 8 {
		r := sweeptest.Measured(300, 3000, 1)
		r.RetryStorm = result.Storm{Outcome: result.StormRecovered, RecoverySeconds: new(2.5), SmoothedPerSecond: new(900 / float64(1+i)), Amplification: new(1.5)}
		r.Bottleneck = &result.Bottleneck{Name: result.BottleneckConcurrency}
		runs = append(runs, r)
	}
	return golden.Rendered(t, report.Sweep, sweeptest.Report(axes, runs...))
}
