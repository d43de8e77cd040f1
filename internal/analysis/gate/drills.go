package gate

import (
	"cmp"
	"context"
	"slices"

	"spillway/internal/analysis/compare"
	"spillway/internal/result"
	"spillway/internal/validate/trial"
)

// This file runs the drills of a gate, to find which of their failures the change has caused. The candidate runs each
// drill once. A drill that shows a problem is then repeated in rounds, of one run on each side, until the gate's check
// of it is final. drill_rounds.go judges the rounds, and drill_outcome.go reads a single run.

// Drills are the drills that a gate adds to its pairs.
type Drills struct {
	Names []string
	// AddsPoison adds poison-message to Names if the queue of the baseline has a dead-letter route.
	AddsPoison bool
	// Run runs some of them on one side, compare.A or compare.B. It returns an outcome for each, in
	// any order.
	Run func(ctx context.Context, side string, names []string) ([]DrillOutcome, error)
	// OnFailedPairs is called if the gate has failed before the drills. It may be nil.
	OnFailedPairs func(*Report)
}

// drillPrefix starts the name of a drill's check.
const drillPrefix = "drill "

// addTo runs the drills, and adds their checks to a report.
func (d Drills) addTo(ctx context.Context, r *Report) error {
	if r.Status == Fail && d.OnFailedPairs != nil {
		d.OnFailedPairs(r)
	}
	if d.AddsPoison && slices.ContainsFunc(r.Comparison.A.Runs, hasDeadLetterRoute) {
		d.Names = append(slices.Clone(d.Names), trial.PoisonMessage)
	}

	drills, err := d.runOnceOnCandidate(ctx, r)
	if err != nil {
		return err
	}

	for next := nextToRepeat(drills); next != nil; next = nextToRepeat(drills) {
		if err := d.runRound(ctx, next); err != nil {
			return err
		}
	}

	var all []DrillOutcome
	for _, rounds := range drills {
		r.add(rounds.judgeRounds())
		all = append(all, rounds.candidate...)
	}
	r.Checks = withDrillCoverage(r.Checks, all)
	return nil
}

// runOnceOnCandidate starts the rounds of every drill. It returns the worst failures first, since the repeats end
// with the first regression that is proven.
func (d Drills) runOnceOnCandidate(ctx context.Context, r *Report) ([]*drillRounds, error) {
	first, err := d.Run(ctx, compare.B, d.Names)
	if err != nil {
		return nil, err
	}
	slices.SortStableFunc(first, func(a, b DrillOutcome) int { return cmp.Compare(failureSeverity(&b), failureSeverity(&a)) })

	drills := make([]*drillRounds, len(first))
	for i := range first {
		drills[i] = &drillRounds{candidate: []DrillOutcome{first[i]}, parkedOnPurpose: r.parkedOnPurpose()}
	}
	return drills, nil
}

func hasDeadLetterRoute(r *result.Result) bool {
	return r.Service != nil && r.Service.Path != nil && r.Service.Path.DeadLetters
}

// nextToRepeat returns the drill to run again: among those without a final check, the one that
// the candidate fails most reliably. It returns nil if all checks are final, or if one has already
// proven a regression.
func nextToRepeat(drills []*drillRounds) (next *drillRounds) {
	runsWithoutFailure := func(d *drillRounds) int { return len(d.candidate) - len(withOutcome(d.candidate, trial.Fail)) }
	for _, d := range drills {
		failsMoreReliably := next == nil || runsWithoutFailure(d) < runsWithoutFailure(next)
		switch check := d.judgeRounds(); {
		case isDefect(check):
			return nil
		case !check.Final && failsMoreReliably:
			next = d
		}
	}
	return next
}

// runRound runs a drill on the candidate and then on the baseline, unless the candidate's run has decided the check.
// The candidate's run of the first round was made with all other drills, so that round only adds the baseline's.
func (d Drills) runRound(ctx context.Context, rounds *drillRounds) error {
	names := []string{rounds.candidate[0].Name}
	if !rounds.awaitsBaseline() {
		next, err := d.Run(ctx, compare.B, names)
		rounds.candidate = append(rounds.candidate, next...)
		if err != nil || rounds.judgeRounds().Final {
			return err
		}
	}

	next, err := d.Run(ctx, compare.A, names)
	rounds.baseline = append(rounds.baseline, next...)
	return err
}
