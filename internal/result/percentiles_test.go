package result

import (
	"math"
	"reflect"
	"strings"
	"testing"

	"spillway/internal/testutil/must"
)

func TestOmitPercentiles_staysUnknownWhenSaved(t *testing.T) {
	t.Parallel()
	r := &Result{Latency: Latencies{Confirm: &Latency{Count: 40, P1: new(1.0), P50: 2, P99: 3, Max: 4}}}
	OmitPercentiles(r, 100)
	if median := r.Clone().Latency.Confirm.RoughMedian(); median != 2 {
		t.Errorf("the rough median is %v, want 2", median)
	}
	dir := t.TempDir()
	must.Do(t, Write(dir, r))
	saved, text, err := Read(dir)
	must.Do(t, err)
	for _, name := range []string{"p1", "p50", "p90", "p95", "p99", "p999"} {
		path := "latency_seconds.confirm." + name
		if x, known, _ := saved.Lookup(path); known || !saved.Threshold(path+"<1h").Undecided || !strings.Contains(string(text), `"`+name+`": null`) {
			t.Errorf("%s is %v, want it null, and its threshold undecided", name, x)
		}
	}
	if !saved.Threshold("latency_seconds.confirm.max<=4s").OK || DurationText(saved.Latency.Confirm.P99) != "unknown" {
		t.Errorf("got %+v, want the maximum, and an unknown p99", saved.Latency.Confirm)
	}
}

func TestOmitPercentiles_reachesEveryLatency(t *testing.T) {
	t.Parallel()
	r := &Result{Classes: map[string]*Class{"a": {}}, Subscribers: &Subscribers{}}
	var all []*Latency
	for _, path := range Paths() {
		if owner, isLatency := strings.CutSuffix(strings.ReplaceAll(path, "*", "a"), ".p999"); isLatency {
			all = append(all, &Latency{Count: 1})
			valueAt(r, owner).Set(reflect.ValueOf(all[len(all)-1]))
		}
	}
	OmitPercentiles(r, 2)
	for i, l := range all {
		if !math.IsNaN(l.P99) {
			t.Errorf("latency %d of %d keeps its p99", i+1, len(all))
		}
	}
}
