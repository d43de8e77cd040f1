package builtin

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"time"

	"spillway/internal/analysis/format"
	"spillway/internal/analysis/plan"
	"spillway/internal/model"
	"spillway/internal/model/workermodel"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/loadgen/arrival"
)

// This file has the runs that a plan of a profile makes.

// FirstProbe returns the run that calibrates the model.
func FirstProbe(req *plan.Request, p *profile.Profile) *plan.Probe {
	sets := []string{"faults=[]", "thresholds=[]"}
	// The profile's duration was chosen for its faults. The probe has no faults, so it can be shorter.
	if len(p.Faults) > 0 && p.Load.Rate > 0 && !req.SetByUser("load.duration") {
		enough := max(plan.CheckDuration, model.Seconds(max(plan.MinCheckMessages/p.Load.Rate, checkHandlerTimes*workermodel.MeanWorkTime(p))))
		sets = append(sets, "load.duration="+min(p.Load.Duration, enough.Round(time.Second)).String())
	}

	for i, c := range p.Load.Classes { // a campaign is cut down to what the workers do in a few seconds
		const probeSeconds = 10
		const mostMessages = 20_000
		workers := p.WorkersByQueue()[workermodel.QueueOfClass(p, c.Name)].ForClass(c)
		perSecond := float64(workers.Count*workers.Concurrency*workers.MostPerCall()) / workers.Service.MeanTime().Seconds()
		perSecond = min(perSecond, cmp.Or(p.Workers.RateLimit, perSecond), cmp.Or(workers.Service.Quota, perSecond))
		if enough := int64(min(mostMessages, probeSeconds*perSecond)) + 1; c.Backlog > enough {
			sets = append(sets, fmt.Sprintf("%s=%d", workermodel.ClassBacklogKey(i), enough))
		}
	}
	return &plan.Probe{Purpose: "the built-in workers", Sets: sets}
}

// ShortProbe returns the shortest run that calibrates the model for a check or a gate. It does not wait for its last messages.
func ShortProbe(p *profile.Profile) *plan.Probe {
	const mostBacklog = 2000
	probe := FirstProbe(&plan.Request{}, p)
	probe.Sets = append(probe.Sets, "drain.timeout=1s", "expect.queued=any", "expect.parked=any", "expect.shed=any", fmt.Sprint("load.backlog=", min(p.Load.Backlog, mostBacklog)))
	if rate := p.Load.Rate; rate > 0 && len(p.Load.Shape) == 0 && p.Load.TotalBacklog() == 0 {
		enough := model.Seconds(math.Ceil(max(plan.MinCheckMessages/rate, checkHandlerTimes*workermodel.MeanWorkTime(p))))
		probe.Sets = append(probe.Sets, "load.duration="+min(p.Load.Duration, max(serverProbeLength, enough)).String(), "load.warmup="+min(p.Load.Warmup, time.Second).String())
	}
	return probe
}

// A run that measures the servers lasts serverProbeLength, or up to plan.CheckDuration for slow handlers.
const serverProbeLength = 5 * time.Second

// ServerProbe returns a short run that shows whether the servers carry the rate that a plan needs, or else maxRate. It
// returns nil if the plan needs no such run, or if it would be long. p is the profile that the plan started from, and first its run.
func ServerProbe(answer *plan.Plan, p *profile.Profile, first *result.Result, maxRate float64) *plan.Probe {
	rate := min(maxRate, math.Ceil(answer.UntestedRate))
	planned, err := model.WithSets(p, answer.Sets())
	if err != nil || rate <= model.RateTolerance*result.OrZero(first.Rates.Applied) {
		return nil
	}

	work := workermodel.MeanWorkTime(planned)
	warmup := model.Seconds(math.Ceil(2 * work))
	length := max(serverProbeLength, model.Seconds(math.Ceil(max(checkHandlerTimes*work, plan.MinCheckMessages/rate))))
	if length > plan.CheckDuration {
		return nil
	}

	load := plan.Load{Rate: rate, Arrivals: arrival.Constant, Warmup: max(time.Second, warmup), Duration: length, DrainTimeout: time.Second}
	sets := slices.Concat(answer.Sets(), spareWorkers(planned), load.Sets(), []string{"expect.queued=any"})
	for i := range p.Load.Classes { // one message, since a run refuses a queue without any
		if c := &p.Load.Classes[i]; c.Backlog > 0 {
			sets = append(sets, workermodel.ClassBacklogKey(i)+"=1", "load.warmup=0s")
		}
	}
	if _, err := model.WithSets(p, sets); err != nil {
		return nil
	}
	return &plan.Probe{Purpose: "the servers at " + format.Rate(rate), Sets: sets}
}

// spareWorkers returns the arguments of --set that double the handlers of each worker, so that only the servers limit a run.
func spareWorkers(p *profile.Profile) (sets []string) {
	if p.Sharded() || p.Workers.Polls() {
		return nil
	}

	if p.Workers.Connections > 0 {
		sets = append(sets, fmt.Sprint(model.ConnectionsKey, "=", min(model.MaximumOf(model.ConnectionsKey), 2*p.Workers.Connections)))
	}
	for i, w := range p.WorkersByQueue() {
		prefetch := min(p.MaxPrefetch(), 2*w.Prefetch)
		concurrency := min(prefetch, model.MaximumOf(model.ConcurrencyKey), 2*w.Concurrency)
		sets = append(sets, fmt.Sprint(workermodel.KeyOfItem(p, i, model.PrefetchKey), "=", prefetch), fmt.Sprint(workermodel.KeyOfItem(p, i, model.ConcurrencyKey), "=", concurrency))
	}
	return sets
}
