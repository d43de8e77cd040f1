package searchrun

import (
	"math"
	"slices"

	"spillway/internal/analysis/plan/builtin"
	"spillway/internal/analysis/search"
	"spillway/internal/model"
	"spillway/internal/model/workermodel"
	"spillway/internal/profile"
	"spillway/internal/result"
)

// Predict is the search.Predictor of the built-in workers.
func Predict(first *result.Result, profileFor func(rate float64) *profile.Profile, slos []profile.Threshold) *search.Expectation {
	run := model.Run{Result: first, Profile: profileFor(profile.Recorded(first.Profile).Load.Rate)}
	c, err := workermodel.Calibrate([]model.Run{run})
	if err != nil || !run.Profile.HasConstantLoad() {
		return nil
	}
	capacity, ignored, err := builtin.Capacity(run.Profile, c)
	if err != nil || len(ignored) > 0 || capacity <= 0 {
		return nil
	}

	slos = slices.DeleteFunc(slices.Clone(slos), func(t profile.Threshold) bool { return !model.Predicts(t.Path) })
	limit, err := highestRate(capacity, func(rate float64) (bool, error) {
		return meets(model.Run{Result: first, Profile: profileFor(rate)}, slos, c)
	})
	if err != nil || limit == 0 {
		return nil
	}
	return &search.Expectation{Capacity: capacity, Limit: limit}
}

// meets reports whether the simulation of a run meets objectives.
func meets(run model.Run, slos []profile.Threshold, c *workermodel.Calibration) (bool, error) {
	if len(slos) == 0 {
		return true, nil
	}
	m, err := workermodel.OfRun(run, slos, c)
	if err != nil {
		return false, err
	}
	f, err := workermodel.Repeat(m)
	if err != nil {
		return false, err
	}
	return !slices.ContainsFunc(result.Evaluate(slos, f.Result), result.ThresholdOutcome.IsMissed), nil
}

// highestRate bisects the rates up to a capacity, to within 2 %. It returns 0 if not even a sixteenth of it is met.
func highestRate(capacity float64, isMet func(rate float64) (bool, error)) (met float64, err error) {
	const lowestShare, resolution = 1.0 / 16, 1.02
	low, high := lowestShare*capacity, capacity
	for rate := capacity; high > resolution*low; rate = math.Sqrt(low * high) {
		switch holds, err := isMet(rate); {
		case err != nil:
			return 0, err
		case holds:
			met, low = rate, rate
		default:
			high = rate
		}
	}
	return met, nil
}
