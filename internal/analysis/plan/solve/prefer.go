package solve

import (
	"cmp"
	"maps"
	"slices"

	"spillway/internal/model"
	"spillway/internal/result"
)

// This file chooses among the solutions of a search.

// Best returns the preferred solution, or nil.
func (s *Search) Best() (*Outcome, error) { return s.preferred(s.Solutions) }

// RunnerUp returns the best solution that lacks one of the chosen one's remedies. If that has no remedies, any solution
// with one qualifies. It returns nil if the long simulation confirms none of the first few.
func (s *Search) RunnerUp(chosen *Outcome) (*Outcome, error) {
	const mostTries = 3
	others := slices.DeleteFunc(slices.Clone(s.Solutions), func(o *Outcome) bool {
		lacksOne := slices.ContainsFunc(chosen.Remedies, func(r Remedy) bool { return !slices.Contains(o.Remedies, r) })
		return !lacksOne && (len(chosen.Remedies) > 0 || len(o.Remedies) == 0)
	})

	for range mostTries {
		next, err := s.preferred(others)
		if next == nil {
			return nil, err
		}
		if isConfirmed, err := s.IsConfirmed(next); isConfirmed || err != nil {
			return next, err
		}
		others = slices.DeleteFunc(others, func(o *Outcome) bool { return o == next })
	}
	return nil, nil //nolint:nilnil // there is none
}

// compareCost orders the solutions with the margin first, and then by their handlers.
func compareCost(a, b *Outcome) int { return cmp.Or(b.rank()-a.rank(), a.Handlers-b.Handlers) }

// preferred returns the cheapest solution. Among about equal ones, it avoids a retry storm, then what is worse than with
// the current retries, and then takes the smallest change, which the search has found first.
func (s *Search) preferred(solutions []*Outcome) (*Outcome, error) {
	if len(solutions) == 0 {
		return nil, nil //nolint:nilnil // there is none
	}
	equals := cheapestOf(solutions)
	if len(equals) == 1 {
		return equals[0], nil
	}

	verdicts, err := s.briefVerdicts(append(equals, withCurrentRetries(equals[0])))
	if err != nil {
		return nil, err
	}

	baseline := verdicts[len(equals)]
	left := withoutStorms(slices.Clone(verdicts[:len(equals)]))
	for _, harm := range s.harms(baseline) {
		left = withoutWorse(left, harm, baseline)
	}
	return equals[slices.Index(verdicts, left[0])], nil
}

// cheapestOf returns the cheapest of some solutions, and those that cost about as much.
func cheapestOf(solutions []*Outcome) []*Outcome {
	cheapest := slices.MinFunc(solutions, compareCost)
	return slices.DeleteFunc(slices.Clone(solutions), func(o *Outcome) bool {
		return o.rank() < cheapest.rank() || float64(o.Handlers) > model.SizeTolerance*float64(cheapest.Handlers)
	})
}

func (s *Search) briefVerdicts(of []*Outcome) ([]*model.Verdict, error) {
	return model.Map(of, func(o *Outcome) (*model.Verdict, error) { return s.Verdict(o.Settings, model.Pessimistic) })
}

func withCurrentRetries(o *Outcome) *Outcome {
	current := *o
	current.Delays = nil
	current.OutlastsOutage = false
	current.Doublings = 0
	current.AddsBreaker = false
	current.OpenFor = 0
	return &current
}

// calmStorm is the multiple of the load up to which retries do not count against a solution.
const calmStorm = 5

// withoutStorms drops the verdicts with a retry storm, if another has at most half as many retries.
func withoutStorms(verdicts []*model.Verdict) []*model.Verdict {
	acceptable := max(calmStorm, 2*calmest(verdicts).Storm)
	return slices.DeleteFunc(verdicts, func(v *model.Verdict) bool { return v.Storm > acceptable })
}

// A figure counts as worse than another if it exceeds that by worseFactor, and by worseSeconds.
const (
	worseFactor  = 1.25
	worseSeconds = 1
)

// withoutWorse drops the verdicts in which a harm is worse than in the best of them, and than before.
func withoutWorse(verdicts []*model.Verdict, harm func(*model.Verdict) float64, before *model.Verdict) []*model.Verdict {
	best := slices.MinFunc(verdicts, func(a, b *model.Verdict) int { return cmp.Compare(harm(a), harm(b)) })
	acceptable := max(harm(best), harm(before))
	return slices.DeleteFunc(verdicts, func(v *model.Verdict) bool { return harm(v) > max(worseFactor*acceptable, acceptable+worseSeconds) })
}

// harms returns the figures that a remedy may make worse, in seconds, and the most important first.
func (s *Search) harms(before *model.Verdict) []func(*model.Verdict) float64 {
	harms := []func(*model.Verdict) float64{
		func(v *model.Verdict) float64 { return max(0, s.question.Survives-v.Survives).Seconds() }, // the outage that it gives up
		func(v *model.Verdict) float64 { return result.OrZero(v.Figures.DrainSeconds) },
		func(v *model.Verdict) float64 { return result.OrZero(v.Figures.OldestAgeMaxSeconds) },
	}
	for _, class := range slices.Sorted(maps.Keys(before.Figures.Classes)) {
		harms = append(harms, func(v *model.Verdict) float64 { return result.OrZero(v.Figures.Classes[class].OldestAgeMaxSeconds) })
	}
	return harms
}

func calmest(verdicts []*model.Verdict) *model.Verdict {
	return slices.MinFunc(verdicts, func(a, b *model.Verdict) int { return cmp.Compare(a.Storm, b.Storm) })
}
