package builtin

import (
	"cmp"
	"slices"

	"spillway/internal/analysis/plan"
	"spillway/internal/result"
)

// This file chooses among the solutions of a search.

// best returns the preferred solution, or nil.
func (s *search) best() *outcome { return s.preferred(s.solutions) }

// runnerUp returns the best solution that does without a remedy of the chosen one, or that has a remedy where that has
// none. It returns nil if the long simulation confirms none of the first few.
func (s *search) runnerUp(best *outcome) *outcome {
	const mostTries = 3
	chosen := best.candidate.design.remedies
	others := slices.DeleteFunc(slices.Clone(s.solutions), func(o outcome) bool {
		own := o.candidate.design.remedies
		lacksOne := slices.ContainsFunc(chosen, func(r *remedy) bool { return !slices.Contains(own, r) })
		return !lacksOne && (len(chosen) > 0 || len(own) == 0)
	})

	for range mostTries {
		next := s.preferred(others)
		if next == nil || s.isConfirmed(next) {
			return next
		}
		others = slices.DeleteFunc(others, func(o outcome) bool { return o.candidate == next.candidate })
	}
	return nil
}

// A figure counts as worse than another if it exceeds that by worseFactor, and by worseSeconds.
const (
	worseFactor  = 1.25
	worseSeconds = 1
)

// preferred returns the solution with the fewest handlers. Among equal ones, it takes that which makes least worse than
// the current retries, and then the smallest change, which the search has found first.
func (s *search) preferred(solutions []outcome) *outcome {
	if len(solutions) == 0 {
		return nil
	}

	fewest := slices.MinFunc(solutions, func(a, b outcome) int { return a.handlers() - b.handlers() })
	left := slices.DeleteFunc(slices.Clone(solutions), func(o outcome) bool {
		return float64(o.handlers()) > equalHandlers*float64(fewest.handlers())
	})
	if len(left) == 1 {
		return &left[0]
	}

	current := left[0].candidate.design
	current.delays = nil
	current.outlastsOutage = false
	current.doublings = 0
	current.addsBreaker = false
	before := s.question.configure(current, left[0].sizes)

	for _, harm := range s.harms() {
		least := harm(slices.MinFunc(left, func(a, b outcome) int { return cmp.Compare(harm(a.candidate), harm(b.candidate)) }).candidate)
		acceptable := max(least, harm(before))
		left = slices.DeleteFunc(left, func(o outcome) bool { return isWorse(harm(o.candidate), acceptable) })
	}
	return &left[0]
}

func isWorse(figure, than float64) bool {
	return figure > worseFactor*than && figure-than > worseSeconds
}

// harms returns the figures that a remedy may make worse, in seconds, and the most important first.
func (s *search) harms() []func(*candidate) float64 {
	simulated := func(figure func(*plan.Figures) *float64) func(*candidate) float64 {
		return func(c *candidate) float64 { return result.OrZero(figure(&s.judge.judge(c, withMargin).figures)) }
	}
	harms := []func(*candidate) float64{
		func(c *candidate) float64 { // the part of the survived outage that it gives up
			return max(0, s.question.current.profile.SurvivedOutage()-c.profile.SurvivedOutage()).Seconds()
		},
		simulated(func(f *plan.Figures) *float64 { return f.DrainSeconds }),
		simulated(func(f *plan.Figures) *float64 { return f.OldestAgeMaxSeconds }),
	}

	for _, class := range s.question.original.Load.ClassNames() {
		harms = append(harms, simulated(func(f *plan.Figures) *float64 { return f.Classes[class].OldestAgeMaxSeconds }))
	}
	return harms
}
