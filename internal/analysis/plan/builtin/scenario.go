package builtin

import (
	"fmt"
	"strings"
	"time"

	"spillway/internal/analysis/format"
	"spillway/internal/analysis/plan"
	"spillway/internal/model"
	"spillway/internal/model/workermodel"
	"spillway/internal/profile"
	"spillway/internal/result"
)

// addScenario describes what was simulated, and compares the planned settings with the user's.
func (pl *planner) addScenario() error {
	m := pl.planned
	f := pl.forecast

	s := &plan.Scenario{
		Name:              pl.original.Name,
		Handler:           handlerText(pl.original),
		Outage:            outageText(m),
		ObjectiveSeconds:  pl.req.AgeObjective(),
		CapacityPerSecond: m.Capacity(),
		Workers:           m.Profile.TotalWorkers(),
		Timeline:          []plan.Moment{},
	}

	pl.plan.Scenario = s
	if workermodel.TrafficVaries(&pl.req.Scenario) {
		s.Traffic = m.Workload.Description
	}

	if pl.req.Outage > 0 {
		// Simulated times count from f.start, the second of the request's traffic at which the simulated part begins.
		s.OutageFromSeconds = new(f.Start + f.System.Outages[0].From.Seconds())
		if m.HasCampaign() {
			s.Outage += ", from " + result.DurationText(*s.OutageFromSeconds) + " into the campaign, the worse of its start and its end"
		}
		noteIdleBreaker(pl)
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
	m := pl.planned
	hasFigures := pl.req.Outage > 0 || len(pl.req.ClassesWithObjective()) > 0
	switch {
	case hasFigures && !pl.changesCurrent():
		pl.plan.Retries = []plan.RetryRow{retryRow("current", m, pl.forecast)}
	case hasFigures:
		current, err := pl.forecastOfCurrent()
		pl.plan.Retries = []plan.RetryRow{retryRow("current", pl.current, current), retryRow(pl.plannedRowName(), m, pl.forecast)}
		return err
	case !workermodel.RetriesOf(m.Profile).Equal(workermodel.RetriesOf(pl.current.Profile)):
		pl.plan.Retries = []plan.RetryRow{retryRow("current", pl.current, nil), retryRow(pl.plannedRowName(), m, nil)}
	}
	return nil
}

func (pl *planner) changesCurrent() bool {
	return len(model.DifferingKeys(pl.planned.Profile, pl.current.Profile, "load")) > 0
}

// forecastOfCurrent returns the result of pl.current.simulateIfKeepsUp, which it computes once.
func (pl *planner) forecastOfCurrent() (_ *workermodel.Forecast, err error) {
	if pl.ofCurrent == nil {
		pl.ofCurrent, err = workermodel.SimulateIfKeepsUp(pl.current)
	}
	return pl.ofCurrent, err
}

func (pl *planner) plannedRowName() string {
	if pl.plan.Met {
		return "recommended"
	}
	return "tried"
}

// retryRow describes a model's settings, without figures if f is nil.
func retryRow(name string, m *workermodel.Model, f *workermodel.Forecast) plan.RetryRow {
	row := plan.NewRetryRow(workermodel.RetriesOf(m.Profile), name, m.Profile.TotalWorkers())
	row.SurvivesSeconds = m.Profile.SurvivedOutage().Seconds()
	row.Breaker = m.Profile.HasBreaker()
	if f != nil {
		row.Simulated, row.Least, row.Greatest = workermodel.FigureRange(m, f)
	}
	return row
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

// Prediction returns the forecast of a profile as an answer.
func Prediction(f *workermodel.Forecast, p *profile.Profile) *plan.Prediction {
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
		ConfirmSeconds: f.System.PublishDelay.Seconds(),
		Ignored:        append([]string{}, f.Missing...),
		Timeline:       chartLayout{length: f.SimulationEnd().Seconds(), queues: 1}.moments(f),
	}
}

// workerFaultText describes a fault that hits some workers, or returns "".
func workerFaultText(f *profile.Fault) string {
	workers := result.Joined(" for ", result.Plural(f.Workers, "worker"), f.Class)
	switch {
	case !f.HitsSomeWorkers():
		return ""
	case f.Factor > 0:
		return workers + " " + format.Exact(f.Factor) + " times as slow"
	case f.Kind == profile.FaultWorkersSlow:
		return workers + " slower by " + format.RoundDuration(f.Delay.Seconds())
	default:
		return workers + " failing " + format.Percent(f.Fail.Transient) + " of the calls"
	}
}

// outageText describes the outage, or returns "".
func outageText(m *workermodel.Model) string {
	fault := workermodel.OutageFault(&m.Scenario)
	calls := "every call fails"
	if !workermodel.OutageFailsEveryCall(m) {
		calls = "with a chance of " + format.Percent(fault.Fail.Transient) + ", a call fails"
	}

	source := " (" + fault.Kind + ")"
	if fault.Class != "" {
		source = " (" + fault.Kind + ", only for " + fault.Class + ")"
	}

	switch {
	case m.Scenario.Outage == 0:
		return ""
	case fault.HitsHandlers() && m.Scenario.Dependency == nil:
		return "every call fails at once (assumed; for a hang, add --outage-calls hang)"
	case fault.Kind == profile.FaultWorkersSlow && workermodel.OutageFailsEveryCall(m):
		return "every call hangs until its timeout of " + format.RoundDuration(m.Profile.Workers.HandlerTimeout.Seconds()) + source
	case fault.Factor > 0:
		return "every call takes " + format.Exact(fault.Factor) + " times as long" + source
	case fault.Kind == profile.FaultWorkersSlow:
		return "every call takes " + format.RoundDuration(fault.Delay.Seconds()) + " longer" + source
	case fault.Fail.Time > 0 && fault.Fail.Time <= time.Millisecond:
		return calls + " at once" + source
	case fault.Fail.Time > 0:
		return calls + " after " + result.DurationText(workermodel.CallSecondsInOutage(m)) + source
	default:
		return calls + " after its usual work" + source
	}
}
