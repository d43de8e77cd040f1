package userservice

import (
	"fmt"
	"math"
	"slices"

	"spillway/internal/analysis/format"
	"spillway/internal/analysis/plan"
)

// This file plans the instances for varying traffic, with an outage at the worst moment. It keeps
// the service's retry settings.

func (a *Answer) planFleet() (err error) {
	m := a.model
	w := workloadOf(&a.req)
	a.Fleet = &plan.Fleet{
		Name: m.profile.Name, Traffic: w.description, PeakPerSecond: w.peak, ObjectiveSeconds: ageObjective(&a.req),
		Sizes: []plan.FleetSize{}, Timeline: []plan.Moment{}, Assumptions: []string{}, Files: []string{},
	}
	a.addRetryCaveats()
	var doubt string
	switch {
	case !m.curve.showsScaling():
		a.requestSecondCount()
		return nil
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
	if doubt != "" {
		a.distrustModel(doubt)
	}
	a.addCapacityCaveats()
	return err
}

// sizeFleet finds the instances without the outage, and then with it.
func (a *Answer) sizeFleet(w *workload) error {
	for _, outage := range slices.Compact([]float64{0, a.req.Outage.Seconds()}) {
		n, shortfall, err := searchFleet(a.model, w, outage)
		if err != nil {
			return err
		}
		if n == 0 {
			if size := a.Fleet.Size(); size != nil {
				a.Notes = append(a.Notes, "without the outage, "+plan.InstancesText(size.Instances)+" would be enough")
			}
			a.Misses = []string{shortfall}
			a.Fleet.Sizes = []plan.FleetSize{}
			return nil
		}
		r, err := predictFleet(a.model, w, n, outage)
		if err != nil {
			return err
		}
		a.Fleet.Sizes = append(a.Fleet.Sizes, plan.FleetSize{
			Outage: outage > 0, Instances: n, Extrapolated: a.model.curve.untested(r.Median.Scenario.Capacity), Connections: a.model.connections(n),
			Simulated: r.Median.Figures, Least: r.Least.Figures, Greatest: r.Greatest.Figures,
		})
		if outage == a.req.Outage.Seconds() {
			a.recommendFleet(&r)
		}
	}
	return a.addDeployment(w)
}

func (a *Answer) recommendFleet(r *Range) {
	s := r.Median.Scenario
	a.setFigures(r)
	a.Misses = append(a.Misses, misses(&a.req, &r.Median)...)
	reason := fmt.Sprintf("the minimum that meets every objective, even if instances are %s slower", format.Percent(plan.MinMargin))
	if givenCount(&a.req, a.model.profile) > 0 {
		reason = "as given with --set"
	}
	a.recommendCount(s.Instances, reason)
	a.addDemand(s.Instances, s.Peak)
	a.addDiskDemand(&r.Median)
	a.Met = len(a.Misses) == 0
	if a.Met && a.Fleet.Size().Extrapolated {
		a.extrapolate(s.Instances)
	}
}

// searchFleet returns the fewest instances that meet the objectives even if they are slower by the
// margin. If none do, it returns 0 and the reason. outage is in seconds, and may be 0.
func searchFleet(m *Model, w *workload, outage float64) (n int, shortfall string, err error) {
	if n = givenCount(w.req, m.profile); n > 0 {
		if m.curve.capacity(n) <= w.after {
			return 0, m.curve.whyTooFew(n), nil
		}
		return n, "", nil
	}
	const plenty = 100 // times the peak
	highest := plenty * max(w.peak, 1)
	p, err := predictWorst(m, w.req, w.scenarios(m, highest, outage))
	if err != nil {
		return 0, "", err
	}
	if remaining := misses(w.req, &p); len(remaining) > 0 {
		shortfall = "more instances do not help: even with plenty, " + format.Clauses(remaining...)
		if r := m.outage.retries; len(r.Delays) > 0 && m.outage.behaviour == returnsAfterDelays {
			shortfall += fmt.Sprintf(". The service has %s; plan finds better ones for --rate %s and --outage alone", r, format.Exact(math.Ceil(w.peak)))
		}
		return 0, shortfall, nil
	}
	needed, err := searchCapacity(m, w, outage, highest)
	needed *= 1 + plan.MinMargin
	if n = fewestInstances(func(n int) bool { return m.curve.capacity(n) >= needed }); n == 0 {
		shortfall = fmt.Sprintf("it takes %s, and %s", format.Rate(needed), m.curve.whyNoneSuffice())
	}
	return n, shortfall, err
}

// searchCapacity bisects for the lowest capacity that meets the objectives, which high does.
func searchCapacity(m *Model, w *workload, outage, high float64) (float64, error) {
	const precision = 1.002
	low := w.after / plan.MaxUtilisation
	for high > precision*low {
		middle := math.Sqrt(low * high)
		p, err := predictWorst(m, w.req, w.scenarios(m, middle, outage))
		if err != nil {
			return 0, err
		}
		if meets(w.req, &p) {
			high = middle
		} else {
			low = middle
		}
	}
	return high, nil
}

// predictFleet returns the range for n instances, with the outage at the worst moment.
func predictFleet(m *Model, w *workload, n int, outage float64) (Range, error) {
	worst, err := predictWorst(m, w.req, w.scenarios(m, m.curve.capacity(n), outage))
	if err != nil {
		return Range{}, err
	}
	worst.Scenario.Instances = n
	return PredictRange(m, worst.Scenario)
}

// predictWorst returns the prediction that misses the most objectives, or else has the oldest message.
func predictWorst(m *Model, req *plan.Request, scenarios []Scenario) (Prediction, error) {
	all, err := predictAll(m, scenarios...)
	if err != nil {
		return Prediction{}, err
	}
	worst := all[0]
	for _, p := range all[1:] {
		moreMisses := len(misses(req, &p)) - len(misses(req, &worst))
		resolution := p.Scenario.Step
		if p.Scenario.hasShortBursts() { // these ages do not come from samples
			resolution = 0
		}
		clearlyOlder := *p.OldestAgeMaxSeconds > *worst.OldestAgeMaxSeconds+resolution
		if moreMisses > 0 || moreMisses == 0 && clearlyOlder {
			worst = p
		}
	}
	return worst, nil
}
