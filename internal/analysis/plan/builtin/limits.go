package builtin

import (
	"cmp"
	"math"
	"slices"

	"spillway/internal/analysis/plan"
	"spillway/internal/result"
)

// This file says what breaks first, with the recommended settings, if the load rises or a backlog grows.

// addLimits lists the rates above which a component no longer keeps up, in ascending order. The rates are new
// messages per second over all queues, whereas the model's bounds are attempts per second of one queue.
func (pl *planner) addLimits(bisections int) error {
	m := pl.model
	queues := m.totalQueues()
	attemptsPerMessage := m.attemptRate(1)

	add := func(what string, rate float64) {
		if rate > 0 && !math.IsInf(rate, 1) {
			pl.plan.Limits = append(pl.plan.Limits, plan.Limit{What: what, RatePerSecond: rate})
		}
	}

	for _, b := range m.throughputBounds() {
		// The only bound without a text is the highest measured rate, which is listed as UntestedLimit below.
		if b.whenReached != "" {
			add(b.whenReached, queues*b.rate/attemptsPerMessage)
		}
	}

	if !m.calibration.hasMeasuredCeiling() {
		add(plan.UntestedLimit, m.calibration.MaxRate*float64(pl.plan.Asked.Stacks))
	}

	// A retry tier can fall behind only if the handlers fail messages faster than it can return them. The last tier is
	// the busiest, since a message passes it again and again until the outage ends.
	if m.outageUsesTiers() && m.maxFailureRate() > m.maxDeadLetterRate() {
		passesPerMessage := retryPatternOf(m.profile, pl.req.Outage).lastTierRetries
		add("a retry tier dead-letters messages more slowly than they expire", queues*m.maxDeadLetterRate()/float64(passesPerMessage))
	}

	meetsObjectives := pl.plan.Met && len(pl.req.SLOs) > 0
	if meetsObjectives && !trafficVaries(&pl.req) { // varying traffic has no single rate to raise
		rate, err := pl.highestMetRate(bisections)
		if err != nil {
			return err
		}
		what := "an objective may be missed with these settings"
		if m.calibration.ceilingIsLowerBound { // the simulated servers were capped at the highest measured rate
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
	j := newJudge()
	isMetAt := func(rate float64, how simulationMode) bool {
		return j.evaluate(pl.chosenAt(rate, pl.model.stacks), how).isMet()
	}

	met := []float64{pl.req.Rate}
	missed := pl.model.capacity()
	for range bisections {
		last := met[len(met)-1]
		switch rate := roundedDown((last + missed) / 2); {
		case rate <= last:
		case isMetAt(rate, asMeasured):
			met = append(met, rate)
		default:
			missed = rate
		}
	}

	// The bisection has used brief simulations. A plan takes its verdict from a long one, so that must agree.
	for len(met) > 1 && !isMetAt(met[len(met)-1], atFullLength) {
		met = met[:len(met)-1]
	}
	return met[len(met)-1], j.err
}

// chosenAt returns a copy of the chosen settings, under another total rate or on another number of brokers.
func (pl *planner) chosenAt(rate float64, stacks int) *candidate {
	m := pl.model.clone()
	m.stacks = stacks
	m.req.Rate = rate
	m.profile.Load.Rate = rate / m.totalQueues()
	m.fitLoad()

	other := *pl.chosen.candidate
	other.model = m
	return &other
}

// roundedDown rounds a rate down to three significant digits, as it is printed.
func roundedDown(rate float64) float64 {
	perUnit := math.Pow(10, 2-math.Floor(math.Log10(rate)))
	return math.Floor(rate*perUnit) / perUnit
}

// metadataBytes is the minimum memory that a quorum queue uses per message (RabbitMQ 4
// documentation, quorum queues).
const metadataBytes = 32

// addAlarms computes when a growing backlog triggers the broker's disk and memory alarms. The load is
// divided evenly among the stacks (broker and database pairs).
func (pl *planner) addAlarms() {
	rate := pl.model.highestRate() / float64(pl.plan.Asked.Stacks)
	if pl.req.Disk > 0 {
		freeBytes := max(0, pl.req.Disk-plan.BrokerLogBytes)
		bytesPerSecond := rate * float64(pl.req.Size+plan.MessageOverheadBytes)
		pl.plan.Alarms.DiskSeconds = result.Number(freeBytes / bytesPerSecond)
	}
	if pl.req.Memory > 0 {
		pl.plan.Alarms.MemorySeconds = result.Number(pl.req.Memory / (rate * metadataBytes))
	}
}
