package gate

import (
	"fmt"
	"slices"
	"strings"

	"spillway/internal/analysis/compare"
	"spillway/internal/analysis/format"
	"spillway/internal/result"
)

// Headline summarises the verdict and the next step in one line. It names metrics by their paths.
func (r *Report) Headline() string {
	word, outcome := r.Verdict()
	if outcome == "" {
		return word + "  " + r.Name
	}
	return fmt.Sprintf("%s  %s: %s; %s%s", word, r.Name, outcome, r.Reason()+r.NewFindingsClause(), r.Limits())
}

const noVerdict = "NO VERDICT"

// Verdict returns the first word of an answer, and a phrase that explains it. The phrase is "" for an unset
// status.
func (r *Report) Verdict() (word, outcome string) {
	loss := slices.IndexFunc(r.Checks, isUnprovenLoss)
	switch {
	case r.LacksData():
		return "UNDECIDED", "too many runs of the candidate are invalid"
	case r.MayBeUnsafe():
		return "UNDECIDED", "the change may be unsafe"
	case r.passesUndecided():
		return "UNDECIDED", "OK to merge with --undecided pass"
	case r.Status == Undecided && loss >= 0:
		return "UNDECIDED", "do not merge, since " + format.Names(r.Checks[loss].Name) + " measured clearly worse"
	case r.Status == Undecided:
		return "UNDECIDED", "rerun with more pairs, longer runs or a quieter machine"
	case r.Status == Pass:
		return "PASS", "OK to merge" + r.acceptedClause()
	case r.Status == Fail && WorstFirst(r.Checks)[0].isValue(): // the gate cannot know which value is right
		return "FAIL", "changed values"
	case r.Status == Fail:
		return "FAIL", "regression"
	case r.Status == Broken:
		return "FAIL", "broken guarantee"
	case r.Status == Invalid:
		return "INVALID", "cannot be judged"
	default:
		return noVerdict, ""
	}
}

func (r *Report) acceptedClause() string {
	switch {
	case len(r.acceptedOutcomes()) > 0:
		return ", with an accepted outcome"
	case len(r.AcceptedFor) > 0:
		return ", with an accepted slowdown"
	default:
		return ""
	}
}

// Limits returns the end of the headline, which says what the verdict does not cover. It may be "".
func (r *Report) Limits() string { return strings.Join(r.limitClauses(), "") }

// limitClauses returns clauses that start with "; ", or are "".
func (r *Report) limitClauses() (clauses []string) {
	if r.Status.mayBeMerged() {
		unchecked := result.NotChecked(slices.Concat(r.passedUndecided(), r.Unchecked(), r.unjudgedMetrics()))
		clauses = []string{r.removedTablesClause(), r.knownDefectsClause(), unchecked, r.editedRulesClause()}
	}
	if r.Caveat != "" {
		clauses = append(clauses, "; "+r.Caveat)
	}
	return clauses
}

// mayBeMerged reports whether the status lets a change through, at least with --undecided pass.
func (s Status) mayBeMerged() bool { return s == Pass || s == Undecided }

// knownDefectsClause returns a clause with the drills that both sides fail, or "".
func (r *Report) knownDefectsClause() string {
	var names []string
	for _, c := range r.Checks {
		if c.Status == Known {
			names = append(names, c.DrillName())
		}
	}
	if len(names) == 0 {
		return ""
	}
	return "; known: like the baseline, it fails " + strings.Join(names, ", ")
}

// drillRuleKeys are the profile keys by which drills judge a service. Each side uses its own
// values, since they name its tables.
var drillRuleKeys = []string{"service.writes", "service.done", "service.discards_invalid", "service.late_events", "service.best_effort", "service.outputs"}

// editedRulesClause returns a clause if the candidate was drilled by other rules than the
// baseline's, or "".
func (r *Report) editedRulesClause() string {
	edited := slices.DeleteFunc(slices.Clone(drillRuleKeys), func(key string) bool {
		return !slices.ContainsFunc(r.Comparison.Settings, func(d compare.Difference) bool { return strings.HasPrefix(d.Path, key) })
	})
	if len(edited) == 0 || !slices.ContainsFunc(r.Checks, func(c Check) bool { return c.IsDrill() }) {
		return ""
	}
	return "; the drills used the change's edits of " + strings.Join(edited, ", ")
}

// Unchecked returns the names of the checks that runs of the candidate could not make, for the headline.
func (r *Report) Unchecked() (names []string) {
	for _, c := range unmadeChecks(r.Checks) {
		if !c.isOutOfScope {
			names = append(names, c.Name)
		}
	}
	return names
}

