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

// retryChoice is a candidate change to the retry settings.
type retryChoice struct {
	delays        []time.Duration // nil keeps the current ones
	keepsAttempts bool            // retry.attempts is not raised to outlast the outage
	addsBreaker   bool
}

// isPlain reports whether the choice is the zero value, which changes only the attempts.
func (c retryChoice) isPlain() bool { return c.delays == nil && !c.keepsAttempts && !c.addsBreaker }

// retryChoices returns the choices to try, the smallest change first: none, more attempts, other delays, the breaker.
func retryChoices(req *plan.Request, p *profile.Profile) (choices []retryChoice) {
	lists := [][]time.Duration{nil} // nil stands for the current delays, which AlternativeDelays also lists first
	judgesChanceFailures := p.Workers.Fail.Transient > 0 && len(req.SLOs) > 0
	delaysMatter := req.Outage > 0 || judgesChanceFailures
	if delaysMatter && !req.SetByUser("topology.tiers") && p.Topology.Strategy != profile.StrategyRequeue {
		lists = append(lists, plan.AlternativeDelays(p.Topology.Tiers)[1:]...)
	}
	// A message uses up few attempts if the breaker holds it back, or if each of its calls is slow.
	attemptsMaySuffice := p.Workers.Breaker.Enabled || holdsCalls(req) || allowsSomeParked(req)
	if req.Outage > 0 && attemptsMaySuffice {
		choices = append(choices, retryChoice{keepsAttempts: true})
	}
	for _, delays := range lists {
		choices = append(choices, retryChoice{delays: delays})
	}
	if req.Outage > 0 && !p.Workers.Breaker.Enabled && !req.SetByUser("workers.breaker.enabled") {
		for _, delays := range lists {
			choices = append(choices, retryChoice{delays: delays, keepsAttempts: true, addsBreaker: true})
		}
	}
	return choices
}

func allowsSomeParked(req *plan.Request) bool {
	return slices.ContainsFunc(req.SLOs, func(t profile.Threshold) bool { return t.Path == plan.ParkedPath && t.Value > 1 })
}

func retriesOf(p *profile.Profile) plan.Retries {
	return plan.Retries{Delays: p.Topology.Tiers, Attempts: p.Retry.Attempts}
}

// sumOfDelays returns the seconds that a message waits for all its retries, without jitter.
func sumOfDelays(p *profile.Profile) float64 {
	if p.Topology.Strategy == profile.StrategyRequeue {
		return 0
	}
	return p.Topology.TimeScale * retriesOf(p).LongestSurvivedOutage().Seconds()
}

// shortestRetries returns the retries of a message that gets the shortest jittered delay in every tier.
func shortestRetries(p *profile.Profile) plan.Retries {
	r := plan.Retries{Attempts: p.Retry.Attempts}
	for i := range p.Topology.Tiers {
		r.Delays = append(r.Delays, p.Topology.Delays(i)[0])
	}
	return r
}

// planRetries applies a choice, apart from the breaker's window, which depends on the workers.
func (pl *planner) planRetries(choice retryChoice) {
	if choice.delays != nil {
		pl.model.profile.Topology.Tiers = choice.delays
		pl.addSetting("topology.tiers", retriesOf(pl.model.profile).TiersValue(), "the closest to the current delays that meet every objective")
	}
	if choice.addsBreaker {
		pl.model.profile.Workers.Breaker.Enabled = true
		pl.addSetting("workers.breaker.enabled", "true", "it holds messages back in the outage; without it, no retry settings meet every objective")
	}
	if pl.req.Outage == 0 || choice.keepsAttempts {
		pl.planAttemptsForChance()
	} else {
		pl.planAttemptsForOutage()
	}
	if pl.req.Outage > 0 {
		pl.planMaxAge()
	}
}

func (pl *planner) planAttemptsForOutage() {
	p := pl.model.profile
	outage := pl.req.Outage + min(pl.req.Outage, p.Topology.LongestDelay()) // a server takes time to return
	attempts := plan.EnoughAttempts(shortestRetries(p).Delays, outage, pl.model.highestRate(), p.Workers.Fail.Transient)
	if attempts > p.Retry.Attempts && !pl.req.SetByUser("retry.attempts") {
		p.Retry.Attempts = attempts
		pl.addSetting("retry.attempts", strconv.Itoa(attempts), fmt.Sprintf("enough to outlast an outage of %s, with a margin",
			result.DurationText(pl.req.Outage.Seconds())))
	}
}

func (pl *planner) planMaxAge() {
	p := pl.model.profile
	age := pl.req.Outage + 2*p.Topology.LongestDelay()
	if p.Workers.Fail.Transient > 0 { // a message may also fail at the end of the backlog
		age += pl.req.Outage
	}
	if p.Retry.MaxAge < age && !pl.req.SetByUser("retry.max_age") {
		p.Retry.MaxAge = age.Round(time.Minute) + time.Minute
		pl.addSetting("retry.max_age", p.Retry.MaxAge.String(), "a message from the start of the outage must still be retried at its end")
	}
}

// planAttemptsForChance raises retry.attempts if chance failures would park messages every day.
func (pl *planner) planAttemptsForChance() {
	m := pl.model
	perDay := m.totalQueues() * m.parkedPerDay()
	if math.Round(perDay) == 0 || pl.req.SetByUser("retry.attempts") {
		return
	}
	m.profile.Retry.Attempts = plan.AttemptsFor(pl.req.Rate, m.profile.Workers.Fail.Transient)
	pl.addSetting("retry.attempts", strconv.Itoa(m.profile.Retry.Attempts), format.Count(perDay)+" messages a day would fail all of their attempts by chance")
}

// breakerWindow returns a window long enough for the outage to fail twice the calls that the breaker needs to open.
// The original window may be too short if calls hang, since a handler then fails only once per timeout.
func (m *model) breakerWindow(original *profile.Profile) time.Duration {
	breaker := &original.Workers.Breaker
	needed := 2 * float64(breaker.MinSamples) / min(m.profile.Load.Rate, m.maxFailureRate())
	return max(breaker.Window, seconds(math.Ceil(needed)))
}

// isPromising reports whether a choice is worth a search for its workers.
func (pl *planner) isPromising(choice retryChoice) (bool, error) {
	m := pl.model
	if choice.delays != nil && m.outageUsesTiers() && shortestRetries(m.profile).FailuresIn(pl.req.Outage) >= plan.MaxAttempts {
		return false, nil // no number of attempts outlasts the outage
	}
	return pl.sizerOf(m.withProfile(new(*m.profile))).anyCountMaySuffice()
}
