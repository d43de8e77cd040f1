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
	delays []time.Duration // nil keeps the current ones
	// outlastsOutage raises retry.attempts until the retries outlast the outage. Without it, or without an outage, the
	// attempts are raised only as far as chance failures require.
	outlastsOutage bool
	addsBreaker    bool
}

// isFallback reports whether this is the choice that a plan shows if none meets the objectives: the current delays and
// breaker, with enough attempts.
func (c retryChoice) isFallback() bool { return c.delays == nil && c.outlastsOutage && !c.addsBreaker }

// retryChoices returns the choices to try, the smallest change first: the current retries, more attempts, other delays,
// the breaker.
func retryChoices(req *plan.Request, p *profile.Profile) (choices []retryChoice) {
	lists := delaysToTry(req, p)
	// The current attempts may be enough if a message uses up few of them, because the breaker holds it back or its calls
	// hang, or if the user accepts that some messages are parked.
	attemptsMaySuffice := p.HasBreaker() || holdsCalls(req) || allowsSomeParked(req)
	if req.Outage > 0 && attemptsMaySuffice {
		choices = append(choices, retryChoice{outlastsOutage: false})
	}
	for _, delays := range lists {
		choices = append(choices, retryChoice{delays: delays, outlastsOutage: true})
	}
	if req.Outage > 0 && !p.Workers.Breaker.Enabled && !req.SetByUser("workers.breaker.enabled") {
		for _, delays := range lists {
			choices = append(choices, retryChoice{delays: delays, addsBreaker: true})
		}
	}
	return choices
}

// delaysToTry returns the candidates for retryChoice.delays, starting with nil for the current delays.
func delaysToTry(req *plan.Request, p *profile.Profile) [][]time.Duration {
	lists := [][]time.Duration{nil}
	switch chanceMayMissObjective := p.WorstFail().Transient > 0 && len(req.SLOs) > 0; {
	case p.Topology.Strategy == profile.StrategyRequeue, req.SetByUser("topology.tiers"):
		return lists
	case req.Outage > 0:
		return append(lists, plan.AlternativeDelays(p.Topology.Tiers)[1:]...) // its first list is the current one
	case chanceMayMissObjective:
		return append(lists, plan.ShorterFirstDelays(p.Topology.Tiers)...)
	default:
		return lists
	}
}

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
	if pl.req.Outage > 0 && choice.outlastsOutage {
		pl.planAttemptsForOutage()
	} else {
		pl.planAttemptsForChance()
	}
	if pl.req.Outage > 0 {
		pl.planMaxAge()
	} else {
		pl.planAttemptsForCurrentOutage()
	}
	pl.planRateLimit()
}

// givesUpOutage reports whether the chosen retries survive a shorter outage than the current ones, although the request
// does not say which is enough.
func (pl *planner) givesUpOutage() bool {
	return pl.req.Outage == 0 && pl.model.profile.SurvivedOutage() < pl.current.SurvivedOutage()
}

// planAttemptsForCurrentOutage raises retry.attempts until shortened delays last as long as the current ones, if it can.
func (pl *planner) planAttemptsForCurrentOutage() {
	if !pl.givesUpOutage() || pl.req.SetByUser("retry.attempts") {
		return
	}
	retry := &pl.model.profile.Retry
	for retry.Attempts < plan.MaxAttempts && pl.givesUpOutage() {
		retry.Attempts++
	}
	pl.addSetting("retry.attempts", strconv.Itoa(retry.Attempts), "the fewest with which the retries last as long as the current ones")
}

func survivedText(p *profile.Profile) string {
	return result.DurationText(p.SurvivedOutage().Seconds())
}

// planAttemptsForOutage raises retry.attempts so that a message that fails at the start of the outage has an attempt
// left at its end.
func (pl *planner) planAttemptsForOutage() {
	p := pl.model.profile
	// A server takes time to return, so allow for one more retry delay, but at most for twice the outage.
	outage := pl.req.Outage + min(pl.req.Outage, p.Topology.LongestDelay())
	attempts := plan.EnoughAttempts(shortestRetries(p).Delays, outage, pl.model.highestRate(), p.WorstFail().Transient)
	if attempts > p.Retry.Attempts && !pl.req.SetByUser("retry.attempts") {
		p.Retry.Attempts = attempts
		pl.addSetting("retry.attempts", strconv.Itoa(attempts), fmt.Sprintf("enough to outlast an outage of %s, with a margin",
			result.DurationText(pl.req.Outage.Seconds())))
	}
}

// planMaxAge raises retry.max_age, the age from which a failed message is parked, to outlast the outage with a margin
// of two retry delays.
func (pl *planner) planMaxAge() {
	p := pl.model.profile
	age := pl.req.Outage + 2*p.Topology.LongestDelay()
	if p.WorstFail().Transient > 0 { // a message may wait behind the outage's backlog, and then fail by chance
		age += pl.req.Outage
	}
	age += pl.model.longestCampaign()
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
	m.profile.Retry.Attempts = plan.AttemptsFor(pl.req.Rate, m.profile.WorstFail().Transient)
	pl.addSetting("retry.attempts", strconv.Itoa(m.profile.Retry.Attempts), format.Count(perDay)+" messages a day would fail all of their attempts by chance")
}

// breakerWindow returns a window in which the breaker sees twice the failures that it needs to open (MinSamples). The
// original window may be too short if calls hang: 4 handlers with a timeout of 10 s fail only 0.4 calls per second, so
// a MinSamples of 20 gives a window of 100 s.
func (m *model) breakerWindow(original *profile.Profile) time.Duration {
	breaker := &original.Workers.Breaker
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

// isPromising reports whether a choice is worth a search for its workers.
func (pl *planner) isPromising(choice retryChoice) (bool, error) {
	m := pl.model
	changesDelays := choice.delays != nil
	if changesDelays && m.outageUsesTiers() && shortestRetries(m.profile).FailuresIn(pl.req.Outage) >= plan.MaxAttempts {
		return false, nil // the new delays are so short that even the maximum of retry.attempts does not outlast the outage
	}
	return pl.sizerOf(m.clone()).anyCountMaySuffice() // a sizer overwrites the workers of its model
}
