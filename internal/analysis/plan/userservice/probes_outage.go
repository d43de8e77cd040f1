package userservice

import (
	"slices"
	"time"

	"spillway/internal/analysis/plan"
	"spillway/internal/model"
	"spillway/internal/model/servicemodel"
	"spillway/loadgen/arrival"
)

// outageProbeSets returns the --set arguments for a short outage at a rate so low that no backlog hides the retry
// delays.
func outageProbeSets(m *servicemodel.Model, req *model.Scenario) []string {
	const capacityShare, maxRate = 0.1, 50
	smallest := m.Curve.Rows[0]

	outage, scale := shortenedOutage(m, req.Outage)
	load := plan.Load{
		Arrivals: arrival.Constant,
		Warmup:   plan.CheckWarmup,
		Duration: max(probeOutage, outage) + probeLength,
		Fault:    outageFault(req, plan.CheckWarmup, outage),
	}

	rate := max(plan.MinCheckMessages/load.Duration.Seconds(), min(maxRate, capacityShare*smallest.RatePerSecond))
	load.Rate = model.RoundedUp(min(rate, smallest.RatePerSecond/2))
	sets := runSets(smallest.Count, load, "expect.queued=any")
	if scale < 1 {
		sets = append(sets, timeScaleSet(scale))
	}
	return sets
}

// shortenedOutage returns the length of a probe's outage, and the time scale for the service's
// retry delays. The delays are shortened a little more than the outage, so that the probe has at
// least as many retries as the full outage. No known delay gets too short for a run to show it.
func shortenedOutage(m *servicemodel.Model, full time.Duration) (outage time.Duration, scale float64) {
	const (
		reserve   = 1.3
		minScale  = 0.02 // with less, a delay of 30 s is hardly longer than an attempt
		maxOutage = time.Minute
	)

	known := model.Retries{Delays: slices.Clone(m.Retries.Current.Delays)}
	for _, queue := range m.Queues.RetryLimits {
		if queue.Delay > 0 {
			known.Delays = append(known.Delays, queue.Delay)
		}
	}

	lowest := model.RoundedUp(max(minScale, minTimeScale(m, known)))
	if full <= probeOutage || m.WorkQueueConsumer() == nil || lowest >= 1 {
		return min(full, probeOutage), 1
	}

	scale = model.RoundedUp(probeOutage.Seconds() / (reserve * full.Seconds()))
	if mayHaveDelays := len(known.Delays) > 0 || m.RetriesAtBroker(); scale >= lowest || !mayHaveDelays {
		return probeOutage, scale
	}

	// The delays cannot be shortened that much, so the probe gets a longer outage instead.
	return min(full, maxOutage, model.Seconds(lowest*reserve*full.Seconds()).Round(time.Second)), lowest
}

// requestOutage asks for a shortened outage at the profile's rate.
func (a *Answer) requestOutage(why string) {
	if a.model.Profile.Load.Rate == 0 { // the runs had only a backlog
		a.requestRun(why, outageProbeSets(a.model, &a.req.Scenario))
		return
	}
	outage, scale := shortenedOutage(a.model, a.req.Outage)
	fault := outageFault(&a.req.Scenario, plan.CheckWarmup, outage)
	a.requestRun(why, []string{
		timeScaleSet(scale), "faults=[" + fault + "]", "expect.parked=any",
		"load.backlog=0", "load.duration=" + (max(probeOutage, outage) + probeOutage).String(),
	})
}
