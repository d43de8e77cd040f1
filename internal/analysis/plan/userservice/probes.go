package userservice

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"time"

	"spillway/internal/analysis/format"
	"spillway/internal/analysis/plan"
	"spillway/internal/model"
	"spillway/internal/model/servicemodel"
	"spillway/internal/profile"
)

// Sizes of the probes.
const (
	probeLength    = 15 * time.Second
	maxProbeLength = 2 * time.Minute // for a rate that does not level
	probeOutage    = 20 * time.Second
	probeMessages  = 100 // the fewest that a probe is expected to handle
	// A saturating probe keeps minBacklog messages waiting, plus backlogPerInstance for each instance, and more for a
	// fast service. With fewer, a partition would often be empty by chance. With more, the backlog would take longer
	// to gather at the slowest partition.
	minBacklog         = 40
	backlogPerInstance = 15
	maxProbeCount      = 16  // instances
	probeOverload      = 1.5 // offered rate of a requested run, as a multiple of the expected capacity
	maxOpenOrders      = 100 // the default of openOrdersKey
)

// MaxProbes bounds the runs of one plan. Most need three to five.
const MaxProbes = 14

// NextProbe returns the next run that the plan for a profile needs, or nil. runs are those made so
// far, and answer is the plan built from them, or nil before the first run. The caller must stop if
// it gets a probe that it has run already, and then call Answer.MarkUnfinished.
func NextProbe(p *profile.Profile, runs []model.Run, answer *Answer) *plan.Probe {
	if len(runs) == 0 {
		return saturatingProbe(p, p.Service.Count, probeMessages)
	}

	m := answer.model
	if outliers := m.Curve.Outliers; len(outliers) > 0 {
		probe := capacityProbe(m, outliers[0].Count)
		probe.Purpose += " again"
		return probe
	}

	count := answer.nextCount()
	fleetLacksSecondCount := answer.IsForFleet() && !m.Curve.ShowsScaling() // it cannot be planned at all until then
	if count > 0 && fleetLacksSecondCount {
		return capacityProbe(m, count)
	}
	if req := probedOutage(m, answer.req.Scenario); req.Outage > 0 && !slices.ContainsFunc(runs, func(r model.Run) bool { return servicemodel.HadOutage(req, r) }) {
		return &plan.Probe{Purpose: "an outage", Sets: outageProbeSets(m, req)}
	}
	if count > 0 { // after the outage, which may change the planned count
		return capacityProbe(m, count)
	}

	// If the plan still asks for a count here, nextCount has found it too large for this machine.
	if asksForOtherRun := len(answer.MissingRunSets) > 0 && answer.countToMeasure == 0; asksForOtherRun {
		sets := slices.Concat(answer.MissingRunSets, []string{"thresholds=[]", "load.shape=[]", "expect.queued=any"})
		return &plan.Probe{Purpose: "what the runs do not show", Sets: sets}
	}
	return answer.nextLoadTest()
}

// MarkUnfinished records that a needed probe was not run. A plan that is met becomes undecided, unless its number of
// instances has been run.
func (a *Answer) MarkUnfinished(probe *plan.Probe) {
	wasRun := a.plannedCount == 0 || triedToSaturate(a.model, a.plannedCount)
	if a.usesLoadTests() {
		wasRun = a.RunOfSettings != ""
	}
	if a.Met && !wasRun {
		a.MarkUndecided("no run has shown " + probe.Purpose)
	}
}

// usesLoadTests reports whether load tests can check the plan: it is for a constant rate, without outage or backlog.
// Only a plan for a constant rate without an outage sets fewestToTry.
func (a *Answer) usesLoadTests() bool { return a.fewestToTry > 0 && a.req.Backlog == 0 }

// triedToSaturate reports whether a run has tried to saturate n instances.
func triedToSaturate(m *servicemodel.Model, n int) bool {
	return slices.ContainsFunc(m.Runs, func(t model.Throughput) bool {
		isFull := t.Backlogged || t.Result.Backlog != nil
		return isFull && m.Curve.BusyInstances(t.Profile.Service.Count) == m.Curve.BusyInstances(n)
	})
}

