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

// This file decides which failures of a drill the change has caused. The candidate runs each drill once. A drill
// that shows a problem is then repeated in rounds, of one run on each side, until its check is conclusive.

// Drills are the drills that a gate adds to its pairs.
type Drills struct {
	Names []string
	// AddsPoison adds poison-message to Names if the queue of the baseline has a dead-letter route.
	AddsPoison bool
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
	Stimuli  result.Stimuli   // what the service was exposed to, such as a duplicate or a crash
	Messages *result.Messages // nil without a result

	ChannelErrors *int64           // see result.UserService
	EventIDs      *result.EventIDs // the same
}

// changedEventIDs returns the number of repeated events with a new id, or nil. Only duplicate-delivery repeats enough
// messages for a comparison.
func (o *DrillOutcome) changedEventIDs() *int64 {
	if o.Name != trial.DuplicateDelivery || o.EventIDs == nil {
		return nil
	}
	return &o.EventIDs.Changed
}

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

// drillPrefix starts the name of a drill's check.
const drillPrefix = "drill "

// addTo runs the drills, and adds their checks to a report.
func (d Drills) addTo(ctx context.Context, r *Report) error {
	if r.Status == Fail && d.Logf != nil {
		d.Logf("the pairs have failed the gate: %s; the drills can only add to that, and --drills none skips them", result.Plain(r.Reason()))
	}
	if d.AddsPoison && slices.ContainsFunc(r.Comparison.A.Runs, hasDeadLetterRoute) {
		d.Names = append(slices.Clone(d.Names), trial.PoisonMessage)
	}
	first, err := d.Run(ctx, compare.B, d.Names)
	if err != nil {
		return err
	}
	// The worst failures come first, since the repeats end with the first regression that is proven.
	slices.SortStableFunc(first, func(a, b DrillOutcome) int { return cmp.Compare(failureSeverity(&b), failureSeverity(&a)) })
	drills := make([]*drillRounds, len(first))
	for i := range first {
		drills[i] = &drillRounds{candidate: []DrillOutcome{first[i]}, parkedOnPurpose: r.parkedOnPurpose()}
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

func hasDeadLetterRoute(r *result.Result) bool {
	return r.Service != nil && r.Service.Path != nil && r.Service.Path.DeadLetters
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
// the candidate fails most reliably. It returns nil if all are conclusive, or if one has already
// proven a regression.
func nextToRepeat(drills []*drillRounds) (next *drillRounds) {
	runsWithoutFailure := func(d *drillRounds) int { return len(d.candidate) - len(withOutcome(d.candidate, trial.Fail)) }
	for _, d := range drills {
		failsMoreReliably := next == nil || runsWithoutFailure(d) < runsWithoutFailure(next)
		switch check := d.judgeRounds(); {
		case isDefect(check):
			return nil
		case !check.Conclusive && failsMoreReliably:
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
		if err != nil || rounds.judgeRounds().Conclusive {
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

// awaitsBaseline reports whether the baseline has yet to run in the candidate's last round.
func (d *drillRounds) awaitsBaseline() bool { return len(d.baseline) < len(d.candidate) }

// drillOrder lists the statuses of a drill's differences, by increasing severity.
var drillOrder = []Status{Info, Pass, Known, Unknown, Undecided, Fail, Broken}

// judgeRounds returns the gate's check of a drill, which is not Conclusive if another round should be run. It is the
// worst of several comparisons, so that a known defect hides no new one: one for each result.Check that a run has
// failed, and one for each count of harm, such as lost or parked messages.
func (d *drillRounds) judgeRounds() Check {
	all := d.checkStatuses()
	for i := range drillCounts {
		all = append(all, drillCounts[i].compareCounts(d)...)
	}
	all = judged(&trailers{}, all...) // no trailer accepts the failure of a drill
	worst := slices.MaxFunc(all, func(a, b Check) int { return slices.Index(drillOrder, a.Status) - slices.Index(drillOrder, b.Status) })
	worst.Name = drillPrefix + d.candidate[0].Name
	worst.Conclusive = isDefect(worst) || allConclusive(all)
	for _, c := range all {
		if c.Status == Info {
			worst.Reason += "; " + c.Reason
		}
	}
	return worst
}

// checkStatuses compares the sides in each result.Check that the candidate has failed. If there is none, or the
// baseline has yet to run, it returns one check for the whole drill. judgeRounds sets the name.
func (d *drillRounds) checkStatuses() (all []Check) {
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
		return Check{Status: Pass, Reason: last.Summary, Conclusive: true}
	case last.Status == trial.Pass:
		return Check{Status: Pass, Reason: last.Summary + "; at first it was inconclusive: " + first.Summary, Conclusive: true}
	case last.Status == trial.Skipped: // the drill does not apply
		return Check{Status: Unknown, Reason: last.Summary, Conclusive: true}
	default:
		return d.checkInconclusive(last)
	}
}

// checkInconclusive returns the check of a drill in which every run of the candidate was inconclusive. If the baseline
// passes, the change is the suspect. That is a difference, from which judged derives the final status.
func (d *drillRounds) checkInconclusive(last *DrillOutcome) Check {
	if d.awaitsBaseline() {
		return d.notCompared()
	}
	if !slices.ContainsFunc(d.baseline, isClean) {
		return Check{Status: Unknown, Reason: "inconclusive, and the baseline did not pass either: " + last.Summary, Conclusive: true}
	}
	runs := len(d.candidate)
	return Check{
		Status:     Unknown,
		Reason:     fmt.Sprintf("inconclusive in %d of %d runs, although the baseline passes: %s", runs, runs, last.Summary),
		Conclusive: runs > maxInconclusiveRounds,
		difference: &difference{harm: behaviour, evidence: suspected},
		problem:    last.Problem,
		details:    last.Details,
	}
}

// compareCheck compares the sides in a check that the candidate has failed.
func (d *drillRounds) compareCheck(name string) Check {
	failsIt := func(o DrillOutcome) bool { return slices.Contains(failedChecks(&o), name) }
	failed := filter(d.candidate, failsIt)
	baselineSurvivals := len(filter(d.baseline, func(o DrillOutcome) bool { return survivesFault(&o, name) }))
	rounds := len(d.candidate)
	worst := slices.MaxFunc(failed, func(a, b DrillOutcome) int { return cmp.Compare(failureSeverity(&a), failureSeverity(&b)) })
	c := Check{difference: &difference{harm: behaviour}, Conclusive: true, problem: worst.Problem, details: worst.Details}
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
		c.Conclusive = false
	default:
		c.difference.evidence = suspected
		c.Reason = worst.Summary + " (" + counts + ", which may be chance)"
	}
	return c
}

// unnamedCheck stands for the failure of a drill that none of its checks states.
const unnamedCheck = ""

// failedChecks returns the names of the checks for which a drill has failed.
func failedChecks(o *DrillOutcome) (names []string) {
	if o.Status != trial.Fail {
		return nil
	}
	for _, c := range o.Checks.With(result.CheckFail) {
		names = append(names, c.Name)
	}
	if names == nil {
		return []string{unnamedCheck}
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
	if isClean(*o) {
		return status != result.CheckUnknown
	}
	faultHit := o.Checks.Named(result.CheckFault).Status != result.CheckUnknown
	return faultHit && status == result.CheckPass
}

func withOutcome(all []DrillOutcome, status trial.Status) []DrillOutcome {
	return filter(all, func(o DrillOutcome) bool { return o.Status == status })
}

// filter returns a copy of all with only the elements that match.
func filter[T any](all []T, matches func(T) bool) []T {
	return slices.DeleteFunc(slices.Clone(all), func(x T) bool { return !matches(x) })
}
