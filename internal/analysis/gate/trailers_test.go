package gate_test

import (
	"testing"

	"spillway/internal/analysis/compare"
	"spillway/internal/analysis/gate"
	"spillway/internal/result"
	"spillway/internal/result/resulttest"
	"spillway/internal/testutil/must"
)

// The literal names are those of the reports of c2ce80c7. Commit messages have them, so they must not follow a rename.
func TestTrailer_namesAMetricAsAnyReleaseHas(t *testing.T) {
	t.Parallel()
	for path, released := range map[string]string{
		"rates.applied_per_second":                "Goodput",
		"inbox.applied_per_second":                "Inbox throughput",
		"latency_seconds.sojourn.p99":             "End-to-end latency p99",
		"latency_seconds.sojourn_uncorrected.p50": "End-to-end latency from send time p50",

		result.ClassPath("reset", "latency_seconds.sojourn.p99"): "End-to-end latency p99 of reset",
	} {
		judge := func(newestFirst ...gate.Trailer) gate.Status {
			g := gate.Gate{Policy: gate.Default(), Metrics: []compare.Metric{{Path: path}}, Allowances: newestFirst}
			return must.Get(g.Judge(sideWithHandler(40, 1), sideWithHandler(80, 2), true))(t).Status
		}

		for _, name := range []string{path, released, result.NameOf(path)} {
			if got := judge(gate.Trailer{Value: name + " by 150%; why"}); got != gate.Pass {
				t.Errorf("%s: %s, want a pass", name, got)
			}

			newer := gate.Trailer{Value: name + " by 1%; why", Commit: "newer"}
			if got := judge(newer, gate.Trailer{Value: released + " by 150%; why", Commit: "older"}); got != gate.Fail {
				t.Errorf("%s: %s, want it to supersede %s and fail", name, got, released)
			}
		}
	}
}

func sideWithHandler(milliseconds float64, seed uint64) compare.Side {
	runs := resulttest.Runs(10, milliseconds, seed)
	for _, r := range runs {
		r.Inbox.AppliedPerSecond = r.Rates.Applied
		r.Latency.Sojourn = &result.Latency{Count: 5400, P50: r.Latency.Service.P50, P99: r.Latency.Service.P50}
		r.Latency.SojournUncorrected = r.Latency.Sojourn
		r.Classes = map[string]*result.Class{"reset": {Latency: result.ClassLatencies{Sojourn: r.Latency.Sojourn}}}
	}
	return compare.Side{Runs: runs}
}
