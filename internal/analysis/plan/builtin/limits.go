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
		rate, err := m.lowestMissedRate()
		if err != nil {
			return err
		}
		what := "an objective is missed with these settings"
		if m.calibration.ceilingIsLowerBound { // the simulated servers were capped at the highest measured rate
			what = "an objective is missed, unless the servers are faster than in any run"
		}
		add(what, rate*queues)
	}
	slices.SortStableFunc(pl.plan.Limits, func(a, b plan.Limit) int { return cmp.Compare(a.RatePerSecond, b.RatePerSecond) })
	return nil
}

// bisections is the number of times that lowestMissedRate halves the gap between the planned rate
// and the capacity. Four leave a sixteenth of it.
const bisections = 4

// lowestMissedRate returns the lowest tested per-queue rate, between the planned rate and the capacity,
// at which an objective is missed. If no tested rate misses one, it returns the capacity.
func (m *model) lowestMissedRate() (float64, error) {
	good := m.profile.Load.Rate
	attemptsPerMessage := m.attemptRate(1)
	bad := m.attemptCapacity() / attemptsPerMessage
	for range bisections {
		rate := (good + bad) / 2
		other := m.clone()
		other.profile.Load.Rate = rate
		f, err := other.simulate(plan.SearchEvents, 1)
		if err != nil {
			return 0, err
		}
		if len(other.findMisses(f)) == 0 {
			good = rate
		} else {
			bad = rate
		}
	}
	return bad, nil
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
func (pl *planner) addVariants() error {
	m := pl.model
	if onlyAsksDrainTime := pl.req.Backlog > 0 && pl.req.Within == 0; !pl.plan.Met || onlyAsksDrainTime {
		return nil
	}
	if err := pl.addFewerWorkers(); err != nil {
		return err
	}
	if m.outageUsesTiers() && !pl.req.SetByUser("workers.breaker.enabled") {
		withBreaker := *m.profile
		withBreaker.Workers.Breaker.Enabled = true
		if err := pl.addVariant("with workers.breaker.enabled=true", &withBreaker); err != nil {
			return err
		}
	}
	// The other brokers take over the load. That needs a constant rate to raise, and a known limit to judge it by.
	if n := pl.plan.Asked.Stacks; n > 1 && !trafficVaries(&pl.req) && m.calibration.hasMeasuredCeiling() {
		higherRate := *m.profile
		higherRate.Load.Rate *= float64(n) / float64(n-1)
		return pl.addVariant("with one broker fewer", &higherRate)
	}
	return nil
}

// addFewerWorkers adds a variant with one worker fewer, for each item of topology.queues.
func (pl *planner) addFewerWorkers() error {
	for i, count := range pl.size.workers {
		if count <= pl.model.minWorkers() {
			continue
		}
		fewer := pl.model.clone()
		workers := workersOf(fewer.profile, i)
		setWorkers(fewer.profile, i, count-1, workers.Concurrency, workers.Prefetch)
		fewer.fitBacklog()
		name := "with one worker fewer"
		if hasQueues(fewer.profile) {
			name += " for " + fewer.profile.Topology.Queues[i].Name
		}
		if err := pl.addVariant(name, fewer.profile); err != nil {
			return err
		}
	}
	return nil
}

// addVariant simulates the plan with other settings, using the same criteria as the worker search.
func (pl *planner) addVariant(name string, p *profile.Profile) error {
	other := pl.model.withProfile(p)
	f, err := other.simulate(plan.SearchEvents, minRuns)
	if err != nil {
		return err
	}
	misses := other.findMisses(f)
	variant := plan.Variant{
		Name:    name,
		Met:     len(misses) == 0,
		Figures: other.simulatedFigures(f),
	}
	if variant.Met {
		variant.Outcome, err = metOutcome(other)
	} else {
		variant.Outcome = misses[0]
	}
	pl.plan.Variants = append(pl.plan.Variants, variant)
	return err
}

// metOutcome describes settings that meet every objective, and says if they would miss one in the pessimistic case.
func metOutcome(m *model) (string, error) {
	misses, err := m.pessimisticCase().simulateMisses(plan.SearchEvents)
	if err != nil {
		return "", err
	}
	if len(misses) == 0 {
		return "every objective is met", nil
	}
	return fmt.Sprintf("every objective is met at the measured speed, but if %s slower, %s",
		format.Percent(m.calibration.safetyMargin()), misses[0]), nil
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
			Workers:       m.pessimisticCase().totalWorkersFor(rate),
		})
	}
	return nil
}
