package gate

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"spillway/internal/result"
	"spillway/internal/validate/trial"
)

// This file compares how many messages a drill has lost, duplicated or parked on the two sides.
// That finds regressions which the drill's status does not show, such as a candidate that parks
// where the baseline retries, or one that makes a known defect worse. A round is one run on each side; see drills.go.

// drillCount describes one way in which a drill can do harm, and how to compare its count.
type drillCount struct {
	verb, noun string
	check      string  // the check that a run must have made for the count to be known
	factor     float64 // the tolerated multiple of the baseline's count; with +Inf, only a rise from 0 counts
	harm       harm
	fix        string // advice that replaces the drill's own; may be ""
	countIn    func(*DrillOutcome) *int64
}

const validMessage = "valid message"

var drillCounts = []drillCount{
	{
		verb: "loses", noun: validMessage, check: result.CheckLoss, factor: 2, harm: brokenGuarantee,
		countIn: func(o *DrillOutcome) *int64 { return &o.Messages.Lost },
	},
	{
		verb: "drops the effect of", noun: validMessage, check: result.CheckEffects, factor: 2, harm: brokenGuarantee,
		countIn: func(o *DrillOutcome) *int64 { return &o.Messages.MissingEffects },
	},
	{
		verb: "doubles", noun: validMessage, check: result.CheckDuplicates, factor: 2, harm: brokenGuarantee,
		countIn: func(o *DrillOutcome) *int64 { return &o.Messages.DuplicateEffects },
	},
	{
		verb: "parks", noun: validMessage, check: result.CheckParking, factor: 1, harm: behaviour,
		fix: "retry a message after a transient error, as the baseline does",
		countIn: func(o *DrillOutcome) *int64 {
			return new(result.OrZero(o.Messages.ParkedValid) + result.OrZero(o.Messages.ExpiredValid))
		},
	},
	{
		verb: "makes the broker close", noun: "busy channel", check: result.CheckFault, factor: math.Inf(1), harm: behaviour,
		fix:     fixChannelErrors,
		countIn: func(o *DrillOutcome) *int64 { return o.ChannelErrors },
	},
	{
		verb: "gives a new id to", noun: "repeated event", check: result.CheckFault, factor: math.Inf(1), harm: behaviour,
		fix:     "derive an event's id from its message, as the baseline does, so that subscribers can drop a repeat",
		countIn: (*DrillOutcome).changedEventIDs,
	},
}

// If the baseline's count is above 0, the candidate must exceed its worst run by minExcess, and by
// spreadsApart times the spread of its runs.
const (
	minExcess    = 3
	spreadsApart = 1.5
)

// compareCounts returns a difference if the candidate's count is clearly above the baseline's.
func (dc *drillCount) compareCounts(rounds *drillRounds) []Check {
	knownBaseline := filter(rounds.baseline, func(o DrillOutcome) bool { return dc.isKnownIn(&o) })
	excessive := dc.excessiveRuns(rounds, knownBaseline)
	if len(excessive) == 0 {
		return nil
	}
	roundCount := len(rounds.candidate)
	roundsLeft := maxRounds - roundCount
	c := Check{difference: &difference{harm: dc.harm}, Final: true, problem: excessive[0].Problem, details: excessive[0].Details}
	c.problem.Fix = cmp.Or(dc.fix, c.problem.Fix)
	c.Reason = "the candidate " + dc.verb + " " + dc.countsText(excessive)
	switch {
	case rounds.awaitsBaseline():
		c.difference.evidence = incomparable
		c.Final = false
		c.Reason += ", which was not compared with the baseline"
	case len(knownBaseline) == 0 && roundCount >= maxInconclusiveRounds:
		c.difference.evidence = incomparable
		c.Reason += ", but the baseline cannot be drilled: " + rounds.baseline[0].Summary
	case len(excessive) >= roundsToProve && len(knownBaseline) >= roundsToProve:
		c.difference.evidence = proven
		c.Reason += fmt.Sprintf(", and the baseline %s (in %d of %d runs)", dc.rangeIn(knownBaseline), len(excessive), roundCount)
	case roundsLeft > 0 && len(excessive)+roundsLeft >= roundsToProve: // further rounds can still prove it
		c.difference.evidence = unrepeated
		c.Final = false
	case len(excessive) >= roundsToProve: // it has repeated, but the fault has missed most runs of the baseline
		c.difference.evidence = suspected
		c.Reason += fmt.Sprintf(", and the baseline %s, but only %d of its %d runs could be compared",
			dc.rangeIn(knownBaseline), len(knownBaseline), len(rounds.baseline))
	default:
		c.difference.harm = harmless
		c.Reason = fmt.Sprintf("in %d of %d runs the candidate %s more %ss than the baseline, which may be chance", len(excessive), roundCount, dc.verb, dc.noun)
	}
	return []Check{c}
}

// isKnownIn reports whether a run was hit by its fault, and has the count.
func (dc *drillCount) isKnownIn(o *DrillOutcome) bool {
	hasCount := o.Messages != nil && dc.countIn(o) != nil
	wasHit := o.Status != trial.Skipped && o.Checks.Named(result.CheckFault).Status != result.CheckUnknown
	wasChecked := o.Checks.Named(dc.check).Status != result.CheckUnknown
	return hasCount && wasHit && wasChecked
}

// excessiveRuns returns the candidate's runs whose count is clearly above the counts of the given
// baseline runs. Without baseline runs, any harm is excessive.
func (dc *drillCount) excessiveRuns(rounds *drillRounds, baseline []DrillOutcome) []DrillOutcome {
	return slices.DeleteFunc(slices.Clone(rounds.candidate), func(o DrillOutcome) bool {
		if o.Messages == nil {
			return true
		}
		count := float64(result.OrZero(dc.countIn(&o)))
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
		counts = append(counts, longer*float64(*dc.countIn(&o)))
	}
	if len(counts) == 0 || slices.Max(counts) == 0 {
		return 0
	}
	most := slices.Max(counts)
	return max(dc.factor*most, most+minExcess+spreadsApart*(most-slices.Min(counts)))
}

// countsText returns the counts of some runs, as "5 to 6 valid messages".
func (dc *drillCount) countsText(runs []DrillOutcome) string {
	counts := dc.rangeIn(runs)
	if counts == "1" {
		return "1 " + dc.noun
	}
	return counts + " " + dc.noun + "s"
}

func (dc *drillCount) rangeIn(runs []DrillOutcome) string {
	var counts []int64
	for _, o := range runs {
		counts = append(counts, *dc.countIn(&o))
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
