package drill

import (
	"cmp"
	"context"
	"slices"
	"testing"
	"time"

	"spillway/internal/profile"
	"spillway/internal/testutil/must"
	"spillway/internal/validate/trial"
)

// timedRunner passes every drill in its load plus 4 s. A load that ends with its faults lasts 8 s.
type timedRunner struct {
	Runner
	slow string // the drill that takes a minute longer
}

func (r timedRunner) Run(_ context.Context, job Job, _ string) Result {
	took := job.Profile.Load.Duration
	if job.Trial.Drill.UntilHealed {
		took = 8 * time.Second
	}
	references := map[string]time.Duration{trial.SteadyLoad: 10 * time.Second, trial.PoisonMessage: took, "parking-unavailable": took}
	if load := references[job.Name]; load > 0 && job.Profile.ComparesWrites() {
		took += load + 5*time.Second
	}
	if trial.Poisons(job.Name) {
		took += 5 * time.Second // its drain
	}
	if job.Name == r.slow {
		took += time.Minute
	}
	return Result{Name: job.Name, Status: Pass, Seconds: took.Seconds() + 4}
}

func TestRunSuite_estimateIsSteady(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		changes, sets []string
		slow          string
	}{
		"the planned loads":     {},
		"reference runs":        {changes: []string{"service.done={}"}},
		"one slow drill":        {slow: "duplicate-delivery"},
		"a duration from --set": {sets: []string{"load.duration=30s"}},
	} {
		suite := newSuite(t, c.changes...)
		var estimates []time.Duration
		s := &Series{Runner: timedRunner{slow: c.slow}}
		s.Progress = func(_ string, _, _ int, left time.Duration) { estimates = append(estimates, left) }
		s.RunSuite(t.Context(), suite.Suite, ServiceDrills(), false, func(d *ServiceDrill) (*profile.Profile, string, error) {
			sets, skip := suite.Settings(d)
			if skip != "" {
				return nil, skip, nil
			}
			return must.Get(profile.Parse(usersProfile, slices.Concat(suite.changes, sets, parseSets(t, c.sets))))(t), "", nil
		})
		if len(estimates) < 10 || !slices.IsSortedFunc(estimates, func(a, b time.Duration) int { return cmp.Compare(b, a) }) {
			t.Fatalf("%s: estimates = %v, want one for each drill, and none that rises", name, estimates)
		}
		var total float64
		for _, o := range s.Results {
			total += o.Seconds
		}
		if ratio := estimates[0].Seconds() / total; c.slow == "" && (ratio < 0.8 || ratio > 1.2) {
			t.Errorf("%s: the first estimate is %v, and the suite took %.0f s", name, estimates[0], total)
		}
	}
}