// passedUndecided returns the names of the checks that only UndecidedPasses lets through.
func (r *Report) passedUndecided() (names []string) {
	for _, c := range r.Checks {
		if c.Status == Undecided && r.passesUndecided() {
			names = append(names, result.NameOf(c.Name))
		}
	}
	return names
}

// unjudgedMetrics returns the names of the metrics that lack data or are too noisy. The headline names them only with
// Gate.Counts, where even a noisy time does not prevent a pass. It leaves out a tail without data, such as the
// recovery time of a profile without faults.
func (r *Report) unjudgedMetrics() (names []string) {
	if !r.judgesCosts {
		return nil
	}
	for _, c := range r.Checks {
		isUnmeasuredTail := c.IsTailMetric && !c.hasData()
		if c.isUnjudgedMetric() && !isUnmeasuredTail && !c.isOutOfScope {
			names = append(names, result.NameOf(c.Name))
		}
	}
	return names
}

// Reason describes the checks that determined the status.
func (r *Report) Reason() string {
	reasons, _ := r.headlineReasons()
	return strings.Join(reasons, "; ")
}

// headlineReasons returns the reasons of the status, and the texts of the checks that they quote.
func (r *Report) headlineReasons() (reasons, stated []string) {
	if r.Status == Pass {
		reason, stated := r.passReason()
		return []string{reason}, stated
	}

	for _, c := range WorstFirst(r.Checks) {
		if r.isDecidedBy(&c) {
			reasons = append(reasons, c.Text())
		}
	}
	return reasons, reasons
}

// passReason returns the main reservation about a pass, or else the number of metrics that passed.
// stated has the texts of the checks that the reason quotes, so that the rest of the answer does not repeat them.
func (r *Report) passReason() (reason string, stated []string) {
	if len(r.AcceptedFor) > 0 {
		return r.acceptedText()
	}
	if c := r.worstMetric((*Check).isToleratedRegression); c != nil {
		return fmt.Sprintf("%s is worse by %s, within the %s allowed", c.Name, c.FormatShare(c.Worse), c.FormatShare(c.Allowed)), nil
	}
	leavesDoubt := func(c Check) bool { return !c.isMetric() && !c.Final } // such as a crash in one run
	if i := slices.IndexFunc(r.Checks, leavesDoubt); i >= 0 {
		reason = r.Checks[i].Text()
		return reason, []string{reason}
	}
	reason = fmt.Sprintf("no worse than its baseline in %d metrics", r.judgedCount())
	// A short latency has an absolute limit, which is wider than the usual percentage, so the reason states it.
	if c := r.worstMetric(func(c *Check) bool { return c.LimitIsMinWait && c.Status == Pass }); c != nil {
		reason += fmt.Sprintf(" (%s may increase by %s)", c.Name, c.FormatShare(c.Allowed))
	}
	return reason, nil
}

// isToleratedRegression reports whether a metric has passed although it is measurably worse.
func (c *Check) isToleratedRegression() bool {
	// The Worse of a cost or a tail is a share of its scale, so it cannot be compared with the noise.
	exceedsNoise := !c.isCostOrTail() && c.Worse > c.Row.Noise
	isMeasurable := c.Significant || exceedsNoise
	return c.Status == Pass && c.Worse >= minMentionedRegression && isMeasurable
}

// isDecidedBy reports whether a check is a reason for a status other than a pass. A defect can fail the gate although
// the runs are not comparable, and their metrics are then no reason.
func (r *Report) isDecidedBy(c *Check) bool {
	isMeaninglessMetric := c.isMetric() && r.Status == Fail && !r.Comparable()
	return c.Status == r.Status && !isMeaninglessMetric
}

// Text returns a check's reason, after its name unless the reason stands by itself.
func (c *Check) Text() string {
	switch {
	case c.standsAlone, c.Name == checkGuarantees, c.Name == checkComparable, c.Name == checkLatency:
		return c.Reason
	case c.Name == checkValidity:
		return "the candidate is " + c.Reason
	default:
		return result.CheckWords(c.Name) + ": " + c.Reason
	}
}

// worstMetric returns the matching metric with the largest regression, or nil.
func (r *Report) worstMetric(match func(*Check) bool) (found *Check) {
	for i := range r.Checks {
		c := &r.Checks[i]
		isWorst := found == nil || c.Worse > found.Worse
		if c.isMetric() && match(c) && isWorst {
			found = c
		}
	}
	return found
}