// nextLoadTest returns a run at the requested constant rate, or nil.
func (a *Answer) nextLoadTest() *plan.Probe {
	most := mostToRun(a.model)
	hasCountToTest := a.usesLoadTests() && a.plannedCount != 0 && a.fewestToTry <= most
	isVerdictFinal := len(a.Misses) > 0 || a.lastingDoubt != ""
	if !hasCountToTest || isVerdictFinal {
		return nil
	}

	isGiven := givenCount(&a.req, a.model.Profile) > 0
	if isGiven {
		most = a.plannedCount
	}

	n, length := a.loadTests.next(a.fewestToTry, a.model.Curve.BusyInstances(min(most, maxOversize*a.fewestToTry)))
	purpose := " at " + format.Rate(a.req.Rate)
	switch tried := a.loadTests.withCount(a.plannedCount); {
	case n > 0: // the search goes on
	case a.Met && len(tried) == 0: // the recommended count itself has not run yet
		n = a.plannedCount
	case isGiven && len(tried) == 1 && tried[0].Fails: // one failure may be noise, so a miss takes two
		n = a.plannedCount
		purpose += " again"
	default:
		return nil
	}

	enough := min(maxLoadTestLength, model.Seconds(plan.MinCheckMessages/a.req.Rate)).Round(time.Second)
	load := plan.Load{Rate: a.req.Rate, Arrivals: a.req.Arrivals, Warmup: warmupOf(a.model, n, a.req.Rate), Duration: max(length, enough, plan.CheckDuration)}
	load.DrainTimeout = probeLength

	if length > max(enough, plan.CheckDuration) {
		purpose += " for " + length.String() + ", to confirm a percentile"
	}
	return &plan.Probe{Purpose: model.InstancesText(n) + purpose, Sets: runSets(n, load, "expect.queued=any")}
}

// warmupOf returns the warm-up that n instances need at a rate, to catch up after a slow start with their spare
// capacity. If the start costs 3 s of work and 20 % of the capacity is spare, that takes 15 s, plus a reserve.
//
// A real slow start shows in every saturated run, so the smallest loss counts. A loss below one second is ignored,
// since the first second of a run may be incomplete.
func warmupOf(m *servicemodel.Model, n int, rate float64) time.Duration {
	const reserve, maxWarmup = 1.5, time.Minute
	var losses []float64
	for _, run := range m.Runs {
		if run.Level.Seconds > 0 {
			losses = append(losses, run.Level.Lost)
		}
	}

	if len(losses) == 0 || slices.Min(losses) < 1 {
		return plan.CheckWarmup
	}

	spare := 1 - min(model.MaxUtilisation, rate/m.Curve.CapacityOf(n))
	return min(maxWarmup, plan.CheckWarmup+model.Seconds(reserve*slices.Min(losses)/spare).Round(time.Second))
}

// probedOutage returns the request whose outage the outage probe must show. Usually that is the
// user's request.
//
// The exception is a service that fails by chance, and whose retry delays only a run can reveal.
// Its probe needs an outage as long as the age objective, to show every delay that matters.
func probedOutage(m *servicemodel.Model, req model.Scenario) *model.Scenario {
	needsDelaysFromRun := m.Attempts.FailShare != 0 && m.Retries.DelaysAreMeasured && m.RetriesAtBroker()
	simulatesRetries := req.Outage != 0 || req.HasTraffic()
	if !needsDelaysFromRun || !simulatesRetries {
		return &req
	}

	// The probe can stop only what the service uses: the HTTP stand-in, or the database.
	if req.Outage == 0 && m.Profile.Service.Has(profile.SourceHTTP) {
		req.OutageOf = model.OfDependency
	}
	if req.OutageOf == model.OfDependency || m.Profile.Service.UsesDatabase() {
		req.Outage = max(req.Outage, model.Seconds(req.AgeObjective()))
	}
	return &req
}

// runSets returns the --set arguments of a run of n instances.
func runSets(n int, load plan.Load, more ...string) []string {
	return slices.Concat([]string{model.InstancesKey + "=" + strconv.Itoa(n)}, load.Sets(), more)
}

// nextCount returns the number of instances whose capacity is to be measured next, or 0. That is
// the count that the plan asks for, or else the planned one, or as many of those as fit on this
// machine. At a constant rate, a load test replaces the run of a count between two measured ones.
func (a *Answer) nextCount() int {
	curve := &a.model.Curve
	n := curve.BusyInstances(min(a.plannedCount, mostToRun(a.model)))

	// A curve needs a second count, even on a small machine.
	limit := max(mostToRun(a.model), 2*curve.Rows[0].Count)
	isExtrapolatedFromCapacity := a.extrapolated && a.plannedCount == a.fewestToTry // load tests have not raised the count
	switch {
	case a.countToMeasure > 0 && a.countToMeasure <= limit:
		return a.countToMeasure
	case triedToSaturate(a.model, n), len(a.Misses) > 0:
		return 0
	case a.usesLoadTests() && !isExtrapolatedFromCapacity:
		return 0
	default:
		return n
	}
}

