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
	limit := capacity
	if len(slos) > 0 {
		limit = highestRate(capacity, func(rate float64) bool {
			r := workermodel.PredictFrom(run, profileFor(rate))
			return r != nil && !slices.ContainsFunc(result.Evaluate(slos, r), result.ThresholdOutcome.IsMissed)
		})
	}
	if limit == 0 {
		return nil
	}
	return &search.Expectation{Capacity: capacity, Limit: limit}
}

// highestRate bisects the rates up to a capacity, to within 2 %. It returns 0 if not even a sixteenth of it is met.
func highestRate(capacity float64, isMet func(rate float64) bool) (met float64) {
	const lowestShare, resolution = 1.0 / 16, 1.02
	low, high := lowestShare*capacity, capacity
	for rate := capacity; high > resolution*low; rate = math.Sqrt(low * high) {
		if isMet(rate) {
			met, low = rate, rate
		} else {
			high = rate
		}
	}
	return met
}
