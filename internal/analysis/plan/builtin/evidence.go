package builtin

import (
	"cmp"
	"math"
	"slices"

	"spillway/internal/analysis/plan"
	"spillway/internal/analysis/plan/sim"
	"spillway/internal/result"
)

// This file reads from a simulation where the messages of a miss have spent their time.

// cause is the part that one class has in a miss.
type cause struct {
	class int // index in load.classes; 0 without classes
	item  int // of topology.queues

	age      float64   // of its late messages, in seconds; 0 for a miss by formula
	at       sim.Spent // the shares of their time
	above    sim.Spent // the same for its messages that are still later
	handlers sim.Spent // the shares of the time of all handlers of the item
	rival    int       // the class that takes the most of that time; it may be this one

	outage       float64 // seconds for which none of its attempts can succeed
	atMaxUnacked float64 // see sim.Result.ShareAtMaxUnacked
	overQuota    bool    // the quota has refused calls
	agesOut      bool    // messages were parked for retry.max_age
	isPoisoned   bool    // permanent failures fail whole batches
	isByFormula  bool
}

// causeAt returns the cause of a miss by formula.
func causeAt(stage sim.Stage, item int) cause {
	c := cause{item: item, isByFormula: true}
	c.at[stage] = 1
	return c
}

// share returns the fraction of their time that the late messages spend in some stages.
func (c *cause) share(stages ...sim.Stage) float64 {
	return max(sumOf(&c.at, stages), sumOf(&c.above, stages))
}

func sumOf(spent *sim.Spent, stages []sim.Stage) (sum float64) {
	for _, stage := range stages {
		sum += spent[stage]
	}
	return sum
}

// Groups of stages.
var (
	forAHandler = []sim.Stage{sim.InQueue, sim.InWorker, sim.InEarlierAttempts}
	forAShared  = []sim.Stage{sim.AtRateLimit, sim.AtPool, sim.AtRowLock, sim.AtSlots, sim.AtServers}
	unavoidable = []sim.Stage{sim.InCall, sim.InOutage, sim.InPublisher}
)

func missesWithCauses(m *model, f *Forecast) []miss {
	misses := findMisses(m, f)
	for i := range misses {
		addCauses(m, f, &misses[i])
	}
	return misses
}

// addCauses adds the causes to a miss that a simulation has shown.
func addCauses(m *model, f *Forecast, miss *miss) {
	if len(miss.causes) > 0 {
		return
	}

	for _, class := range lateClasses(m, f, miss) {
		miss.causes = append(miss.causes, causeOf(m, f, miss, class))
	}
}

// lateClasses returns the class of a miss. For a miss of the total, it returns those whose own figure exceeds the limit.
// If they have no such figure, it returns those with about the oldest messages.
func lateClasses(m *model, f *Forecast, miss *miss) (late []int) {
	names := m.profile.Load.ClassNames()
	for i, name := range names {
		own := plan.NumberAt(f.Result, result.ClassPath(name, miss.objective.Path))
		exceedsLimit := miss.concern() == aboutAge && result.Judge(miss.objective, result.Exactly(own)).IsMissed()
		if name == miss.class || (miss.class == "" && exceedsLimit) {
			late = append(late, i)
		}
	}
	if len(late) > 0 {
		return late
	}

	const aboutAsOld = 0.9
	oldest := slices.MaxFunc(f.timings, compareOldest).OldestAge
	for i, timing := range f.timings {
		if timing.OldestAge >= scaleDuration(oldest, aboutAsOld) {
			late = append(late, i)
		}
	}
	return late
}

func compareOldest(a, b *sim.Timing) int { return cmp.Compare(a.OldestAge, b.OldestAge) }

func causeOf(m *model, f *Forecast, miss *miss, class int) cause {
	timing := f.timings[class]
	items := m.profile.QueueByClass()
	c := cause{
		class: class, item: max(0, items[class]), rival: class,
		overQuota: f.FirstRun.OverQuota > 0, agesOut: f.Result.Messages.ParkedByReason["age-exhausted"] > 0,
		isPoisoned: miss.kind == parksValid && hasPoisonedBatches(m.profile), atMaxUnacked: f.FirstRun.ShareAtMaxUnacked(),
	}

	if m.outageStops(miss.class) {
		c.outage = m.req.Outage.Seconds()
	}

	c.age = timing.OldestAge.Seconds()
	at, above := timing.Oldest, timing.Oldest
	switch {
	case miss.concern() != aboutAge: // many messages make such a miss, so it also takes those from half that age
		_, above = timing.Around(timing.OldestAge / 2)
	case isPercentile(miss):
		c.age = min(c.age, percentileOf(m, f, miss, class))
		at, above = timing.Around(seconds(c.age))
	}
	c.at = at.Shares()
	c.above = above.Shares()

	var handlers sim.Spent
	for i, other := range f.timings {
		if items[i] != items[class] {
			continue
		}
		for stage, spent := range other.Handlers {
			handlers[stage] += spent
		}
		if other.Handlers.Total() > f.timings[c.rival].Handlers.Total() {
			c.rival = i
		}
	}
	c.handlers = handlers.Shares()

	c.blameSharedLimit()
	return c
}

