package workermodel

import (
	"errors"
	"slices"

	"spillway/internal/model"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/settings"
	"spillway/loadgen/arrival"
)

// This file repeats a finished run in the simulation, with other settings.

// asRun is what a model needs to simulate a run.
type asRun struct {
	shape        arrival.Shape // nil for a constant rate
	allowsParked bool          // valid messages may run out of retries
	eventsLeft   int64         // of all simulations together
}

// A change must hold for the run's seed and others, with handlers and servers slower by adviceMargin. adviceEvents take
// about 3 s, and a simulation counts as at least minEventsOfRun, for the time that its result takes.
const (
	adviceSeeds    = 5
	adviceMargin   = 0.1
	adviceEvents   = 16_000_000
	minEventsOfRun = 8_000
)

var errTooManyEvents = errors.New("the run is too large for a search")

// OfRun returns the model that has the load, the faults and the seed of a run. It and its copies share a budget of events,
// so only one goroutine at a time may judge them.
func OfRun(run model.Run, objectives []profile.Threshold, c *Calibration) (*Model, error) {
	load := run.Profile.Load
	facts := &asRun{eventsLeft: adviceEvents}
	if len(load.Shape) > 0 { // the formulas take its mean rate
		var err error
		if facts.shape, err = settings.Shape(&load, noReplay); err != nil {
			return nil, err
		}
		load.Rate = facts.shape.Integral(facts.shape.Span()) / facts.shape.Span().Seconds()
	}

	s := model.Scenario{Rate: load.Rate, SLOs: objectives, Stacks: 1, Queues: 1}
	for _, fault := range run.Profile.Faults { // the remedies are for the longest
		if fault.HitsSomeWorkers() {
			if lastsLong := fault.For > load.Duration/2; lastsLong {
				s.WorkerFault = fault
			}
			continue
		}
		if fault.For > s.Outage && fault.HitsHandlers() {
			s.OutageOf = model.OfDependency
			s.Dependency = &fault
		}
		s.Outage = max(s.Outage, fault.For)
	}

	m := newModel(s, run.Profile, c, adviceMargin)
	m.isOfRun = true
	m.run = facts
	m.Profile.Seed = run.Result.Run.Seed
	m.Profile.Load.Rate = load.Rate
	return m, nil
}

// RunWith returns the model of a run with another profile, which may have other classes and queues.
func RunWith(m *Model, p *profile.Profile) *Model {
	other := newModel(m.Scenario, p, m.Calibration, m.Margin)
	other.isOfRun = true
	other.run = m.run
	other.Profile.Seed = m.Profile.Seed
	other.Profile.Load.Rate = m.Profile.Load.Rate
	return other
}

// AllowParked lets valid messages run out of retries, in the model of a run and all its copies.
func AllowParked(m *Model) { m.run.allowsParked = true }

// Repeat simulates a run once with a model's settings, outside the budget.
func Repeat(m *Model) (*Forecast, error) {
	return simulator{traffic: m.run.shape}.once(m.Profile, m.Calibration, 0, model.SearchEvents)
}

// simulateAsRun simulates the run with a model's settings. With the margin, it goes on with other seeds until one has a miss.
func simulateAsRun(m *Model, how model.Case) (f *Forecast, err error) {
	seeds := 1
	if how == model.Pessimistic {
		seeds = adviceSeeds
	}

	for i := range seeds {
		if m.run.eventsLeft <= 0 {
			return nil, errTooManyEvents
		}

		p := *m.Profile
		p.Seed += uint64(i)
		if f, err = (simulator{traffic: m.run.shape}).once(&p, m.Calibration, i, model.SearchEvents); err != nil {
			return nil, err
		}
		m.run.eventsLeft -= max(minEventsOfRun, f.FirstRun.Events)

		_, misses := missesBySimulation(m, f)
		if slices.ContainsFunc(misses, func(miss model.Miss) bool { return miss.Kind != model.ParksHopeless }) {
			break
		}
	}
	return f, nil
}

// PredictFrom returns the result that a run of another profile would have on the servers of a measured run, with its seed. It
// returns nil if the simulation lacks something of that profile.
func PredictFrom(measured model.Run, p *profile.Profile) *result.Result {
	if p.Service.Configured() || len(model.IgnoredKeys(p, measured.Profile)) > 0 {
		return nil
	}
	c, err := Calibrate([]model.Run{measured})
	if err != nil {
		return nil
	}
	m, err := OfRun(model.Run{Result: measured.Result, Profile: p}, nil, c)
	if err != nil {
		return nil
	}
	f, err := Repeat(m)
	if err != nil || len(f.Missing) > 0 {
		return nil
	}
	return f.Result
}
