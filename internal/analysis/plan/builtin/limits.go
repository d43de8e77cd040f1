package builtin

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"time"

	"spillway/internal/analysis/format"
	"spillway/internal/analysis/plan"
	"spillway/internal/profile"
	"spillway/internal/result"
)

// addLimits lists the rates above which a component no longer keeps up, in ascending order. The rates are new
// messages per second over all queues, whereas the model's bounds are attempts per second of one queue.
func (pl *planner) addLimits() error {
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
		rate, err := pl.highestMetRate()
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

// bisections is the number of times that highestMetRate halves the gap between the planned rate
// and the capacity. Five leave a 32nd of it.
const bisections = 5

// highestMetRate returns the highest tested rate of all queues, between the planned rate and the capacity, at which the
// chosen settings meet the objectives.
func (pl *planner) highestMetRate() (float64, error) {
	j := newJudge()
	isMetAt := func(rate float64, how speed) bool {
		faster := *pl.chosen.candidate
		faster.model = pl.model.clone()
		faster.req.Rate = rate
		faster.profile.Load.Rate = rate / faster.totalQueues()
		faster.fitLoad()
		return j.hear(&faster, how).isMet()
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

	// A plan for that rate would have the verdict of the long simulation.
	for len(met) > 1 && !isMetAt(met[len(met)-1], atFullLength) {
		met = met[:len(met)-1]
	}
	return met[len(met)-1], j.err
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

// addVariants simulates the plan with one worker fewer, with a breaker, and, if there are several
// brokers, with one fewer.
func (pl *planner) addVariants() {
	if onlyAsksDrainTime := pl.req.Backlog > 0 && pl.req.Within == 0; !pl.plan.Met || onlyAsksDrainTime {
		return
	}

	m := pl.model
	chosen := pl.chosen.candidate
	for i, size := range chosen.sizes {
		pl.addSmallerSize(i, size-1)
	}

	if m.outageUsesTiers() && !pl.fixes(anyItem, breakerKey) {
		d := chosen.design
		d.addsBreaker = true
		pl.addVariant("with "+breakerKey+"=true", pl.configure(d, chosen.sizes), pl.search.judge)
	}

	// The other brokers take over the load. That needs a constant rate to raise, and a known limit to judge it by.
	if n := m.stacks; n > 1 && !trafficVaries(&pl.req) && m.calibration.hasMeasuredCeiling() {
		higherRate := *chosen
		higherRate.model = m.clone()
		higherRate.profile.Load.Rate *= float64(n) / float64(n-1)
		pl.addVariant("with one broker fewer", &higherRate, newJudge())
	}
}

// maxItemVariants is the most items of topology.queues that get a variant each, since each costs a simulation of all.
const maxItemVariants = 4

// addSmallerSize adds a variant with one worker, or one handler, fewer in an item.
func (pl *planner) addSmallerSize(item, size int) {
	chosen := pl.chosen.candidate
	name := "with one worker fewer"
	lowest := pl.minWorkers()
	if slices.Contains(chosen.design.sizesConcurrency, item) {
		name = "with one handler fewer"
		lowest = 1
	}
	if size < lowest || len(chosen.sizes) > maxItemVariants {
		return
	}

	if hasQueues(pl.original) {
		name += " for " + pl.original.Topology.Queues[item].Name
	}
	sizes := slices.Clone(chosen.sizes)
	sizes[item] = size
	pl.addVariant(name, pl.configure(chosen.design, sizes), pl.search.judge)
}

// addVariant says what other settings meet, at the measured speed and with the margin.
func (pl *planner) addVariant(name string, c *candidate, j *judge) {
	f, err := simulateFor(c.model, asMeasured)
	if err != nil {
		pl.search.judge.err = err
		return
	}

	misses := findMisses(c.model, f)
	variant := plan.Variant{Name: name, Met: len(misses) == 0, Figures: c.simulatedFigures(f), Outcome: "every objective is met"}
	if !variant.Met {
		variant.Outcome = misses[0].text
	} else if slow := j.judge(c, withMargin); !slow.isMet() {
		variant.Outcome += fmt.Sprintf(" at the measured speed, but if %s slower, %s", format.Percent(c.calibration.safetyMargin()), slow.misses[0].text)
	}
	pl.plan.Variants = append(pl.plan.Variants, variant)
}

// addDay simulates the daily load curve, without an outage.
func (pl *planner) addDay() error {
	m := pl.model
	if pl.req.Day == nil {
		return nil
	}

	p := *m.profile
	p.Faults = nil
	p.Load.Duration = 24 * time.Hour
	p.Load.Shape = []profile.ShapePart{{Kind: "steps", Share: 1, Levels: pl.req.Day}}

	f, err := Simulate(&p, m.calibration, 0, plan.FinalEvents)
	if err != nil {
		return err
	}

	interval := p.Load.Duration / time.Duration(len(pl.req.Day))
	for i, shareOfRate := range pl.req.Day {
		from := time.Duration(i) * interval
		oldest := time.Duration(0)
		for at := from + f.FirstRun.Step; at <= from+interval; at += f.FirstRun.Step {
			oldest = max(oldest, levelsAt(f.FirstRun, at).Age)
		}

		rate := shareOfRate * m.profile.Load.Rate
		pl.plan.Day = append(pl.plan.Day, plan.DayInterval{
			FromSeconds:   from.Seconds(),
			RatePerSecond: rate * m.totalQueues(),
			Utilisation:   m.utilisationAt(rate),
			OldestSeconds: oldest.Seconds(),
			Workers:       totalWorkersFor(m.pessimisticCase(), rate),
		})
	}

	return nil
}

// totalWorkersFor is workersFor, summed over the items of topology.queues.
func totalWorkersFor(m *model, rate float64) (sum int) {
	for i, q := range m.byQueue() {
		sum += max(queueCount(m.profile, i), workersFor(q, shareOfQueue(m.profile, i)*rate))
	}
	return sum
}
