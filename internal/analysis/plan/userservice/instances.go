package userservice

import (
	"cmp"

	"spillway/internal/analysis/format"
	"spillway/internal/analysis/plan"
	"spillway/internal/model"
	"spillway/internal/model/servicemodel"
)

// This file plans the instances for a constant rate, with or without a backlog.

func (a *Answer) planInstances() error {
	m := a.model
	if !m.Curve.ShowsScaling() {
		a.requestSecondCount()
		return nil
	}

	a.loadTests = loadTestsOf(m, &a.req.Scenario)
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
		size = sizing{count: m.Curve.BusyInstances(testedCount)}
		reason = why
	}

	n := size.count
	a.recommendSize(size, reason)
	predicted, err := servicemodel.PredictRange(m, servicemodel.SteadyEpisode(m, &a.req.Scenario, n))
	if err != nil {
		return err
	}

	a.setPrediction(&predicted)
	a.Pessimistic = servicemodel.PredictSteady(m, &a.req.Scenario, n, 1/(1+m.Curve.Margin)).Figures
	a.Objectives = a.loadTests.measuredOutcomes(&a.req.Scenario, n)

	if a.req.Backlog > 0 {
		a.Drain = drainTable(a.model, &a.req.Scenario, n)
	} else if tried := a.loadTests.withCount(n); len(tried) > 0 {
		a.RunOfSettings = cmp.Or(tried.passing(), &tried[0]).Result.Run.ID
	}

	a.qualifySteadyVerdict(size, &predicted)
	if len(a.Misses) == 0 {
		a.addDemand(n, a.req.Rate)
	}

	a.addCapacityCaveats()
	predict := func(n int, speed, _ float64) (servicemodel.Prediction, error) {
		return servicemodel.PredictSteady(m, &a.req.Scenario, n, speed), nil
	}
	err = a.addHeadroom(n, predict, predict)
	a.qualifyLostInstance(n)
	return err
}

// qualifySteadyVerdict explains a miss, or makes the plan undecided if the runs cannot support its
// verdict.
func (a *Answer) qualifySteadyVerdict(size sizing, r *servicemodel.Range) {
	m := a.model
	n := size.count
	passing := a.loadTests.passing()

	passedLoadTest := passing != nil && passing.count <= n
	capacityIsLowerBound := !m.Curve.LargestRow().Saturated && !m.Curve.Ceiling.WasMeasured()
	hasImpossibleObjective := objectiveBelow(&a.req.Scenario, m.Attempts.Latency) != "" // even the fastest message misses it
	switch missed := len(a.Misses) > 0; {
	case missed && capacityIsLowerBound:
		a.distrustModel(untestedReason(&m.Curve))
	case missed && len(servicemodel.ExceededLimits(&r.Median)) > 0:
		// The misses already name the limit of the work queue.
	case missed:
		a.Misses = []string{cmp.Or(size.shortfall, whyTooFew(&m.Curve, n, steadyCapacity(m, &a.req.Scenario)))}
	case !passedLoadTest && hasImpossibleObjective: // a miss at any count, so it goes before the doubt below
		a.judgeLoadTests()
	case m.Curve.IsUntested(n) && needsUnmeasuredRate(m, &a.req.Scenario, passedLoadTest):
		a.noteExtrapolation(n)
	case !passedLoadTest && a.needsLoadTest():
		a.judgeLoadTests()
	}
}

// needsUnmeasuredRate reports whether the plan relies on the instances that no run had: to drain a backlog, or for a
// rate that no run has reached. Otherwise they are only a margin, like a third one for 93 msg/s if two reached 103.
func needsUnmeasuredRate(m *servicemodel.Model, req *model.Scenario, passedLoadTest bool) bool {
	curve := &m.Curve
	isAboveRuns := !passedLoadTest && req.Rate > (1-curve.Noise)*curve.CapacityOf(curve.FastestRow().Count)
	return req.Backlog > 0 || isAboveRuns
}

// needsLoadTest reports whether the verdict needs a load test, and not only enough capacity. It does if there are
// objectives, or if fewestToTry instances already had a load test, whose outcome then counts.
func (a *Answer) needsLoadTest() bool {
	return len(a.req.SLOs) > 0 || len(a.loadTests.withCount(a.fewestToTry)) > 0
}

// steadyCapacity returns the capacity that a constant rate needs. The instances must keep up with
// the rate, and drain any backlog both within the objective and before the queue's TTL expires.
func steadyCapacity(m *servicemodel.Model, req *model.Scenario) float64 {
	needed := req.Rate / model.MaxUtilisation
	if req.Within > 0 {
		needed = max(needed, req.Rate+float64(req.Backlog)/req.Within.Seconds())
	}
	if ttl := m.Queues.Limits.TTL; ttl > 0 {
		needed = max(needed, float64(req.Backlog)/ttl)
	}
	return needed
}

// chooseCount returns the fewest instances that keep up even if they are slower by the margin, and
// the reason.
func chooseCount(m *servicemodel.Model, req *plan.Request) (size sizing, reason string) {
	curve := &m.Curve
	needed := steadyCapacity(m, &req.Scenario)
	if n := givenCount(req, m.Profile); n > 0 {
		return sizing{count: n}, givenReason
	}

	drainsWithoutDeadline := req.Backlog > 0 && req.Within == 0
	if n := m.Profile.Service.Count; drainsWithoutDeadline && curve.CapacityOf(n) >= (1+curve.Margin)*needed {
		return sizing{count: n}, "as measured; use --within to size the instances for a drain time"
	}

	size = sizeFor(curve, needed)
	return size, sizingReason(curve, size, "keeps up at no more than "+format.Percent(model.MaxUtilisation)+" utilization")
}

func drainTable(m *servicemodel.Model, req *model.Scenario, planned int) (rows []plan.DrainRow) {
	curve := &m.Curve
	for _, n := range plan.DrainTableCounts(curve.Rows[0].Count, planned, max(2*planned, MaxRunInstances())) {
		drain := servicemodel.PredictSteady(m, req, n, 1).DrainSeconds
		rows = append(rows, plan.DrainRow{
			Workers:       n,
			Seconds:       drain,
			RatePerSecond: curve.CapacityOf(n),
			Measured:      !curve.IsUntested(n),
		})
	}
	return rows
}
