package gate

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"spillway/internal/analysis/compare"
	"spillway/internal/result"
	"spillway/internal/validate/trial"
)

// This file decides which failures of a drill the change is to blame for.

// Drills are the drills that a gate adds to its pairs.
type Drills struct {
	Names []string
	// Run runs some of them on one side, compare.A or compare.B. It returns an outcome for each, in
	// any order.
	Run func(ctx context.Context, side string, names []string) ([]DrillOutcome, error)
	// Logf reports a verdict that is certain before the drills. It may be nil.
	Logf func(format string, args ...any)
}

// DrillOutcome is what one run of a drill has shown.
type DrillOutcome struct {
	Name     string
	Status   trial.Status
	ExitCode int
	Summary  string         // what it showed, or why it did not pass
	Problem  result.Problem // the cause and the fix, if known
	Details  string         // the command that shows an affected message, or ""
	Checks   result.Checks
	Stimuli  result.Stimuli
	Messages *result.Messages // nil without a result
}

const (
	// To blame the change, the candidate must fail a check roundsToBlame times, and the baseline
	// must survive it as often and never fail it. If both sides have the same race condition, the
	// chance of that within maxRounds is at most 3 %.
	roundsToBlame = 3
	maxRounds     = 5
	// maxBlindRounds is how often a side may be inconclusive before it counts as one that cannot be
	// drilled.
	maxBlindRounds = 2
)

// drillPrefix starts the name of a drill's check.
const drillPrefix = "drill "

// addTo runs the drills, and adds their checks to a report.
func (d Drills) addTo(ctx context.Context, r *Report) error {
	if r.Status == Fail && d.Logf != nil {
		d.Logf("the pairs have failed the gate: %s; the drills can only add to that, and --drills none skips them", result.Plain(r.Reason()))
	}
	first, err := d.Run(ctx, compare.B, d.Names)
	if err != nil {
		return err
	}
	slices.SortStableFunc(first, func(a, b DrillOutcome) int { return cmp.Compare(failureSeverity(&b), failureSeverity(&a)) })
	drills := make([]*drillRounds, len(first))
	for i := range first {
		drills[i] = &drillRounds{candidate: first[i : i+1 : i+1], parkedOnPurpose: r.parkedOnPurpose()}
	}
	for next := nextToRepeat(drills); next != nil; next = nextToRepeat(drills) {
		if err := d.runRound(ctx, next); err != nil {
			return err
		}
	}
	var all []DrillOutcome
	for _, rounds := range drills {
		r.Checks = append(r.Checks, rounds.judgeRounds())
		all = append(all, rounds.candidate...)
	}
	r.Checks = withDrillCoverage(r.Checks, all)
	r.Status = worstStatus(r.Checks)
	return nil
}

// failureSeverity ranks a broken guarantee above another failure.
func failureSeverity(o *DrillOutcome) int {
	if o.Status == trial.Fail && o.ExitCode == result.ExitBroken {
		return 2
	}
	if o.Status == trial.Fail {
		return 1
	}
	return 0
}

// nextToRepeat returns the drill to run again: among those without a conclusive check, the one that
// the candidate fails most reliably. It returns nil if all are conclusive, or if one is already
// blamed on the change.
func nextToRepeat(drills []*drillRounds) (next *drillRounds) {
	misses := func(d *drillRounds) int { return len(d.candidate) - len(withOutcome(d.candidate, trial.Fail)) }
	for _, d := range drills {
		switch check := d.judgeRounds(); {
		case check.proven:
			return nil
		case !check.Conclusive && (next == nil || misses(d) < misses(next)):
			next = d
		}
	}
	return next
}

// runRound runs a drill once more on each side. It skips the candidate if the baseline has had
// fewer runs, and skips the baseline if the candidate's run has settled the check.
func (d Drills) runRound(ctx context.Context, rounds *drillRounds) error {
	names := []string{rounds.candidate[0].Name}
	if len(rounds.baseline) == len(rounds.candidate) {
		next, err := d.Run(ctx, compare.B, names)
		if rounds.candidate = append(rounds.candidate, next...); err != nil || rounds.judgeRounds().Conclusive {
			return err
		}
	}
	next, err := d.Run(ctx, compare.A, names)
	rounds.baseline = append(rounds.baseline, next...)
	return err
}

// drillRounds are the outcomes of one drill so far. The candidate has at least one.
type drillRounds struct {
	candidate, baseline []DrillOutcome
	parkedOnPurpose     float64 // the share of the messages that a trailer accepts as parked without a fault
}

// judgeRounds returns the drill's check. The check is not Conclusive if another round should be
// run.
func (d *drillRounds) judgeRounds() Check {
	c := d.checkStatuses()
	if c.Conclusive && !c.proven {
		d.judgeCounts(&c)
	}
	return c
}

