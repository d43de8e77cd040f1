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
	if job.Name == trial.SteadyLoad {
		took += 14 * time.Second // a reference run of 10 s
	}
	if trial.Poisons(job.Name) {
		took += 5*time.Second + job.Profile.Load.Duration // the drain, and a reference run of its own
	}
	if job.Name == r.slow {
		took += time.Minute
	}
	return Result{Name: job.Name, Status: Pass, Seconds: took.Seconds() + 4}
}

func TestRunSuite_estimateIsSteady(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		sets []string
		slow string
	}{
		"the planned loads":     {},
		"one slow drill":        {slow: "duplicate-delivery"},
		"a duration from --set": {sets: []string{"load.duration=30s"}},
	} {
		suite := newSuite(t)
		var estimates []time.Duration
		s := &Series{Runner: timedRunner{slow: c.slow}}
		s.Progress = func(_ string, _, _ int, left time.Duration) { estimates = append(estimates, left) }
		s.RunSuite(t.Context(), suite.Suite, ServiceDrills(), false, func(d *ServiceDrill) (*profile.Profile, string, error) {
			sets, skip := suite.Settings(d)
			if skip != "" {
				return nil, skip, nil
			}
			return must.Get(profile.Parse(usersProfile, slices.Concat(sets, parseSets(t, c.sets))))(t), "", nil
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
