//go:build all

package main

import (
	"fmt"
	"testing"

	"spillway/internal/analysis/plan/builtin"
	"spillway/internal/model"
	"spillway/internal/profile"
	"spillway/internal/report/plantest"
	"spillway/internal/result"
	"spillway/internal/testutil/must"
)

// TestAdviceLaws gives each random profile a threshold that its simulated run misses, and one that it meets.
func TestAdviceLaws(t *testing.T) {
	t.Parallel()
	advised := 0
	all := drawSettings(profile.BrokerRabbitMQ, *firstLawSeed, drawnProfiles/2)
	for _, broker := range otherBrokers {
		all = append(all, drawSettings(broker, *firstLawSeed, drawnOtherProfiles/2)...)
	}
	for _, drawn := range all {
		p := must.Get(drawn.profile())(t)
		before := plantest.SimulatedRun(t, p).Result
		thresholds := fmt.Sprintf(`thresholds=["p99<%.3fs", "p50<%.3fs"]`, 0.7*before.Latency.Sojourn.P99, 1.5*before.Latency.Sojourn.P50)
		run := plantest.SimulatedRun(t, must.Get(model.WithSets(p, []string{thresholds}))(t))

		advice := builtin.Advise(run)
		if advice.Change == nil {
			t.Logf("%s: %s", drawn.description, advice.NotSimulated)
			continue
		}
		advised++

		for _, change := range []*result.Change{advice.Change, advice.Alternative} {
			if change == nil {
				continue
			}

			changed := must.Get(model.WithSets(run.Profile, change.Set))(t)
			after := plantest.SimulatedRun(t, changed).Result
			t.Logf("%s: %s", drawn.description, change.Text)
			if after.Verdict != result.Pass || changed.TotalHandlers() != change.Handlers || len(model.DifferingKeys(changed, run.Profile)) == 0 {
				t.Errorf("%s: %q gives %d handlers and %+v", drawn.description, change.Set, changed.TotalHandlers(), after.Thresholds)
			}
		}
	}

	if advised < drawnProfiles/8 {
		t.Errorf("only %d profiles got advice", advised)
	}
}
