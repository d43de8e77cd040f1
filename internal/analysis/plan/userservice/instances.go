package userservice

import (
	"cmp"
	"time"

	"spillway/internal/analysis/format"
	"spillway/internal/analysis/plan"
)

// This file plans the instances for a constant rate, with or without a backlog.

func (a *Answer) planInstances() error {
	m := a.model
	if !m.curve.showsScaling() {
		a.requestSecondCount()
		return nil
	}

	a.loadTests = loadTestsOf(m, &a.req)
	size, reason := chooseCount(m, &a.req)
	a.fewestToTry = size.count

	if size.needsRun() {
		a.requestPlateauRun(size)
		return nil
	}

	// Load tests may show that the objectives need more instances than the capacity alone does.
	isSizedByCapacity := size.wasSearched() && !size.fallsShort()
	testedCount, why := a.loadTests.bestFrom(size.count)
	if isSizedByCapacity && testedCount > size.count && a.needsLoadTest() {
		size = sizing{count: m.curve.busyInstances(testedCount)}
		reason = why
	}

	n := size.count
	a.recommendSize(size, reason)
	predicted, err := PredictRange(m, steadyScenario(m, &a.req, n))
	if err != nil {
		return err
	}

	a.setPrediction(&predicted)
	a.Pessimistic = predictSteady(m, &a.req, n, 1/(1+m.curve.margin)).Figures
	a.Objectives = a.loadTests.measuredOutcomes(&a.req, n)

	if a.req.Backlog > 0 {
		a.Drain = a.model.drainTable(&a.req, n)
	} else if tried := a.loadTests.withCount(n); len(tried) > 0 {
		a.RunOfSettings = cmp.Or(tried.passing(), &tried[0]).Result.Run.ID
	}

	a.qualifySteadyVerdict(size, &predicted)
	if len(a.Misses) == 0 {
		a.addDemand(n, a.req.Rate)
	}

	a.addCapacityCaveats()
	predict := func(n int, speed, _ float64) (Prediction, error) { return predictSteady(m, &a.req, n, speed), nil }
	err = a.addHeadroom(n, predict, predict)
	a.qualifyLostInstance(n)
	return err
}

// qualifySteadyVerdict explains a miss, or makes the plan undecided if the runs cannot support its
// verdict.
func (a *Answer) qualifySteadyVerdict(size sizing, r *Range) {
	m := a.model
	n := size.count
	passing := a.loadTests.passing()

	passedLoadTest := passing != nil && passing.count <= n
	capacityIsLowerBound := !m.curve.largestRow().Saturated && !m.curve.ceiling.wasMeasured()
	hasImpossibleObjective := objectiveBelow(&a.req, m.attempts.latency) != "" // even the fastest message misses it
	switch missed := len(a.Misses) > 0; {
	case missed && capacityIsLowerBound:
		a.distrustModel(m.curve.untestedReason())
	case missed && len(r.Median.limits.exceededBy(&r.Median)) > 0:
		// The misses already name the limit of the work queue.
	case missed:
		a.Misses = []string{cmp.Or(size.shortfall, m.curve.whyTooFew(n, steadyCapacity(m, &a.req)))}
	case !passedLoadTest && hasImpossibleObjective: // a miss at any count, so it goes before the doubt below
		a.judgeLoadTests()
	case m.curve.isUntested(n) && m.needsUnmeasuredRate(&a.req, passedLoadTest):
		a.noteExtrapolation(n)
	case !passedLoadTest && a.needsLoadTest():
		a.judgeLoadTests()
	}
}

// needsUnmeasuredRate reports whether the plan relies on the instances that no run had: to drain a backlog, or for a
// rate that no run has reached. Otherwise they are only a margin, like a third one for 93 msg/s if two reached 103.
func (m *Model) needsUnmeasuredRate(req *plan.Request, passedLoadTest bool) bool {
	curve := &m.curve
	isAboveRuns := !passedLoadTest && req.Rate > (1-curve.noise)*curve.capacityOf(curve.fastestRow().Count)
	return req.Backlog > 0 || isAboveRuns
}

// needsLoadTest reports whether the verdict needs a load test, and not only enough capacity. It does if there are
// objectives, or if fewestToTry instances already had a load test, whose outcome then counts.
func (a *Answer) needsLoadTest() bool {
	return len(a.req.SLOs) > 0 || len(a.loadTests.withCount(a.fewestToTry)) > 0
}

// steadyScenario returns the request's rate and backlog for n instances.
func steadyScenario(m *Model, req *plan.Request, n int) Scenario {
	s := m.newScenario(n, plan.ConstantTraffic(req.Rate, time.Second), req.Arrivals)
	s.Backlog = req.Backlog
	return s
}

// predictSteady predicts the steadyScenario for n instances. speed is a factor on their measured capacity.
func predictSteady(m *Model, req *plan.Request, n int, speed float64) Prediction {
	p, _ := Predict(m, steadyScenario(m, req, n).withSpeed(speed)) // only a simulation can fail, and this is calculated
	return p
}

// steadyCapacity returns the capacity that a constant rate needs. The instances must keep up with
// the rate, and drain any backlog both within the objective and before the queue's TTL expires.
func steadyCapacity(m *Model, req *plan.Request) float64 {
	needed := req.Rate / plan.MaxUtilisation
	if req.Within > 0 {
		needed = max(needed, req.Rate+float64(req.Backlog)/req.Within.Seconds())
	}
	if ttl := m.queues.limits.ttl; ttl > 0 {
		needed = max(needed, float64(req.Backlog)/ttl)
	}
	return needed
}

// chooseCount returns the fewest instances that keep up even if they are slower by the margin, and
// the reason.
func chooseCount(m *Model, req *plan.Request) (size sizing, reason string) {
	curve := &m.curve
	needed := steadyCapacity(m, req)
	if n := givenCount(req, m.profile); n > 0 {
		return sizing{count: n}, givenReason
	}

	drainsWithoutDeadline := req.Backlog > 0 && req.Within == 0
	if n := m.profile.Service.Count; drainsWithoutDeadline && curve.capacityOf(n) >= (1+curve.margin)*needed {
		return sizing{count: n}, "as measured; use --within to size the instances for a drain time"
	}

	size = curve.sizeFor(needed)
	return size, curve.sizingReason(size, "keeps up at no more than "+format.Percent(plan.MaxUtilisation)+" utilization")
}

func (m *Model) drainTable(req *plan.Request, planned int) (rows []plan.DrainRow) {
	curve := &m.curve
	for _, n := range plan.DrainTableCounts(curve.rows[0].Count, planned, max(2*planned, MaxRunInstances())) {
		drain := predictSteady(m, req, n, 1).DrainSeconds
		rows = append(rows, plan.DrainRow{
			Workers:       n,
			Seconds:       drain,
			RatePerSecond: curve.capacityOf(n),
			Measured:      !curve.isUntested(n),
		})
	}
	return rows
}
