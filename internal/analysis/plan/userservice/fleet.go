package userservice

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"spillway/internal/analysis/format"
	"spillway/internal/analysis/plan"
	"spillway/internal/profile"
)

// This file plans the instances for varying traffic, with an outage at the worst moment. It keeps
// the service's retry settings. It also plans an outage at a constant rate for a service without
// retry delays, since only the instances can be changed there.

func (a *Answer) planFleet() (err error) {
	m := a.model
	w := a.addFleet()
	a.addRetryCaveats()

	var doubt string
	switch {
	case !m.curve.showsScaling():
		a.requestSecondCount()
		return nil
	case slices.ContainsFunc(a.req.SLOs, func(t profile.Threshold) bool { return t.Path == plan.StormPath }):
		// CheckRequest rejects this objective for varying traffic, so this is the service without retry delays.
		doubt = "the service has no delays at the broker, so its retry storm cannot be predicted; plan without that objective"
	case a.req.Outage == 0:
		doubt = doubtWithoutOutage(m, &a.req)
	case m.outage.behaviour == returnsAfterDelays:
		doubt, err = a.assessDelays()
	case m.outage.run == nil:
		a.requestOutage("no run shows what the service does in an outage")
		return nil
	default:
		doubt = a.assessOutageRun()
	}

	if err == nil && len(a.Misses) == 0 {
		err = a.sizeFleet(w)
	}

	// The doubt comes last, so that it also drops the misses of sizeFleet. A request for a run keeps its own reason.
	if doubt != "" && len(a.MissingRunSets) == 0 {
		a.distrustModel(doubt)
	}
	a.addCapacityCaveats()
	return err
}

// addFleet creates the plan's Fleet section, still without results, and returns the request's workload.
func (a *Answer) addFleet() *workload {
	w := &workload{plan.WorkloadOf(&a.req), &a.req}
	a.Fleet = &plan.Fleet{
		Name: a.model.profile.Name, Traffic: w.Description, PeakPerSecond: w.PeakRate, ObjectiveSeconds: a.req.AgeObjective(),
		Sizes: []plan.FleetSize{}, Timeline: []plan.Moment{}, Assumptions: []string{}, Files: []string{},
	}
	return w
}

// sizeFleet finds the instances without the outage, and then with it if the request has one. The plan lists both
// sizes, and recommends the last.
func (a *Answer) sizeFleet(w *workload) error {
	m := a.model
	outages := []float64{0}
	if a.req.Outage != 0 {
		outages = append(outages, a.req.Outage.Seconds())
	}

	var size sizing
	var predicted Range
	for _, outage := range outages {
		var err error
		if size, err = searchFleet(m, w, outage); err != nil {
			return err
		}

		if size.needsRun() || size.fallsShort() {
			a.explainNoFleet(size)
			return nil
		}

		if predicted, err = predictFleet(m, w, size.count, outage); err != nil {
			return err
		}

		a.Fleet.Sizes = append(a.Fleet.Sizes, plan.FleetSize{
			Outage:       outage > 0,
			Instances:    size.count,
			Extrapolated: m.curve.isUntested(size.count),
			Connections:  m.databaseConnections(size.count),
			Simulated:    predicted.Median.Figures,
			Least:        predicted.Least.Figures,
			Greatest:     predicted.Greatest.Figures,
		})
	}

	a.recommendFleet(size, &predicted)
	err := a.addHeadroom(size.count, w.predictor(m), w.predictor(m))
	d := deployment{model: m, req: &a.req, chosen: &a.chosenPrediction, fleet: a.Fleet}
	return cmp.Or(err, d.fill(w, size, a.Misses))
}

// explainNoFleet says why no number of instances is enough, or asks for the run that would tell.
func (a *Answer) explainNoFleet(size sizing) {
	if withoutOutage := a.Fleet.Size(); withoutOutage != nil {
		a.Notes = append(a.Notes, "without the outage, "+plan.InstancesText(withoutOutage.Instances)+" would be enough")
	}
	a.Fleet.Sizes = []plan.FleetSize{}
	if size.needsRun() {
		a.requestPlateauRun(size)
	} else {
		a.Misses = slices.DeleteFunc([]string{size.shortfall, size.wayOut}, func(text string) bool { return text == "" })
	}
}

func (a *Answer) recommendFleet(size sizing, r *Range) {
	a.setPrediction(r)
	a.doubtUnseenDelays()
	reason := givenReason
	if size.wasSearched() {
		reason = a.model.curve.sizingReason(size, "meets every objective")
	}

	a.recommendSize(size, reason)
	a.addDemand(size.count, r.Median.Scenario.Peak)
	a.model.addDiskDemand(a.Demand, &r.Median)

	if len(a.Misses) == 0 && a.Fleet.Size().Extrapolated {
		a.noteExtrapolation(size.count)
	}
}

