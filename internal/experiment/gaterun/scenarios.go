package gaterun

import (
	"slices"

	"spillway/internal/analysis/compare"
	"spillway/internal/analysis/format"
	"spillway/internal/analysis/gate"
	"spillway/internal/analysis/plan"
	"spillway/internal/analysis/plan/userservice"
	"spillway/internal/model"
	"spillway/internal/profile"
)

// This file decides which scenarios a gate asks of each side. Those of the base count, so that a change cannot weaken its
// own test.

// Ask returns the request of a scenario for the settings of a profile.
type Ask func(profile.Question, *profile.Profile) (plan.Request, error)

// judgeFunc returns the verdict on a side, which is compare.A or compare.B, in a request.
type judgeFunc func(side string, req plan.Request, p *profile.Profile) gate.ScenarioSide

// judgeScenarios returns the base's scenarios, and then those that the change adds.
func (s Sides) judgeScenarios(ask Ask, judge judgeFunc) []gate.Scenario {
	base := s.written[compare.A]
	own := s.written[compare.B]
	change := *s.Profiles[compare.B] // it has the base's load
	change.Thresholds = base.Thresholds

	judgeSide := func(side string, q profile.Question, p *profile.Profile) (gate.ScenarioSide, plan.Request) {
		req, err := ask(q, p)
		if err != nil {
			return gate.ScenarioSide{Verdict: gate.Unsure, Why: err.Error()}, req
		}
		return judge(side, req, p), req
	}

	all, _ := model.Map(s.scenarioNames(), func(name string) (scenario gate.Scenario, _ error) { // a side has its own error
		scenario.Name = name
		var was plan.Request
		q, isOfBase := questionNamed(base, name)
		if isOfBase {
			scenario.Base, _ = judgeSide(compare.A, q, base)
			scenario.Change, was = judgeSide(compare.B, q, &change)
			scenario.OutageSeconds = was.Outage.Seconds()
		}

		q, isOfChange := questionNamed(own, name)
		now, _ := ask(q, own) // judgeSide reports an error
		if scenario.Edit = editOf(&was, &now, isOfBase, isOfChange); scenario.Edit != "" && isOfChange {
			edited, _ := judgeSide(compare.B, q, own)
			scenario.Edited = &edited
		}
		if !isOfBase {
			scenario.OutageSeconds = now.Outage.Seconds()
		}
		return scenario, nil
	})
	return all
}

func editOf(was, now *plan.Request, isOfBase, isOfChange bool) gate.Edit {
	switch {
	case !isOfBase:
		return gate.Added
	case !isOfChange:
		return gate.Removed
	case !now.Covers(&was.Scenario):
		return gate.Weakened
	case !was.Covers(&now.Scenario):
		return gate.Hardened
	default:
		return ""
	}
}

func (s Sides) scenarioNames() (names []string) {
	for _, name := range slices.Concat(s.written[compare.A].Plan.ScenarioNames(), s.written[compare.B].Plan.ScenarioNames()) {
		if !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	return names
}

func questionNamed(p *profile.Profile, name string) (profile.Question, bool) {
	for _, q := range p.Plan.Questions() {
		if q.Name == name {
			return q, true
		}
	}
	return profile.Question{}, false
}

// capacityNoise is the share by which the capacity of a service may differ from its fastest drain.
const capacityNoise = 0.05

// byCapacity returns gate.Model.ByCapacity.
func (s Sides) byCapacity(ask Ask) func(base, change gate.Drain) *gate.Prediction {
	return func(base, change gate.Drain) *gate.Prediction {
		drains := map[string]gate.Drain{compare.A: base, compare.B: change}
		return &gate.Prediction{Scenarios: s.judgeScenarios(ask, func(side string, req plan.Request, p *profile.Profile) gate.ScenarioSide {
			return judgeByDrain(&req.Scenario, drains[side], p.Service.Count)
		})}
	}
}

func judgeByDrain(s *model.Scenario, drain gate.Drain, instances int) gate.ScenarioSide {
	const advice = "; use plan --check"
	suffices := func(factor float64) bool { return userservice.CapacitySuffices(s, factor*drain.PerSecond, instances) }
	side := gate.ScenarioSide{Verdict: gate.Unsure}
	switch {
	case drain.PerSecond == 0:
		side.Why = "the capacity was not measured" + advice
		return side
	case !suffices(1+capacityNoise) && !drain.IsNoisy:
		side = gate.ScenarioSide{Verdict: gate.Missed, Why: "a capacity of " + format.Rate(drain.PerSecond) + " is not enough"}
	case !userservice.CapacityDecides(s):
		side.Why = "the capacity alone does not decide it" + advice
	case suffices(1 - capacityNoise):
		side.Verdict = gate.Met
	default:
		side.Why = "a capacity of " + format.Rate(drain.PerSecond) + " is too close or too noisy to tell" + advice
	}

	if userservice.CapacityDecides(s) {
		headroom, _ := plan.FindHeadroom(s, suffices(1), func(s model.Scenario) (bool, error) { // it returns no error
			return userservice.CapacitySuffices(&s, drain.PerSecond, instances), nil
		})
		side.Headroom = &headroom.Factor
	}
	return side
}
