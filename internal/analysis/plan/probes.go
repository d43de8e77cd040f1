package plan

import (
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"spillway/internal/analysis/format"
	"spillway/internal/profile"
)

// Probe is a run that a plan lacks.
type Probe struct {
	Purpose string
	Sets    []string
}

// Sizes of the probes of a user's service.
const (
	probeLength    = 15 * time.Second
	maxProbeLength = 90 * time.Second
	probeMessages  = 100 // that a run should handle; it is longer for a slow service
	firstBacklog   = 20_000
	maxBacklog     = 500_000
	maxProbeCount  = 16
	probeOverload  = 1.5
)

// NextProbe returns the next run that a plan for a profile needs, or nil. runs are those made so far, and plan is what they
// give, or nil before the first. The caller must stop at a probe that it has run already.
func NextProbe(req Request, p *profile.Profile, runs []Run, plan *Plan) *Probe {
	switch {
	case !p.Service.Configured() && len(runs) == 0:
		return &Probe{"the built-in workers", []string{"faults=[]", "thresholds=[]"}}
	case !p.Service.Configured():
		return nil
	case len(runs) == 0:
		return backlogProbe(p.Service.Count, firstBacklog, probeLength)
	}
	ip := plan.instances
	if handled := ip.runs[0].Rate * probeLength.Seconds(); len(runs) == 1 && (handled < probeMessages/2 || handled > 3*firstBacklog) {
		return ip.capacityProbe(p.Service.Count) // the first was too short for a slow service, or over too soon for a fast one
	}
	if count := ip.nextCount(); count > 0 {
		return ip.capacityProbe(count)
	}
	if req.Outage > 0 && !slices.ContainsFunc(runs, req.hadOutage) {
		return &Probe{"an outage", ip.outageProbe()}
	}
	if len(plan.MissingRunSets) > 0 {
		return &Probe{"what the runs do not show", slices.Concat(plan.MissingRunSets, []string{"thresholds=[]", "load.shape=[]", "expect.queued=any"})}
	}
	if n := ip.plannedCount(); plan.Undecided == undecidedObjectives && n <= ip.fittingCount() {
		return &Probe{"the objectives with " + InstancesText(n), ip.steadyProbe(n, req.Rate, checkDuration)}
	}
	return nil
}

// nextCount returns the number of instances to measure next, or 0: a second count, and then as many of the planned ones as fit.
func (ip *instancePlanner) nextCount() int {
	rows := ip.plan.Instances
	highest := rows[len(rows)-1].Count
	switch {
	case ip.shared != nil, ip.cpuBound():
		return 0
	case len(rows) == 1 && len(ip.plan.Retries) == 0 && (ip.req.Outage == 0 || ip.req.HasTraffic()):
		return ip.secondCount()
	}
	if n := min(ip.plannedCount(), ip.fittingCount()); ip.extrapolated && n > highest && len(rows) < 4 {
		return n
	}
	return 0
}

// plannedCount returns the plan's service.count, or 0.
func (ip *instancePlanner) plannedCount() int {
	i := slices.IndexFunc(ip.plan.Settings, func(s Setting) bool { return s.Path == "service.count" })
	if i < 0 {
		return 0
	}
	n, _ := strconv.Atoi(ip.plan.Settings[i].Value) // it was formatted from a number
	return n
}

// fittingCount returns how many instances take at most half of the machine's CPUs and memory, together with what spillway
// needs to feed them. It is 0 if a run does not show that.
func (ip *instancePlanner) fittingCount() int {
	r := ip.fastestRun()
	s, host, count := r.Result.Service, &r.Result.Environment.Host, float64(r.Profile.Service.Count)
	if s == nil || s.CPUCores == nil || s.MemoryPeakBytes == nil {
		return 0
	}
	const withServers = 2 // the broker and the database need about as much again
	byCPU, byMemory := float64(host.CPUs)/(withServers**s.CPUCores), float64(host.MemoryBytes)/(*s.MemoryPeakBytes)
	return int(min(maxProbeCount, count*min(byCPU, byMemory)/2))
}

