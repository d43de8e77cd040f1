package search_test

import (
	"testing"

	"spillway/internal/analysis/search"
	"spillway/internal/profile"
	"spillway/internal/testutil/must"
)

func TestProfileFor_keepsASlowWorkerThroughout(t *testing.T) {
	t.Parallel()
	p := must.Get(profile.Parse(profile.Source{Name: "a.yaml", Data: []byte(`
load: {rate: 10, duration: 1s}
faults: [{kind: workers.slow, workers: 1, from: 0s, for: 1s}]`)}, nil))(t)

	outage := search.Outage{Profile: p, Fault: profile.Fault{Kind: profile.FaultPostgresStop}}
	for faults, run := range map[int]*profile.Profile{1: search.Rate{Profile: p}.ProfileFor(10), 2: outage.ProfileFor(5)} {
		if last := run.Faults[len(run.Faults)-1]; len(run.Faults) != faults || last.Workers != 1 || last.For != run.Load.Duration || last.For == p.Load.Duration {
			t.Errorf("a load of %v has the faults %+v", run.Load.Duration, run.Faults)
		}
	}
}
