package builtin

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"spillway/internal/analysis/format"
	"spillway/internal/analysis/plan"
	"spillway/internal/model"
	"spillway/internal/model/workermodel"
	"spillway/internal/profile"
	"spillway/internal/result"
)

// This file writes the settings and the verdict of a search to a plan.

// writeQuestion adds what the plan has made of the request.
func (pl *planner) writeQuestion() {
	m := pl.planned
	asked := &pl.plan.Asked
	asked.Stacks = m.Stacks
	asked.Arrivals = m.Profile.Load.Arrivals
	asked.WorkerFault = workerFaultText(&pl.req.WorkerFault)

	load := &m.Profile.Load
	for i, c := range load.Classes {
		switch {
		case c.Backlog > 0:
			asked.Campaigns = append(asked.Campaigns, plan.Campaign{Class: c.Name, Messages: pl.original.Load.Classes[i].Backlog})
		case c.Share == 0:
			pl.plan.Notes = append(pl.plan.Notes, idleClassText(load, i))
		}
	}

	if topology := &pl.original.Topology; topology.TotalQueues() > len(topology.Queues) {
		pl.plan.Notes = append(pl.plan.Notes, "the broker's cost of "+format.Count(topology.TotalQueues())+" queues is not modelled")
	}
}

func (pl *planner) writeSettings() {
	m := pl.planned
	if m.Stacks > pl.req.Stacks { // no --set can apply this, so it has no path
		pl.plan.Settings = append(pl.plan.Settings, plan.Setting{
			Value:  strconv.Itoa(m.Stacks) + " brokers, each with a database",
			Reason: "one was saturated at " + format.Rate(m.Calibration.Ceiling*float64(pl.req.Queues)),
		})
	}
	if scale := pl.original.Topology.TimeScale; scale != m.Profile.Topology.TimeScale {
		pl.plan.Settings = append(pl.plan.Settings, plan.Setting{
			Path: "topology.time_scale", Value: "1", Current: format.Exact(scale), Reason: "the measured run had shortened retry delays",
		})
	}

	for _, s := range pl.settings.settings {
		if s.key == model.CountKey && !pl.IsFixed(s.item, model.CountKey) {
			s.Reason = pl.countReason(&s)
		}
		pl.plan.Settings = append(pl.plan.Settings, s.Setting)
	}

	for _, s := range beyondDefaults(m, pl.forecast) {
		if !pl.req.SetByUser(s.Path) {
			pl.plan.Settings = append(pl.plan.Settings, s)
		}
	}

	d := &pl.chosen.Design
	if pl.firstDesign().SharedLimit && !d.SharedLimit && d.QueueLimits == nil {
		current := format.Exact(pl.original.Workers.RateLimit)
		pl.plan.Settings = append(pl.plan.Settings, plan.Setting{Path: model.RateLimitKey, Value: current, Current: current, Reason: "not the quota; see the note"})
		pl.plan.Notes = append(pl.plan.Notes, model.RateLimitKey+" would delay bursts beyond an objective; without it, a backlog exceeds the quota")
	}
}

// countReason says why the search has chosen a number of workers.
func (pl *planner) countReason(s *setting) string {
	margin := format.Percent(pl.planned.Calibration.SafetyMargin())
	reason := fmt.Sprintf("the minimum that meets every objective at no more than %s utilization, even if handlers and servers are %s slower",
		format.Percent(model.MaxUtilisation), margin)
	switch {
	case pl.keepsWorkers() && s.Value == s.Current && pl.req.Backlog > 0:
		reason = "as measured; use --within to size the workers for a drain time"
	case pl.keepsWorkers() && s.Value == s.Current:
		reason = "as measured"
	case !pl.chosen.IsMet && pl.isMet():
		reason = "they meet every objective at the measured speed, but hardly keep up"
	case !pl.chosen.IsMet:
		reason = "more workers do not help"
	case len(pl.chosen.MarginMisses) > 0:
		reason = "they meet every objective at the measured speed; fewer would miss even the tightest limit that holds if " + margin + " slower"
	}

	if spare := pl.req.Spare; spare > 0 && len(pl.scenarios) == 1 {
		reason += ", with " + result.Plural(spare, "worker") + " lost"
	}
	if pl.planned.TotalQueues() > 1 || workermodel.QueueCount(pl.planned.Profile, s.item) > 1 {
		return "for each work queue: " + reason
	}
	return reason
}

// writeVerdict adds the verdict on the chosen settings, and says if they lack the margin.
func (pl *planner) writeVerdict() error {
	if misses := pl.chosen.MarginMisses; len(misses) > 0 {
		pl.plan.Certainty.Reasons = []string{fmt.Sprintf("there is no margin: if handlers and servers are %s slower, %s",
			format.Percent(pl.planned.Calibration.SafetyMargin()), plan.MissText(&misses[0]))}
	}

	causes, err := pl.explainMisses()
	pl.writeMisses(append(pl.invalidSettings(), causes...))
	return err
}

// writeMisses adds the objectives and the misses, followed by further reasons for a miss.
func (pl *planner) writeMisses(reasons []string) {
	answer := pl.plan
	answer.Objectives = pl.verdict.Outcomes
	answer.Implied = pl.impliedObjectives()

	answer.Misses = plan.MissTexts(pl.misses)
	for _, text := range reasons {
		if !slices.Contains(answer.Misses, text) {
			answer.Misses = append(answer.Misses, text)
		}
	}
	answer.Met = len(answer.Misses) == 0
}

