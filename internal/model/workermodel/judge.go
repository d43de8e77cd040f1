package workermodel

import (
	"fmt"
	"math"
	"slices"

	"spillway/internal/model"
	"spillway/internal/model/sim"
	"spillway/internal/result"
)

// Judge returns the verdict on a model's settings, and the forecast behind it. A brief case has no forecast if a formula
// rules the settings out.
func Judge(m *Model, c model.Case) (*model.Verdict, *Forecast, error) {
	if c == model.Pessimistic {
		m = m.PessimisticCase()
	}
	if c != model.Final {
		if misses := screen(m); len(misses) > 0 {
			return &model.Verdict{Misses: misses, Survives: m.Profile.SurvivedOutage()}, nil, nil
		}
	}

	f, err := SimulateFor(m, c)
	if err != nil {
		return nil, nil, err
	}
	return VerdictOf(m, f), f, nil
}

// VerdictOf judges a forecast.
func VerdictOf(m *Model, f *Forecast) *model.Verdict {
	v := &model.Verdict{Survives: m.Profile.SurvivedOutage(), IsSimulated: true, Figures: simulatedFigures(m, f)}
	v.Outcomes, v.Misses = missesBySimulation(m, f)
	v.Misses = append(missesByFormula(m), v.Misses...)
	for i := range v.Misses {
		AddCauses(m, f, &v.Misses[i])
	}

	if rate := m.HighestRate(); rate > 0 {
		v.Storm = result.OrZero(v.Figures.PeakReturnsPerSecond) / rate
	}
	return v
}

// fewEvents is the number of simulation events below which random variation matters, so that the
// median of several runs is used.
const fewEvents = 30_000

// SimulateFor returns the forecast of a case. The model of the pessimistic one must be slowed already.
func SimulateFor(m *Model, c model.Case) (*Forecast, error) {
	if m.isOfRun {
		return simulateAsRun(m, c)
	}
	if c == model.Final {
		return simulate(m, model.FinalEvents, maxRuns)
	}

	events := model.SearchEvents
	if isFluid(m) {
		events = model.FluidEvents
	}
	f, err := simulate(m, events, 1)
	if err == nil && f.FirstRun.Events < fewEvents && len(m.Scenario.SLOs) > 0 {
		return simulate(m, events, minRuns)
	}
	return f, err
}

// screen returns the misses for which a search need not simulate.
func screen(m *Model) []model.Miss {
	b := m.WorkerBound()
	if u := m.AttemptRate(m.Profile.Load.Rate) / b.Rate; u > model.MaxUtilisation {
		return []model.Miss{model.NewMiss(model.HighUtilisation, u, model.MaxUtilisation, b.cause())}
	}
	return missesByFormula(m)
}

// missesByFormula returns the misses that need no simulation.
func missesByFormula(m *Model) (misses []model.Miss) {
	load := &m.Profile.Load
	queues := m.TotalQueues()
	if b := m.TightestBound(); m.AttemptRate(m.backlogFactor*load.Rate) >= b.Rate {
		miss := model.NewMiss(model.Overloaded, queues*load.Rate, queues*b.Rate/m.AttemptRate(1), b.cause())
		miss.Subject = b.Name
		if TrafficVaries(&m.Scenario) {
			miss.Kind = model.OverloadedInPeak
		}
		misses = append(misses, miss)
	}

	if limit := m.Calibration.maxPublishRate(m.Profile); load.Rate >= limit {
		miss := model.NewMiss(model.PublishersBehind, queues*load.Rate, queues*limit, model.CauseAt(sim.InPublisher, 0))
		miss.Setting = fmt.Sprint("load.confirm_window=", load.ConfirmWindow)
		misses = append(misses, miss)
	}

	misses = slices.Concat(missedSpare(m), misses, missedHoldLimit(m))

	if free, setting := ConnectionLimit(m); m.Profile.NeedsDatabase() && free > 0 && DatabaseConnections(m) > free {
		miss := model.NewMiss(model.TooManyConnections, float64(DatabaseConnections(m)), float64(free), model.CauseAt(sim.AtPool, 0))
		miss.Setting = setting
		misses = append(misses, miss)
	}
	return misses
}

// missesBySimulation judges a forecast. Besides meeting the objectives, the settings must keep up with the load, recover
// from the outage, and park no message for lack of retries.
func missesBySimulation(m *Model, f *Forecast) ([]result.ThresholdOutcome, []model.Miss) {
	judged := f.Result
	if !m.isOfRun {
		judged = WithParkedOfADay(m, judged)
	}
	outcomes, misses := m.Scenario.Judge(judged, drainOf(m, f))
	misses = slices.Concat(misses, missesByParking(m, f), missedByOverdue(m, f), missedInFlight(m, f))

	end := LevelsAt(f.FirstRun, f.LoadEnd())
	hasBacklog := end.Ready+end.Unacked > int64(m.Profile.TotalHandlers()) // with few messages, a low throughput may be noise
	switch queued := f.Result.Messages.QueuedAtEnd; {
	case isOverloaded(m): // missesByFormula reports that, and these would only be its symptoms
		misses = slices.DeleteFunc(misses, func(miss model.Miss) bool { return miss.Kind == model.SlowDrain })
	case queued > 0:
		misses = append(misses, model.NewMiss(model.LeavesQueued, float64(queued), m.Profile.Drain.Timeout.Seconds()))
	case f.Result.RetryStorm.Outcome == result.StormMetastable && hasBacklog:
		misses = append(misses, model.NewMiss(model.NeverRecovers, math.Inf(1), 0))
	}
	return outcomes, misses
}

func isOverloaded(m *Model) bool { return m.UtilisationAt(m.Profile.Load.Rate) >= 1 }

// drainOf returns the seconds that the backlog or else the outage of a scenario takes to drain, or nil.
func drainOf(m *Model, f *Forecast) *float64 {
	switch {
	case m.Scenario.Backlog > 0:
		return drainTime(m, f)
	case m.Scenario.Outage > 0 && m.Scenario.Within > 0:
		return outageDrain(m, f)
	default:
		return nil
	}
}

// Brief simulates a model briefly, even if a formula rules its settings out.
func Brief(m *Model) (*model.Verdict, error) {
	f, err := SimulateFor(m, model.Typical)
	if err != nil {
		return nil, err
	}
	return VerdictOf(m, f), nil
}

// Holds reports whether a model meets its scenario at its own speed, by formula and in a brief simulation.
func Holds(m *Model) (bool, error) {
	if len(missesByFormula(m)) > 0 {
		return false, nil
	}
	v, err := Brief(m)
	return err == nil && !slices.ContainsFunc(v.Misses, func(miss model.Miss) bool { return !miss.IsUncertain }), err
}

// SimulateIfKeepsUp returns nil if the workers are too slow even for the load after any peak.
func SimulateIfKeepsUp(m *Model) (*Forecast, error) {
	if m.Capacity() <= m.Workload.RateAfter {
		return nil, nil //nolint:nilnil // there is nothing to forecast
	}
	return simulate(m, model.FinalEvents, maxRuns)
}
