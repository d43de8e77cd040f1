package gate

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"spillway/internal/analysis/compare"
	"spillway/internal/analysis/stats"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/result/describe"
	"spillway/internal/secret"
)

// This file decides whether the runs of the two sides can be compared.

// checkComparability rejects a comparison that cannot isolate the effect of the change.
func checkComparability(c *compare.Comparison) Check {
	reject := func(format string, args ...any) Check {
		return Check{Name: checkComparable, Status: Invalid, Reason: fmt.Sprintf(format, args...), Final: true}
	}
	if isUnreached(c) {
		return reject("%s: the broker has returned every one; %s", Unreached, AcceptBothRoutes)
	}
	if err := c.CheckUsable(); err != nil {
		return reject("%v", err)
	}
	if why := whyIncomparable(c); why != "" {
		return reject("%s", why)
	}
	if pairs := len(c.A.Runs); c.Paired && pairs < minPairsToJudge {
		return reject("%s: at least %d valid pairs are needed, and %d to find a small change",
			compare.TooFewPairs(pairs), minPairsToJudge, defaultPairs)
	}
	if tooFew := c.TooFewRunsText(); tooFew != "" && !c.Paired {
		return reject("%s", tooFew)
	}
	if len(c.Rows) == 0 {
		return reject("no run of either side has any of the metrics")
	}
	return Check{Name: checkComparable, Status: Pass, Final: true}
}

// Both sides get the messages that the key "message" of the base's profile describes. These are the problem and the
// remedy if the candidate no longer binds a queue to their route.
const (
	Unreached        = "the base's message no longer reaches the candidate"
	AcceptBothRoutes = "first merge a change that accepts both routes and edits message, and then drop the old route"
)

// isUnreached reports whether the broker returned all messages of the candidate, and none of the
// baseline.
func isUnreached(c *compare.Comparison) bool {
	someReturned := func(r *result.Result) bool { return r.Messages.Returned > 0 }
	allReturned := func(r *result.Result) bool {
		isConsumer := r.Requests == nil // a producer gets HTTP requests, and publishes its own messages
		return isConsumer && r.Messages.Returned > 0 && r.Messages.Confirmed == 0
	}
	return len(c.AllB) > 0 && countRuns(c.AllA, someReturned) == 0 && countRuns(c.AllB, allReturned) == len(c.AllB)
}

// whyIncomparable returns how the sides differ apart from the change, or "" if they do not.
func whyIncomparable(c *compare.Comparison) string {
	if d := WorkloadDifference(c.Settings); d != nil {
		return fmt.Sprintf("the baseline has different settings (%s): accept a new one%s", d, setFlagHint(d))
	}
	for _, d := range slices.Concat(c.Environments, c.Settings) {
		if d.OtherBroker() {
			return fmt.Sprintf("the baseline was recorded on another broker (%s): accept a new one, or use `spillway compare` to compare the brokers", d)
		}
	}
	for _, d := range c.Environments {
		if d.OtherMachine() {
			return fmt.Sprintf("the baseline was recorded on another machine (%s): run both on the same one", d)
		}
	}
	return ""
}

// setFlagHint suggests the flag that gives the candidate the baseline's value, if that is a number or a
// duration.
func setFlagHint(d *compare.Difference) string {
	_, numberErr := strconv.ParseFloat(d.A, 64)
	if _, durationErr := time.ParseDuration(d.A); numberErr != nil && durationErr != nil {
		return ""
	}
	return fmt.Sprintf(", or run with --set %s=%s", d.Path, d.A)
}

// WorkloadDifference returns the first difference in load, messages or faults, or nil. Both sides
// need the same workload to be comparable.
func WorkloadDifference(settings []compare.Difference) *compare.Difference {
	for i := range settings {
		path := settings[i].Path
		isFault := path == "faults" || strings.HasPrefix(path, "faults.")
		isLoad := strings.HasPrefix(path, "load.") && !profile.IsClassSetting(path)
		isMessage := strings.HasPrefix(path, "message.") && secret.Untagged(settings[i].A) != secret.Untagged(settings[i].B) // tags differ between machines
		if isLoad || isMessage || isFault {
			return &settings[i]
		}
	}
	return nil
}

// validityChecks returns a check if the candidate's runs are invalid more often than the baseline's. The comparison
// excludes them, but the change may be their cause, and the remaining runs would then flatter it. Validity is tested
// like a threshold, which an invalid run has "missed". A difference that may be chance passes, with a remark.
func validityChecks(c *compare.Comparison) []Check {
	if len(c.B.Runs) == 0 { // checkComparability reports that no valid run is left
		return nil
	}
	counts := thresholdCounts{name: checkValidity, baseline: invalidRuns(c.AllA), candidate: invalidRuns(c.AllB)}
	if !counts.missedMoreOften() {
		return nil
	}
	check := Check{Name: checkValidity, Status: Pass, Reason: counts.summaryText("invalid")}
	if counts.pValue() < stats.Alpha || counts.candidate.majorityMissed() {
		check.Status = Undecided
	}
	return []Check{check}
}

func invalidRuns(runs []*result.Result) missCounts {
	counts := missCounts{runs: len(runs)}
	for _, r := range runs {
		if !r.Measured() {
			counts.missed++
			counts.example = cmp.Or(counts.example, describe.FirstError(r))
		}
	}
	return counts
}
