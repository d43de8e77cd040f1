package gate_test

import (
	"fmt"
	"testing"

	"spillway/internal/analysis/compare"
	"spillway/internal/analysis/gate"
	"spillway/internal/result/resulttest"
	"spillway/internal/testutil/must"
)

// batchSide returns runs with a batch size, and with median times in milliseconds.
func batchSide(size int, service, sojourn float64) compare.Side {
	runs := resulttest.Runs(10, 40, uint64(service)) // the seed gives each side run ids of its own
	for i, r := range runs {
		noise := 1 + float64(i*size%7)/1000
		r.Profile = fmt.Appendf(nil, `{"workers": {"batch": {"size": %d}}}`, size)
		r.Latency.Service.P50 = service * noise / 1000
		r.Latency.Sojourn.P50 = sojourn * noise / 1000
	}
	return compare.Side{Runs: runs}
}

func TestJudge_otherBatchesAreJudgedEndToEnd(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		candidate compare.Side
		want      gate.Status
	}{
		"larger batches take longer, and end sooner": {batchSide(50, 250, 400), gate.Pass},
		"smaller batches are faster, and end later":  {batchSide(10, 210, 2000), gate.Fail},
		"no batches, which end later":                {batchSide(0, 200, 2000), gate.Fail},
		"the same batches take longer":               {batchSide(20, 250, 1000), gate.Fail},
	} {
		r := must.Get(gate.Gate{Policy: gate.Default()}.Judge(batchSide(20, 220, 1000), row.candidate, true))(t)
		if r.Status != row.want {
			t.Errorf("%s: %s, want %s", name, headlineOf(r), row.want)
		}
	}
}

func TestJudge_acceptsTrailerWithDisplayName(t *testing.T) {
	t.Parallel()
	const trailer = "latency_seconds.service.p50 by 38%; why"
	for value, want := range map[string]gate.Status{trailer: gate.Pass, "Service time p50 by 38%; why": gate.Pass, "Service time p99 by 38%; why": gate.Fail} {
		g := gate.Gate{Policy: gate.Default(), Allowances: []gate.Trailer{{Value: value}}}
		r := must.Get(g.Judge(batchSide(20, 220, 1000), batchSide(20, 250, 1000), true))(t)
		if r.Status != want || (len(r.IgnoredTrailers()) == 0) != (want == gate.Pass) {
			t.Errorf("%s: %s, and %q; want %s", value, headlineOf(r), r.IgnoredTrailers(), want)
		}
	}
}

func TestJudge_newestTrailerCountsByEitherName(t *testing.T) {
	t.Parallel()
	newestFirst := []gate.Trailer{{Value: "Service time p50 by 6%; why", Commit: "b"}, {Value: "latency_seconds.service.p50 by 38%; why", Commit: "a"}}
	g := gate.Gate{Policy: gate.Default(), Allowances: newestFirst}
	if r := must.Get(g.Judge(batchSide(20, 220, 1000), batchSide(20, 250, 1000), true))(t); r.Status != gate.Fail {
		t.Errorf("%s, want a failure", headlineOf(r))
	}
}
