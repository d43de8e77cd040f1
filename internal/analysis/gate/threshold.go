package gate

import (
	"fmt"
	"slices"

	"spillway/internal/analysis/compare"
	"spillway/internal/analysis/stats"
	"spillway/internal/result"
)

// thresholdChecks evaluates the candidate's thresholds, and each other check that it failed, in the
// runs of both sides.
//
// A threshold without samples is invalid, except as isOpenByChance says. One that the candidate misses significantly more often
// fails, whatever the size of the change (Fisher's exact test with Holm's correction). If the
// difference is not significant, but most of the candidate's runs miss a threshold that most of the
// baseline's meet, it is undecided.
func thresholdChecks(c *compare.Comparison) []Check {
	if len(c.A.Runs) == 0 || len(c.B.Runs) == 0 {
		return nil
	}
	var counts []thresholdCounts
	for _, t := range c.B.Runs[0].Thresholds {
		counts = append(counts, thresholdCounts{t.Expression, countThresholdMisses(c.A.Runs, t.Expression), countThresholdMisses(c.B.Runs, t.Expression)})
	}
	if !c.BrokeGuarantee(c.B) { // otherwise one failure is enough, and guaranteesCheck reports it
		for _, name := range checkNames(c.B.Runs, result.CheckFail) {
			counts = append(counts, thresholdCounts{name, countChecks(c.A.Runs, name), countChecks(c.B.Runs, name)})
		}
	}
	pValues := make([]float64, len(counts))
	for i := range counts {
		pValues[i] = counts[i].pValue()
	}
	pValues = stats.Holm(pValues)
	out := make([]Check, len(counts))
	for i := range counts {
		out[i] = counts[i].judgeThreshold(pValues[i])
		// Misses cannot be compared if the runs' times end at different points, such as the ack and the commit. But a
		// threshold without samples stays invalid.
		if counts[i].candidate.noSamples == 0 && thresholdLacksCommonEnd(c, counts[i].name) {
			out[i] = notChecked(counts[i].name, compare.NoCommonEnd+"; "+counts[i].summaryText("missed"))
		}
	}
	return out
}

// missCounts counts how many of a side's runs missed a threshold, and how many had no samples for it.
type missCounts struct {
	missed, noSamples, runs int
	endedEarly              int    // of noSamples, the runs whose load ended before the system had recovered
	unfinished              int    // of noSamples, the runs whose unfinished messages left the threshold open
	shortened               int    // of noSamples, the runs in which the full retry delays might give either outcome
	example                 string // message of one miss, if the check's name does not describe it
}

func countThresholdMisses(runs []*result.Result, expression string) missCounts {
	counts := missCounts{runs: len(runs)}
	for _, r := range runs {
		switch t := r.Threshold(expression); {
		case t.Undecided && t.UndecidedBy == result.ByRecovery:
			counts.endedEarly++
			counts.noSamples++
		case t.Undecided && t.UndecidedBy == result.ByUnfinished:
			counts.unfinished++
			counts.noSamples++
		case t.Undecided && t.UndecidedBy == result.ByShortening:
			counts.shortened++
			counts.noSamples++
		case t.Undecided, t.Text() == "": // the run has observed too few values, or none
			counts.noSamples++
		case !t.OK:
			counts.missed++
		}
	}
	return counts
}

// checkNames returns the checks, other than thresholds, that have a status in any of the runs.
func checkNames(runs []*result.Result, status result.CheckStatus) (names []string) {
	for _, r := range runs {
		for _, c := range r.Checks.With(status) {
			isThreshold := slices.ContainsFunc(r.Thresholds, func(t result.ThresholdOutcome) bool { return t.Expression == c.Name })
			if !isThreshold && !slices.Contains(names, c.Name) {
				names = append(names, c.Name)
			}
		}
	}
	return names
}

// withStatus returns the check of each run in which it has one of the statuses.
func withStatus(runs []*result.Result, name string, statuses ...result.CheckStatus) (found result.Checks) {
	for _, r := range runs {
		if c := r.Checks.Named(name); slices.Contains(statuses, c.Status) {
			found = append(found, c)
		}
	}
	return found
}

// countChecks counts the runs that failed a check. The side counts as having no samples only if the check is
// unknown in all its runs. unknownChecks reports a check that is unknown in just some.
func countChecks(runs []*result.Result, name string) missCounts {
	failed := withStatus(runs, name, result.CheckFail)
	counts := missCounts{runs: len(runs), missed: len(failed)}
	if len(failed) > 0 {
		counts.example = failed[0].Evidence
	}
	if len(withStatus(runs, name, result.CheckUnknown)) == len(runs) {
		counts.noSamples = len(runs)
	}
	return counts
}

