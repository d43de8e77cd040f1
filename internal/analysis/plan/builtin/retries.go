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

// retryChoice is one way to get through failures.
type retryChoice struct {
	delays        []time.Duration // nil keeps the current ones
	keepsAttempts bool            // they are not raised to outlast the outage
	addsBreaker   bool
}

// isPlain reports whether the choice is the zero value, which changes only the attempts.
func (c retryChoice) isPlain() bool { return c.delays == nil && !c.keepsAttempts && !c.addsBreaker }

// retryChoices returns the choices to try, the smallest change first: none, more attempts, other delays, the breaker.
func retryChoices(req *plan.Request, p *profile.Profile) (choices []retryChoice) {
	lists := [][]time.Duration{nil}
	judgesChanceFailures := p.Workers.Fail.Transient > 0 && len(req.SLOs) > 0
	delaysMatter := req.Outage > 0 || judgesChanceFailures
	if delaysMatter && !req.SetByUser("topology.tiers") && p.Topology.Strategy != profile.StrategyRequeue {
		lists = append(lists, plan.AlternativeDelays(p.Topology.Tiers)[1:]...)
	}
	// Calls that are held back or slow use few attempts.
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
		pl.planned.Topology.Tiers = choice.delays
		pl.addSetting("topology.tiers", retriesOf(pl.planned).TiersValue(), "the closest to the current delays that meet every objective")
	}
	if choice.addsBreaker {
		pl.planned.Workers.Breaker.Enabled = true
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
	p := pl.planned
	outage := pl.req.Outage + min(pl.req.Outage, p.Topology.LongestDelay()) // a server takes time to return
	attempts := plan.EnoughAttempts(shortestRetries(p).Delays, outage, pl.highestRate(), p.Workers.Fail.Transient)
	if attempts > p.Retry.Attempts && !pl.req.SetByUser("retry.attempts") {
		p.Retry.Attempts = attempts
		pl.addSetting("retry.attempts", strconv.Itoa(attempts), fmt.Sprintf("enough to outlast an outage of %s, with a margin",
			result.DurationText(pl.req.Outage.Seconds())))
	}
}

func (pl *planner) planMaxAge() {
	p := pl.planned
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
	perDay := pl.totalQueues() * pl.parkedPerDay()
	if math.Round(perDay) == 0 || pl.req.SetByUser("retry.attempts") {
		return
	}
	pl.planned.Retry.Attempts = plan.AttemptsFor(pl.req.Rate, pl.planned.Workers.Fail.Transient)
	pl.addSetting("retry.attempts", strconv.Itoa(pl.planned.Retry.Attempts), format.Count(perDay)+" messages a day would fail all of their attempts by chance")
}

// breakerWindow returns a window in which the outage fails twice the calls that the breaker needs to open.
// Handlers that hang fail rarely.
func (pl *planner) breakerWindow() time.Duration {
	original := &pl.original.Workers.Breaker
	needed := 2 * float64(original.MinSamples) / min(pl.planned.Load.Rate, pl.maxFailureRate())
	return max(original.Window, seconds(math.Ceil(needed)))
}

// fitBreaker sets the window of a breaker that the plan adds.
func (pl *planner) fitBreaker() {
	if pl.planned.Workers.Breaker.Enabled && !pl.original.Workers.Breaker.Enabled && !pl.req.SetByUser("workers.breaker.window") {
		pl.planned.Workers.Breaker.Window = pl.breakerWindow()
	}
}

// isPromising reports whether few, more or plenty of workers meet the objectives in a small simulation. That
// costs far less than a search for them.
func (pl *planner) isPromising(choice retryChoice) (bool, error) {
	const events = plan.SearchEvents / 8
	const growth = 4
	if choice.delays != nil && pl.outageUsesTiers() && shortestRetries(pl.planned).FailuresIn(pl.req.Outage) >= plan.MaxAttempts {
		return false, nil // no number of attempts outlasts the outage
	}
	trial := pl.copyWith(pl.calibration, new(*pl.planned))
	size := trial.initialSizing(func(same *planner) *planner { return same })
	size.prefetchHeadroom = trial.headroomCandidates(size.concurrency)[0]
	trial.applySizing(size)
	fewest := trial.initialWorkers()
	counts := []int{trial.clampWorkers(trial.workersFactor() * fewest), trial.clampWorkers(growth * fewest), trial.clampWorkers(fewest)}
	for _, size.workers = range slices.Compact(counts) {
		trial.applySizing(size)
		if misses, err := trial.simulateMisses(events); err != nil || len(misses) == 0 {
			return err == nil, err
		}
	}
	return false, nil
}
