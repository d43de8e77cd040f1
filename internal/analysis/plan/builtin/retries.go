package builtin

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"time"

	"spillway/internal/analysis/format"
	"spillway/internal/analysis/plan"
	"spillway/internal/profile"
	"spillway/internal/result"
)

// This file turns a design into retry settings.

// allowsSomeParked reports whether an objective accepts parked messages. A limit of 1 does not count, since
// messages.parked<1 accepts none.
func allowsSomeParked(req *plan.Request) bool {
	return slices.ContainsFunc(req.SLOs, func(t profile.Threshold) bool {
		_, path := result.SplitClass(t.Path)
		return path == plan.ParkedPath && t.Value > 1
	})
}

func retriesOf(p *profile.Profile) plan.Retries {
	return plan.Retries{Delays: p.Topology.Tiers, Attempts: p.Retry.Attempts}
}

// shortestRetries returns the retries of a message that gets the shortest jittered delay in every tier.
func shortestRetries(p *profile.Profile) plan.Retries {
	r := plan.Retries{Attempts: p.Retry.Attempts}
	for i := range p.Topology.Tiers {
		r.Delays = append(r.Delays, p.Topology.Delays(i)[0])
	}
	return r
}

func survivedText(p *profile.Profile) string {
	return result.DurationText(p.SurvivedOutage().Seconds())
}

// applyRetries applies the delays, the breaker and the attempts.
func (c *candidate) applyRetries() {
	p := c.profile
	if c.design.delays != nil {
		p.Topology.Tiers = c.design.delays
		c.set(tiersKey, retriesOf(p).TiersValue(), "the closest to the current delays that meet every objective with these workers")
	}
	if c.design.addsBreaker {
		p.Workers.Breaker.Enabled = true
		c.set(breakerKey, "true", "it holds messages back in the outage, so that they use up no attempts and wait for no delay")
	}
	if c.question.isFixed(anyItem, attemptsKey) {
		return
	}

	failShare := chanceOfFailure(c.model)
	if c.design.outlastsOutage {
		// A server takes time to return, so allow for one more retry delay, but at most for twice the outage.
		outage := c.req.Outage + min(c.req.Outage, p.Topology.LongestDelay())
		c.raiseAttempts(plan.EnoughAttempts(shortestRetries(p).Delays, outage, c.highestRate(), failShare),
			fmt.Sprintf("enough to outlast an outage of %s, with a margin", result.DurationText(c.req.Outage.Seconds())))
	} else if perDay := c.totalQueues() * parkedPerDay(c.model); math.Round(perDay) > 0 && !c.question.isOfRun() {
		c.raiseAttempts(plan.AttemptsFor(c.req.Rate, failShare), format.Count(perDay)+" messages a day would fail all of their attempts by chance")
	}

	c.raiseAttempts(min(plan.MaxAttempts, p.Retry.Attempts<<c.design.doublings), "with fewer, valid messages ran out of them in the simulation")
	for p.Retry.Attempts < plan.MaxAttempts && c.givesUpOutage() {
		c.raiseAttempts(p.Retry.Attempts+1, "the fewest with which the retries last as long as the current ones")
	}
}

func (c *candidate) raiseAttempts(attempts int, reason string) {
	if attempts > c.profile.Retry.Attempts {
		c.profile.Retry.Attempts = attempts
		c.set(attemptsKey, strconv.Itoa(attempts), reason)
	}
}

// givesUpOutage reports whether the retries survive a shorter outage than the current ones, although the request
// does not say which is enough.
func (c *candidate) givesUpOutage() bool {
	return c.req.Outage == 0 && c.design.delays != nil && c.profile.SurvivedOutage() < c.question.current.profile.SurvivedOutage()
}

// retriesLastLongEnough reports whether some number of attempts lets the delays outlast the outage. Without one, they
// must last as long as the current ones, unless an offer has freed them.
func (c *candidate) retriesLastLongEnough() bool {
	if c.req.Outage == 0 {
		return !c.givesUpOutage() || slices.Contains(c.question.freed, tiersKey)
	}
	return !c.outageUsesTiers() || shortestRetries(c.profile).FailuresIn(c.req.Outage) < plan.MaxAttempts
}

// fitMaxAge raises retry.max_age, the age from which a failed message is parked, to outlast the outage with a margin
// of two retry delays.
func (c *candidate) fitMaxAge() {
	if c.req.Outage == 0 || c.req.SetByUser("retry.max_age") {
		return
	}

	p := c.profile
	age := c.req.Outage + 2*p.Topology.LongestDelay() + longestCampaign(c.model)
	if chanceOfFailure(c.model) > 0 { // a message may wait behind the outage's backlog, and then fail by chance
		age += c.req.Outage
	}
	if p.Retry.MaxAge < age {
		p.Retry.MaxAge = age.Round(time.Minute) + time.Minute
		c.set("retry.max_age", p.Retry.MaxAge.String(), "a message from the start of the outage must still be retried at its end")
	}
}

func (c *candidate) fitBreakerWindow() {
	const key = "workers.breaker.window"
	if !c.design.addsBreaker || c.req.SetByUser(key) {
		return
	}

	if window := breakerWindow(c.model); window != c.profile.Workers.Breaker.Window {
		c.profile.Workers.Breaker.Window = window
		c.set(key, window.String(), "a shorter one may see fewer failures than workers.breaker.min_samples")
	}
}

// breakerWindow returns a window in which the breaker sees twice the failures that it needs to open (MinSamples). The
// profile's window may be too short if calls hang: 4 handlers with a timeout of 10 s fail only 0.4 calls per second, so
// a MinSamples of 20 gives a window of 100 s.
func breakerWindow(m *model) time.Duration {
	breaker := &m.profile.Workers.Breaker
	window := breaker.Window
	for _, q := range m.byQueue() { // each has a breaker of its own
		failuresPerSecond := q.maxFailureRate()
		if rate := q.profile.Load.Rate; rate > 0 && !q.hasCampaign() {
			failuresPerSecond = min(rate, failuresPerSecond)
		}
		window = max(window, seconds(math.Ceil(2*float64(breaker.MinSamples)/failuresPerSecond)))
	}
	return window
}