// unknownChecks reports the checks that some run of the candidate could not make. Such a check is Invalid if the
// baseline made it, since the change may have removed the evidence of a defect. It stays Unknown if ignoresSome is
// true: the change then leaves messages without a commit on purpose, which no run can check.
func unknownChecks(c *compare.Comparison, ignoresSome bool) (checks []Check) {
	for _, name := range checkNames(c.B.Runs, result.CheckUnknown) {
		unknown := withStatus(c.B.Runs, name, result.CheckUnknown)
		known := len(withStatus(c.A.Runs, name, result.CheckPass, result.CheckFail))
		check := Check{Name: name, Status: Unknown, Final: true}
		baselineAlwaysChecked := known == len(c.A.Runs)
		majorityFlipped := 2*known > len(c.A.Runs) && 2*len(unknown) > len(c.B.Runs) // from checked to unknown
		changeRemovedCheck := baselineAlwaysChecked || majorityFlipped
		if changeRemovedCheck && !ignoresSome {
			check.Status = Invalid
		}
		check.Reason = fmt.Sprintf("not checked in %d of %d runs, and checked in %d of %d of the baseline: %s",
			len(unknown), len(c.B.Runs), known, len(c.A.Runs), unknown[0].Evidence)
		checks = append(checks, check)
	}
	return checks
}

func (m missCounts) majorityMissed() bool { return 2*m.missed > m.runs }

// thresholdCounts holds the outcomes of one threshold on both sides.
type thresholdCounts struct {
	name                string
	baseline, candidate missCounts
}

func (c thresholdCounts) pValue() float64 {
	return stats.Fisher(c.baseline.missed, c.baseline.runs-c.baseline.missed, c.candidate.missed, c.candidate.runs-c.candidate.missed)
}

// missedMoreOften reports whether missed / runs is higher for the candidate, without dividing.
func (c thresholdCounts) missedMoreOften() bool {
	return c.candidate.missed*c.baseline.runs > c.baseline.missed*c.candidate.runs
}

// isOpenByChance reports whether the candidate has met a threshold in most runs, and shortened delays left it open in the
// others, as often as in the baseline. The draws of a pair decide that, and not the change.
func (c thresholdCounts) isOpenByChance() bool {
	open := c.candidate.noSamples
	isOnlyShortened := open > 0 && open == c.candidate.shortened && c.candidate.missed == 0
	return isOnlyShortened && 2*open <= c.candidate.runs && open*c.baseline.runs <= c.baseline.shortened*c.candidate.runs
}

// whyOpen says why some runs have not decided a threshold.
func (m missCounts) whyOpen() string {
	switch {
	case m.endedEarly > 0:
		return fmt.Sprintf("the load ended before the recovery in %d of %d runs; raise load.duration", m.endedEarly, m.runs)
	case m.unfinished > 0:
		return fmt.Sprintf("unfinished messages left it open in %d of %d runs; raise drain.timeout", m.unfinished, m.runs)
	case m.shortened == m.noSamples:
		return fmt.Sprintf("shortened delays left it open in %d of %d runs; set topology.time_scale=1", m.shortened, m.runs)
	default:
		return fmt.Sprintf("no samples in %d of %d runs", m.noSamples, m.runs)
	}
}

// summaryText describes both counts. what says what was counted, such as "missed".
func (c thresholdCounts) summaryText(what string) string {
	text := fmt.Sprintf("%s in %d of %d runs, and in %d of %d of the baseline",
		what, c.candidate.missed, c.candidate.runs, c.baseline.missed, c.baseline.runs)
	if c.candidate.example != "" {
		text += ": " + c.candidate.example
	}
	return text
}

// judgeThreshold applies the rules of thresholdChecks, given the corrected p-value. The last two cases pass, with a
// reservation as their reason.
func (c thresholdCounts) judgeThreshold(p float64) Check {
	summary := c.summaryText("missed")
	missedMoreOften := c.missedMoreOften()
	check := Check{Name: c.name, Status: Pass, Final: !missedMoreOften}
	switch {
	case c.isOpenByChance():
		return notChecked(c.name, c.candidate.whyOpen())
	case c.candidate.noSamples > 0:
		check.Status = Invalid
		check.Reason = c.candidate.whyOpen()
	case c.baseline.noSamples > 0 && c.candidate.missed > 0:
		check.Status = Invalid
		check.Reason = fmt.Sprintf("missed in %d of %d runs, and %d of %d runs of the baseline have no samples to compare with",
			c.candidate.missed, c.candidate.runs, c.baseline.noSamples, c.baseline.runs)
	case missedMoreOften && p < stats.Alpha:
		check.Status = Fail
		check.Reason = summary
	case c.candidate.majorityMissed() && !c.baseline.majorityMissed():
		check.Status = Undecided
		check.Reason = summary + ", which is not significant"
	case missedMoreOften:
		check.Reason = summary + ", which is not significant"
	case c.candidate.majorityMissed():
		check.Reason = summary + ", so it cannot detect a regression: set a threshold that the baseline meets"
	}
	return check
}
