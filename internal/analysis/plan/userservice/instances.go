package userservice

import (
	"fmt"
	"time"

	"spillway/internal/analysis/format"
	"spillway/internal/analysis/plan"
	"spillway/internal/result"
	"spillway/loadgen/arrival"
)

// This file plans the instances for a constant rate, with or without a backlog.

const undecidedObjectives = "objectives cannot be predicted for your own service, and no run at this rate and arrival pattern has met them"

func (a *Answer) planInstances() {
	m := a.model
	if !m.curve.showsScaling() {
		a.requestSecondCount()
		return
	}
	choice := chooseCount(m, &a.req)
	n := choice.count
	a.recommendCount(n, choice.reason)
	a.Simulated = predictSteady(m, &a.req, n, 1)
	a.Pessimistic = predictSteady(m, &a.req, n, slowSpeed)
	a.Objectives = measuredOutcomes(m, &a.req, n)
	neededRate := a.req.Rate
	if a.req.Backlog > 0 {
		neededRate = m.curve.capacity(n)
		a.addDrainTable(n)
	}
	if choice.enough {
		a.addDemand(n, a.req.Rate)
	}
	switch {
	case !choice.enough && (m.curve.shared != nil || m.curve.largest().Saturated):
		a.Misses = []string{choice.shortfall}
	case !choice.enough || m.curve.untested(neededRate):
		a.extrapolate(n)
	case !plan.AllMet(a.Objectives):
		a.doubt = undecidedObjectives
	}
	a.Met = choice.enough && len(a.Misses) == 0
	a.addCapacityCaveats()
}

// slowSpeed is the speed of instances that take longer by the margin.
const slowSpeed = 1 / (1 + plan.MinMargin)

// predictSteady returns the figures of n instances at a speed, for the request's rate and backlog.
func predictSteady(m *Model, req *plan.Request, n int, speed float64) plan.Figures {
	s := m.scenario(n, plan.ConstantTraffic(req.Rate, time.Second), req.Arrivals)
	s.Backlog = req.Backlog
	p, _ := Predict(m, s.withSpeed(speed)) // only a simulation can fail, and this is calculated
	return plan.Figures{Utilisation: p.Utilisation, DrainSeconds: p.DrainSeconds}
}

// countChoice is a number of instances, and the reason for it.
type countChoice struct {
	count     int
	reason    string
	enough    bool
	shortfall string // why they are not enough
}

// chooseCount returns the fewest instances that keep up even if they are slower by the margin.
func chooseCount(m *Model, req *plan.Request) countChoice {
	keepsUp := func(n int, speed, maxUtilisation float64) bool {
		f := predictSteady(m, req, n, speed)
		return *f.Utilisation < maxUtilisation && (req.Within == 0 || *f.DrainSeconds <= req.Within.Seconds())
	}
	if n := givenCount(req, m.profile); n > 0 {
		return countChoice{count: n, reason: "as given with --set", enough: keepsUp(n, 1, 1), shortfall: m.curve.whyTooFew(n)}
	}
	if n := m.profile.Service.Count; req.Backlog > 0 && req.Within == 0 && keepsUp(n, slowSpeed, plan.MaxUtilisation) {
		return countChoice{count: n, reason: "as measured; use --within to size the instances for a drain time", enough: true}
	}
	n := fewestInstances(func(n int) bool { return keepsUp(n, slowSpeed, plan.MaxUtilisation) })
	switch passing := smallestPassingRun(m, req); {
	case n == 0 && m.curve.shared != nil:
		return countChoice{count: m.curve.shared.Count, reason: "the minimum that reached the limit which the instances share", shortfall: m.curve.whyNoneSuffice()}
	case n == 0:
		return countChoice{count: m.curve.fastest().Count, reason: "the count with the highest measured throughput", shortfall: m.curve.whyNoneSuffice()}
	case passing != nil && passing.Profile.Service.Count > n:
		return countChoice{count: passing.Profile.Service.Count, reason: "the minimum with which a run met every objective at this rate", enough: true}
	default:
		reason := fmt.Sprintf("the minimum that keeps up at no more than %s utilization, even if instances are %s slower",
			format.Percent(plan.MaxUtilisation), format.Percent(plan.MinMargin))
		return countChoice{count: n, reason: reason, enough: true}
	}
}

// fewestInstances returns the lowest count that is enough, or 0. It tries each, since more
// instances may be slower.
func fewestInstances(enough func(n int) bool) int {
	for n := 1; n <= maxInstances; n++ {
		if enough(n) {
			return n
		}
	}
	return 0
}

// smallestPassingRun returns the run with the fewest instances that met every objective at the
// requested rate or above, with comparable arrivals. It returns nil if there is none.
func smallestPassingRun(m *Model, req *plan.Request) (best *plan.Throughput) {
	for _, t := range m.runs {
		comparableArrivals := t.Profile.Load.Arrivals == arrival.Poisson || req.Arrivals != arrival.Poisson
		keptUp := !isSaturated(t) && plan.RateTolerance*t.Rate >= req.Rate
		if len(req.SLOs) == 0 || !comparableArrivals || !keptUp || !plan.AllMet(result.Evaluate(req.SLOs, t.Result)) {
			continue
		}
		if best == nil || t.Profile.Service.Count < best.Profile.Service.Count {
			best = &t
		}
	}
	return best
}

// measuredOutcomes returns the outcomes of a passing run with at most n instances, or outcomes
// without values if there is no such run.
func measuredOutcomes(m *Model, req *plan.Request, n int) []result.ThresholdOutcome {
	if passing := smallestPassingRun(m, req); passing != nil && passing.Profile.Service.Count <= n {
		return result.Evaluate(req.SLOs, passing.Result)
	}
	out := make([]result.ThresholdOutcome, len(req.SLOs))
	for i, t := range req.SLOs {
		out[i].Expression = t.Text
	}
	return out
}

func (a *Answer) addDrainTable(planned int) {
	c := &a.model.curve
	for _, n := range plan.DrainTableCounts(c.rows[0].Count, planned, max(2*planned, MaxRunInstances())) {
		drain := predictSteady(a.model, &a.req, n, 1).DrainSeconds
		a.Drain = append(a.Drain, plan.DrainRow{Workers: n, Seconds: drain, RatePerSecond: c.capacity(n), Measured: n <= c.largest().Count})
	}
}
