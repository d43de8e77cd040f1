package userservice

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"time"

	"spillway/internal/analysis/format"
	"spillway/internal/analysis/plan"
	"spillway/internal/profile"
	"spillway/loadgen/arrival"
)

// Sizes of the probes.
const (
	probeLength    = 15 * time.Second
	maxProbeLength = 90 * time.Second
	probeOutage    = 20 * time.Second
	probeMessages  = 100 // messages to handle; the probe of a slow service is lengthened for them
	firstBacklog   = 20_000
	maxBacklog     = 500_000
	maxProbeCount  = 16
	probeOverload  = 1.5
	maxOpenOrders  = 100 // the default of openOrdersKey
)

// MaxProbes bounds the runs of one plan. Most need three or four.
const MaxProbes = 8

// NextProbe returns the next run that the plan for a profile needs, or nil. runs are those made so
// far, and answer is the plan built from them, or nil before the first run. The caller must stop if
// it gets a probe that it has run already.
func NextProbe(p *profile.Profile, runs []plan.Run, answer *Answer) *plan.Probe {
	if len(runs) == 0 {
		return overloadProbe(p, p.Service.Count, probeMessages, plan.Load{Backlog: firstBacklog, Duration: probeLength})
	}
	m := answer.model
	if len(runs) == 1 && wasTooShort(m.runs[0]) {
		return capacityProbe(m, p.Service.Count)
	}
	count := answer.nextCount()
	if count > 0 && !m.curve.showsScaling() && answer.Fleet != nil {
		return capacityProbe(m, count)
	}
	if req := answer.probedOutage(); req.Outage > 0 && !slices.ContainsFunc(runs, func(r plan.Run) bool { return hadOutage(req, r) }) {
		return &plan.Probe{Purpose: "an outage", Sets: outageProbeSets(m, req)}
	}
	if count > 0 { // after the outage, which may change the planned count
		return capacityProbe(m, count)
	}
	if len(answer.MissingRunSets) > 0 && answer.countToMeasure == 0 {
		sets := slices.Concat(answer.MissingRunSets, []string{"thresholds=[]", "load.shape=[]", "expect.queued=any"})
		return &plan.Probe{Purpose: "what the runs do not show", Sets: sets}
	}
	if n := answer.plannedCount; answer.Undecided == undecidedObjectives && n <= maxCountOnThisMachine(m) {
		load := plan.Load{
			Rate:     answer.req.Rate,
			Arrivals: answer.req.Arrivals,
			Warmup:   plan.CheckWarmup,
			Duration: plan.CheckDuration,
		}
		return &plan.Probe{Purpose: "the objectives with " + plan.InstancesText(n), Sets: runSets(n, load)}
	}
	return nil
}

// probedOutage returns the request whose outage the outage probe must show. Usually that is the
// user's request.
//
// The exception is a service that fails by chance, and whose retry delays only a run can reveal.
// Its probe needs an outage as long as the age objective, to show every delay that matters.
func (a *Answer) probedOutage() *plan.Request {
	m := a.model
	req := a.req
	if m.attempts.failShare == 0 || !m.retries.delaysAreMeasured || !m.retriesAtBroker() || req.Outage == 0 && !req.HasTraffic() {
		return &req
	}
	if req.Outage == 0 && m.profile.Service.Has(profile.SourceHTTP) {
		req.OutageOf = plan.OfDependency
	}
	if req.OutageOf == plan.OfDependency || m.profile.Service.UsesDatabase() {
		req.Outage = max(req.Outage, seconds(req.AgeObjective()))
	}
	return &req
}

// wasTooShort reports whether a run handled too few messages to show a slow service's capacity, or
// drained its backlog too soon for a fast one's.
func wasTooShort(t plan.Throughput) bool {
	load := &t.Profile.Load
	const minBacklogSeconds = 5
	tooFewMessages := t.Rate*max(probeLength, load.Duration).Seconds() < probeMessages/2
	drainedTooSoon := load.Backlog > 0 && load.Rate == 0 && float64(load.Backlog) < minBacklogSeconds*t.Rate
	return tooFewMessages || drainedTooSoon
}

// runSets returns the --set arguments of a run of n instances.
func runSets(n int, load plan.Load, more ...string) []string {
	return slices.Concat([]string{countKey + "=" + strconv.Itoa(n)}, load.Sets(), more)
}

// nextCount returns the number of instances to measure next, or 0. That is the count that the plan
// asks for, if this machine can run it. For an extrapolated plan, it is as many of the planned
// instances as fit on this machine.
func (a *Answer) nextCount() int {
	const maxCounts = 4
	curve := &a.model.curve
	fitting := maxCountOnThisMachine(a.model)
	switch n := min(a.plannedCount, fitting); {
	case a.countToMeasure > 0 && a.countToMeasure <= max(fitting, 2*curve.rows[0].Count, curve.largestRow().Count):
		return a.countToMeasure
	case curve.ceiling.count > 0, curve.cpuLimit != "":
		return 0
	case a.extrapolated && n > curve.largestRow().Count && len(curve.rows) < maxCounts:
		return n
	default:
		return 0
	}
}

