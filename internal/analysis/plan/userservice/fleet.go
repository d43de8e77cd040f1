package userservice

import (
	"fmt"
	"math"
	"slices"
	"time"

	"spillway/internal/analysis/format"
	"spillway/internal/analysis/plan"
	"spillway/internal/analysis/plan/solve"
	"spillway/internal/model"
	"spillway/internal/model/servicemodel"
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
	case !m.Curve.ShowsScaling():
		a.requestSecondCount()
		return nil
	case slices.ContainsFunc(a.req.SLOs, func(t profile.Threshold) bool { return t.Path == model.StormPath }):
		// CheckRequest rejects this objective for varying traffic, so this is the service without retry delays.
		doubt = "the service has no delays at the broker, so its retry storm cannot be predicted; plan without that objective"
	case a.req.Outage == 0:
		doubt = doubtWithoutOutage(m, &a.req.Scenario)
	case m.Outage.Behaviour == servicemodel.ReturnsAfterDelays:
		doubt, err = a.assessDelays()
	case m.Outage.Run == nil:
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
func (a *Answer) addFleet() *servicemodel.Workload {
	w := servicemodel.WorkloadOf(&a.req.Scenario)
	a.Fleet = &plan.Fleet{
		Name: a.model.Profile.Name, Traffic: w.Description, PeakPerSecond: w.PeakRate, ObjectiveSeconds: a.req.AgeObjective(),
		Sizes: []plan.FleetSize{}, Timeline: []plan.Moment{}, Assumptions: []string{}, Files: []string{},
	}
	return w
}

// sizeFleet finds the instances without the outage, and then with it if the request has one. The plan lists both
// sizes, and recommends the last.
func (a *Answer) sizeFleet(w *servicemodel.Workload) error {
	m := a.model
	outages := slices.Compact([]time.Duration{0, a.req.Outage})
	sizes, err := model.Map(outages, func(outage time.Duration) (sizing, error) { return searchFleet(m, &a.req, outage) })
	if err != nil {
		return err
	}

	var size sizing
	var predicted servicemodel.Range
	for i, outage := range outages {
		size = sizes[i]

		if size.needsRun() || size.fallsShort() {
			a.explainNoFleet(size)
			return nil
		}

		if predicted, err = servicemodel.PredictFleet(m, w, size.count, outage.Seconds()); err != nil {
			return err
		}

		a.Fleet.Sizes = append(a.Fleet.Sizes, plan.FleetSize{
			Outage:       outage > 0,
			Instances:    size.count,
			Extrapolated: m.Curve.IsUntested(size.count),
			Connections:  databaseConnections(m, size.count+a.req.Spare),
			Simulated:    predicted.Median.Figures,
			Least:        predicted.Least.Figures,
			Greatest:     predicted.Greatest.Figures,
		})
	}

	a.recommendFleet(size, &predicted)
	d := deployment{model: m, req: &a.req, chosen: &a.chosenPrediction, fleet: a.Fleet}
	return model.All(
		func() error { return a.addHeadroom(size.count, predictor(m, w), predictor(m, w)) },
		func() error { return d.fill(w, size, a.Misses) },
	)
}

// explainNoFleet says why no number of instances is enough, or asks for the run that would tell.
func (a *Answer) explainNoFleet(size sizing) {
	if withoutOutage := a.Fleet.Size(); withoutOutage != nil {
		a.Notes = append(a.Notes, "without the outage, "+model.InstancesText(withoutOutage.Instances)+" would be enough")
	}
	a.Fleet.Sizes = []plan.FleetSize{}
	if size.needsRun() {
		a.requestPlateauRun(size)
	} else {
		a.Misses = append([]string{size.shortfall}, size.details...)
	}
}

func (a *Answer) recommendFleet(size sizing, r *servicemodel.Range) {
	a.setPrediction(r)
	a.doubtUnseenDelays()
	reason := givenReason
	if size.wasSearched() {
		reason = sizingReason(&a.model.Curve, size, "meets every objective")
	}

	a.recommendSize(size, reason)
	a.addDemand(size.count, r.Median.Episode.Peak)
	addDiskDemand(a.model, a.Demand, &r.Median)

	if len(a.Misses) == 0 && a.Fleet.Size().Extrapolated {
		a.noteExtrapolation(size.count)
	}
}

// searchFleet returns the fewest instances that meet the objectives in the worst case, even if they
// are slower by the margin. If no number does, it returns those that come closest.
func searchFleet(m *servicemodel.Model, req *plan.Request, outage time.Duration) (sizing, error) {
	curve := &m.Curve
	s := *servicemodel.WithoutStormObjective(&req.Scenario)
	s.Outage = outage
	w := servicemodel.WorkloadOf(&s)

	if n := givenCount(req, m.Profile); n > 0 {
		// A backlog drains only if the instances are faster than the rate that follows the peak.
		if (1+curve.Noise)*curve.CapacityOf(n) <= w.RateAfter {
			return sizing{shortfall: whyTooFew(curve, n, w.RateAfter)}, nil
		}
		v, err := servicemodel.JudgeCapacity(m, w, curve.CapacityOf(n)/(1+curve.Margin), model.Pessimistic)
		return sizing{count: n, hasMargin: err == nil && v.IsMet()}, err
	}

	q := &question{model: m, scenarios: []model.Scenario{s}, ladder: ladderOf(curve, w.RateAfter/model.MaxUtilisation, w.PlentyCapacity())}
	plenty, err := q.predict(solve.Design{}, len(q.ladder), 0, model.Typical)
	if err != nil {
		return sizing{}, err
	}
	if !plenty.IsMet() {
		return noFleet(m, w, plenty.Misses), nil
	}

	search, err := q.search(req.ReportStep)
	if err != nil {
		return sizing{}, err
	}
	size := len(q.ladder) // it is enough, although the search may have ended at a smaller one that parks messages
	if len(search.Solutions) > 0 {
		size = search.Solutions[0].Sizes[0]
	}

	found := q.sizing(size)
	if found.fallsShort() {
		found.shortfall = fmt.Sprintf("it takes %s, and %s", format.Rate(found.neededCapacity), found.shortfall)
	}
	return found, nil
}

// noFleet explains the misses that remain with plenty of instances.
func noFleet(m *servicemodel.Model, w *servicemodel.Workload, misses []model.Miss) sizing {
	texts := plan.MissTexts(misses)
	none := sizing{shortfall: "more instances do not help: even with plenty, " + texts[0], details: texts[1:]}
	if r := m.Outage.Retries; len(r.Delays) > 0 && m.Outage.Behaviour == servicemodel.ReturnsAfterDelays {
		none.details = append(none.details, fmt.Sprintf("the service has delays of %s, and plan finds better ones for --rate %s and --outage alone",
			model.DelayNames(r.Delays), format.Exact(math.Ceil(w.PeakRate))))
	}
	return none
}
