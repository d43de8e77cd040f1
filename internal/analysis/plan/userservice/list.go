package userservice

import (
	"cmp"
	"slices"
	"strconv"

	"spillway/internal/analysis/plan"
	"spillway/internal/model"
	"spillway/internal/model/servicemodel"
	"spillway/internal/profile"
)

// This file answers for a list of scenarios. Each is planned alone, and the settings of the hardest are then judged in all.

// List is the answer for several scenarios.
type List struct {
	*plan.Plan

	Answers []*Answer // those of Plan.Scenarios
	Drafts  []*Answer // for NextProbe: each scenario's own answer
}

// Check judges the settings of a profile in the scenario of each request. Errors are those of Build.
func Check(reqs []plan.Request, p *profile.Profile, runs []model.Run) (*List, error) {
	answers, err := judgeEach(reqs, withCount(p, cmp.Or(reqs[0].Instances, p.Service.Count)), runs, nil)
	if err != nil {
		return nil, err
	}

	list := newList(reqs[0], answers, answers)
	list.IsCheck = true
	if list.IsMissed() {
		err = addFix(list, reqs, p, runs)
	}
	return list, err
}

// addFix adds the changes of a plan that removes no instance, if that misses no scenario.
func addFix(list *List, reqs []plan.Request, p *profile.Profile, runs []model.Run) error {
	planned, err := buildAll(reqs, p, runs, p.Service.Count)
	if err != nil {
		return err
	}

	list.Conflict = planned.Conflict
	if !planned.IsMissed() {
		list.Fix = slices.DeleteFunc(planned.Settings, func(s plan.Setting) bool { return s.Value == s.Current })
	}
	return nil
}

// BuildAll is Build for settings that meet several requests, which differ only in their scenarios.
func BuildAll(reqs []plan.Request, p *profile.Profile, runs []model.Run) (*List, error) {
	return buildAll(reqs, p, runs, 1)
}

func buildAll(reqs []plan.Request, p *profile.Profile, runs []model.Run, fewest int) (list *List, _ error) {
	drafts, err := model.Map(reqs, func(req plan.Request) (*Answer, error) { return Build(req, p, runs) })
	if err != nil {
		return nil, err
	}

	if i := slices.IndexFunc(drafts, func(a *Answer) bool { return a.IsMissed() || len(a.Settings) == 0 }); i >= 0 {
		list = newList(reqs[0], drafts, drafts)
		list.Conflict = list.ScenarioNames((*plan.Plan).IsMissed)
		list.Conflict = list.Conflict[:min(1, len(list.Conflict))]
		return list, nil
	}

	for _, leader := range retryLeaders(drafts) {
		other, err := listWith(leader, drafts, p, runs, fewest)
		if err != nil || !other.IsMissed() {
			return other, err
		}
		list = cmp.Or(list, other)
	}
	return list, nil
}

// retryLeaders returns the drafts that choose retries, the longest outage first. Without any, it returns one that keeps them.
func retryLeaders(drafts []*Answer) []*Answer {
	leaders := slices.DeleteFunc(slices.Clone(drafts), func(a *Answer) bool { return len(a.Retries) == 0 })
	slices.SortStableFunc(leaders, func(a, b *Answer) int { return cmp.Compare(b.req.Outage, a.req.Outage) })
	if len(leaders) == 0 {
		return drafts[:1]
	}
	return leaders
}

// listWith judges the retries of one draft in every scenario, with the instances of the scenario that needs most.
func listWith(leader *Answer, drafts []*Answer, p *profile.Profile, runs []model.Run, fewest int) (*List, error) {
	var retries *model.Retries
	if len(leader.Retries) > 0 && !leader.chosenPrediction.Episode.Retries.Equal(leader.model.Retries.CurrentWithKnownAttempts()) {
		retries = &leader.chosenPrediction.Episode.Retries
	}

	counts, err := model.Map(drafts, func(a *Answer) (n int, err error) {
		if retries != nil && a.IsForFleet() {
			if a, err = build(a.asked, p, runs, retries); err != nil {
				return 0, err
			}
		}
		return a.neededCount() + a.asked.Spare, nil
	})
	if err != nil {
		return nil, err
	}

	var reqs []plan.Request
	for _, a := range drafts {
		reqs = append(reqs, a.asked)
	}
	count := max(fewest, slices.Max(counts))
	answers, err := judgeEach(reqs, withCount(p, count), runs, retries)
	if err != nil {
		return nil, err
	}

	list := newList(reqs[0], answers, drafts)
	list.Settings = append(retrySettings(leader), countSetting(count, counts, drafts, p))
	for i, a := range answers {
		compareWithDraft(a, drafts[i])
		a.Settings = list.Settings
	}

	switch missed := list.ScenarioNames((*plan.Plan).IsMissed); {
	case len(missed) == 0:
		list.Fleet = commonFleet(answers, counts)
	case retries != nil && missed[0] != leader.Name:
		list.Conflict = []string{leader.Name, missed[0]}
	default:
		list.Conflict = slices.Compact([]string{drafts[slices.Index(counts, slices.Max(counts))].Name, missed[0]})
	}
	return list, nil
}

