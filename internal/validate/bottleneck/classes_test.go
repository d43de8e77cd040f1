package bottleneck_test

import (
	"testing"

	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/testutil/must"
	"spillway/internal/validate/bottleneck"
)

// A service whose handlers mostly take 10 ms and sometimes seconds has no prefetch to blame, unless messages queue.
func TestFindForClasses_slowHandlersOfAServiceAreNoWait(t *testing.T) {
	t.Parallel()
	const service = "name: a\nservice: {queue: q, command: [x]}\nmessage: {body: b.json, routing_key: q}\n"
	for backlog, want := range map[string]string{"0": result.BottleneckNone, "500": result.BottleneckPrefetch} {
		load := "load: {rate: 10, duration: 10s, classes: [{name: a}, {name: b, backlog: " + backlog + "}]}"
		p := must.Get(profile.Parse(profile.Source{Data: []byte(service + load)}, nil))(t)
		stages := &result.Stages{Total: new(0.401), Ready: new(0.001), Unseen: new(0.4)}
		class := result.Class{
			Stages: stages, Rates: result.ClassRates{Offered: new(5.0), Applied: new(5.0)},
			Latency: result.ClassLatencies{Sojourn: &result.Latency{Min: 0.01}},
		}
		r := &result.Result{
			Stages: stages, Utilization: &result.Utilization{}, Rates: result.Rates{Offered: new(10.0), Applied: new(10.0)},
			Bottleneck: &result.Bottleneck{}, Classes: map[string]*result.Class{"a": new(class), "b": new(class)},
		}
		bottleneck.FindForClasses(r, p)
		if got := r.Classes["a"].Bottleneck; got.Name != want {
			t.Errorf("with a backlog of %s: %+v, want %s", backlog, got, want)
		}
	}
}