// mostToRun returns the most instances that a probe may have: those that fit on this machine, or that have run.
func mostToRun(m *servicemodel.Model) int {
	curve := &m.Curve
	if curve.RanOutOfCPU() {
		return curve.LargestCount()
	}
	return max(maxCountOnThisMachine(m), curve.Measured[len(curve.Measured)-1].Count)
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
func maxCountOnThisMachine(m *servicemodel.Model) int {
	run := m.FastestRun()
	service := run.Result.Service
	if service == nil || service.CPUCores == nil || service.MemoryPeakBytes == nil {
		return 0
	}
	host := &run.Result.Environment.Host
	byCPU := float64(host.CPUs) / (servicemodel.ServerCPUFactor * *service.CPUCores)
	byMemory := float64(host.MemoryBytes) / *service.MemoryPeakBytes
	return int(min(maxProbeCount, float64(run.Profile.Service.Count)*min(byCPU, byMemory)/2))
}

// capacityProbe returns a run that saturates n instances. It gets more time to warm up while its rate is below
// ExpectedRate, where it would count as an outlier.
func capacityProbe(m *servicemodel.Model, n int) *plan.Probe {
	probe := saturatingProbe(m.Profile, n, m.Curve.CapacityOf(n)*probeLength.Seconds())
	probe.ExpectedRate = servicemodel.OutlierShare * m.Curve.BestRatePerInstance() * m.Curve.EffectiveInstances(n)
	return probe
}

// saturatingProbe returns a run that ends without waiting for its backlog or its retries. handled is
// the number of messages that it is expected to handle.
//
// With message.versions, each order goes through a sequence of event types, and each type has a cost of its own. With
// many orders open at once, a short probe would see only the first type. So it opens few enough for several rounds.
func saturatingProbe(p *profile.Profile, n int, handled float64) *plan.Probe {
	const rounds = 4
	load := plan.Load{Backlog: float64(minBacklog + backlogPerInstance*n), Duration: maxProbeLength, DrainTimeout: time.Second}
	sets := runSets(n, load, "expect.queued=any", timeScaleSet(1))
	if types := len(p.Message.Versions); types > 0 {
		open := max(1, min(maxOpenOrders, int(handled)/(rounds*types)))
		sets = append(sets, servicemodel.OpenOrdersKey+"="+strconv.Itoa(open))
	}
	return &plan.Probe{Purpose: "the capacity of " + model.InstancesText(n), Sets: sets, Saturates: true}
}

func timeScaleSet(scale float64) string { return "topology.time_scale=" + format.Exact(scale) }

// requestSecondCount asks for a run at another count.
func (a *Answer) requestSecondCount() {
	curve := &a.model.Curve
	only := curve.Rows[0].Count
	a.requestCount(curve.BusyInstances(secondCount(only)),
		fmt.Sprintf("all runs have service.count=%d, so it is unknown how throughput grows with instances", only))
}

// requestPlateauRun asks for a run that shows whether a flattened curve still rises to the needed
// capacity.
func (a *Answer) requestPlateauRun(size sizing) {
	curve := &a.model.Curve
	a.requestCount(size.countToMeasure, fmt.Sprintf("it takes %s, and the throughput has flattened at %s with %s; no run shows whether it still rises",
		format.Rate((1+curve.Margin)*size.neededCapacity), format.Rate(curve.LargestRow().RatePerSecond), model.InstancesText(curve.LargestRow().Count)))
}

// requestCount asks for a run of n instances, with enough load to saturate them.
func (a *Answer) requestCount(n int, why string) {
	load := plan.Load{Rate: math.Ceil(probeOverload * a.model.Curve.BestRatePerInstance() * float64(n)), Duration: plan.CheckDuration, DrainTimeout: time.Second}
	a.countToMeasure = n
	a.requestRun(why, runSets(n, load, "expect.queued=any"))
}

// requestCapacityRun asks for a backlog, which shows how fast the service can work.
func (a *Answer) requestCapacityRun() {
	const backlogSeconds, maxSpeedup = 10, 20
	n := a.model.Profile.Service.Count
	handled := a.model.Curve.CapacityOf(n)
	backlog := backlogSeconds * min(a.model.BestCapacity(n), maxSpeedup*handled)
	a.requestRun("no run saturated the service, and the "+format.Rate(handled)+" that it handled are not enough",
		[]string{"load.backlog=" + format.Exact(math.Ceil(model.RoundedUp(backlog))), "faults=[]"})
}

// outageFault returns the request's kind of outage as an item of faults.
func outageFault(req *model.Scenario, from, length time.Duration) string {
	kind := profile.FaultPostgresStop
	if req.OutageOf == model.OfDependency {
		kind = profile.FaultDependencyDown
	}
	return fmt.Sprintf("{kind: %s, from: %s, for: %s}", kind, from.Round(time.Millisecond), length.Round(time.Millisecond))
}

// retrySets returns the --set arguments for those settings that a profile passes to its service.
func retrySets(r model.Retries, p *profile.Profile) (sets []string) {
	passed := servicemodel.PassedRetries(p)
	if passed.Delays != nil && len(r.Delays) > 0 {
		sets = append(sets, model.TiersKey+"="+r.TiersValue())
	}
	if passed.Attempts > 0 { // a profile is invalid if retry.unknown_attempts exceeds the attempts
		sets = append(sets, model.AttemptsKey+"="+strconv.Itoa(r.Attempts), "retry.unknown_attempts=1")
	}
	return sets
}
