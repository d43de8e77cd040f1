package workermodel

import (
	"slices"
	"time"

	"spillway/internal/model"
	"spillway/internal/model/sim"
	"spillway/internal/profile"
	"spillway/internal/result"
)

// This file has the forecasts and the objectives of message classes.

// meanOverClasses returns the mean of a figure over the messages of the load.
func meanOverClasses(p *profile.Profile, figure func(*profile.Workers) float64) (mean float64) {
	if len(p.Load.Classes) == 0 {
		return figure(&p.Workers)
	}
	workers := p.WorkersByClass()
	for i, fraction := range p.Load.ClassFractions() {
		if fraction > 0 {
			mean += fraction * figure(&workers[i])
		}
	}
	return mean
}

// ActiveClasses returns the number of classes that get messages.
func ActiveClasses(load *profile.Load) (n int) {
	for _, c := range load.Classes {
		if c.Share > 0 || c.Backlog > 0 {
			n++
		}
	}
	return n
}

// addClassResults adds the classes to the result of a simulation. As in a run, a class without a message is null.
func (s *System) addClassResults(total *result.Result, p *profile.Profile, o *sim.Result) {
	for i, simulated := range o.Classes {
		if total.Classes == nil {
			total.Classes = map[string]*result.Class{}
		}
		total.Classes[s.Classes[i].Name] = nil

		if simulated.Offered == 0 {
			continue
		}

		r := s.resultOf(p, simulated)
		age := r.OldestAge.Unsettled
		age.Max = max(age.Max, simulated.LongestSojourn.Seconds()) // samples miss most messages of a small class
		total.OldestAge.Unsettled.Max = max(total.OldestAge.Unsettled.Max, age.Max)
		total.Classes[s.Classes[i].Name] = classOf(r)
	}
}

func classOf(r *result.Result) *result.Class {
	m := &r.Messages
	c := &result.Class{
		Messages: result.ClassMessages{
			Offered: &m.Offered, Delivered: &m.Delivered, RetriesScheduled: &m.RetriesScheduled,
			Applied: &m.Applied, Refused: &m.Refused, Parked: &m.Parked, QueuedAtEnd: &m.QueuedAtEnd,
		},
		Rates:      result.ClassRates{Offered: r.Rates.Offered, Applied: r.Rates.Applied},
		Latency:    result.ClassLatencies{Sojourn: r.Latency.Sojourn},
		OldestAge:  result.ClassAges{Unsettled: r.OldestAge.Unsettled},
		RetryStorm: result.ClassStorm{SmoothedPerSecond: r.RetryStorm.SmoothedPerSecond},
	}

	if r.Backlog != nil {
		c.Backlog = &result.ClassBacklog{Messages: r.Backlog.Messages, DrainSeconds: r.Backlog.DrainSeconds}
	}
	return c
}

// withClassPaths returns paths of the totals, followed by the same for each class.
func withClassPaths(paths []string, classes []sim.Class) []string {
	all := slices.Clone(paths)
	for i := range classes {
		for _, path := range paths {
			all = append(all, result.ClassPath(classes[i].Name, path))
		}
	}
	return all
}

// classFigures returns the figures of each class that got a message.
func classFigures(m *Model, r *result.Result) (figures map[string]model.ClassFigures) {
	for name, c := range r.Classes {
		if c == nil {
			continue
		}

		at := func(path string) *float64 { return model.NumberAt(r, result.ClassPath(name, path)) }
		own := model.ClassFigures{
			OldestAgeMaxSeconds: at(model.OldestPath),
			DrainSeconds:        at(model.DrainPath),
			Parked:              result.Number(m.TotalQueues() * result.OrZero(at(model.ParkedPath))),
		}

		if !TrafficVaries(&m.Scenario) { // only its hardest part is simulated
			own.SojournP99Seconds = at(model.P99Path)
		}
		if figures == nil {
			figures = map[string]model.ClassFigures{}
		}
		figures[name] = own
	}

	return figures
}

// WithParkedOfADay is model.WithParkedOfADay for the total and for each class.
func WithParkedOfADay(m *Model, r *result.Result) *result.Result {
	r = model.WithParkedOfADay(r, m.TotalQueues()*ParkedPerDay(m))
	classes := map[string]*result.Class{}
	load := &m.Profile.Load
	for i, fraction := range load.ClassFractions() {
		name := load.Classes[i].Name
		if classes[name] = r.Classes[name]; classes[name] == nil {
			continue
		}
		perDay := model.ParkedIn(model.Day, fraction*m.Scenario.Rate, m.Profile.Workers.ForClass(load.Classes[i]).Fail.Transient, m.Profile.Retry.Attempts)
		c := *classes[name]
		c.Messages.Parked = new(max(*c.Messages.Parked, int64(perDay+0.5)))
		classes[name] = &c
	}

	r.Classes = classes
	return r
}

// TimeToSample returns how long a load must last until each class that has an objective, and a share, has n messages.
func TimeToSample(req *model.Scenario, load *profile.Load, rate, n float64) (longest time.Duration) {
	for i, fraction := range load.ClassFractions() {
		if fraction*rate > 0 && slices.Contains(req.ClassesWithObjective(), load.Classes[i].Name) {
			longest = max(longest, model.Seconds(min(maxLoadDuration.Seconds(), n/(fraction*rate))))
		}
	}
	return longest
}
