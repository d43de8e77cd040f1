package search

import (
	"slices"

	"spillway/internal/profile"
	"spillway/internal/result"
)

// This file guesses where the limit of a rate is. A guess only chooses the rates to test, so a wrong one costs runs.

// Expectation is what a model predicts from the first run of a search, in messages per second.
type Expectation struct {
	Capacity float64 // above which the consumers fall behind
	Limit    float64 // the highest rate that also meets the objectives
}

// Predictor returns nil if its model cannot predict a system. profileFor returns the profile that tests a rate.
type Predictor func(first *result.Result, profileFor func(rate float64) *profile.Profile, slos []profile.Threshold) *Expectation

// These factors give the rates to try, as multiples of a guess. The first are so close together that the search is over if
// one holds and the next fails (see rateResolution). They skip the rates within about 2 % above the guess, where a short
// run passes or fails by chance. A model errs by more than a measured goodput does, and in both directions.
var (
	goodputFactors = []float64{0.99, 1.028, 1.067}
	modelFactors   = slices.Concat(goodputFactors, []float64{1.15, 0.952, 0.88})
)

const (
	// maxLeap is the factor from a rate that held to the next, if that lies above easyRate: a model knows no limit of the
	// servers that no run has reached. A user's service takes such leaps until a rate fails. That run ends early, and how
	// fast the service works off its short backlog gives the guess.
	maxLeap = 4
	// easyRate is what the servers carry on a small machine, in messages per second.
	easyRate = 1000
)

// guess returns where the limit is expected, and the factors to try around it, or none.
func (s *Search) guess(high float64) (rate float64, factors []float64) {
	capacity := s.measuredCapacity(high)
	switch e := s.expected; {
	case capacity > 0 && e != nil && e.Limit < e.Capacity:
		return capacity * e.Limit / e.Capacity, modelFactors
	case capacity > 0:
		return capacity, goodputFactors
	case e != nil:
		return e.Limit, modelFactors
	default:
		return 0, nil
	}
}

// measuredCapacity returns the goodput of the first clearly overloaded run, or 0. Consumers that fall behind work at their limit.
func (s *Search) measuredCapacity(high float64) float64 {
	i := slices.IndexFunc(s.Probes, func(p Probe) bool {
		isClearOverload := p.Value >= high && p.FellBehind && p.Decisive
		return isClearOverload && p.Goodput != nil
	})
	if i < 0 {
		return 0
	}

	if k := slices.IndexFunc(s.Probes, func(p Probe) bool { return p.classCapacity != nil }); k >= 0 { // the other classes add to the goodput
		return *s.Probes[k].classCapacity
	}
	return *s.Probes[i].Goodput
}

// nearGuess returns an untested rate between low and high that is near the guess, or 0. If the guess is wrong, bisection
// still finds the limit.
func (s *Search) nearGuess(low, high float64) float64 {
	if isNarrowEnough := high <= low*s.Resolution; isNarrowEnough {
		return 0
	}

	guess, factors := s.guess(high)
	for _, factor := range factors {
		rate := guess * factor
		if low > 0 {
			rate = min(rate, max(easyRate, maxLeap*low))
		}
		if rate = s.Clamp(rate); low < rate && rate < high {
			return rate
		}
	}
	return 0
}

// expect prepares the guesses of a search for a rate, before its first run.
func (s *Series) expect(search *Search) {
	goal, isRate := search.Goal.(Rate)
	switch {
	case !isRate:
	case goal.Profile.Service.Configured() && s.StopEarly:
		search.leap = maxLeap
	case !goal.Profile.Service.Configured():
		search.predict = s.Predict
	}
}
