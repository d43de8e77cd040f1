package gate_test

import (
	"encoding/json"
	"strings"
	"testing"

	"spillway/internal/analysis/compare"
	"spillway/internal/analysis/gate"
	"spillway/internal/analysis/gate/gatetest"
	"spillway/internal/result"
	"spillway/internal/result/resulttest"
	"spillway/internal/testutil/must"
)

// serviceRuns returns runs of one service, whose times and WAL bytes are multiplied by factor.
func serviceRuns(seed uint64, end, walLevel string, factor float64) []*result.Result {
	runs := resulttest.Runs(10, 40, seed)
	for _, r := range runs {
		r.Profile, r.Service = json.RawMessage(`{"service": {"queue": "q"}}`), &result.UserService{LatencyEnd: end}
		r.Environment.Postgres = result.Postgres{Settings: map[string]string{"wal_level": walLevel}}
		r.Latency.Sojourn.P50 *= factor
		r.Latency.Sojourn.P99 *= factor
		*r.Inbox.WALBytesPerMessage *= factor
		r.Thresholds = []result.ThresholdOutcome{{Expression: "latency_seconds.sojourn.p99<3s", Observed: &r.Latency.Sojourn.P99, OK: factor == 1}}
	}
	return runs
}

func TestAnotherWayOfMeasuringIsNoRegression(t *testing.T) {
	t.Parallel()
	was, now := serviceRuns(1, result.EndRow, "replica", 1), serviceRuns(2, result.EndCommit, "logical", 3)
	r := gatetest.Judged(t, was, now, false)
	if r.Status != gate.Pass || !strings.Contains(headlineOf(r), "; latency and ") {
		t.Errorf("against recorded runs: %s", headlineOf(r))
	}
	for _, c := range r.Checks {
		if (strings.Contains(c.Name, "sojourn") || strings.Contains(c.Name, "wal_bytes")) && c.Status != gate.Unknown {
			t.Errorf("%s is %s", c.Name, c.Status)
		}
	}
	if r := gatetest.Judged(t, was, now, true); r.Status != gate.Invalid || !strings.Contains(headlineOf(r), "at the row's time in the baseline, and at the commit in the candidate") {
		t.Errorf("in pairs: %s", headlineOf(r))
	}
	if r := gatetest.Judged(t, serviceRuns(1, result.EndCommit, "logical", 1), now, false); r.Status != gate.Fail {
		t.Errorf("measured in the same way: %s", headlineOf(r))
	}
}

func TestAGateStopsOnceCommitsNameNoMessage(t *testing.T) {
	t.Parallel()
	a, b := compare.Side{Runs: resulttest.Runs(1, 40, 1)}, compare.Side{Runs: resulttest.Runs(1, 40, 2)}
	g := gate.Gate{Policy: gate.Default()}
	if gate.CanStop(g, a, b) {
		t.Error("one sound pair stops the gate")
	}
	b.Runs[0].Observed = result.SeeAll &^ result.SeeEffects
	result.OmitUnobserved(b.Runs[0])
	if !gate.CanStop(g, a, b) || !gate.CannotSeeCompletions(g, must.Get(g.Judge(a, b, true))(t)) {
		t.Error("the gate goes on without knowing what was applied")
	}
	if g.Metrics = []compare.Metric{{Path: "latency_seconds.sojourn.p50"}}; gate.CanStop(g, a, b) {
		t.Error("the gate stops although the chosen metric is there")
	}
}
