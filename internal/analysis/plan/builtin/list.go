package builtin

import (
	"cmp"
	"slices"
	"strconv"

	"spillway/internal/analysis/plan"
	"spillway/internal/model"
	"spillway/internal/model/workermodel"
	"spillway/internal/profile"
)

// This file answers for a list of scenarios.

// BuildAll is Build for settings that meet several requests, which differ only in their scenarios.
func BuildAll(reqs []plan.Request, p *profile.Profile, c *workermodel.Calibration) (*plan.Plan, error) {
	for i := range reqs {
		if err := checkInputs(&reqs[i], p, c); err != nil {
			return nil, err
		}
	}
	joint, err := chooseForAll(reqs, p, c)
	if err != nil {
		return nil, err
	}

	reqs[0].ReportStep("the chosen settings in each scenario")
	parts, err := model.Map(reqs, func(req plan.Request) (*planner, error) {
		req.Stacks = joint.planned.Stacks
		part, err := judgeFixed(req, p, joint.settings.Profile, joint.calibration)
		if err != nil {
			return nil, err
		}
		return part, addDetails(part)
	})
	if err != nil {
		return nil, err
	}

	answer := writeJoint(joint, parts)
	if answer.IsMissed() {
		return answer, cmp.Or(addOffer(joint), addConflict(answer, reqs, p, c))
	}
	return answer, addDeciders(answer, p, joint.settings.settings, parts)
}

// writeJoint returns the plan of a search, with those of its scenarios.
func writeJoint(joint *planner, parts []*planner) *plan.Plan {
	answer := newList(joint.req, joint.planned.Profile, parts)
	joint.plan = answer
	joint.writeSettings()
	for _, part := range parts {
		for _, s := range beyondDefaults(part.planned, part.forecast) {
			if !joint.req.SetByUser(s.Path) && !slices.ContainsFunc(answer.Settings, func(other plan.Setting) bool { return other.Path == s.Path }) {
				answer.Settings = append(answer.Settings, s)
			}
		}
	}
	if before := joint.req.Before; before != nil {
		joint.addValuesBefore(before)
		answer.Before = &plan.Baseline{Instances: before.TotalWorkers()}
	}

	for _, part := range parts {
		part.plan.Settings = answer.Settings
		if rate := part.plan.UntestedRate; rate > 0 {
			part.addDoubts([]model.Doubt{{Kind: model.UntestedRate, Needed: rate, Seen: joint.calibration.MaxRate}})
		}
		if invalid := joint.invalidSettings(); len(invalid) > 0 {
			part.writeMisses(invalid)
		}
	}
	answer.Combine()
	return answer
}

// newList returns a plan with the verdicts of some scenarios on the settings of a profile.
func newList(req plan.Request, p *profile.Profile, parts []*planner) *plan.Plan {
	answer := plan.New(plan.Request{Setup: req.Setup, Given: req.Given})
	answer.Scenario = &plan.Scenario{Name: p.Name, Workers: p.TotalWorkers(), Timeline: []plan.Moment{}}
	answer.TestedRate = parts[0].calibration.MaxRate
	if p.NeedsDatabase() {
		answer.Connections = new(workermodel.DatabaseConnections(parts[0].planned))
	}

	for _, part := range parts {
		answer.Scenarios = append(answer.Scenarios, part.plan)
	}
	answer.Combine()
	return answer
}

// chooseForAll searches for the settings of several requests. The longest outage leads, since the search compares
// equal solutions by the figures of its first scenario.
func chooseForAll(reqs []plan.Request, p *profile.Profile, c *workermodel.Calibration) (*planner, error) {
	reqs = slices.SortedStableFunc(slices.Values(reqs), func(a, b plan.Request) int { return cmp.Compare(b.Outage, a.Outage) })
	first := reqs[0]
	first.Further = nil
	for _, req := range reqs[1:] {
		first.Further = append(first.Further, req.Scenario)
	}
	return chooseBestReading(first, p, c)
}

// addConflict names a scenario that no settings meet, or else two that contradict each other.
func addConflict(answer *plan.Plan, reqs []plan.Request, p *profile.Profile, c *workermodel.Calibration) error {
	var groups [][]int
	for i, s := range answer.Scenarios {
		if s.IsMissed() {
			groups = append(groups, []int{i})
		}
	}
	for _, missed := range slices.Clone(groups) {
		for other := range reqs {
			if other != missed[0] && !(other < missed[0] && answer.Scenarios[other].IsMissed()) {
				groups = append(groups, []int{min(other, missed[0]), max(other, missed[0])})
			}
		}
	}

	const maxSearches = 12
	for _, group := range groups[:min(len(groups), maxSearches)] {
		var some []plan.Request
		var names []string
		for _, i := range group {
			some = append(some, reqs[i])
			names = append(names, reqs[i].Name)
		}

		reqs[0].ReportStep("which scenarios contradict each other")
		if pl, err := chooseForAll(some, p, c); err != nil || !pl.isMet() {
			answer.Conflict = names
			return err
		}
	}
	return nil
}

// addDeciders names for each setting the scenarios that need it: those that miss more with one worker fewer, or with the
// current value.
func addDeciders(answer *plan.Plan, p *profile.Profile, settings []setting, parts []*planner) error {
	planned, err := model.WithSets(p, answer.Sets())
	if err != nil {
		return err
	}
	deciders, err := model.Map(settings, func(s setting) ([]string, error) {
		less, isValid := withLess(planned, &s)
		if !isValid {
			return nil, nil
		}
		return missingMore(parts, less)
	})

	for i, s := range settings {
		if k := slices.IndexFunc(answer.Settings, func(other plan.Setting) bool { return other.Path == s.Path }); k >= 0 {
			answer.Settings[k].DecidedBy = deciders[i]
		}
	}
	return err
}

// withLess returns a profile without a setting, or with one worker fewer. It returns false if there is no such profile.
func withLess(p *profile.Profile, s *setting) (*profile.Profile, bool) {
	value := s.Current
	if s.key == model.CountKey {
		value = strconv.Itoa(workermodel.WorkersOf(p, s.item).Count - 1)
	}
	if value == s.Value || value == "0" && s.key == model.CountKey {
		return nil, false
	}

	less, err := model.WithSets(p, []string{s.Path + "=" + value})
	return less, err == nil
}

// missingMore returns the scenarios that miss with other settings. If none does, it returns those that lose their margin.
func missingMore(parts []*planner, other *profile.Profile) (names []string, err error) {
	for _, c := range []model.Case{model.Typical, model.Pessimistic} {
		for _, part := range parts {
			m := part.planned.WithSettings(other)
			m.FitLoad()
			v, _, err := workermodel.Judge(m, c)
			if err != nil {
				return nil, err
			}

			hadMargin := len(part.plan.MarginMisses) == 0
			if !v.IsMet() && (c == model.Typical || hadMargin) {
				names = append(names, part.req.Name)
			}
		}
		if len(names) > 0 {
			break
		}
	}
	return names, nil
}
