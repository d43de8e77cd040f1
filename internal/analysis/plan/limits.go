package plan

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"time"

	"spillway/internal/profile"
	"spillway/internal/result"
)

const untested = "broker and database are untested: no run went faster"

// limits finds the rates from which something no longer keeps up, the least first.
func (w *planner) limits() error {
	parts := w.parts()
	amplified := w.work(1)
	add := func(what string, rate float64) {
		if what != "" && rate > 0 && !math.IsInf(rate, 1) {
			w.plan.Limits = append(w.plan.Limits, Limit{what, rate})
		}
	}
	for _, b := range w.bounds() {
		add(b.reached, parts*b.rate/amplified)
	}
	if !w.c.metLimit() {
		add(untested, w.c.Seen*float64(w.plan.Asked.Stacks))
	}
	if w.retrying() && w.failures() > w.deadLetters() {
		returns := comeBack(w.p, w.ask.Outage).fromLast
		add("a retry tier dead-letters messages more slowly than they expire", parts*w.deadLetters()/float64(returns))
	}
	if w.plan.Met && len(w.ask.SLOs) > 0 {
		rate, err := w.firstMissed()
		if err != nil {
			return err
		}
		what := "an objective is missed with these settings"
		if w.c.atLeast {
			what = "an objective is missed, unless the servers are faster than in any run"
		}
		add(what, rate*parts)
	}
	slices.SortStableFunc(w.plan.Limits, func(a, b Limit) int { return cmp.Compare(a.RatePerSecond, b.RatePerSecond) })
	return nil
}

// bisections halve the distance between the planned rate and the capacity: four leave a sixteenth of it.
const bisections = 4

// firstMissed returns the lowest rate of one queue that was tried, between the planned one and its capacity, at which an objective is missed.
func (w *planner) firstMissed() (float64, error) {
	good, bad := w.p.Load.Rate, w.capacity()/w.work(1)
	for range bisections {
		other := *w.p
		other.Load.Rate = (good + bad) / 2
		f, err := Play(&other, w.c, 0, searchEvents)
		if err != nil {
			return 0, err
		}
		if len(w.with(w.c, &other).misses(f)) == 0 {
			good = other.Load.Rate
		} else {
			bad = other.Load.Rate
		}
	}
	return bad, nil
}

// metadataBytes is what a quorum queue keeps in memory of a message at least (RabbitMQ 4 documentation, quorum queues).
const metadataBytes = 32

// alarms says when a backlog meets what a broker has. Each stack's broker takes its share of the load.
func (w *planner) alarms() {
	rate := w.ask.Rate / float64(w.plan.Asked.Stacks)
	if w.ask.Disk > 0 {
		w.plan.Alarms.DiskSeconds = result.Number(max(0, w.ask.Disk-logBytes) / (rate * float64(w.ask.Size+messageBytes)))
	}
	if w.ask.Memory > 0 {
		w.plan.Alarms.MemorySeconds = result.Number(w.ask.Memory / (rate * metadataBytes))
	}
}

// variants plays the plan with one worker less, with a breaker, and with one broker less where there are several.
func (w *planner) variants() error {
	if !w.plan.Met || w.ask.Backlog > 0 {
		return nil
	}
	if w.p.Workers.Count > w.minWorkers() {
		fewer := *w.p
		fewer.Workers.Count--
		if err := w.variant("with one worker fewer", &fewer); err != nil {
			return err
		}
	}
	if w.retrying() && !w.ask.fixed("workers.breaker.enabled") {
		held := *w.p
		held.Workers.Breaker.Enabled = true
		if err := w.variant("with workers.breaker.enabled=true", &held); err != nil {
			return err
		}
	}
	if n := w.plan.Asked.Stacks; n > 1 && w.c.metLimit() { // else nobody knows
		more := *w.p
		more.Load.Rate *= float64(n) / float64(n-1)
		return w.variant("with one broker fewer", &more)
	}
	return nil
}

// variant adds the plan with other settings, judged as the search for workers judges.
func (w *planner) variant(name string, p *profile.Profile) error {
	f, err := predict(p, w.c, searchEvents, fewestRuns)
	if err != nil {
		return err
	}
	other := w.with(w.c, p)
	misses := other.misses(f)
	v := Variant{Name: name, Met: len(misses) == 0, Figures: other.figures(f), Outcome: "every objective is met"}
	if !v.Met {
		v.Outcome = misses[0]
	} else if misses, err = other.badDay().try(); len(misses) > 0 {
		v.Outcome = fmt.Sprintf("met as measured, but if %s slower, %s", percent(w.c.margin()), misses[0])
	}
	w.plan.Variants = append(w.plan.Variants, v)
	return err
}

// day plays the load of a day, without an outage.
func (w *planner) day() error {
	if w.ask.Day == nil {
		return nil
	}
	p := *w.p
	p.Faults, p.Load.Duration = nil, 24*time.Hour
	p.Load.Shape = []profile.ShapePart{{Kind: "steps", Share: 1, Levels: w.ask.Day}}
	f, err := Play(&p, w.c, 0, FinalEvents)
	if err != nil {
		return err
	}
	part := p.Load.Duration / time.Duration(len(w.ask.Day))
	for i, level := range w.ask.Day {
		from := time.Duration(i) * part
		oldest := time.Duration(0)
		for at := from + f.Outcome.Step; at <= from+part; at += f.Outcome.Step {
			oldest = max(oldest, levelsAt(f.Outcome, at).Age)
		}
		rate := level * w.p.Load.Rate
		w.plan.Day = append(w.plan.Day, Hour{
			FromSeconds: from.Seconds(), RatePerSecond: rate * w.parts(), Utilisation: w.utilisation(rate), OldestSeconds: oldest.Seconds(),
			Workers: w.badDay().fewestFor(rate),
		})
	}
	return nil
}
