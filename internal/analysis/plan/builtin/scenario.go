package builtin

import (
	"fmt"
	"strings"
	"time"

	"spillway/internal/analysis/format"
	"spillway/internal/analysis/plan"
	"spillway/internal/profile"
	"spillway/internal/result"
)

// addScenario describes what was simulated, and compares the planned settings with the user's.
func (pl *planner) addScenario() error {
	m := pl.model
	f := pl.forecast

	s := &plan.Scenario{
		Name:              pl.original.Name,
		Handler:           handlerText(pl.original),
		Outage:            outageText(m),
		ObjectiveSeconds:  pl.req.AgeObjective(),
		CapacityPerSecond: m.capacity(),
		Workers:           m.profile.TotalWorkers(),
		Timeline:          []plan.Moment{},
	}

	pl.plan.Scenario = s
	if trafficVaries(&pl.req) {
		s.Traffic = m.workload.Description
	}

	if pl.req.Outage > 0 {
		// Simulated times count from f.start, the second of the request's traffic at which the simulated part begins.
		s.OutageFromSeconds = new(f.start + f.system.Outages[0].From.Seconds())
		if m.hasCampaign() {
			s.Outage += ", from " + result.DurationText(*s.OutageFromSeconds) + " into the campaign, the worse of its start and its end"
		}
		pl.noteIdleBreaker()
	}

	if err := pl.addRetryRows(); err != nil {
		return err
	}
	before, err := pl.addBaseline()
	if err != nil {
		return err
	}
	return pl.addTimeline(before)
}

// addRetryRows adds the table that compares the current settings with the planned ones, if the plan has an outage, objectives
// of a class, or other retries.
func (pl *planner) addRetryRows() error {
	m := pl.model
	hasFigures := pl.req.Outage > 0 || len(pl.req.ClassesWithObjective()) > 0
	switch {
	case hasFigures && !pl.changesCurrent():
		pl.plan.Retries = []plan.RetryRow{retryRow("current", m, pl.forecast)}
	case hasFigures:
		current, err := pl.forecastOfCurrent()
		pl.plan.Retries = []plan.RetryRow{retryRow("current", pl.current, current), retryRow(pl.plannedRowName(), m, pl.forecast)}
		return err
	case !retriesOf(m.profile).Equal(retriesOf(pl.current.profile)):
		pl.plan.Retries = []plan.RetryRow{retryRow("current", pl.current, nil), retryRow(pl.plannedRowName(), m, nil)}
	}
	return nil
}

func (pl *planner) changesCurrent() bool {
	return len(plan.DifferingKeys(pl.model.profile, pl.current.profile, "load")) > 0
}

// forecastOfCurrent returns the result of pl.current.simulateIfKeepsUp, which it computes once.
func (pl *planner) forecastOfCurrent() (_ *Forecast, err error) {
	if pl.ofCurrent == nil {
		pl.ofCurrent, err = pl.current.simulateIfKeepsUp()
	}
	return pl.ofCurrent, err
}

// simulateIfKeepsUp returns nil if the workers are too slow even for the load after any peak.
func (m *model) simulateIfKeepsUp() (*Forecast, error) {
	if m.capacity() <= m.workload.RateAfter {
		return nil, nil //nolint:nilnil // there is nothing to forecast
	}
	return m.simulate(plan.FinalEvents, maxRuns)
}

func (pl *planner) plannedRowName() string {
	if pl.plan.Met {
		return "recommended"
	}
	return "tried"
}

// retryRow describes a model's settings, without figures if f is nil.
func retryRow(name string, m *model, f *Forecast) plan.RetryRow {
	row := retriesOf(m.profile).Row(name, m.profile.TotalWorkers())
	row.SurvivesSeconds = m.profile.SurvivedOutage().Seconds()
	row.Breaker = m.profile.HasBreaker()
	if f != nil {
		row.Simulated, row.Least, row.Greatest = m.figureRange(f)
	}
	return row
}

// noteIdleBreaker adds a note if the breaker's window is too short for it to open, although every call fails.
func (pl *planner) noteIdleBreaker() {
	b := &pl.model.profile.Workers.Breaker
	neededWindow := breakerWindow(pl.model)
	shouldOpen := b.Enabled && pl.model.outageFailsEveryCall() && outageFault(&pl.req).Class == ""
	neverOpened := pl.forecast.Result.Signals.BreakerOpens == 0
	if shouldOpen && neverOpened && b.Window < neededWindow {
		note := fmt.Sprintf("the breaker never opens: fewer than %d calls end within %s; set workers.breaker.window=%s", b.MinSamples, b.Window, neededWindow)
		pl.plan.Notes = append(pl.plan.Notes, note)
	}
}

// handlerText describes a handler by the keys that its profile has set.
func handlerText(p *profile.Profile) string {
	var parts []string
	for _, change := range p.Changes() {
		key, describesWork := strings.CutPrefix(change.Path, "workers.service.")
		isRedundant := change.Value == profile.ByPercentiles // keys such as p99 already show this distribution
		if describesWork && !isRedundant {
			parts = append(parts, key+" "+change.Value)
		}
	}

	for _, c := range p.Load.Classes {
		if c.Service != nil {
			parts = append(parts, "mean "+result.DurationText(c.Service.MeanTime().Seconds())+" for "+c.Name)
		}
	}

	if size := p.Workers.Batch.Size; size > 0 {
		parts = append(parts, "batches of up to "+format.Count(size))
	}

	parts = append(parts, "timeout "+p.ValueText("workers.handler_timeout"))
	if share := p.Workers.Fail.Transient; share > 0 {
		parts = append(parts, format.Share(share)+" of the calls fail by chance")
	}
	return strings.Join(parts, ", ")
}

func (f *Forecast) loadEnd() time.Duration {
	if f.system.Load == nil { // a backlog without new messages
		return f.FirstRun.End
	}
	return f.system.Load.Span()
}

// simulationEnd returns the end of the load or of the drain after it, whichever is later.
func (f *Forecast) simulationEnd() time.Duration { return max(f.loadEnd(), f.FirstRun.End) }

// outageEnd returns when the request's outage ends, which is the only one that a plan simulates.
func (f *Forecast) outageEnd() time.Duration {
	return f.system.Outages[0].From + f.system.Outages[0].For
}

// Prediction returns the forecast of a profile as an answer.
func (f *Forecast) Prediction(p *profile.Profile) *plan.Prediction {
	headline := fmt.Sprintf("%s: %s for %s", p.Name, format.Rate(result.OrZero(f.Result.Rates.Offered)), format.RoundDuration(p.Load.Duration.Seconds()))
	if backlog := p.Load.TotalBacklog(); backlog > 0 {
		headline += ", after a backlog of " + format.Count(backlog)
	}

	for _, fault := range p.Faults {
		headline += ", " + fault.Kind + " for " + format.RoundDuration(fault.For.Seconds())
	}

	if scale := p.Topology.TimeScale; scale != 1 {
		headline += "; times are those of the run, with topology.time_scale=" + format.Exact(scale)
	}
	return &plan.Prediction{
		Command:        plan.PredictCommand,
		Headline:       headline,
		Measures:       f.Measures(),
		ConfirmSeconds: f.system.PublishDelay.Seconds(),
		Ignored:        append([]string{}, f.Missing...),
		Timeline:       chartLayout{length: f.simulationEnd().Seconds(), queues: 1}.moments(f),
	}
}