func retrySettings(leader *Answer) (settings []plan.Setting) {
	for _, s := range leader.Settings {
		if s.Path != model.InstancesKey {
			s.Current = leader.ValueBefore(s)
			if leader.Changes(s) {
				s.DecidedBy = []string{leader.Name}
			}
			settings = append(settings, s)
		}
	}
	return settings
}

func countSetting(count int, needed []int, drafts []*Answer, p *profile.Profile) plan.Setting {
	s := plan.Setting{Path: model.InstancesKey, Value: strconv.Itoa(count), Current: strconv.Itoa(p.Service.Count), Reason: "the most that a scenario needs"}
	if givenCount(&drafts[0].asked, p) > 0 {
		s.Reason = givenReason
		return s
	}

	for i, a := range drafts {
		if needed[i] == count {
			s.DecidedBy = append(s.DecidedBy, a.Name)
		}
	}
	return s
}

// compareWithDraft gives an answer the figures of the current settings, which the draft of its scenario has.
func compareWithDraft(a, draft *Answer) {
	if draft.Before != nil {
		a.Before = new(*draft.Before)
		a.Before.Timeline = nil // its outage may be at another moment
	}
	if len(a.Retries) > 0 && len(draft.Retries) > 0 {
		a.Retries = []plan.RetryRow{draft.Retries[0], a.Retries[0]}
		a.Retries[1].Name = "recommended"
	}
}

// commonFleet returns the fleet of the tightest limit on the age, with a rule that is nowhere slower to scale than that of
// any scenario. A scenario without a rule needs its instances at all times. It returns nil if none has a rule.
func commonFleet(answers []*Answer, needed []int) *plan.Fleet {
	var fleets []*plan.Fleet
	least := 0
	for i, a := range answers {
		if a.IsForFleet() && a.Fleet.Scaler != nil {
			fleets = append(fleets, a.Fleet)
			least = max(least, a.Fleet.Scaler.Min)
		} else {
			least = max(least, needed[i])
		}
	}
	if len(fleets) == 0 {
		return nil
	}

	fleet := *slices.MinFunc(fleets, func(a, b *plan.Fleet) int { return cmp.Compare(a.ObjectiveSeconds, b.ObjectiveSeconds) })
	rule := *slices.MinFunc(fleets, func(a, b *plan.Fleet) int { return a.Scaler.Target - b.Scaler.Target }).Scaler
	if rule.Min < least {
		rule.Min = least
		rule.MinReason = "one of the scenarios needs as many before the autoscaler can act"
	}
	fleet.Scaler = &rule
	fleet.Timeline = []plan.Moment{}
	return &fleet
}

func newList(req plan.Request, answers, drafts []*Answer) *List {
	list := &List{Plan: plan.New(plan.Request{Setup: req.Setup, Given: req.Given}), Answers: answers, Drafts: drafts}
	list.Instances = answers[0].Instances
	list.Connections = answers[0].Connections
	if req.Before != nil {
		list.Before = &plan.Baseline{Instances: req.Before.Service.Count}
	}

	for _, a := range answers {
		list.Scenarios = append(list.Scenarios, a.Plan)
	}
	list.Combine()
	return list
}

// judgeEach judges the instances of a profile in each scenario. retries is nil for the service's own.
func judgeEach(reqs []plan.Request, p *profile.Profile, runs []model.Run, retries *model.Retries) ([]*Answer, error) {
	return model.Map(reqs, func(req plan.Request) (*Answer, error) {
		req.KeepsSettings = true
		req.Instances = 0
		req.Before = nil
		a, err := build(req, p, runs, retries)
		if err != nil {
			return nil, err
		}

		a.IsCheck = true
		switch predictsObjectives := len(req.SLOs) == 0 || req.Outage > 0 || req.HasTraffic(); {
		case p.Service.Count <= req.Spare:
			a.Headroom = &plan.Headroom{}
		case predictsObjectives && len(a.MissingRunSets) == 0:
			a.Headroom, err = plan.FindHeadroom(&a.req.Scenario, !a.IsMissed(), func(s model.Scenario) (bool, error) { return holds(a.model, &s) })
		}
		return a, err
	})
}

// holds reports whether the instances of a model meet a scenario at their measured speed.
func holds(m *servicemodel.Model, s *model.Scenario) (bool, error) {
	n := m.Profile.Service.Count
	w := servicemodel.WorkloadOf(s)
	switch capacity := m.Curve.CapacityOf(n); {
	case capacity <= w.RateAfter || s.Outage.Seconds() > m.LongestHeldOutage():
		return false, nil
	case s.HasTraffic() || (s.Outage > 0 && m.Outage.HasNoDelays()):
		return servicemodel.AllMeet(m, s, w.UsualEpisodes(m, capacity, s.Outage.Seconds()))
	case s.Outage > 0:
		e := servicemodel.OutageEpisode(m, s, n, s.Outage)
		e.Retries = m.Outage.Retries
		e.IsBrief = s.LimitOn(model.StormPath) == 0
		return servicemodel.AllMeet(m, s, []servicemodel.Episode{e})
	default:
		return servicemodel.Judge(s, new(servicemodel.PredictSteady(m, s, n, 1))).IsMet(), nil
	}
}
