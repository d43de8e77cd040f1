package gate

import (
	"cmp"
	"fmt"
	"slices"

	"spillway/internal/result"
	"spillway/internal/validate/trial"
)

// This file turns the runs of one drill on both sides into one Check of the gate. It deals with a status at each of
// three levels:
//
//   - result.CheckStatus belongs to one check within one run, such as that no message was lost.
//   - trial.Status belongs to one run of the drill. An inconclusive run has neither passed nor failed.
//   - Status belongs to the gate's Check, which compares all runs of the two sides.
//
// Check.Final says only that no further round is needed. If every run was inconclusive, the check becomes final too.

const (
	// To prove a regression, the candidate must fail a check roundsToProve times, and the baseline
	// must survive it as often and never fail it. If both sides have the same race condition, the
	// chance of that within maxRounds is at most 3 %.
	roundsToProve = 3
	maxRounds     = 5
	// maxInconclusiveRounds is how often a side may be inconclusive before it counts as one that
	// cannot be drilled.
	maxInconclusiveRounds = 2
)

// drillRounds are the outcomes of one drill so far. The candidate has at least one.
type drillRounds struct {
	candidate, baseline []DrillOutcome
	parkedOnPurpose     float64 // the share of the messages that a trailer accepts as parked without a fault
}

// awaitsBaseline reports whether the baseline has yet to run in the candidate's last round.
func (d *drillRounds) awaitsBaseline() bool { return len(d.baseline) < len(d.candidate) }

// drillStatusOrder lists the statuses of a drill's differences, by increasing severity.
var drillStatusOrder = []Status{Info, Pass, Known, Unknown, Undecided, Fail, Broken}

// judgeRounds returns the gate's check of a drill, which is not Final if another round should be run. It is the
// worst of several comparisons, so that a known defect hides no new one: one for each result.Check that a run has
// failed, and one for each count of harm, such as lost or parked messages.
func (d *drillRounds) judgeRounds() Check {
	all := d.compareFailedChecks()
	for i := range drillCounts {
		all = append(all, drillCounts[i].compareCounts(d)...)
	}
	all = judged(&trailers{}, all...) // no trailer accepts the failure of a drill

	severity := func(c Check) int { return slices.Index(drillStatusOrder, c.Status) }
	worst := slices.MaxFunc(all, func(a, b Check) int { return severity(a) - severity(b) })
	worst.Name = drillPrefix + d.candidate[0].Name
	worst.IsDrill = true
	worst.Final = isDefect(worst) || allFinal(all)
	for _, c := range all {
		if c.Status == Info {
			worst.Reason += "; " + c.Reason
		}
	}
	return worst
}

// compareFailedChecks compares the sides in each result.Check that the candidate has failed. If there is none, or the
// baseline has yet to run, it returns one check for the whole drill. judgeRounds sets the name.
func (d *drillRounds) compareFailedChecks() (all []Check) {
	var failed []string
	for i := range d.candidate {
		failed = append(failed, failedChecks(&d.candidate[i])...)
	}

	if len(failed) == 0 {
		return []Check{d.checkWithoutFailure()}
	}
	if d.awaitsBaseline() {
		return []Check{d.notCompared()}
	}

	for _, name := range slices.Compact(slices.Sorted(slices.Values(failed))) {
		all = append(all, d.compareCheck(name))
	}
	return all
}

// notCompared returns the check of a drill that the candidate has not passed, and the baseline has yet to run.
func (d *drillRounds) notCompared() Check {
	first := &d.candidate[0]
	return Check{Status: Unknown, Reason: fmt.Sprintf("%s, and not compared with the baseline: %s", first.Status, first.Summary)}
}

// checkWithoutFailure returns the check of a drill that no run of the candidate has failed.
func (d *drillRounds) checkWithoutFailure() Check {
	first := &d.candidate[0]
	last := &d.candidate[len(d.candidate)-1]
	switch {
	case last.Status == trial.Pass && first.Status == trial.Pass:
		return Check{Status: Pass, Reason: last.Summary, Final: true}
	case last.Status == trial.Pass:
		return Check{Status: Pass, Reason: last.Summary + "; at first it was inconclusive: " + first.Summary, Final: true}
	case last.Status == trial.Skipped: // the drill does not apply
		return Check{Status: Unknown, Reason: last.Summary, Final: true}
	default:
		return d.checkInconclusiveRuns(last)
	}
}

// checkInconclusiveRuns returns the check of a drill in which every run of the candidate was inconclusive. If the
// baseline passes, the change is the suspect. That is a difference, from which statusOf derives the Status.
func (d *drillRounds) checkInconclusiveRuns(last *DrillOutcome) Check {
	if d.awaitsBaseline() {
		return d.notCompared()
	}
	if !slices.ContainsFunc(d.baseline, isClean) {
		return Check{Status: Unknown, Reason: "inconclusive, and the baseline did not pass either: " + last.Summary, Final: true}
	}

	runs := len(d.candidate)
	return Check{
		Status:     Unknown,
		Reason:     fmt.Sprintf("inconclusive in %d of %d runs, although the baseline passes: %s", runs, runs, last.Summary),
		Final:      runs > maxInconclusiveRounds,
		difference: &difference{harm: behaviour, evidence: suspected},
		problem:    last.Problem,
		details:    last.Details,
	}
}

// compareCheck compares the sides in one result.Check, which the candidate has failed at least once.
func (d *drillRounds) compareCheck(name string) Check {
	failsIt := func(o DrillOutcome) bool { return slices.Contains(failedChecks(&o), name) }
	failed := filter(d.candidate, failsIt)
	baselineSurvivals := len(filter(d.baseline, func(o DrillOutcome) bool { return survivesFault(&o, name) }))
	rounds := len(d.candidate)

	worst := slices.MaxFunc(failed, func(a, b DrillOutcome) int { return cmp.Compare(failureSeverity(&a), failureSeverity(&b)) })
	c := Check{difference: &difference{harm: behaviour}, Final: true, problem: worst.Problem, details: worst.Details}
	if worst.ExitCode == result.ExitBroken {
		c.difference.harm = brokenGuarantee
	}

	counts := fmt.Sprintf("in %d of %d runs, and in none of the baseline", len(failed), rounds)
	if len(failedChecks(&worst)) > 1 { // the summary may be about another check
		counts = "the check of " + name + " fails " + counts
	}
	c.Reason = worst.Summary + " (" + counts + ")"

	switch {
	case slices.ContainsFunc(d.baseline, failsIt):
		c.difference.evidence = inBaseToo
		c.Reason = "the baseline fails it too: " + failed[0].Summary
	case len(failed) >= roundsToProve && baselineSurvivals >= roundsToProve:
		c.difference.evidence = proven
	case baselineSurvivals == 0 && rounds >= maxInconclusiveRounds:
		why := d.baseline[0].Summary
		if d.baseline[0].Status == trial.Pass {
			why = name + " not checked"
		}
		c.difference.evidence = incomparable
		c.Reason = fmt.Sprintf("the candidate fails it (%s), but the baseline cannot be drilled: %s", worst.Summary, why)
	case rounds < maxRounds:
		c.difference.evidence = unrepeated
		c.Final = false
	default:
		c.difference.evidence = suspected
		c.Reason = worst.Summary + " (" + counts + ", which may be chance)"
	}
	return c
}