// capacityProbe overloads a number of instances. The first to start would take all of a backlog if its prefetch allows that.
func (ip *instancePlanner) capacityProbe(count int) *Probe {
	first := ip.runs[0]
	rate := probeOverload * max(ip.capacity(count), first.Rate*float64(count)/float64(first.Profile.Service.Count))
	length := min(maxProbeLength, max(probeLength, seconds(probeMessages/first.Rate))).Round(time.Second)
	backlog := max(rate*(length+checkWarmup).Seconds(), probeMessages)
	if prefetch := float64(prefetchOf(first.Run) * count); prefetch > 0 && prefetch < firstBacklog {
		return backlogProbe(count, backlog+prefetch, length)
	}
	probe := backlogProbe(count, 0, length)
	probe.Sets = append(probe.Sets, "load.rate="+format.Exact(RoundedUp(rate)), "load.warmup="+checkWarmup.String())
	return probe
}

func backlogProbe(count int, backlog float64, length time.Duration) *Probe {
	return &Probe{"the capacity of " + InstancesText(count), []string{
		"service.count=" + strconv.Itoa(count), "load.mode=open", "load.shape=[]", "load.rate=0", "load.backlog=" + format.Exact(math.Ceil(min(maxBacklog, backlog))),
		"load.warmup=0s", "load.duration=" + length.String(), "faults=[]", "thresholds=[]", "drain.timeout=1s", "expect.queued=any", "expect.parked=any",
	}}
}

// steadyProbe returns the settings of a run at a rate.
func (ip *instancePlanner) steadyProbe(count int, rate float64, length time.Duration) []string {
	return []string{
		"service.count=" + strconv.Itoa(count), "load.mode=open", "load.shape=[]", "load.backlog=0", "load.rate=" + format.Exact(rate), "load.arrivals=" + ip.plan.Asked.Arrivals,
		"load.warmup=" + checkWarmup.String(), "load.duration=" + length.String(), "faults=[]", "thresholds=[]", "expect.parked=any",
	}
}

// outageProbe returns the settings of a short outage at a low rate, at which the retries do not hide their delays behind a backlog.
// It stands for the whole outage if the service's delays can be shortened as much.
func (ip *instancePlanner) outageProbe() []string {
	const share, maxRate = 0.1, 50
	first, outage := ip.plan.Instances[0], min(probeOutage, ip.req.Outage)
	length := probeOutage + probeLength
	rate := RoundedUp(max(minCheckMessages/length.Seconds(), min(maxRate, share*first.RatePerSecond)))
	sets := ip.steadyProbe(first.Count, min(rate, RoundedUp(first.RatePerSecond/2)), length)
	sets = append(sets, ip.req.faultSet(checkWarmup, outage), "load.arrivals=constant", "expect.queued=any")
	if scale := RoundedUp(outage.Seconds() / ip.req.Outage.Seconds()); scale < 1 && ip.mayHaveDelays() {
		sets = append(sets, "topology.time_scale="+format.Exact(scale))
	}
	return sets
}

// mayHaveDelays reports whether the run can shorten delays that the service may have at the broker.
func (ip *instancePlanner) mayHaveDelays() bool { return consumerOf(ip.runs[0].Run) != nil }

// Unshortened returns the probe without its time scale, which a service's delays may be too short for, or nil if it has none.
func (p *Probe) Unshortened() *Probe {
	const fullLength = "topology.time_scale=1"
	isScale := func(set string) bool { return strings.HasPrefix(set, "topology.time_scale=") }
	if !slices.ContainsFunc(p.Sets, isScale) || slices.Contains(p.Sets, fullLength) {
		return nil
	}
	return &Probe{p.Purpose + ", with the service's own delays", append(slices.Clone(p.Sets), fullLength)}
}