// checkStatuses judges which checks the sides have passed and failed.
func (d *drillRounds) checkStatuses() Check {
	last := &d.candidate[len(d.candidate)-1]
	c := Check{Name: drillPrefix + last.Name, Status: Unknown, Reason: last.Summary, Conclusive: true}
	failures := withOutcome(d.candidate, trial.Fail)
	switch {
	case len(failures) == 0 && last.Status == trial.Pass:
		c.Status = Pass
		if d.candidate[0].Status != trial.Pass {
			c.Reason += "; at first it was inconclusive: " + d.candidate[0].Summary
		}
	case len(failures) == 0 && last.Status == trial.Skipped:
	case len(d.baseline) < len(d.candidate):
		c.Reason = d.unrepeatedText()
		c.Conclusive = false
	case len(failures) > 0:
		d.judgeFailures(&c, failures)
	case !slices.ContainsFunc(d.baseline, isClean):
		c.Reason = fmt.Sprintf("inconclusive, and the baseline did not pass either: %s", last.Summary)
	default:
		c.Status = Undecided
		c.Conclusive = len(d.candidate) > maxBlindRounds
		c.Reason = fmt.Sprintf("inconclusive in %d of %d runs, although the baseline passes: %s", len(d.candidate), len(d.candidate), last.Summary)
		c.problem = last.Problem
		c.details = last.Details
	}
	return c
}

// unrepeatedText describes a drill whose repeats were left out, since another one has decided the gate.
func (d *drillRounds) unrepeatedText() string {
	return fmt.Sprintf("%s, and not compared with the baseline: %s", d.candidate[0].Status, d.candidate[0].Summary)
}

// judgeFailures compares the sides check by check, so that a known defect does not hide another.
func (d *drillRounds) judgeFailures(c *Check, failures []DrillOutcome) {
	name, blamed := d.newFailure(failures)
	if len(blamed) == 0 {
		c.Status = Known
		c.Reason = "the baseline fails it too: " + failures[0].Summary
		return
	}
	survived := 0
	rounds := len(d.candidate)
	for i := range d.baseline {
		if survivesFault(&d.baseline[i], name) {
			survived++
		}
	}
	mostSevere := slices.MaxFunc(blamed, func(a, b DrillOutcome) int { return cmp.Compare(failureSeverity(&a), failureSeverity(&b)) })
	counts := fmt.Sprintf("in %d of %d runs, and in none of the baseline", len(blamed), rounds)
	c.Reason = mostSevere.Summary + " (" + counts + ")"
	c.problem = mostSevere.Problem
	c.details = mostSevere.Details
	switch {
	case len(blamed) >= roundsToBlame && survived >= roundsToBlame:
		c.Status = Fail
		c.proven = true
		if mostSevere.ExitCode == result.ExitBroken {
			c.Status = Broken
		}
	case survived == 0 && rounds >= maxBlindRounds:
		why := d.baseline[0].Summary
		if d.baseline[0].Status == trial.Pass {
			why = name + " not checked"
		}
		c.Reason = fmt.Sprintf("the candidate fails it (%s), but the baseline cannot be drilled: %s", mostSevere.Summary, why)
	case rounds < maxRounds:
		c.Conclusive = false
	default:
		c.Status = Undecided
		c.Reason = mostSevere.Summary + " (" + counts + ", which may be chance)"
	}
}

// newFailure returns the check that the candidate has failed most often and the baseline never, and
// those failures.
func (d *drillRounds) newFailure(failures []DrillOutcome) (check string, blamed []DrillOutcome) {
	for i := range failures {
		for _, name := range failedChecks(&failures[i]) {
			failsIt := func(o DrillOutcome) bool { return slices.Contains(failedChecks(&o), name) }
			same := slices.DeleteFunc(slices.Clone(failures), func(o DrillOutcome) bool { return !failsIt(o) })
			if len(same) > len(blamed) && !slices.ContainsFunc(d.baseline, failsIt) {
				check = name
				blamed = same
			}
		}
	}
	return check, blamed
}

// failedChecks returns the names of the checks for which a drill has failed. A failure that no
// check states has the name "".
func failedChecks(o *DrillOutcome) (names []string) {
	if o.Status != trial.Fail {
		return nil
	}
	for _, c := range o.Checks.With(result.CheckFail) {
		names = append(names, c.Name)
	}
	if names == nil {
		return []string{""}
	}
	return names
}

// isClean reports whether a run of a drill found no defect. That includes a drill that was skipped
// because it does not apply to the service.
func isClean(o DrillOutcome) bool { return o.Status == trial.Pass || o.Status == trial.Skipped }

// survivesFault reports whether a run counts as having passed one check. A clean run does, unless
// that check was unknown. Any other run does if its fault hit and that check passed.
func survivesFault(o *DrillOutcome, check string) bool {
	status := o.Checks.Named(check).Status
	return isClean(*o) && status != result.CheckUnknown || status == result.CheckPass && o.Checks.Named(result.CheckFault).Status != result.CheckUnknown
}

func withOutcome(all []DrillOutcome, status trial.Status) []DrillOutcome {
	return slices.DeleteFunc(slices.Clone(all), func(o DrillOutcome) bool { return o.Status != status })
}