// searchFleet returns the fewest instances that meet the objectives in the worst case, even if they
// are slower by the margin. If no number does, it returns those that come closest. outage is in
// seconds, and may be 0.
func searchFleet(m *Model, w *workload, outage float64) (sizing, error) {
	curve := &m.curve
	if n := givenCount(w.req, m.profile); n > 0 {
		// A backlog drains only if the instances are faster than the rate that follows the peak.
		if (1+curve.noise)*curve.capacityOf(n) <= w.RateAfter {
			return sizing{shortfall: curve.whyTooFew(n, w.RateAfter)}, nil
		}
		hasMargin, err := allMeet(m, w.req, w.worstCaseScenarios(m, curve.capacityOf(n)/(1+curve.margin), outage))
		return sizing{count: n, hasMargin: hasMargin}, err
	}

	highest := w.plentyCapacity()
	// Bad luck, such as a message that fails several times, may miss an objective at any capacity. So size the fleet
	// for the worst case if plenty of capacity is enough there, or else for the usual case, or else for the best.
	var closest Prediction // of the last case that was tried
	for _, scenarios := range []func(*Model, float64, float64) []Scenario{w.worstCaseScenarios, w.usualScenarios, w.bestCaseScenarios} {
		var err error
		if closest, err = predictWorst(m, w.req, scenarios(m, highest, outage)); err != nil {
			return sizing{}, err
		}
		if !meetsObjectives(w.req, &closest) {
			continue
		}

		needed, err := plan.SearchCapacity(w.RateAfter/plan.MaxUtilisation, highest, func(capacity float64) (bool, error) {
			return allMeet(m, w.req, scenarios(m, capacity, outage))
		})
		if err != nil {
			return sizing{}, err
		}
		return sizeForWorkload(m, w, needed)
	}

	none := sizing{shortfall: "more instances do not help: even with plenty, " + format.Clauses(findMisses(w.req, &closest)...)}
	if r := m.outage.retries; len(r.Delays) > 0 && m.outage.behaviour == returnsAfterDelays {
		none.wayOut = fmt.Sprintf("the service has delays of %s, and plan finds better ones for --rate %s and --outage alone",
			plan.DelayNames(r.Delays), format.Exact(math.Ceil(w.PeakRate)))
	}
	return none, nil
}

// sizeForWorkload turns a capacity that is enough into the fewest instances. The search for that capacity stops
// a little above the lowest, which in a large fleet is worth whole instances.
func sizeForWorkload(m *Model, w *workload, enough float64) (size sizing, err error) {
	size = m.curve.sizeFor(enough)
	if size.fallsShort() {
		size.shortfall = fmt.Sprintf("it takes %s, and %s", format.Rate(enough), size.shortfall)
	}

	if size.hasMargin {
		size.count, err = narrowCount(0, size.count, func(n int) (bool, error) {
			miss, err := findMarginMiss(m, w.req, n, w.predictor(m))
			return miss == "", err
		})
	}
	return size, err
}

// predictFleet returns the predicted range for n instances. The worst moment for the outage depends
// on their speed, so it is found again for each end of the range.
func predictFleet(m *Model, w *workload, n int, outage float64) (Range, error) {
	capacity := m.curve.capacityOf(n)
	usual, err := predictWorst(m, w.req, w.usualScenarios(m, capacity, outage))
	if err != nil {
		return Range{}, err
	}

	goodEnd, err := predictWorst(m, w.req, w.bestCaseScenarios(m, (1+m.curve.noise)*capacity, outage))
	if err != nil {
		return Range{}, err
	}

	usual.Scenario.Instances = n
	// The first rank has the minimum of each figure, and the last rank its maximum.
	predicted := Range{Median: usual, Least: figuresAtRank([]Prediction{usual, goodEnd}, 0)}
	badEnd, err := predictAll(m, w.worstCaseScenarios(m, (1-m.curve.noise)*capacity, outage)...)
	predicted.Greatest = figuresAtRank(append([]Prediction{usual}, badEnd...), len(badEnd))
	return predicted, err
}

// allMeet reports whether the prediction for every scenario meets the objectives.
func allMeet(m *Model, req *plan.Request, scenarios []Scenario) (bool, error) {
	for _, s := range scenarios {
		if p, err := Predict(m, s); err != nil || !meetsObjectives(req, &p) {
			return false, err
		}
	}
	return true, nil
}

// predictWorst returns the prediction that misses the most objectives. In a tie, a later prediction counts as worse
// only if its oldest age is higher by more than the sampling resolution.
func predictWorst(m *Model, req *plan.Request, scenarios []Scenario) (Prediction, error) {
	all, err := predictAll(m, scenarios...)
	if err != nil {
		return Prediction{}, err
	}

	worst := all[0]
	for _, p := range all[1:] {
		moreMisses := len(findMisses(req, &p)) - len(findMisses(req, &worst))
		resolution := p.Scenario.Step
		if p.Scenario.hasShortBursts() { // these ages do not come from samples
			resolution = 0
		}
		losesTieByAge := moreMisses == 0 && *p.OldestAgeMaxSeconds > *worst.OldestAgeMaxSeconds+resolution
		if moreMisses > 0 || losesTieByAge {
			worst = p
		}
	}
	return worst, nil
}
