package gate

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"spillway/internal/analysis/compare"
	"spillway/internal/analysis/format"
	"spillway/internal/result"
)

// This file judges what a model predicts for the sides: their scenarios, and for the built-in workers the two usual accidents,
// a loss of capacity and a shorter outage that is survived.

// Prediction is what a model says about the sides.
type Prediction struct {
	Scenarios []Scenario
	Simulated *Simulated // nil for a user's service, and if the user has chosen the metrics
	// Failure says why no run could calibrate the model. The scenarios then have only their names.
	Failure     string
	IsSimulated bool // the headrooms come from one calibration and the same seeds
}

// Simulated is what the model of the built-in workers predicts for the sides, whatever their scenarios.
type Simulated struct {
	Base   SimulatedSide `json:"base"`
	Change SimulatedSide `json:"change"`
}

// SimulatedSide is the prediction for one side. A null is unknown, and Why then gives the reason.
type SimulatedSide struct {
	Capacity      *float64 `json:"capacity_per_second"`
	OutageSeconds *float64 `json:"outage_seconds"`           // the longest that parks no message
	IsAtLeast     bool     `json:"outage_at_least,omitzero"` // no longer one was tried
	Why           string   `json:"why,omitempty"`
}

// The names of the checks of Simulated, and of the second in a trailer.
const (
	checkSimulatedCapacity = "simulated capacity"
	checkOutage            = "outage"
)

// meetsLoad reports whether the change meets one of the base's scenarios without an outage. That says what capacity is
// enough, so a loss of it is only shown.
func (p *Prediction) meetsLoad() bool {
	return slices.ContainsFunc(p.Scenarios, func(s Scenario) bool { return s.OutageSeconds == 0 && s.Change.Verdict == Met })
}

func (p *Prediction) checks() (checks []Check) {
	switch {
	case p.Failure != "" && len(p.Scenarios) == 0:
		return []Check{{Name: checkSimulatedCapacity, Status: Unknown, Reason: p.Failure, Final: true, isPredicted: true}}
	case p.Failure != "": // a slow machine must not let a change skip its scenarios
		return []Check{{Name: "scenarios", Reason: p.Failure, Final: true, isPredicted: true, difference: &difference{harm: behaviour, evidence: suspected}}}
	}

	for i := range p.Scenarios {
		checks = append(checks, p.Scenarios[i].checks(p.IsSimulated)...)
	}
	if s := p.Simulated; s != nil {
		hasOutage := slices.ContainsFunc(p.Scenarios, func(s Scenario) bool { return s.Edit != Added && s.OutageSeconds > 0 && s.Base.Verdict != Unsure })
		checks = append(checks, s.capacityCheck(p.meetsLoad()), s.outageCheck(hasOutage))
	}
	return checks
}

func (s *Simulated) capacityCheck(isOnlyShown bool) Check {
	c := s.lossCheck(checkSimulatedCapacity, s.Base.Capacity, s.Change.Capacity, format.Rate)
	if d := c.difference; d != nil {
		d.label = checkCapacity
		d.noise = maxPredictedLoss / 2 // the same trailer must cover the measured loss
		d.harm = slowdown
		if isOnlyShown {
			d.harm = harmless
		}
	}
	return c
}

func (s *Simulated) outageCheck(isOnlyShown bool) Check {
	c := s.lossCheck(checkOutage, s.Base.OutageSeconds, s.Change.OutageSeconds, result.DurationText)
	switch {
	case s.Change.IsAtLeast:
		c.difference = nil
		c.Reason = ""
	case c.difference != nil && isOnlyShown:
		c.difference.harm = harmless
	}
	return c
}

func (s *Simulated) lossCheck(name string, was, now *float64, show func(float64) string) Check {
	c := Check{Name: name, Status: Pass, Final: true, isPredicted: true}
	if was == nil || now == nil {
		c.Status = Unknown
		c.Reason = cmp.Or(s.Change.Why, s.Base.Why)
		return c
	}

	if loss := lossOf(was, now); loss >= maxPredictedLoss {
		c.Reason = fmt.Sprintf("%s lower (limit %s), down from %s to %s", percentText(loss), percentText(maxPredictedLoss), show(*was), show(*now))
		c.difference = &difference{harm: behaviour, evidence: proven, label: name, share: loss}
	}
	return c
}

// withoutPairs returns the report on a change that has failed in the simulation, or nil.
func (g Gate) withoutPairs(p *Prediction) *Report {
	c := &compare.Comparison{A: compare.Side{Name: nameBaseline}, B: compare.Side{Name: nameCandidate}, Paired: true, Settings: g.Model.Changed}
	r := &Report{Name: g.Model.Name, Comparison: c, trailers: readTrailers(g.AcceptFor, g.Allowances)}
	r.addPrediction(p)
	if r.Status != Fail {
		return nil
	}

	r.add(Check{Name: checkComparable, Status: Invalid, Reason: "no pairs were run"})
	return r
}

func (r *Report) addPrediction(p *Prediction) {
	r.prediction = *p
	r.add(p.checks()...)
}

// FailsPrediction reports whether a scenario, the simulated capacity or the survived outage has failed the change.
func (r *Report) FailsPrediction() bool {
	return slices.ContainsFunc(r.Checks, func(c Check) bool { return c.isPredicted && c.Status == Fail })
}

// FailsScenario reports whether a scenario has failed the change.
func (r *Report) FailsScenario() bool {
	return slices.ContainsFunc(r.Checks, func(c Check) bool { return c.isScenario && c.Status == Fail })
}

// NoteScenarios names the scenarios that a gate of stored results has not checked.
func (r *Report) NoteScenarios(names []string) {
	for _, name := range names {
		r.add(Check{Name: scenarioPrefix + name, Status: Unknown, Reason: "stored results are not simulated; use plan --check", Final: true, isPredicted: true, isScenario: true})
	}
}

// Model predicts the sides. At most one of its functions is set.
type Model struct {
	Name    string               // of the profile
	Changed []compare.Difference // the settings, for a gate that ends before its pairs

	// Simulate predicts the built-in workers, from a run of its own.
	Simulate func(context.Context) (*Prediction, error)
	// ByCapacity predicts a user's service. The zero Drain is that of a side that was not measured.
	ByCapacity func(base, change Drain) *Prediction
}

// Drain is the fastest drain of a side's backlog. Noise can only have slowed it.
type Drain struct {
	PerSecond float64
	IsNoisy   bool
}

func fastestDrains(p *pairedRuns) (base, change Drain) {
	if p == nil {
		return base, change
	}

	for _, pair := range p.drainedPairs() {
		if pair.was > base.PerSecond {
			base = Drain{pair.was, pair.isBaseNoisy}
		}
		if pair.now > change.PerSecond {
			change = Drain{pair.now, pair.isChangeNoisy}
		}
	}
	return base, change
}