// minMentionedRegression is the smallest regression that the headline of a pass mentions: 0.05 %.
const minMentionedRegression = 0.0005

// Certainty describes the confidence in a pass or a failure. It returns "" for other statuses.
func (r *Report) Certainty() string {
	pairs := len(r.Comparison.A.Runs)
	sample := fmt.Sprintf("%d pairs", pairs)
	if !r.Comparison.Paired {
		sample = fmt.Sprintf("%d recorded runs and %d new ones", pairs, len(r.Comparison.B.Runs))
	}
	switch r.Status {
	case Fail:
		if r.HasDefect() { // its reason has the counts
			return ""
		}
		return r.failureEvidence(sample)
	case Pass:
		if r.judgesCosts {
			return "based on " + sample + "; the limits are those that their noise allows"
		}
		if r.CanStop() && len(r.AcceptedFor) == 0 && allFinal(r.Checks) {
			return fmt.Sprintf("high after %s; a regression beyond the limits has at most a %.0f %% chance of such a result", sample, 100*passRisk)
		}
		return fmt.Sprintf("based on the medians of %s; run-to-run noise is up to %s", sample, format.Magnitude(maxTimingNoise(r.Checks)))
	default:
		return ""
	}
}

// failureEvidence describes the evidence for a failure, using the metric with the largest regression.
func (r *Report) failureEvidence(sample string) string {
	top := r.worstMetric(func(c *Check) bool { return c.Status == Fail })
	if top == nil || !r.Comparison.Paired {
		return "the difference is significant over " + sample
	}
	worsePairs := 0
	for _, ratio := range top.Row.Ratios {
		isWorse := ratio > 1
		if top.Row.Metric.HigherIsBetter() {
			isWorse = ratio < 1
		}
		if isWorse {
			worsePairs++
		}
	}
	return fmt.Sprintf("%s was worse in %d of %d pairs", top.Name, worsePairs, len(top.Row.Ratios))
}

// maxTimingNoise returns the largest noise among the timed metrics.
func maxTimingNoise(checks []Check) (noise float64) {
	for _, c := range checks {
		if c.isMetric() && !c.Row.Metric.Counted && !c.IsTailMetric && !c.isOutOfScope {
			noise = max(noise, c.Row.Noise)
		}
	}
	return noise
}

// judgedCount returns the number of metrics that were judged.
func (r *Report) judgedCount() (n int) {
	for _, c := range r.Checks {
		if c.isMetric() && !slices.Contains([]Status{Info, Unknown, Noisy}, c.Status) {
			n++
		}
	}
	return n
}

// Margins formats a metric's regression and its limit.
func (c *Check) Margins() (worseBy, allowed string) {
	switch {
	case c.Row.NoData != "":
		return "-", "-"
	case c.Status == Info:
		return c.Change(), "-"
	default:
		return c.Change(), c.FormatShare(c.Allowed)
	}
}

// Change formats a metric's regression with its sign.
func (c *Check) Change() string {
	isInMetricUnit := c.LimitIsMinWait || c.isCostOrTail()
	switch {
	case !isInMetricUnit:
		return format.Change(c.shareOfBaseline(c.Worse))
	case c.Worse > 0:
		return "+" + c.FormatShare(c.Worse)
	default:
		return c.FormatShare(c.Worse)
	}
}

// notesOn returns those reasons of the selected checks that are not in the headline, the differing settings, and the warnings.
func (r *Report) notesOn(isSelected func(*Check) bool) (out []string) {
	out = append(r.adviceNotes(), r.changeNotes()...)
	for _, c := range r.Checks {
		isInHeadline := c.Status != Pass && r.isDecidedBy(&c)
		if c.Reason != "" && !isInHeadline && isSelected(&c) {
			out = append(out, fmt.Sprintf("%s (%s): %s", c.Name, c.Status, c.Reason))
		}
	}
	// A busy machine may be why the gate is undecided. If it has invalidated a run, the warnings below say so already.
	if busy := r.Comparison.Busy(); r.Status == Undecided && busy.Invalid == 0 {
		out = append(out, busy.Notes()...)
	}
	for _, text := range r.Comparison.ChangedKeys() {
		out = append(out, "changed "+text)
	}
	out = append(out, r.Comparison.Warnings.TextsWithout(compare.OfTooFewRuns)...) // a check reports too few runs
	if len(r.Comparison.Absent) > 0 {
		out = append(out, notMeasured+": "+strings.Join(r.Comparison.Absent, ", "))
	}
	return out
}
