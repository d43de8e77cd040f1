package builtin

import (
	"slices"

	"spillway/internal/analysis/plan"
	"spillway/internal/model"
	"spillway/internal/model/sim"
	"spillway/internal/model/workermodel"
	"spillway/internal/result"
)

// addTimeline adds the chart of the planned settings, and the lines to compare it with. before may be nil.
func (pl *planner) addTimeline(before *simulated) error {
	hasTableInstead := pl.req.Day != nil || (pl.req.Backlog > 0 && !workermodel.SimulatesWholeBacklog(pl.planned))
	if hasTableInstead {
		return nil
	}

	f := pl.forecast
	layout := chartLayout{length: pl.chartSeconds(), queues: pl.planned.TotalQueues(), classes: pl.plan.WorstClasses(plan.ChartedClasses)}
	moments := layout.moments(f)
	pl.plan.Scenario.Timeline = moments
	if pl.req.Outage > 0 && f.SharesMomentsWith(pl.ofCurrent) {
		for i, state := range (chartLayout{length: layout.length, queues: layout.queues}).states(pl.ofCurrent) {
			moments[i].Current = &state
		}
	}
	if before == nil {
		return nil
	}

	other := before.forecast
	if !f.SharesMomentsWith(other) || other.LoadEnd() < min(f.LoadEnd(), model.Seconds(layout.length)) {
		var err error
		if other, err = f.RepeatWith(before.Model); err != nil {
			return err
		}
	}
	pl.plan.Before.Timeline = layout.states(other)
	return nil
}

// chartSeconds returns the length of the chart, which ends a little after the last recovery or campaign. If the traffic
// varies, or nothing ends, it has the whole simulated load.
func (pl *planner) chartSeconds() float64 {
	const margin = 1.15
	f := pl.forecast
	outageEnd := 0.0
	if pl.req.Outage > 0 {
		outageEnd = f.OutageEnd().Seconds()
	}

	endOf := func(figures *model.Figures) float64 {
		end := 0.0
		if drain := figures.DrainSeconds; drain != nil {
			end = outageEnd + *drain
		}
		for _, class := range figures.Classes {
			end = max(end, result.OrZero(class.DrainSeconds))
		}
		return end
	}

	planned := endOf(&pl.plan.Simulated)
	if workermodel.TrafficVaries(&pl.req.Scenario) || planned == 0 {
		return f.LoadEnd().Seconds()
	}
	return min(margin*max(outageEnd, planned, endOf(&pl.plan.Baseline().Simulated)), f.SimulationEnd().Seconds())
}

// chartLayout says what a timeline has of a forecast.
type chartLayout struct {
	length  float64 // in seconds
	queues  float64 // by which rates and backlogs are multiplied
	classes []string
}

// width returns the seconds that one moment covers.
func (c chartLayout) width() float64 { return c.length / plan.TimelineMoments }

func (c chartLayout) moments(f *workermodel.Forecast) []plan.Moment {
	moments := make([]plan.Moment, plan.TimelineMoments)
	for i, state := range c.states(f) {
		from := float64(i) * c.width()
		moments[i] = plan.Moment{Seconds: f.Start + from, Fixed: state} // Fixed is the curve without an autoscaler
		if load := f.System.Load; load != nil {
			arrivals := load.Integral(model.Seconds(from+c.width())) - load.Integral(model.Seconds(from))
			moments[i].RatePerSecond = c.queues * arrivals / c.width()
		}
	}
	return moments
}

// states returns the workers, the highest backlog and the highest ages of each moment.
func (c chartLayout) states(f *workermodel.Forecast) []plan.State {
	statesOf := func(r *sim.Result) []plan.State {
		return plan.HighestStates(r.Steps, r.Step.Seconds(), c.width(), func(s sim.Step) (workers int, backlog float64) {
			return f.System.TotalWorkers, c.queues * float64(s.Ready+s.Unacked+s.Waiting)
		})
	}

	states := statesOf(f.FirstRun)
	for k, class := range f.FirstRun.Classes {
		name := f.System.Classes[k].Name
		if !slices.Contains(c.classes, name) {
			continue
		}
		for i, own := range statesOf(class) {
			if states[i].ClassAges == nil {
				states[i].ClassAges = map[string]float64{}
			}
			states[i].ClassAges[name] = own.OldestSeconds
		}
	}
	return states
}
