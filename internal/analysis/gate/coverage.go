package gate

import (
	"cmp"
	"slices"
	"strings"

	"spillway/internal/analysis/acted"
	"spillway/internal/analysis/compare"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/validate/trial"
)

// This file reports the checks that prove nothing, because no run provoked the failure that they
// look for.

// These checks of a user's service have no result.Check.
const (
	checkCrashes  = "crashes"          // what a crash does to its messages
	checkInvalid  = "invalid messages" // what it does with them
	checkEventIDs = "event ids"        // whether an event keeps its id when its message is delivered again
)

// unprovokedChecks returns an Unknown check for duplicates if no run of the candidate had a
// redelivery, one for crashes if none had a crash, and those of a consumer that only a drill makes.
func unprovokedChecks(c *compare.Comparison) (checks []Check) {
	runs := c.B.Runs
	passed := withStatus(runs, result.CheckDuplicates, result.CheckPass)
	if len(runs) > 0 && len(passed) == len(runs) && !slices.ContainsFunc(runs, func(r *result.Result) bool { return r.Stimuli().Duplicate }) {
		checks = append(checks, notChecked(result.CheckDuplicates, "no applied message was delivered again"))
	}
	if IsUserService(runs) && len(runs[0].Checks) > 0 && !slices.ContainsFunc(runs, func(r *result.Result) bool { return r.Stimuli().Crash }) {
		checks = append(checks, notChecked(checkCrashes, "the service was never killed at work"))
	}
	if len(runs) == 0 || runs[0].Service == nil || runs[0].Service.Path == nil { // it is no consumer
		return checks
	}
	if len(profile.Recorded(runs[0].Profile).Load.Bad) == 0 {
		checks = append(checks, notChecked(checkInvalid, "none was sent; the drill poison-message sends some"))
	}
	if len(trial.PublishesOf(runs[0])) > 0 {
		checks = append(checks, notChecked(checkEventIDs, "no event with an id was published again in duplicate-delivery"))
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

// NoteMasked names the keys whose values in a stored baseline are unknown. They come first, since a
// headline names only so many.
func (r *Report) NoteMasked(keys []string) {
	for i, key := range keys {
		r.Checks = slices.Insert(r.Checks, i, notChecked(key, `its value in the baseline is masked, so a change of it does not show; use --base, or {{env "NAME"}}`))
	}
	if !r.Status.mayBeMerged() { // the headline then names no other check
		r.Caveat = result.Joined("; ", result.NotCheckedClause(keys), r.Caveat)
	}
}

// NoteOutOfScope names what a gate of a user's service has not tried, unless it has failed anyway. drills are all
// that the service could have been given.
func (r *Report) NoteOutOfScope(drills []string) {
	runs := r.Comparison.B.Runs
	if !r.Status.mayBeMerged() || !IsUserService(runs) {
		return
	}
	note := func(name, why string) {
		r.Checks = append(r.Checks, Check{Name: name, Status: Unknown, Reason: why, Final: true, isOutOfScope: true})
	}
	omitted := filter(drills, func(name string) bool { // the pairs are a steady load
		return name != trial.SteadyLoad && !slices.ContainsFunc(r.Checks, func(c Check) bool { return c.Name == drillPrefix+name })
	})
	if len(omitted) > 0 {
		note("omitted drills", strings.Join(omitted, ", "))
	}
	if slices.ContainsFunc(profile.Recorded(runs[0].Profile).Message.Types(), mayAskForReply) {
		note("RPC replies", "what is sent to reply_to is not compared")
	}
	if !slices.ContainsFunc(collectOutcomes(r.Comparison.AllA, r.Comparison.AllB), func(s *outcomeSamples) bool { return s.name != "" }) {
		note("tables and events", "only the totals of the messages are compared")
	}
}

// mayAskForReply reports whether messages have the property reply_to, or are captured ones with their own properties.
func mayAskForReply(m profile.Message) bool {
	return m.Properties["reply_to"] != "" || strings.HasSuffix(m.Body, ".jsonl")
}

// withDrillCoverage updates the list of what was not checked. It drops each Unknown check that a
// drill of the candidate has made, and adds each check that a passed drill could not make.
func withDrillCoverage(checks []Check, outcomes []DrillOutcome) []Check {
	made := func(name string) bool {
		return slices.ContainsFunc(outcomes, func(o DrillOutcome) bool { return drillMadeCheck(&o, name) })
	}
	retried := slices.ContainsFunc(withOutcome(outcomes, trial.Pass), func(o DrillOutcome) bool { return o.Messages != nil && o.Messages.RetriesScheduled > 0 })
	checks = slices.DeleteFunc(checks, func(c Check) bool {
		if c.Status != Unknown || c.isMetric() {
			return false
		}
		return made(c.Name) || (c.isKey && retried)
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
	case name == checkInvalid:
		return o.Name == trial.PoisonMessage
	case name == checkEventIDs:
		return o.changedEventIDs() != nil
	case name == result.CheckDuplicates && status == result.CheckPass:
		return o.Stimuli.Duplicate
	default:
		return status == result.CheckPass || status == result.CheckFail
	}
}
