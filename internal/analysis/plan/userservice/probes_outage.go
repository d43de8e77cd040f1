package userservice

import (
	"time"

	"spillway/internal/analysis/plan"
	"spillway/loadgen/arrival"
)

// outageProbeSets returns a short outage at a low rate, at which no backlog hides the retry delays.
func outageProbeSets(m *Model, req *plan.Request) []string {
	const capacityShare, maxRate = 0.1, 50
	smallest := m.curve.rows[0]
	outage, scale := shortenedOutage(m, req.Outage)
	load := plan.Load{
		Arrivals: arrival.Constant,
		Warmup:   plan.CheckWarmup,
		Duration: max(probeOutage, outage) + probeLength,
		Fault:    outageFault(req, plan.CheckWarmup, outage),
	}
	rate := max(plan.MinCheckMessages/load.Duration.Seconds(), min(maxRate, capacityShare*smallest.RatePerSecond))
	load.Rate = plan.RoundedUp(min(rate, smallest.RatePerSecond/2))
	sets := runSets(smallest.Count, load, "expect.queued=any")
	if scale < 1 {
		sets = append(sets, timeScaleSet(scale))
	}
	return sets
}

// shortenedOutage returns the length of a probe's outage, and the time scale for the service's
// retry delays. The delays are shortened a little more than the outage, so that the probe has at
// least as many retries as the full outage.
func shortenedOutage(m *Model, full time.Duration) (outage time.Duration, scale float64) {
	const (
		reserve   = 1.3
		minScale  = 0.02 // with less, a delay of 30 s is hardly longer than an attempt
		maxOutage = time.Minute
	)
	if full <= probeOutage || m.workQueueConsumer() == nil {
		return min(full, probeOutage), 1
	}
	scale = plan.RoundedUp(probeOutage.Seconds() / (reserve * full.Seconds()))
	if scale >= minScale || !m.retriesAtBroker() {
		return probeOutage, scale
	}
	return min(maxOutage, seconds(minScale*reserve*full.Seconds()).Round(time.Second)), minScale
}

// requestOutage asks for a shortened outage at the profile's rate.
func (a *Answer) requestOutage(why string) {
	if a.model.profile.Load.Rate == 0 { // the runs had only a backlog
		a.requestRun(why, outageProbeSets(a.model, &a.req))
		return
	}
	scale := min(1, plan.RoundedUp(probeOutage.Seconds()/a.req.Outage.Seconds()))
	fault := outageFault(&a.req, plan.CheckWarmup, seconds(scale*a.req.Outage.Seconds()))
	a.requestRun(why, []string{
		timeScaleSet(scale), "faults=[" + fault + "]", "expect.parked=any",
		"load.backlog=0", "load.duration=" + (2 * probeOutage).String(),
	})
}
