package builtin

import (
	"time"

	"spillway/internal/analysis/plan"
	"spillway/internal/model"
	"spillway/internal/model/workermodel"
	"spillway/internal/profile"
	"spillway/internal/result"
)

// This file predicts two figures of a profile that need no scenario.

// Capacity returns the messages per second that the workers of a profile can handle, and the settings that the model
// ignores in that. A formula finds the queue that falls behind first, and a simulation what the formula overrates.
func Capacity(p *profile.Profile, c *workermodel.Calibration) (rate float64, ignored []string, err error) {
	m, err := modelOf(model.Scenario{Rate: 1}, p, c)
	if err != nil {
		return 0, nil, err
	}

	const overload = 1.5
	f, err := workermodel.SimulateFor(m.AtRate(overload*m.Capacity(), 1), model.Typical)
	if err != nil {
		return 0, nil, err
	}
	return min(m.Capacity(), result.OrZero(f.Result.Rates.Applied)), workermodel.Ignored(m, f), nil
}

// LongestOutage returns the longest outage of the dependency, at a rate, in which the workers of a profile park no message.
// isAtLeast says that no longer one was tried.
func LongestOutage(p *profile.Profile, c *workermodel.Calibration, rate float64) (seconds float64, isAtLeast bool, err error) {
	parksNone := func(s model.Scenario) (bool, error) {
		m, err := modelOf(s, p, c)
		if err != nil {
			return false, err
		}
		v, err := workermodel.Brief(m)
		return err == nil && result.OrZero(v.Figures.Parked) == 0, err
	}

	production := *p
	production.Topology.TimeScale = 1
	s := model.Scenario{Rate: rate, OutageOf: model.OfDependency, Outage: min(max(production.SurvivedOutage(), time.Second), time.Hour)}
	if p.HasBreaker() { // it may survive far more than the delays do
		s.Outage = max(s.Outage, 6*time.Minute)
	}

	survives, err := parksNone(s)
	if err != nil {
		return 0, false, err
	}
	found, err := plan.FindHeadroom(&s, survives, parksNone)
	if err != nil {
		return 0, false, err
	}
	return found.Factor * s.Outage.Seconds(), found.IsAtLeast, nil
}

func modelOf(s model.Scenario, p *profile.Profile, c *workermodel.Calibration) (*workermodel.Model, error) {
	if err := c.CheckBroker(p); err != nil {
		return nil, err
	}

	s.Setup = model.Setup{Stacks: 1, Queues: 1, KeepsSettings: true}
	models, err := workermodel.New([]model.Scenario{s}, p, c)
	if err != nil {
		return nil, err
	}
	return models[0], nil
}
