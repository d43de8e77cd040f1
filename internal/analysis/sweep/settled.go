package sweep

import (
	"slices"

	"spillway/internal/model"
	"spillway/internal/profile"
	"spillway/internal/result"
)

// This file finds what the rounds have settled, so that further runs go where the order is open.

// Simulator returns the run of a profile as a model predicts it from a measured run, or nil if it cannot.
type Simulator func(measured model.Run, p *profile.Profile) *result.Result

// clearGap is the gap in one objective, in tolerances, at which a run and the model together put a cell behind.
const clearGap = 2

// behindByModel marks the settings that the runs so far and the model both put clearly behind the best one, under some
// condition, and ahead of it under none.
func (s *Series) behindByModel(r *Report, behind []bool) {
	options := r.grid().eligibleOptions()
	if s.Simulate == nil || len(options) == 0 {
		return
	}

	best := options[0]
	for _, o := range options[1:] {
		var isBehind, isOpen bool
		for condition, cell := range o.rows {
			worse, better := s.agreedGaps(r, best.rows[condition], cell)
			isBehind = isBehind || worse
			isOpen = isOpen || better
		}
		for _, cell := range o.rows {
			behind[cell] = behind[cell] || (isBehind && !isOpen)
		}
	}
}

// agreedGaps compares a cell with the best one. isWorse needs a clear gap in the same objective, in the runs and in the
// model. For mayBeBetter, the model has a lead in any objective, or is silent.
func (s *Series) agreedGaps(r *Report, best, cell int) (isWorse, mayBeBetter bool) {
	measured := model.Run{Result: validRuns(r.runs[best])[0], Profile: s.Profiles[best]}
	ofBest, ofCell := s.simulated(measured, best), s.simulated(measured, cell)
	if ofBest == nil || ofCell == nil {
		return false, true
	}

	for k, o := range r.Scored() {
		a, b := model.NumberAt(ofBest, o.Path), model.NumberAt(ofCell, o.Path)
		if a == nil || b == nil { // a cost that it does not predict
			continue
		}
		gapOfRuns := o.inTolerances(r.Rows[cell].Regrets[k] / r.Rows[best].Regrets[k])
		isWorse = isWorse || min(gapOfRuns, o.inTolerances(o.regretOf(*b, *a))) >= clearGap
		mayBeBetter = mayBeBetter || !o.WithinTolerance(o.regretOf(*a, *b))
	}
	return isWorse, mayBeBetter
}

func (s *Series) simulated(measured model.Run, cell int) *result.Result {
	r, _ := s.simulations.Get(simulation{measured.Result, cell}, func() (*result.Result, error) { return s.Simulate(measured, s.Profiles[cell]), nil })
	return r
}

type simulation struct {
	from *result.Result
	cell int
}

// isTiedInRounds reports whether each finalist has several runs, and all of them are within tolerance of each other in
// every objective. That is closer than a final demands of a tie.
func (r *Report) isTiedInRounds() bool {
	first, second := r.runs[r.Choice.Best], r.runs[*r.Choice.RunnerUp]
	all := slices.Concat(first, second)
	if min(len(first), len(second)) < 2 || slices.ContainsFunc(all, func(run *result.Result) bool { return !run.Measured() || rulesOut(run) }) {
		return false
	}

	for _, o := range r.Scored() {
		var values []float64
		for _, run := range all {
			value := model.NumberAt(withLatencyOfAll(run), o.Path)
			if value == nil {
				return false
			}
			values = append(values, *value)
		}
		if worst := max(o.regretOf(slices.Min(values), slices.Max(values)), o.regretOf(slices.Max(values), slices.Min(values))); !o.WithinTolerance(worst) {
			return false
		}
	}
	return true
}