// percentileOf returns a class's own figure for a missed percentile, which may be that of the total.
func percentileOf(m *model, f *Forecast, miss *miss, class int) float64 {
	if names := m.profile.Load.ClassNames(); len(names) > 0 && miss.class == "" {
		return result.OrZero(plan.NumberAt(f.Result, result.ClassPath(names[class], miss.objective.Path)))
	}
	return miss.figure
}

func isPercentile(miss *miss) bool {
	_, path := result.SplitClass(miss.objective.Path)
	return path != plan.OldestPath && path != "latency_seconds.sojourn.max"
}

// blameSharedLimit counts the wait for a handler as one for a shared limit, if the handlers mostly wait for that.
func (c *cause) blameSharedLimit() {
	if sumOf(&c.handlers, forAShared) <= 0.5 {
		return
	}

	limit := largestOf(&c.handlers, forAShared)
	for _, spent := range []*sim.Spent{&c.at, &c.above} {
		for _, stage := range forAHandler {
			spent[limit] += spent[stage]
			spent[stage] = 0
		}
	}
}

func largestOf(spent *sim.Spent, stages []sim.Stage) sim.Stage {
	return slices.MaxFunc(stages, func(a, b sim.Stage) int { return cmp.Compare(spent[a], spent[b]) })
}

// evidence is a miss with one of its causes.
type evidence struct {
	*miss
	*cause
}

// minShare is the fraction of their time from which it matters that messages wait somewhere.
const minShare = 0.01

// waitsIn reports whether the miss is one of time, and its messages lose some in these stages.
func (e evidence) waitsIn(stages ...sim.Stage) bool {
	isOfTime := e.concern() == aboutAge || e.concern() == aboutProgress
	return isOfTime && e.share(stages...) > minShare
}

// mayBeMetWithout reports whether the limit on an age would be near if a share of that age were saved.
func (e evidence) mayBeMetWithout(share float64) bool {
	const slack = 1.1 // other settings make other messages the late ones
	isBounded := e.concern() == aboutAge && !math.IsInf(e.figure, 1)
	return !isBounded || e.age*(1-share) < slack*e.limit
}

// isUnavoidable reports whether the call itself, or the outage, takes longer than the limit.
func (e evidence) isUnavoidable() bool {
	avoidable := 1 - min(sumOf(&e.at, unavoidable), sumOf(&e.above, unavoidable))
	return e.isBelowOutage() || !e.mayBeMetWithout(avoidable)
}

// isBelowOutage reports whether the limit is on the oldest age, and no longer than the outage.
func (e evidence) isBelowOutage() bool {
	return e.concern() == aboutAge && !isPercentile(e.miss) && e.limit <= e.outage
}

// waitsForAHandler reports whether more handlers would improve the figure.
func (e evidence) waitsForAHandler() bool {
	if e.concern() == aboutParking {
		return e.isPoisoned || (e.agesOut && e.share(forAHandler...) > minShare) // more workers collect smaller batches
	}
	return e.kind != consumerTimeout && e.waitsIn(forAHandler...)
}

// lacksHandlers reports whether more handlers alone may end the miss.
func (e evidence) lacksHandlers() bool {
	return e.waitsForAHandler() && !e.isBelowOutage() && e.mayBeMetWithout(e.share(forAHandler...))
}

// mayHaveTooManyHandlers reports whether fewer handlers may end the miss. They fail fewer calls, and crowd a shared limit less.
func (e evidence) mayHaveTooManyHandlers() bool {
	failsTooMany := e.concern() == aboutRetries || e.concern() == aboutParking
	crowdsALimit := e.overQuota || e.waitsIn(forAShared...)
	return failsTooMany || crowdsALimit
}

// itemsWhere returns the items of the causes for which a condition holds.
func (m *miss) itemsWhere(holds func(evidence) bool) (items []int) {
	for i := range m.causes {
		if c := &m.causes[i]; holds(evidence{m, c}) && !slices.Contains(items, c.item) {
			items = append(items, c.item)
		}
	}
	return items
}
