package builtin

import (
	"fmt"
	"strings"
	"time"

	"spillway/internal/analysis/format"
	"spillway/internal/analysis/plan"
	"spillway/internal/analysis/plan/sim"
	"spillway/internal/profile"
	"spillway/internal/result"
)

// addScenario describes what was simulated. For an outage, or if the plan changes the retries, it also compares the current
// settings with the planned ones.
func (pl *planner) addScenario() error {
	m := pl.model
	f := pl.forecast
	s := &plan.Scenario{
		Name:              pl.original.Name,
		Handler:           handlerText(pl.original),
		Outage:            outageText(m),
		ObjectiveSeconds:  pl.req.AgeObjective(),
		CapacityPerSecond: m.capacity(),
		Timeline:          []plan.Moment{},
	}
	pl.plan.Scenario = s
	if trafficVaries(&pl.req) {
		s.Traffic = m.workload.Description
	}
	var err error
	switch {
	case pl.req.Outage > 0: // see below
	case len(pl.req.ClassesWithObjective()) > 0:
		_, err = pl.addRetryRows()
	case !retriesOf(m.profile).Equal(retriesOf(pl.current.profile)):
		pl.addRetryRow("current", pl.current, nil)
		pl.addRetryRow(pl.plannedRowName(), m, nil)
	}
	if err != nil {
		return err
	}
	switch {
	case pl.req.Backlog > 0 || pl.req.Day != nil: // these plans have a table instead of a timeline
		return nil
	case pl.req.Outage == 0:
		s.Timeline = f.timeline(f.loadEnd().Seconds(), m.totalQueues(), nil)
		return nil
	}
	// Simulated times count from f.start, the second of the request's traffic at which the simulated part begins.
	s.OutageFromSeconds = new(f.start + f.system.Outages[0].From.Seconds())
	if m.hasCampaign() {
		s.Outage += ", from " + result.DurationText(*s.OutageFromSeconds) + " into the campaign, the worse of its start and its end"
	}
	current, err := pl.addRetryRows()
	// In varying traffic, each forecast has the outage at the worst moment for its own settings. The chart can compare
	// the two only if they simulated the same period.
	sharesTimeAxis := current != nil && current.start == f.start && current.outageEnd() == f.outageEnd()
	if !sharesTimeAxis {
		current = nil
	}
	s.Timeline = f.timeline(pl.chartSeconds(), m.totalQueues(), current)
	pl.noteIdleBreaker()
	return err
}

// addRetryRows adds the table that compares the user's current settings with the planned ones. It returns
// the forecast of the current settings. That is nil if the plan changes nothing, or if the current workers are too slow
// even for the normal load.
func (pl *planner) addRetryRows() (current *Forecast, err error) {
	m := pl.model
	if len(plan.DifferingKeys(m.profile, pl.current.profile, "load")) == 0 {
		pl.addRetryRow("current", m, pl.forecast)
		return nil, nil
	}
	before := pl.current
	normalRate := m.workload.RateAfter // the rate after any peak
	if before.capacity() > normalRate {
		current, err = before.simulate(plan.FinalEvents, maxRuns)
	}
	pl.addRetryRow("current", before, current)
	pl.addRetryRow(pl.plannedRowName(), m, pl.forecast)
	return current, err
}

func (pl *planner) plannedRowName() string {
	if pl.plan.Met {
		return "recommended"
	}
	return "tried"
}

// addRetryRow adds a model's settings to the table, without figures if f is nil.
func (pl *planner) addRetryRow(name string, m *model, f *Forecast) {
	row := retriesOf(m.profile).Row(name, m.profile.TotalWorkers())
	row.SurvivesSeconds = m.profile.SurvivedOutage().Seconds()
	row.Breaker = m.profile.HasBreaker()
	if f != nil {
		row.Simulated, row.Least, row.Greatest = m.figureRange(f)
	}
	pl.plan.Retries = append(pl.plan.Retries, row)
}

// chartSeconds returns the length of the chart of an outage, which ends a little after the last recovery.
// If the traffic varies, or the planned workers never recover, the chart shows the whole simulated load.
func (pl *planner) chartSeconds() float64 {
	const margin = 1.15
	f := pl.forecast
	neverRecovers := pl.plan.Simulated.DrainSeconds == nil
	if trafficVaries(&pl.req) || neverRecovers {
		return f.loadEnd().Seconds()
	}
	end := 0.0
	for _, row := range pl.plan.Retries {
		recoveredAt := f.outageEnd().Seconds() + result.OrZero(row.Simulated.DrainSeconds)
		end = max(end, margin*recoveredAt)
	}
	return min(end, f.simulationEnd().Seconds())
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

// timeline returns the chart of the forecast's first length seconds, with rates and backlogs multiplied by queues.
// current is the forecast of the current settings, for comparison, and may be nil.
func (f *Forecast) timeline(length, queues float64, current *Forecast) []plan.Moment {
	width := length / plan.TimelineMoments // the seconds that one point of the chart covers
	moments := make([]plan.Moment, plan.TimelineMoments)
	for i, state := range f.states(width, queues) {
		from := float64(i) * width
		moments[i] = plan.Moment{Seconds: f.start + from, Fixed: state} // Fixed is the curve without an autoscaler
		if load := f.system.Load; load != nil {
			arrivals := load.Integral(seconds(from+width)) - load.Integral(seconds(from))
			moments[i].RatePerSecond = queues * arrivals / width
		}
	}
	if current != nil {
		for i, state := range current.states(width, queues) {
			moments[i].Current = &state
		}
	}
	return moments
}

// states returns the workers, the highest backlog and the highest age in each interval of width seconds.
func (f *Forecast) states(width, queues float64) []plan.State {
	return plan.HighestStates(f.FirstRun.Steps, f.FirstRun.Step.Seconds(), width, func(s sim.Step) (workers int, backlog float64) {
		return f.system.workers, queues * float64(s.Ready+s.Unacked+s.Waiting)
	})
}

// Prediction returns the forecast of a profile as an answer.
func (f *Forecast) Prediction(p *profile.Profile) *plan.Prediction {
	headline := fmt.Sprintf("%s: %s for %s", p.Name, format.Rate(result.OrZero(f.Result.Rates.Offered)), plan.RoundText(p.Load.Duration.Seconds()))
	if backlog := p.Load.TotalBacklog(); backlog > 0 {
		headline += ", after a backlog of " + format.Count(backlog)
	}
	for _, fault := range p.Faults {
		headline += ", " + fault.Kind + " for " + plan.RoundText(fault.For.Seconds())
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
		Timeline:       f.timeline(f.simulationEnd().Seconds(), 1, nil),
	}
}
