package plan

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"time"

	"spillway/internal/analysis/format"
	"spillway/internal/profile"
	"spillway/internal/result"
)

const untested = "broker and database are untested: no run reached a higher rate"

// limits lists the rates above which a component no longer keeps up, in ascending order.
func (pl *planner) limits() error {
	parts := pl.totalQueues()
	amplified := pl.attemptRate(1)
	add := func(what string, rate float64) {
		if what != "" && rate > 0 && !math.IsInf(rate, 1) {
			pl.plan.Limits = append(pl.plan.Limits, Limit{what, rate})
		}
	}
	for _, b := range pl.bounds() {
		add(b.reached, parts*b.rate/amplified)
	}
	if !pl.c.saturated() {
		add(untested, pl.c.MaxRate*float64(pl.plan.Asked.Stacks))
	}
	if pl.retrying() && pl.maxFailureRate() > pl.maxDeadLetterRate() {
		returns := retryPatternOf(pl.p, pl.req.Outage).fromLast
		add("a retry tier dead-letters messages more slowly than they expire", parts*pl.maxDeadLetterRate()/float64(returns))
	}
	if pl.plan.Met && len(pl.req.SLOs) > 0 {
		rate, err := pl.firstMissed()
		if err != nil {
			return err
		}
		what := "an objective is missed with these settings"
		if pl.c.ceilingIsLowerBound {
			what = "an objective is missed, unless the servers are faster than in any run"
		}
		add(what, rate*parts)
	}
	slices.SortStableFunc(pl.plan.Limits, func(a, b Limit) int { return cmp.Compare(a.RatePerSecond, b.RatePerSecond) })
	return nil
}

// bisections is the number of times that lowestMissedRate halves the gap between the planned rate
// and the capacity. Four leave a sixteenth of it.
const bisections = 4

// firstMissed returns the lowest tested per-queue rate, between the planned rate and the capacity,
// at which an objective is missed.
func (pl *planner) firstMissed() (float64, error) {
	good, bad := pl.p.Load.Rate, pl.capacity()/pl.attemptRate(1)
	for range bisections {
		other := *pl.p
		other.Load.Rate = (good + bad) / 2
		f, err := Simulate(&other, pl.c, 0, searchEvents)
		if err != nil {
			return 0, err
		}
		if len(pl.with(pl.c, &other).misses(f)) == 0 {
			good = other.Load.Rate
		} else {
			bad = other.Load.Rate
		}
	}
	return bad, nil
}

// metadataBytes is the minimum memory that a quorum queue uses per message (RabbitMQ 4
// documentation, quorum queues).
const metadataBytes = 32

// alarms computes when a growing backlog triggers the broker's disk and memory alarms. The load is
// divided evenly among the stacks (broker and database pairs).
func (pl *planner) alarms() {
	rate := pl.req.Rate / float64(pl.plan.Asked.Stacks)
	if pl.req.Disk > 0 {
		pl.plan.Alarms.DiskSeconds = result.Number(max(0, pl.req.Disk-logBytes) / (rate * float64(pl.req.Size+messageBytes)))
	}
	if pl.req.Memory > 0 {
		pl.plan.Alarms.MemorySeconds = result.Number(pl.req.Memory / (rate * metadataBytes))
	}
}

// variants simulates the plan with one worker fewer, with a breaker, and, if there are several
// brokers, with one fewer.
func (pl *planner) variants() error {
	if !pl.plan.Met || pl.req.Backlog > 0 {
		return nil
	}
	if pl.p.Workers.Count > pl.minWorkers() {
		fewer := *pl.p
		fewer.Workers.Count--
		if err := pl.variant("with one worker fewer", &fewer); err != nil {
			return err
		}
	}
	if pl.retrying() && !pl.req.fixed("workers.breaker.enabled") {
		withBreaker := *pl.p
		withBreaker.Workers.Breaker.Enabled = true
		if err := pl.variant("with workers.breaker.enabled=true", &withBreaker); err != nil {
			return err
		}
	}
	if n := pl.plan.Asked.Stacks; n > 1 && pl.c.saturated() { // otherwise the broker's limit is unknown
		more := *pl.p
		more.Load.Rate *= float64(n) / float64(n-1)
		return pl.variant("with one broker fewer", &more)
	}
	return nil
}

// variant simulates the plan with other settings, using the same criteria as the worker search.
func (pl *planner) variant(name string, p *profile.Profile) error {
	f, err := predict(p, pl.c, searchEvents, minRuns)
	if err != nil {
		return err
	}
	other := pl.with(pl.c, p)
	misses := other.misses(f)
	v := Variant{Name: name, Met: len(misses) == 0, Figures: other.figures(f), Outcome: "every objective is met"}
	if !v.Met {
		v.Outcome = misses[0]
	} else if misses, err = other.pessimistic().simulateMisses(); len(misses) > 0 {
		v.Outcome = fmt.Sprintf("every objective is met at the measured speed, but if %s slower, %s", format.Percent(pl.c.margin()), misses[0])
	}
	pl.plan.Variants = append(pl.plan.Variants, v)
	return err
}

// day simulates the daily load curve, without an outage.
func (pl *planner) day() error {
	if pl.req.Day == nil {
		return nil
	}
	p := *pl.p
	p.Faults, p.Load.Duration = nil, 24*time.Hour
	p.Load.Shape = []profile.ShapePart{{Kind: "steps", Share: 1, Levels: pl.req.Day}}
	f, err := Simulate(&p, pl.c, 0, FinalEvents)
	if err != nil {
		return err
	}
	part := p.Load.Duration / time.Duration(len(pl.req.Day))
	for i, level := range pl.req.Day {
		from := time.Duration(i) * part
		oldest := time.Duration(0)
		for at := from + f.Outcome.Step; at <= from+part; at += f.Outcome.Step {
			oldest = max(oldest, levelsAt(f.Outcome, at).Age)
		}
		rate := level * pl.p.Load.Rate
		pl.plan.Day = append(pl.plan.Day, Hour{
			FromSeconds: from.Seconds(), RatePerSecond: rate * pl.totalQueues(), Utilisation: pl.utilisation(rate), OldestSeconds: oldest.Seconds(),
			Workers: pl.pessimistic().workersFor(rate),
		})
	}
	return nil
}
