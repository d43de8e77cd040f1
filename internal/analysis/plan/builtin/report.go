package builtin

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"spillway/internal/analysis/format"
	"spillway/internal/analysis/plan"
	"spillway/internal/profile"
	"spillway/internal/result"
)

// This file writes the settings and the verdict of a search to a plan.

// writeQuestion adds what the plan has made of the request.
func (pl *planner) writeQuestion() {
	m := pl.model
	asked := &pl.plan.Asked
	asked.Stacks = m.stacks
	asked.Arrivals = m.profile.Load.Arrivals

	load := &m.profile.Load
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
	m := pl.model
	if m.stacks > pl.req.Stacks { // no --set can apply this, so it has no path
		pl.plan.Settings = append(pl.plan.Settings, plan.Setting{
			Value:  strconv.Itoa(m.stacks) + " brokers, each with a database",
			Reason: "one was saturated at " + format.Rate(m.calibration.Ceiling*float64(pl.req.Queues)),
		})
	}
	if scale := pl.original.Topology.TimeScale; scale != m.profile.Topology.TimeScale {
		pl.plan.Settings = append(pl.plan.Settings, plan.Setting{
			Path: "topology.time_scale", Value: "1", Current: format.Exact(scale), Reason: "the measured run had shortened retry delays",
		})
	}

	for _, s := range pl.chosen.candidate.settings {
		if s.key == countKey && !pl.isFixed(s.item, countKey) {
			s.Reason = pl.countReason(&s)
		}
		pl.plan.Settings = append(pl.plan.Settings, s.Setting)
	}

	d := &pl.chosen.candidate.design
	if pl.firstDesign().sharedLimit && !d.sharedLimit && d.queueLimits == nil {
		current := format.Exact(pl.original.Workers.RateLimit)
		pl.plan.Settings = append(pl.plan.Settings, plan.Setting{Path: rateLimitKey, Value: current, Current: current, Reason: "not the quota; see the note"})
		pl.plan.Notes = append(pl.plan.Notes, rateLimitKey+" would delay bursts beyond an objective; without it, a backlog exceeds the quota")
	}
}

// countReason says why the search has chosen a number of workers.
func (pl *planner) countReason(s *setting) string {
	margin := format.Percent(pl.model.calibration.safetyMargin())
	reason := fmt.Sprintf("the minimum that meets every objective at no more than %s utilization, even if handlers and servers are %s slower",
		format.Percent(plan.MaxUtilisation), margin)
	switch {
	case pl.keepsWorkers() && s.Value == s.Current && pl.req.Backlog > 0:
		reason = "as measured; use --within to size the workers for a drain time"
	case pl.keepsWorkers() && s.Value == s.Current:
		reason = "as measured"
	case !pl.chosen.isMet && pl.isMet():
		reason = "they meet every objective at the measured speed, but hardly keep up"
	case !pl.chosen.isMet:
		reason = "more workers do not help"
	case len(pl.chosen.marginMisses) > 0:
		reason = "they meet every objective at the measured speed; fewer would miss even the tightest limit that holds if " + margin + " slower"
	}

	if pl.model.totalQueues() > 1 || queueCount(pl.model.profile, s.item) > 1 {
		return "for each work queue: " + reason
	}
	return reason
}

// writeVerdict adds the objectives, the misses and their causes.
func (pl *planner) writeVerdict() error {
	answer := pl.plan
	answer.Objectives = pl.verdict.outcomes
	answer.Implied = pl.impliedObjectives()

	for i := range pl.misses {
		answer.Misses = append(answer.Misses, pl.misses[i].text)
	}
	answer.Misses = append(answer.Misses, pl.invalidSettings()...)
	answer.Met = len(answer.Misses) == 0

	if misses := pl.chosen.marginMisses; len(misses) > 0 {
		answer.Certainty.Reasons = []string{fmt.Sprintf("there is no margin: if handlers and servers are %s slower, %s",
			format.Percent(pl.model.calibration.safetyMargin()), misses[0].text)}
	}

	causes, err := pl.explainMisses()
	for _, text := range causes {
		if !slices.Contains(answer.Misses, text) {
			answer.Misses = append(answer.Misses, text)
		}
	}
	return err
}

// explainMisses says why the plan is missed. If the search has come nearer with other settings, it is their obstacle that
// matters.
func (pl *planner) explainMisses() ([]string, error) {
	causes := explain(pl.model, pl.forecast, pl.misses)
	nearest := pl.search.nearestFailure(pl.misses)
	if len(causes) == 0 || nearest == nil || pl.chosen.isMet {
		return causes, nil
	}

	c := nearest.candidate
	f, err := simulateFor(c.model, atFullLength)
	if err != nil {
		return nil, err
	}
	remaining := explain(c.model, f, missesWithCauses(c.model, f))
	if len(remaining) == 0 {
		return causes, nil
	}

	tried := append([]string{result.Plural(c.profile.TotalWorkers(), "worker")}, remedyNames(c)...)
	remaining[0] = "even with " + strings.Join(tried, " and ") + ", " + remaining[0]
	return remaining, nil
}

