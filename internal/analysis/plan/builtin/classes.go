package builtin

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"spillway/internal/analysis/plan"
	"spillway/internal/analysis/plan/sim"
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

// activeClasses returns the number of classes that get messages.
func activeClasses(load *profile.Load) (n int) {
	for _, c := range load.Classes {
		if c.Share > 0 || c.Backlog > 0 {
			n++
		}
	}
	return n
}

// addClassResults adds the classes to the result of a simulation. As in a run, a class without a message is null.
func (s *system) addClassResults(total *result.Result, p *profile.Profile, o *sim.Result) {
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
func classFigures(m *model, r *result.Result) (figures map[string]plan.ClassFigures) {
	for name, c := range r.Classes {
		if c == nil {
			continue
		}

		at := func(path string) *float64 { return plan.NumberAt(r, result.ClassPath(name, path)) }
		own := plan.ClassFigures{
			OldestAgeMaxSeconds: at(plan.OldestPath),
			DrainSeconds:        at(plan.DrainPath),
			Parked:              result.Number(m.totalQueues() * result.OrZero(at(plan.ParkedPath))),
		}

		if !trafficVaries(&m.req) { // only its hardest part is simulated
			own.SojournP99Seconds = at(plan.P99Path)
		}
		if figures == nil {
			figures = map[string]plan.ClassFigures{}
		}
		figures[name] = own
	}

	return figures
}

// withParkedOfADay is plan.WithParkedOfADay for the total and for each class.
func withParkedOfADay(m *model, r *result.Result) *result.Result {
	r = plan.WithParkedOfADay(r, m.totalQueues()*parkedPerDay(m))
	classes := map[string]*result.Class{}
	load := &m.profile.Load
	for i, fraction := range load.ClassFractions() {
		name := load.Classes[i].Name
		if classes[name] = r.Classes[name]; classes[name] == nil {
			continue
		}
		perDay := plan.ParkedIn(plan.Day, fraction*m.req.Rate, m.profile.Workers.ForClass(load.Classes[i]).Fail.Transient, m.profile.Retry.Attempts)
		c := *classes[name]
		c.Messages.Parked = new(max(*c.Messages.Parked, int64(perDay+0.5)))
		classes[name] = &c
	}

	r.Classes = classes
	return r
}

// timeToSample returns how long a load must last until each class that has an objective, and a share, has n messages.
func timeToSample(req *plan.Request, load *profile.Load, rate, n float64) (longest time.Duration) {
	for i, fraction := range load.ClassFractions() {
		if fraction*rate > 0 && slices.Contains(req.ClassesWithObjective(), load.Classes[i].Name) {
			longest = max(longest, seconds(min(maxLoadDuration.Seconds(), n/(fraction*rate))))
		}
	}
	return longest
}

// rareClassReason says which objective the forecast cannot judge, since its class has too few messages, or returns "".
func (pl *planner) rareClassReason() string {
	r := pl.forecast.Result
	for _, t := range pl.req.SLOs {
		if name, _ := result.SplitClass(t.Path); plan.HasTooFewSamples(t, r) {
			count := result.OrZero(plan.NumberAt(r, result.ClassPath(name, "latency_seconds.sojourn.count")))
			return fmt.Sprintf("even the simulation has only %s of %s, too few to judge %s", result.Plural(int(count), "message"), name, t.Text)
		}
	}
	return ""
}

// checkClassObjectives rejects an objective for a class that the plan would not have, or would give no such figure.
func checkClassObjectives(r *plan.Request, p *profile.Profile) error {
	load := plannedLoad(r, &p.Load, 1)
	for _, t := range r.SLOs {
		if err := result.CheckNamesIn(t.Path, p); err != nil {
			return fmt.Errorf("%w: --slo %s: %w", plan.ErrRequest, profile.WithShortNames(t.Text), err)
		}

		name, path := result.SplitClass(t.Path)
		i := slices.Index(load.ClassNames(), name)
		if i < 0 || load.Classes[i].Backlog > 0 {
			continue
		}

		switch {
		case load.Classes[i].Share == 0:
			return fmt.Errorf("%w: --slo %s: %s", plan.ErrRequest, profile.WithShortNames(t.Text), p.WithItemNames(idleClassText(&load, i)))
		case strings.HasPrefix(path, "backlog.") && r.Backlog == 0:
			return fmt.Errorf("%w: --slo %s needs a backlog: give --backlog, or --set %s=N", plan.ErrRequest, profile.WithShortNames(t.Text), p.WithItemNames(classBacklogKey(i)))
		}
	}

	return nil
}

func idleClassText(load *profile.Load, i int) string {
	return fmt.Sprintf("%s gets no message, since it has no share and a plan drops the measured backlog; give --set %s=N",
		load.Classes[i].Name, classBacklogKey(i))
}
