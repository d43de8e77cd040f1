package gate

import (
	"cmp"
	"slices"

	"spillway/internal/analysis/acted"
	"spillway/internal/analysis/compare"
	"spillway/internal/result"
	"spillway/internal/validate/trial"
)

// This file reports the checks that prove nothing, because no run provoked the failure that they
// look for.

// checkCrashes stands for what a crash of a user's service does to its messages.
const checkCrashes = "crashes"

// unprovokedChecks returns an Unknown check for duplicates if no run of the candidate had a
// redelivery, and one for crashes if none had a crash.
func unprovokedChecks(c *compare.Comparison) (checks []Check) {
	runs := c.B.Runs
	passed := withStatus(runs, result.CheckDuplicates, result.CheckPass)
	if len(runs) > 0 && len(passed) == len(runs) && !slices.ContainsFunc(runs, func(r *result.Result) bool { return r.Stimuli().Duplicate }) {
		checks = append(checks, notChecked(result.CheckDuplicates, "no applied message was delivered again"))
	}
	if IsUserService(runs) && len(runs[0].Checks) > 0 && !slices.ContainsFunc(runs, func(r *result.Result) bool { return r.Stimuli().Crash }) {
		checks = append(checks, notChecked(checkCrashes, "the service was never killed at work"))
	}
	return checks
}

// idleKeyChecks returns an Unknown check for each changed key that acted in no run of either side.
func idleKeyChecks(c *compare.Comparison) (checks []Check) {
	runs := slices.Concat(c.A.Runs, c.B.Runs)
	for _, d := range c.Settings {
		if idle := cmp.Or(acted.Never(d.Path, runs), acted.Unseen(d.Path, runs)); idle.Reason != "" {
			check := notChecked(d.Path, idle.Reason+"; that takes "+idle.Needs)
			check.isKey = true
			checks = append(checks, check)
		}
	}
	return checks
}

// withDrillCoverage updates the list of what was not checked. It drops each Unknown check that a
// drill of the candidate has made, and adds each check that a passed drill could not make.
func withDrillCoverage(checks []Check, outcomes []DrillOutcome) []Check {
	made := func(name string) bool {
		return slices.ContainsFunc(outcomes, func(o DrillOutcome) bool { return drillMadeCheck(&o, name) })
	}
	retried := slices.ContainsFunc(withOutcome(outcomes, trial.Pass), func(o DrillOutcome) bool { return o.Messages != nil && o.Messages.RetriesScheduled > 0 })
	checks = slices.DeleteFunc(checks, func(c Check) bool {
		return c.Status == Unknown && c.Row == nil && (made(c.Name) || c.isKey && retried)
	})
	for _, passed := range withOutcome(outcomes, trial.Pass) {
		for _, open := range passed.Checks.With(result.CheckUnknown) {
			if !made(open.Name) && !slices.ContainsFunc(checks, func(c Check) bool { return c.Name == open.Name }) {
				checks = append(checks, notChecked(open.Name, open.Evidence))
			}
		}
	}
	return checks
}

// drillMadeCheck reports whether a drill has decided a check. For crashes, and for a pass on
// duplicates, the drill must also have caused a crash or a redelivery.
func drillMadeCheck(o *DrillOutcome, name string) bool {
	status := o.Checks.Named(name).Status
	switch {
	case o.Status != trial.Pass && o.Status != trial.Fail:
		return false
	case name == checkCrashes:
		return o.Stimuli.Crash
	case name == result.CheckDuplicates && status == result.CheckPass:
		return o.Stimuli.Duplicate
	default:
		return status == result.CheckPass || status == result.CheckFail
	}
}
