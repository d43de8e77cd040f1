package rundoc

import (
	"encoding/json"
	"testing"

	"spillway/internal/report/document"
	"spillway/internal/report/document/documenttest"
	"spillway/internal/result"
	"spillway/internal/testutil/golden"
)

func TestDifference_needsTheSameEndOfLatency(t *testing.T) {
	t.Parallel()
	run := func(end string, p99 float64) *result.Result {
		return &result.Result{Service: &result.UserService{LatencyEnd: end}, Latency: result.Latencies{Sojourn: &result.Latency{Count: 1, P99: p99}}}
	}
	row, commit := run(result.EndRow, 1), run(result.EndCommit, 2)
	f := metric{Path: "latency_seconds.sojourn.p99"}
	if got := f.difference(row, run(result.EndRow, 73.8)); got != "+7,280 %" {
		t.Errorf("a large difference is %q", got)
	}
	if other, same := f.difference(row, commit), f.difference(row, run(result.EndRow, 2)); other != "" || same != "+100 %" {
		t.Errorf("differences: %q with another end point, %q with the same", other, same)
	}
}

// The second run is of a release whose profile had more keys. One that the first lacks is no difference, unless it has no default.
func TestSideBySide_golden(t *testing.T) {
	t.Parallel()
	first := calmService(t)
	first.Run.ID = "first"
	first.Profile = json.RawMessage(`{"name": "a", "load": {"rate": 400}}`)

	second := sample(t)
	second.Run.ID = "second"
	second.Profile = json.RawMessage(`{"name": "a", "load": {"rate": 400, "skus": 1000, "later": 5}, "workers": {"prefetch": 8}}`)
	second.Environment.Broker = result.Broker{Product: "NATS JetStream", Version: "2.15.1", Synced: new(false)}

	golden.Equal(t, "side-by-side.txt", document.Terminal{}.Full(documenttest.Checked(t, Document(&Run{Result: first}, &Run{Result: second}))))
}