// invalidSettings returns the reasons why `spillway run` would reject the plan's settings.
func (pl *planner) invalidSettings() (out []string) {
	_, err := plan.WithSets(pl.original, pl.plan.Sets())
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
		kinds    []missKind
	}{
		{keepUp, decidesWorkers, []missKind{overloaded, publishersBehind, leavesQueued}},
		{drain, req.Within > 0, []missKind{slowDrain}},
		{"recover from the outage", false, []missKind{neverRecovers}},
		{"park no message for lack of retries", req.Outage > 0 && !req.LimitsParked(), []missKind{parksValid, parksHopeless}},
		{"stay within the consumer timeout", false, []missKind{consumerTimeout}},
		{"stay within max_connections", false, []missKind{tooManyConnections}},
	} {
		isMissed := slices.ContainsFunc(pl.misses, func(m miss) bool { return slices.Contains(row.kinds, m.kind) })
		if row.isListed || isMissed {
			implied = append(implied, plan.Implied{Text: row.text, OK: !isMissed})
		}
	}

	return implied
}

// keepUpText says what keeping up means for the request, and whether that stands in for an objective.
func (pl *planner) keepUpText() (text string, standsIn bool) {
	req := &pl.req
	unlimited := slices.IndexFunc(pl.model.profile.Load.Classes, func(c profile.Class) bool {
		return c.Share > 0 && req.LimitOn(result.ClassPath(c.Name, plan.OldestPath)) == 0
	})

	switch age := req.LongestAllowedAge(); {
	case !trafficVaries(req):
		return plan.KeepUpWithLoad, len(req.SLOs) == 0 && req.Backlog == 0
	case age == 0:
		return "keep up with the busiest minute; an --slo on age allows a backlog", true
	case req.AgeObjective() == 0 && unlimited >= 0:
		path := result.ClassPath(pl.model.profile.Load.Classes[unlimited].Name, plan.OldestPath)
		return "keep the backlog below " + format.RoundDuration(age) + " of work, the highest limit of a class; an --slo on " + path + " allows more", true
	default:
		return "keep the backlog below " + format.RoundDuration(age) + " of work", false
	}
}

// addOffer adds the way out of a missed plan.
func (pl *planner) addOffer() error {
	if pl.plan.Met || pl.chosen.isMet {
		return nil
	}

	pl.req.ReportStep("what else would meet the objectives")
	way, err := findWayOut(pl.search)
	if way == nil || len(way.sets) == 0 {
		return err
	}

	c := way.best.candidate
	v := way.search.judge.judge(c, atFullLength)
	var effects []string
	for i, outcome := range v.outcomes {
		if !pl.verdict.outcomes[i].OK && outcome.Text() != "" {
			name := result.NameOf(pl.req.SLOs[i].Path)
			effects = append(effects, strings.ToLower(name[:1])+name[1:]+" "+outcome.Text())
		}
	}
	if len(effects) == 0 {
		effects = mainFigures(&v.figures)
	}

	namedSets := strings.Split(pl.original.WithItemNames(strings.Join(way.sets, "\n")), "\n") // together, since one may replace the list
	pl.plan.Offer = pl.optionOf(namedSets, c, v, effects)
	pl.plan.Offer.Name = pl.setsInWords(way.sets)
	return nil
}

func (pl *planner) setsInWords(sets []string) string {
	changes := make([]format.SettingChange, len(sets))
	for i, set := range sets {
		key, value, _ := strings.Cut(set, "=")
		changes[i] = format.SettingChange{Key: pl.original.WithItemNames(key), From: pl.original.TextAt(key), To: value}
	}
	return format.List(format.ChangesInWords(changes))
}

// addAlternative adds the best solution with another remedy.
func (pl *planner) addAlternative() {
	if !pl.plan.Met {
		return
	}
	other := pl.search.runnerUp(pl.chosen)
	if other == nil {
		return
	}

	c := other.candidate
	v := pl.search.judge.judge(c, atFullLength)
	sets := c.changes(func(*setting) bool { return true })
	pl.plan.Alternative = pl.optionOf(append([]string{}, sets...), c, v, mainFigures(&v.figures))
	pl.plan.Alternative.Name = cmp.Or(strings.Join(remedyNames(c), " and "), "workers alone")
}

// remedyNames returns the remedies of a candidate in words. Other retries are given by their values.
func remedyNames(c *candidate) (names []string) {
	if retries := retriesOf(c.profile); !retries.Equal(retriesOf(c.question.current.profile)) {
		names = append(names, retries.String())
	}

	for _, r := range c.design.remedies {
		if r.keys[0] != tiersKey && r.keys[0] != attemptsKey {
			names = append(names, r.name)
		}
	}
	return names
}

// optionOf describes other settings by their workers and some effects, and says what they give up.
func (pl *planner) optionOf(sets []string, c *candidate, v *verdict, effects []string) *plan.Option {
	outcome := strings.Join(effects, ", ") + ", with " + result.Plural(c.profile.TotalWorkers(), "worker")
	if current := pl.current.profile; c.profile.SurvivedOutage() < current.SurvivedOutage() {
		outcome += "; it survives an outage of " + survivedText(c.profile) + " instead of " + survivedText(current)
	}
	return &plan.Option{Sets: sets, Outcome: outcome, Simulated: v.figures}
}

// mainFigures returns the drain time and the oldest age if there is a backlog, and else the utilization and the p99.
func mainFigures(f *plan.Figures) (texts []string) {
	add := func(name string, figure *float64, show func(float64) string) {
		if figure != nil {
			texts = append(texts, name+" "+show(*figure))
		}
	}

	if f.DrainSeconds == nil && f.SojournP99Seconds != nil {
		add("utilization", f.Utilisation, format.Percent)
		add("latency p99", f.SojournP99Seconds, result.DurationText)
		return texts
	}
	add("drain time", f.DrainSeconds, result.DurationText)
	add("oldest age", f.OldestAgeMaxSeconds, result.DurationText)
	return texts
}
