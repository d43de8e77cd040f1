package workermodel

import (
	"cmp"
	"slices"

	"spillway/internal/model"
	"spillway/internal/model/sim"
	"spillway/internal/result"
)

// This file reads from a simulation where the messages of a miss have spent their time.

// AddCauses adds the causes to a miss that a simulation has shown.
func AddCauses(m *Model, f *Forecast, miss *model.Miss) {
	if len(miss.Causes) > 0 {
		return
	}

	for _, class := range lateClasses(m, f, miss) {
		miss.Causes = append(miss.Causes, causeOf(m, f, miss, class))
	}
}

// lateClasses returns the class of a miss. For a miss of the total, it returns those whose own figure exceeds the limit.
// If they have no such figure, it returns those with about the oldest messages.
func lateClasses(m *Model, f *Forecast, miss *model.Miss) (late []int) {
	names := m.Profile.Load.ClassNames()
	for i, name := range names {
		own := model.NumberAt(f.Result, result.ClassPath(name, miss.Objective.Path))
		exceedsLimit := miss.Concern() == model.AboutAge && result.Judge(miss.Objective, result.Exactly(own)).IsMissed()
		if name == miss.Class || (miss.Class == "" && exceedsLimit) {
			late = append(late, i)
		}
	}
	if len(late) > 0 {
		return late
	}

	const aboutAsOld = 0.9
	oldest := slices.MaxFunc(f.Timings, compareOldest).OldestAge
	for i, timing := range f.Timings {
		if timing.OldestAge >= scaleDuration(oldest, aboutAsOld) {
			late = append(late, i)
		}
	}
	return late
}

func compareOldest(a, b *sim.Timing) int { return cmp.Compare(a.OldestAge, b.OldestAge) }

func causeOf(m *Model, f *Forecast, miss *model.Miss, class int) model.Cause {
	timing := f.Timings[class]
	items := m.Profile.QueueByClass()
	c := model.Cause{
		ClassIndex: class, Item: max(0, items[class]), Rival: class,
		OverQuota: f.FirstRun.OverQuota > 0, AgesOut: f.Result.Messages.ParkedByReason["age-exhausted"] > 0,
		IsPoisoned: miss.Kind == model.ParksValid && hasPoisonedBatches(m.Profile), AtMaxUnacked: f.FirstRun.ShareAtMaxUnacked(),
	}

	if outageStops(m, miss.Class) {
		c.Outage = m.Scenario.Outage.Seconds()
	}

	c.Age = timing.OldestAge.Seconds()
	at, above := timing.Oldest, timing.Oldest
	switch {
	case miss.Concern() != model.AboutAge: // many messages make such a miss, so it also takes those from half that age
		_, above = timing.Around(timing.OldestAge / 2)
	case miss.IsOfPercentile():
		c.Age = min(c.Age, percentileOf(m, f, miss, class))
		at, above = timing.Around(model.Seconds(c.Age))
	}
	c.At = at.Shares()
	c.Above = above.Shares()

	var handlers sim.Spent
	for i, other := range f.Timings {
		if items[i] != items[class] {
			continue
		}
		for stage, spent := range other.Handlers {
			handlers[stage] += spent
		}
		if other.Handlers.Total() > f.Timings[c.Rival].Handlers.Total() {
			c.Rival = i
		}
	}
	c.Handlers = handlers.Shares()

	blameSharedLimit(&c)
	return c
}

// percentileOf returns a class's own figure for a missed percentile, which may be that of the total.
func percentileOf(m *Model, f *Forecast, miss *model.Miss, class int) float64 {
	if names := m.Profile.Load.ClassNames(); len(names) > 0 && miss.Class == "" {
		return result.OrZero(model.NumberAt(f.Result, result.ClassPath(names[class], miss.Objective.Path)))
	}
	return miss.Figure
}

// blameSharedLimit counts the wait for a handler as one for a shared limit, if the handlers mostly wait for that.
func blameSharedLimit(c *model.Cause) {
	if c.Handlers.Sum(model.ForAShared) <= 0.5 {
		return
	}

	limit := c.Handlers.Largest(model.ForAShared)
	for _, spent := range []*sim.Spent{&c.At, &c.Above} {
		for _, stage := range model.ForAHandler {
			spent[limit] += spent[stage]
			spent[stage] = 0
		}
	}
}
