package builtin

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strconv"
	"time"

	"spillway/internal/analysis/format"
	"spillway/internal/analysis/plan/solve"
	"spillway/internal/model"
	"spillway/internal/model/workermodel"
	"spillway/internal/result"
)

// This file has the settings of the breaker, and their remedies. Each worker has a breaker, which sees only its own calls.

// addBreaker turns the breaker on, or else lets that of a run fit its workers.
func addBreaker(a *obstacle) []solve.Design {
	switch {
	case a.Scenario.Outage == 0 && !workermodel.FaultsFailCalls(a.Model):
		return nil
	case !a.Profile.Workers.Breaker.Enabled:
		return []solve.Design{withBreaker(a.Design)}
	case !a.FitsBreaker:
		return a.With(func(d *solve.Design) { d.FitsBreaker = true })
	default:
		return nil
	}
}

// withBreaker returns a design with the breaker, which needs no further attempts for the outage.
func withBreaker(d solve.Design) solve.Design {
	d.AddsBreaker = true
	d.FitsBreaker = true
	d.OutlastsOutage = false
	d.Doublings = 0
	return d
}

// fitBreaker makes the breakers open in the outage of a scenario, and chooses for how long.
func fitBreaker(c *candidate) {
	if !c.Profile.HasBreaker() || !workermodel.FaultsFailCalls(c.Model) {
		return
	}

	fitOpenTime(c)
	if c.FitsBreaker {
		for item := range c.question.items() {
			fitSamples(c, item)
		}
	}
}

// fitOpenTime applies the design's open time. Without one, it replaces the default, which suits only a short outage.
func fitOpenTime(c *candidate) {
	b := &c.Profile.Workers.Breaker
	hasDefault := c.question.original.Workers.Breaker.OpenFor == defaultOpenFor && !c.question.IsFixed(anyItem, model.OpenForKey)
	switch usual := usualOpenTime(c.Scenario.Outage); {
	case c.OpenFor > 0:
		b.OpenFor = c.OpenFor
		c.set(model.OpenForKey, b.OpenFor.String(), "a shorter time uses up more attempts on probes, and a longer one delays the recovery")
	case c.FitsBreaker && hasDefault && usual > b.OpenFor:
		b.OpenFor = usual
		c.set(model.OpenForKey, b.OpenFor.String(), "each probe uses up an attempt, and this time delays the recovery by at most a twentieth of the outage")
	}
}

const defaultOpenFor = time.Second

// usualOpenTime returns the longest round time up to a twentieth of an outage. It is at most a minute, since a short
// disturbance stops a worker for as long.
func usualOpenTime(outage time.Duration) time.Duration {
	return roundBelow(min(outage/20, time.Minute) + 1)
}

// roundBelow returns the longest round time below another, or else the shortest.
func roundBelow(d time.Duration) time.Duration {
	i, _ := slices.BinarySearch(solve.RoundDelays, d)
	return solve.RoundDelays[max(0, i-1)]
}

// A breaker opens promptly if its window has enoughCalls times its min_samples, and a fitted one has fittedCalls times as many.
const (
	enoughCalls = 1.25
	fittedCalls = 2
)

// lacksCalls reports whether the workers of an item have a breaker that sees too few calls.
func lacksCalls(item *workermodel.Model) bool {
	b := &item.Profile.Workers.Breaker
	return b.Enabled && workermodel.FailuresOfWorker(item)*b.Window.Seconds() < enoughCalls*float64(b.MinSamples)
}

// fitSamples lowers min_samples, and then lengthens the window, until the breakers of an item see enough calls. The window
// comes last, since a longer one opens later. But with few samples, chance failures would open a breaker.
func fitSamples(c *candidate, item int) {
	const fewestSamples = 5
	const rareFailures = 0.01 // they fail half of 10 calls less than once in ten million
	if !lacksCalls(c.OfQueue(item)) {
		return
	}

	shared := &c.Profile.Workers.Breaker // an item keeps a value of its own
	own := workermodel.WorkersOf(c.Profile, item).Breaker
	calls := workermodel.FailuresOfWorker(c.OfQueue(item))
	reason := fmt.Sprintf("a worker's breaker sees only about %s in %s, too few to open at a min_samples of %d",
		result.Plural(int(calls*own.Window.Seconds()), "call"), format.RoundDuration(own.Window.Seconds()), own.MinSamples)

	samples := max(fewestSamples, int(calls*own.Window.Seconds()/fittedCalls))
	mayLower := workermodel.ChanceOfFailure(c.Model) <= rareFailures && !c.question.IsFixed(anyItem, model.MinSamplesKey)
	if mayLower && samples < shared.MinSamples {
		shared.MinSamples = samples
		c.set(model.MinSamplesKey, strconv.Itoa(samples), reason)
	}

	seconds := fittedCalls * float64(workermodel.WorkersOf(c.Profile, item).Breaker.MinSamples) / calls
	window := model.Seconds(math.Ceil(min(seconds, cmp.Or(c.Scenario.Outage, time.Hour).Seconds())))
	if window > shared.Window && !c.question.IsFixed(anyItem, model.WindowKey) {
		shared.Window = window
		c.set(model.WindowKey, window.String(), reason)
	}
}

// longerOpenTime returns the usual open time, and then the next round one, up to a quarter of the outage. Only the former
// is worth its simulations for a message that is late.
func longerOpenTime(a *obstacle) []solve.Design {
	current := a.Profile.Workers.Breaker.OpenFor
	next := usualOpenTime(a.Scenario.Outage)
	isLonger := func(d time.Duration) bool { return d > current && d <= a.Scenario.Outage/4 }
	if i := slices.IndexFunc(solve.RoundDelays, isLonger); i >= 0 && a.Concern() == model.AboutParking {
		next = max(next, solve.RoundDelays[i])
	}

	wasShortened := slices.Contains(a.Remedies, solve.ShorterOpenTime)
	if !a.Profile.HasBreaker() || next <= current || wasShortened {
		return nil
	}
	return a.With(func(d *solve.Design) { d.OpenFor = next })
}

// shorterOpenTime returns the longest round time that saves the seconds by which a limit is missed.
func shorterOpenTime(a *obstacle) []solve.Design {
	current := a.Profile.Workers.Breaker.OpenFor
	left := current.Seconds() - (a.Figure - a.Limit)
	if !a.Profile.HasBreaker() || a.Scenario.Outage == 0 || current <= defaultOpenFor || !(left > 0) {
		return nil
	}
	return a.With(func(d *solve.Design) { d.OpenFor = roundBelow(min(current, model.Seconds(left))) })
}

// noteIdleBreaker adds a note if the breakers see too few calls to open, although every call fails.
func noteIdleBreaker(pl *planner) {
	items := pl.planned.ByQueue()
	i := slices.IndexFunc(items, lacksCalls)
	shouldOpen := workermodel.OutageFailsEveryCall(pl.planned) && workermodel.OutageFault(&pl.req.Scenario).Class == ""
	if i >= 0 && shouldOpen && pl.forecast.Result.Signals.BreakerOpens == 0 {
		b := &items[i].Profile.Workers.Breaker
		pl.plan.Notes = append(pl.plan.Notes, fmt.Sprintf("the breaker never opens: in one worker, fewer than %d calls end within %s; lower %s, or lengthen %s",
			b.MinSamples, b.Window, model.MinSamplesKey, model.WindowKey))
	}
}
