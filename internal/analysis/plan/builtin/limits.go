package builtin

import (
	"cmp"
	"math"
	"slices"

	"spillway/internal/analysis/plan"
	"spillway/internal/model"
	"spillway/internal/model/workermodel"
)

// This file says what breaks first, with the recommended settings, if the load rises or a backlog grows.

// addLimits lists the rates above which a component no longer keeps up, in ascending order. The rates are new
// messages per second over all queues, whereas the model's bounds are attempts per second of one queue.
func addLimits(pl *planner, bisections int) error {
	m := pl.planned
	queues := m.TotalQueues()
	attemptsPerMessage := m.AttemptRate(1)

	add := func(what string, rate float64) {
		if rate > 0 && !math.IsInf(rate, 1) {
			pl.plan.Limits = append(pl.plan.Limits, plan.Limit{What: what, RatePerSecond: rate})
		}
	}

	for _, b := range workermodel.ThroughputBounds(m) {
		// The only bound without a text is the highest measured rate, which is listed as UntestedLimit below.
		if b.WhenReached != "" {
			add(b.WhenReached, queues*b.Rate/attemptsPerMessage)
		}
	}

	if !m.Calibration.HasMeasuredCeiling() {
		add(plan.UntestedLimit, m.Calibration.MaxRate*float64(pl.plan.Asked.Stacks))
	}

	// A retry tier can fall behind only if the handlers fail messages faster than it can return them. The last tier is
	// the busiest, since a message passes it again and again until the outage ends.
	if workermodel.OutageUsesTiers(m) && workermodel.MaxFailureRate(m) > workermodel.MaxDeadLetterRate(m) {
		passesPerMessage := workermodel.RetryPatternOf(m.Profile, pl.req.Outage).LastTierRetries
		add("a retry tier dead-letters messages more slowly than they expire", queues*workermodel.MaxDeadLetterRate(m)/float64(passesPerMessage))
	}

	meetsObjectives := pl.plan.Met && len(pl.req.SLOs) > 0
	if meetsObjectives && !workermodel.TrafficVaries(&pl.req.Scenario) { // varying traffic has no single rate to raise
		rate, err := pl.highestMetRate(bisections)
		if err != nil {
			return err
		}
		what := "an objective may be missed with these settings"
		if m.Calibration.CeilingIsLowerBound { // the simulated servers were capped at the highest measured rate
			what = "an objective may be missed, unless the servers are faster than in any run"
		}
		add(what, rate)
	}

	slices.SortStableFunc(pl.plan.Limits, func(a, b plan.Limit) int { return cmp.Compare(a.RatePerSecond, b.RatePerSecond) })
	return nil
}

// rateBisections is the number of times that highestMetRate halves the gap between the planned rate
// and the capacity. Five leave a 32nd of it.
const rateBisections = 5

// highestMetRate returns the highest tested rate of all queues, between the planned rate and the capacity, at which the
// chosen settings meet the objectives.
func (pl *planner) highestMetRate(bisections int) (float64, error) {
	isMetAt := func(rate float64, c model.Case) (bool, error) {
		v, _, err := workermodel.Judge(pl.planned.AtRate(rate, pl.planned.Stacks), c)
		return err == nil && v.IsMet(), err
	}

	met := []float64{pl.req.Rate}
	missed := pl.planned.Capacity()
	for range bisections {
		last := met[len(met)-1]
		rate := roundedDown((last + missed) / 2)
		if rate <= last {
			break
		}

		switch isMet, err := isMetAt(rate, model.Typical); {
		case err != nil:
			return 0, err
		case isMet:
			met = append(met, rate)
		default:
			missed = rate
		}
	}

	// The bisection has used brief simulations. A plan takes its verdict from a long one, so that must agree.
	for _, rate := range slices.Backward(met[1:]) {
		if isMet, err := isMetAt(rate, model.Final); isMet || err != nil {
			return rate, err
		}
	}
	return pl.req.Rate, nil
}

// roundedDown rounds a rate down to three significant digits, as it is printed.
func roundedDown(rate float64) float64 {
	perUnit := math.Pow(10, 2-math.Floor(math.Log10(rate)))
	return math.Floor(rate*perUnit) / perUnit
}