// secondCount returns the number of instances to measure after runs at only one count.
func secondCount(first int) int {
	if 2*first > MaxRunInstances() {
		return first / 2
	}
	return 2 * first
}

// maxCountOnThisMachine returns how many instances take at most half of the machine's CPUs and
// memory. It is 0 if the runs do not show that.
func maxCountOnThisMachine(m *Model) int {
	run := m.fastestRun()
	service := run.Result.Service
	if service == nil || service.CPUCores == nil || service.MemoryPeakBytes == nil {
		return 0
	}
	const withServers = 2 // the broker and the database need about as much CPU again
	host := &run.Result.Environment.Host
	byCPU := float64(host.CPUs) / (withServers * *service.CPUCores)
	byMemory := float64(host.MemoryBytes) / *service.MemoryPeakBytes
	return int(min(maxProbeCount, float64(run.Profile.Service.Count)*min(byCPU, byMemory)/2))
}

// capacityProbe returns a run that overloads n instances with a backlog. If their prefetch is
// unlimited or very large, the first instance to start would take the whole backlog, so the run
// uses a high rate instead.
func capacityProbe(m *Model, n int) *plan.Probe {
	first := m.runs[0]
	rate := probeOverload * max(m.curve.capacityOf(n), first.Rate*float64(n)/float64(first.Profile.Service.Count))
	length := min(maxProbeLength, max(probeLength, seconds(probeMessages/first.Rate))).Round(time.Second)
	handled := m.curve.capacityOf(n) * length.Seconds()
	if prefetch := float64(m.totalPrefetch(n)); prefetch > 0 && prefetch < firstBacklog {
		backlog := max(rate*(length+plan.CheckWarmup).Seconds(), probeMessages) + prefetch
		return overloadProbe(m.profile, n, handled, plan.Load{Backlog: math.Ceil(min(maxBacklog, backlog)), Duration: length})
	}
	return overloadProbe(m.profile, n, handled, plan.Load{
		Rate:     plan.RoundedUp(rate),
		Warmup:   plan.CheckWarmup,
		Duration: length,
	})
}

// overloadProbe returns a run that ends without waiting for its backlog or its retries. handled is
// the number of messages that it is expected to handle. Each type in message.versions has a cost of
// its own, so the probe keeps few enough orders open to go through all types several times.
func overloadProbe(p *profile.Profile, n int, handled float64, load plan.Load) *plan.Probe {
	const rounds = 4
	load.DrainTimeout = time.Second
	sets := runSets(n, load, "expect.queued=any", timeScaleSet(1))
	if types := len(p.Message.Versions); types > 0 {
		open := max(1, min(maxOpenOrders, int(handled)/(rounds*types)))
		sets = append(sets, openOrdersKey+"="+strconv.Itoa(open))
	}
	return &plan.Probe{Purpose: "the capacity of " + plan.InstancesText(n), Sets: sets}
}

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

func timeScaleSet(scale float64) string { return "topology.time_scale=" + format.Exact(scale) }

// requestSecondCount asks for a run at another count.
func (a *Answer) requestSecondCount() {
	curve := &a.model.curve
	only := curve.rows[0].Count
	a.requestCount(curve.busyInstances(secondCount(only)),
		fmt.Sprintf("all runs have service.count=%d, so it is unknown how throughput grows with instances", only))
}

// requestPlateauRun asks for a run that shows whether a flattened curve still rises to the needed
// capacity.
func (a *Answer) requestPlateauRun(size sizing) {
	curve := &a.model.curve
	a.requestCount(size.countToMeasure, fmt.Sprintf("it takes %s, and the throughput has flattened at %s with %s; no run shows whether it still rises",
		format.Rate((1+curve.margin)*size.neededCapacity), format.Rate(curve.largestRow().RatePerSecond), plan.InstancesText(curve.largestRow().Count)))
}

// requestCount asks for a run of n instances, with enough load to saturate them.
func (a *Answer) requestCount(n int, why string) {
	rate := math.Ceil(probeOverload * ratePerInstance(a.model.curve.rows[0]) * float64(n))
	a.countToMeasure = n
	a.requestRun(why, []string{countKey + "=" + strconv.Itoa(n), "load.rate=" + format.Exact(rate), "faults=[]"})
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

// requestCapacityRun asks for a backlog, which shows how fast the service can work.
func (a *Answer) requestCapacityRun() {
	const backlogSeconds, maxSpeedup = 10, 20
	n := a.model.profile.Service.Count
	handled := a.model.curve.capacityOf(n)
	backlog := backlogSeconds * min(a.model.bestCapacity(n), maxSpeedup*handled)
	a.requestRun("no run saturated the service, and the "+format.Rate(handled)+" that it handled are not enough",
		[]string{"load.backlog=" + format.Exact(math.Ceil(plan.RoundedUp(backlog))), "faults=[]"})
}