// explainMisses says why the plan is missed. If the search has come nearer with other settings, it is their obstacle that
// matters.
func (pl *planner) explainMisses() ([]string, error) {
	causes := explain(pl.planned, pl.forecast, pl.misses)
	nearest := pl.search.Nearest(pl.misses)
	if len(causes) == 0 || nearest == nil || pl.chosen.IsMet {
		return causes, nil
	}

	c := pl.configure(nearest.Design, nearest.Sizes)
	f, err := pl.forecastFor(c)
	if err != nil {
		return nil, err
	}
	remaining := explain(c.Model, f, workermodel.VerdictOf(c.Model, f).Misses)
	if len(remaining) == 0 {
		return causes, nil
	}

	tried := append([]string{result.Plural(c.Profile.TotalWorkers(), "worker")}, remedyNames(c)...)
	remaining[0] = "even with " + strings.Join(tried, " and ") + ", " + remaining[0]
	return remaining, nil
}

// invalidSettings returns the reasons why `spillway run` would reject the plan's settings.
func (pl *planner) invalidSettings() (out []string) {
	_, err := model.WithSets(pl.original, pl.plan.Sets())
	if problems, ok := errors.AsType[profile.Problems](err); ok {
		for _, problem := range problems {
			out = append(out, fmt.Sprintf("a run would reject these settings: %s: %s", problem.Path, problem.Message))
		}
	}
	return out
}

// impliedObjectives returns the requirements besides --slo that are missed, or that have decided the settings.
func (pl *planner) impliedObjectives() []plan.Implied {
	req := &pl.req
	keepUp, decidesWorkers := pl.keepUpText()
	drain := "drain the backlog"
	if req.Within > 0 {
		drain += " within " + format.RoundDuration(req.Within.Seconds())
	}

	implied := []plan.Implied{}
	for _, row := range []struct {
		text     string
		isListed bool
		kinds    []model.Kind
	}{
		{keepUp, decidesWorkers, []model.Kind{model.Overloaded, model.OverloadedInPeak, model.PublishersBehind, model.LeavesQueued, model.NoWorkerLeft}},
		{drain, req.Within > 0, []model.Kind{model.SlowDrain}},
		{"recover from the outage", false, []model.Kind{model.NeverRecovers}},
		{"park no message for lack of retries", req.Outage > 0 && !req.LimitsParked(), []model.Kind{model.ParksValid, model.ParksHopeless}},
		{"stay within the consumer timeout", false, []model.Kind{model.HeldTooLong, model.Overdue}},
		{"stay within the quota of messages in flight", false, []model.Kind{model.TooManyInFlight}},
		{"stay within max_connections", false, []model.Kind{model.TooManyConnections}},
	} {
		isMissed := slices.ContainsFunc(pl.misses, func(m model.Miss) bool { return slices.Contains(row.kinds, m.Kind) })
		if row.isListed || isMissed {
			implied = append(implied, plan.Implied{Text: row.text, OK: !isMissed})
		}
	}

	return implied
}

// keepUpText says what keeping up means for the request, and whether that stands in for an objective.
func (pl *planner) keepUpText() (text string, standsIn bool) {
	req := &pl.req.Scenario
	unlimited := slices.IndexFunc(pl.planned.Profile.Load.Classes, func(c profile.Class) bool {
		return c.Share > 0 && req.LimitOn(result.ClassPath(c.Name, model.OldestPath)) == 0
	})

	switch age := req.LongestAllowedAge(); {
	case !workermodel.TrafficVaries(req):
		return plan.KeepUpWithLoad, len(req.SLOs) == 0 && req.Backlog == 0
	case age == 0:
		return "keep up with the busiest minute; an --slo on age allows a backlog", true
	case req.AgeObjective() == 0 && unlimited >= 0:
		path := result.ClassPath(pl.planned.Profile.Load.Classes[unlimited].Name, model.OldestPath)
		return "keep the backlog below " + format.RoundDuration(age) + " of work, the highest limit of a class; an --slo on " + path + " allows more", true
	default:
		return "keep the backlog below " + format.RoundDuration(age) + " of work", false
	}
}

// writeFigures adds the predictions for the chosen settings, and how sure they are.
func (pl *planner) writeFigures() (err error) {
	m := pl.planned
	answer := pl.plan
	answer.Simulated, answer.Least, answer.Greatest = workermodel.FigureRange(m, pl.forecast)
	if m.Profile.NeedsDatabase() {
		answer.Connections = new(workermodel.DatabaseConnections(m))
	}
	if answer.Formulas, err = workermodel.FormulaFigures(m, pl.forecast); err != nil {
		return err
	}
	pl.writeMissedThresholds()
	pl.addCertainty(addDisagreements(answer))

	slow, err := pl.search.Verdict(pl.chosen.Settings, model.Pessimistic)
	if err == nil && !slow.IsSimulated {
		slow, err = workermodel.Brief(m.PessimisticCase())
	}
	if err == nil {
		answer.Pessimistic = slow.Figures
	}
	return err
}

// writeMissedThresholds notes in the plan which of the profile's thresholds the forecast misses. It skips those that
// cannot be predicted for varying traffic, of which only the hardest part is simulated.
func (pl *planner) writeMissedThresholds() {
	var thresholds []profile.Threshold
	for _, t := range pl.req.Thresholds {
		trial := pl.req.Scenario
		trial.SLOs = []profile.Threshold{t}
		if !workermodel.TrafficVaries(&trial) || trial.CheckTrafficObjectives() == nil {
			thresholds = append(thresholds, t)
		}
	}
	pl.plan.NoteMissedThresholds(model.Evaluate(thresholds, workermodel.WithParkedOfADay(pl.planned, pl.forecast.Result)))
}
