package userservice

import (
	"math"

	"spillway/internal/analysis/format"
	"spillway/internal/analysis/plan"
	"spillway/internal/result"
)

// This file judges predictions by the request's objectives, and by the limits of the service.

// judgeObjectives evaluates the request's objectives against a prediction. It returns no outcomes
// for a constant rate without an outage, since ages and retries are not predicted there.
func judgeObjectives(req *plan.Request, p *Prediction) []result.ThresholdOutcome {
	if p.OldestAgeMaxSeconds == nil {
		return []result.ThresholdOutcome{}
	}
	r := &result.Result{}
	r.OldestAge.Unsettled = &result.Age{Max: *p.OldestAgeMaxSeconds}
	r.RetryStorm.PeakReturnsPerSecond = p.PeakReturnsPerSecond
	r.Messages.Parked = int64(math.Round(result.OrZero(p.Parked)))
	r.Unhandled = &result.Unhandled{Parked: r.Messages.Parked}
	return result.Evaluate(req.SLOs, plan.WithAllowedParked(plan.WithParkedOfADay(r, result.OrZero(p.ParkedPerDay)), req.SLOs))
}

// findMisses returns the reasons why a prediction is not good enough. Unless an objective limits
// the parked messages, the outage must park none. For an outage at a constant rate, chance failures
// must not park any in a day either.
func findMisses(req *plan.Request, p *Prediction) []string {
	if p.fallsBehind() {
		return []string{"the instances do not keep up with " + format.Rate(p.Scenario.Traffic.FinalRate())}
	}

	scenario := &p.Scenario
	misses := append(p.limits.exceededBy(p), plan.MissedObjectives(judgeObjectives(req, p), "expected")...)
	parked := result.OrZero(p.Parked)
	if scenario.Traffic.IsConstant() && scenario.Outage.For > 0 {
		parked = max(parked, math.Round(result.OrZero(p.ParkedPerDay)))
	}
	if parked > 0 && !req.LimitsParked() {
		misses = append(misses, format.Count(parked)+" messages are parked after their last retry")
	}

	hasBacklog := scenario.Outage.For > 0 || scenario.Backlog > 0
	if req.Within > 0 && hasBacklog {
		misses = append(misses, plan.MissedDrain(p.DrainSeconds, req.Within)...)
	}
	return misses
}

func meetsObjectives(req *plan.Request, p *Prediction) bool { return len(findMisses(req, p)) == 0 }

// rangeVerdict says how much of a range meets the objectives. A higher value is better.
type rangeVerdict int

const (
	missedThroughout rangeVerdict = iota
	metAtGoodEnd
	metUsually
	metThroughout
)

func judgeRange(req *plan.Request, r *Range) rangeVerdict {
	switch usually := meetsObjectives(req, &r.Median); {
	case usually && meetsObjectives(req, &r.Greatest):
		return metThroughout
	case usually:
		return metUsually
	case meetsObjectives(req, &r.Least):
		return metAtGoodEnd
	default:
		return missedThroughout
	}
}

// setPrediction makes a range the plan's prediction. The plan is missed if the whole range misses an
// objective, and undecided if only a part does, or if it reaches a limit that is not simulated.
func (a *Answer) setPrediction(r *Range) {
	a.chosenPrediction = r.Median
	a.Simulated = r.Median.Figures
	a.Least = r.Least.Figures
	a.Greatest = r.Greatest.Figures
	a.Objectives = judgeObjectives(&a.req, &r.Median)

	if limit := r.Greatest.unsimulatedLimit; limit != "" {
		a.addLastingDoubt(limit + ", which the plan does not simulate; raise that limit")
	}

	switch judgeRange(&a.req, r) {
	case missedThroughout:
		a.Misses = append(a.Misses, findMisses(&a.req, &r.Median)...)
	case metThroughout:
	default:
		cause := "luck"
		if r.Median.Scenario.AgeMargin > 0 {
			cause = "bursts within a second"
		}
		a.addLastingDoubt("it depends on " + cause + " and on the speed of the instances; at the bad end of the range, " +
			format.Clauses(findMisses(&a.req, &r.Greatest)...))
	}
}
