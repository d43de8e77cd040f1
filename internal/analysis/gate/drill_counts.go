package gate

import (
	"cmp"
	"fmt"
	"slices"

	"spillway/internal/result"
	"spillway/internal/validate/trial"
)

// This file compares how many messages a drill has lost, duplicated or parked on the two sides.
// That finds regressions which the drill's status does not show, such as a candidate that parks
// where the baseline retries, or one that makes a known defect worse.

// drillCount describes one way in which a drill can harm messages, and how to compare its count.
type drillCount struct {
	verb    string
	check   string  // the check that a run must have made for the count to be known
	factor  float64 // by which the candidate's number must exceed the baseline's
	status  Status  // the status if the change is to blame
	fix     string  // advice that replaces the drill's own; may be ""
	countIn func(*result.Messages) int64
}

var drillCounts = []drillCount{
	{
		verb:    "loses",
		check:   result.CheckLoss,
		factor:  2,
		status:  Broken,
		countIn: func(m *result.Messages) int64 { return m.Lost },
	},
	{
		verb:    "drops the effect of",
		check:   result.CheckEffects,
		factor:  2,
		status:  Broken,
		countIn: func(m *result.Messages) int64 { return m.MissingEffects },
	},
	{
		verb:    "doubles",
		check:   result.CheckDuplicates,
		factor:  2,
		status:  Broken,
		countIn: func(m *result.Messages) int64 { return m.DuplicateEffects },
	},
	{
		verb:    "parks",
		check:   result.CheckParking,
		factor:  1,
		status:  Fail,
		fix:     "retry a message after a transient error, as the baseline does",
		countIn: func(m *result.Messages) int64 { return result.OrZero(m.ParkedValid) + result.OrZero(m.ExpiredValid) },
	},
}

// If the baseline harms messages too, the candidate must exceed its worst run by minExcess, and by
// spreadsApart times the spread of its runs.
const (
	minExcess    = 3
	spreadsApart = 1.5
)

// judgeCounts compares the counts of a drill whose statuses alone do not blame the change, and
// updates its check.
func (d *drillRounds) judgeCounts(c *Check) {
	for i := range drillCounts {
		if count := &drillCounts[i]; count.amendCheck(d, c) {
			return
		}
	}
}

// amendCheck updates the check if the candidate's count is clearly above the baseline's. It reports
// whether the check has now failed, or needs another round.
func (dc *drillCount) amendCheck(rounds *drillRounds, c *Check) bool {
	harmful := dc.excessiveRuns(rounds, nil)
	if len(harmful) == 0 {
		return false
	}
	baseline := slices.DeleteFunc(slices.Clone(rounds.baseline), func(o DrillOutcome) bool { return !dc.isKnownIn(&o) })
	blamed := dc.excessiveRuns(rounds, baseline)
	roundCount := len(rounds.candidate)
	switch {
	case len(blamed) == 0:
		return false
	case len(rounds.baseline) < roundCount:
		c.Status = Unknown
		c.Conclusive = false
		c.Reason = fmt.Sprintf("the candidate %s %s, which was not compared with the baseline", dc.verb, dc.messagesText(harmful))
	case len(baseline) == 0 && roundCount >= maxBlindRounds:
		c.Status = Unknown
		c.Reason = fmt.Sprintf("the candidate %s %s, but the baseline cannot be drilled: %s",
			dc.verb, dc.messagesText(harmful), rounds.baseline[0].Summary)
		return false
	case len(blamed) >= roundsToBlame && len(baseline) >= roundsToBlame:
		dc.blameChange(c, blamed, baseline)
		c.Reason += fmt.Sprintf(" (in %d of %d runs)", len(blamed), roundCount)
	case len(blamed)+maxRounds-roundCount >= roundsToBlame && roundCount < maxRounds:
		c.Conclusive = false
	default:
		c.Reason += fmt.Sprintf("; in %d of %d runs the candidate %s more messages than the baseline, which may be chance",
			len(blamed), roundCount, dc.verb)
		return false
	}
	return true
}

func (dc *drillCount) blameChange(c *Check, blamed, baseline []DrillOutcome) {
	c.Status = dc.status
	c.proven = true
	c.Reason = fmt.Sprintf("the candidate %s %s, and the baseline %s", dc.verb, dc.messagesText(blamed), dc.rangeIn(baseline))
	c.problem = blamed[0].Problem
	c.problem.Fix = cmp.Or(dc.fix, c.problem.Fix)
	c.details = blamed[0].Details
}

// isKnownIn reports whether a run was hit by its fault, and has the count.
func (dc *drillCount) isKnownIn(o *DrillOutcome) bool {
	return o.Messages != nil && o.Status != trial.Skipped &&
		o.Checks.Named(result.CheckFault).Status != result.CheckUnknown && o.Checks.Named(dc.check).Status != result.CheckUnknown
}

// excessiveRuns returns the candidate's runs whose count is clearly above the counts of the given
// baseline runs. Without baseline runs, any harm is excessive.
func (dc *drillCount) excessiveRuns(rounds *drillRounds, baseline []DrillOutcome) []DrillOutcome {
	return slices.DeleteFunc(slices.Clone(rounds.candidate), func(o DrillOutcome) bool {
		if o.Messages == nil {
			return true
		}
		count := float64(dc.countIn(o.Messages))
		if dc.check == result.CheckParking {
			count -= rounds.parkedOnPurpose * float64(o.Messages.Offered)
		}
		return count <= dc.highestTolerated(baseline, o.Messages.Offered)
	})
}

// highestTolerated returns the highest count that is not clearly above the baseline's. If the
// candidate's run was offered more messages, the baseline's counts are scaled up to match.
func (dc *drillCount) highestTolerated(baseline []DrillOutcome, offered int64) float64 {
	var counts []float64
	for _, o := range baseline {
		longer := max(1, float64(offered)/float64(max(1, o.Messages.Offered)))
		counts = append(counts, longer*float64(dc.countIn(o.Messages)))
	}
	if len(counts) == 0 || slices.Max(counts) == 0 {
		return 0
	}
	most := slices.Max(counts)
	return max(dc.factor*most, most+minExcess+spreadsApart*(most-slices.Min(counts)))
}

// messagesText returns the counts of some runs, as "5 to 6 valid messages".
func (dc *drillCount) messagesText(runs []DrillOutcome) string {
	counts := dc.rangeIn(runs)
	if counts == "1" {
		return "1 valid message"
	}
	return counts + " valid messages"
}

func (dc *drillCount) rangeIn(runs []DrillOutcome) string {
	var counts []int64
	for _, o := range runs {
		counts = append(counts, dc.countIn(o.Messages))
	}
	switch low, high := slices.Min(counts), slices.Max(counts); high {
	case 0:
		return "none"
	case low:
		return result.CountText(high)
	default:
		return result.CountText(low) + " to " + result.CountText(high)
	}
}
