package builtin

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"time"

	"spillway/internal/analysis/format"
	"spillway/internal/analysis/plan"
	"spillway/internal/analysis/plan/solve"
	"spillway/internal/model"
	"spillway/internal/model/workermodel"
	"spillway/internal/profile"
	"spillway/internal/result"
)

// This file turns a design into retry settings.

// allowsSomeParked reports whether an objective accepts parked messages. A limit of 1 does not count, since
// messages.parked<1 accepts none.
func allowsSomeParked(req *model.Scenario) bool {
	return slices.ContainsFunc(req.SLOs, func(t profile.Threshold) bool {
		_, path := result.SplitClass(t.Path)
		return path == model.ParkedPath && t.Value > 1
	})
}

// applyRetries applies the delays and the breaker.
func applyRetries(c *candidate) {
	p := c.Profile
	if c.Delays != nil {
		p.Topology.Tiers = c.Delays
		c.set(model.TiersKey, workermodel.RetriesOf(p).TiersValue(), plan.DelaysReason(slices.Contains(c.Remedies, solve.LongerLastDelay)))
	}
	if c.AddsBreaker {
		p.Workers.Breaker.Enabled = true
		c.set(model.BreakerKey, "true", "it holds messages back in the outage, so that they use up no attempts and wait for no delay")
	}
}

// fitAttempts raises the attempts to what the scenario needs.
func fitAttempts(c *candidate) {
	p := c.Profile
	if c.question.IsFixed(anyItem, model.AttemptsKey) {
		return
	}

	failShare := workermodel.ChanceOfFailure(c.Model)
	if c.OutlastsOutage && c.Scenario.Outage > 0 {
		// A server takes time to return, so allow for one more retry delay, but at most for twice the outage.
		outage := c.Scenario.Outage + min(c.Scenario.Outage, p.Topology.LongestDelay())
		c.raiseAttempts(model.EnoughAttempts(workermodel.ShortestRetries(p).Delays, outage, c.HighestRate(), failShare),
			fmt.Sprintf("enough to outlast an outage of %s, with a margin", result.DurationText(c.Scenario.Outage.Seconds())))
	} else if perDay := c.TotalQueues() * workermodel.ParkedPerDay(c.Model); math.Round(perDay) > 0 && !c.question.isOfRun {
		c.raiseAttempts(model.AttemptsFor(c.Scenario.Rate, failShare), format.Count(perDay)+" messages a day would fail all of their attempts by chance")
	}

	// The attempts are fitted to each scenario in turn, and must be doubled only once, after the last.
	if isLastToFit := c.Workload == c.question.current.Workload; isLastToFit {
		c.raiseAttempts(min(model.MaxAttempts, p.Retry.Attempts<<c.Doublings), "with fewer, valid messages ran out of them in the simulation")
	}
	for p.Retry.Attempts < model.MaxAttempts && c.givesUpOutage() {
		c.raiseAttempts(p.Retry.Attempts+1, "the fewest with which the retries last as long as the current ones")
	}
}

func (c *candidate) raiseAttempts(attempts int, reason string) {
	if attempts > c.Profile.Retry.Attempts {
		c.Profile.Retry.Attempts = attempts
		c.set(model.AttemptsKey, strconv.Itoa(attempts), reason)
	}
}

// givesUpOutage reports whether the retries survive a shorter outage than the current ones, although the request
// does not say which is enough.
func (c *candidate) givesUpOutage() bool {
	return !c.question.hasOutage() && c.Delays != nil && c.Profile.SurvivedOutage() < c.question.current.Profile.SurvivedOutage()
}

// retriesLastLongEnough reports whether some number of attempts lets the delays outlast the outage. If the question has no
// outage, they must last as long as the current ones, unless an offer may change topology.tiers.
func (c *candidate) retriesLastLongEnough() bool {
	if !c.question.hasOutage() {
		return !c.givesUpOutage() || slices.Contains(c.question.freed, model.TiersKey)
	}

	return !slices.ContainsFunc(model.Indexes(len(c.question.scenarios)), func(scenario int) bool {
		m := c.in(scenario)
		return workermodel.OutageUsesTiers(m) && workermodel.ShortestRetries(c.Profile).FailuresIn(m.Scenario.Outage) >= model.MaxAttempts
	})
}

// fitMaxAge raises retry.max_age, the age from which a failed message is parked, to outlast the outage with a margin
// of two retry delays.
func fitMaxAge(c *candidate) {
	if c.Scenario.Outage == 0 || c.Scenario.SetByUser("retry.max_age") {
		return
	}

	p := c.Profile
	age := c.Scenario.Outage + 2*p.Topology.LongestDelay() + workermodel.LongestCampaign(c.Model)
	if workermodel.ChanceOfFailure(c.Model) > 0 { // a message may wait behind the outage's backlog, and then fail by chance
		age += c.Scenario.Outage
	}
	if p.Retry.MaxAge < age {
		p.Retry.MaxAge = age.Round(time.Minute) + time.Minute
		c.set("retry.max_age", p.Retry.MaxAge.String(), "a message from the start of the outage must still be retried at its end")
	}
}
