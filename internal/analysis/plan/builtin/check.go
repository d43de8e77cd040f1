package builtin

import (
	"slices"

	"spillway/internal/analysis/plan"
	"spillway/internal/model"
	"spillway/internal/model/workermodel"
	"spillway/internal/profile"
)

// This file judges the settings of a profile, and finds the smallest change that mends what they miss.

// Check judges the settings of a profile in the scenario of each request. onVerdict gets the answer before its details.
// Errors are those of Build.
func Check(reqs []plan.Request, p *profile.Profile, c *workermodel.Calibration, onVerdict func(*plan.Plan)) (*plan.Plan, error) {
	parts, err := judgeEach(reqs, p, c)
	if err != nil {
		return nil, err
	}
	answer := newList(reqs[0], p, parts)
	answer.IsCheck = true
	onVerdict(answer)

	reqs[0].ReportStep("the headroom")
	_, err = model.Map(parts, func(part *planner) (struct{}, error) { return struct{}{}, addDetails(part) })
	answer.Combine()
	if err != nil || !answer.IsMissed() {
		return answer, err
	}
	return answer, addFix(answer, reqs, p, c)
}

func judgeEach(reqs []plan.Request, p *profile.Profile, c *workermodel.Calibration) ([]*planner, error) {
	return model.Map(reqs, func(req plan.Request) (*planner, error) { return judgeFixed(req, p, p, c) })
}

// addFix adds a change that meets all scenarios. If one of them cannot be met, the change is for the others.
func addFix(answer *plan.Plan, reqs []plan.Request, p *profile.Profile, c *workermodel.Calibration) error {
	reqs = slices.Clone(reqs)
	for i := range reqs {
		reqs[i].KeepsSettings = true
	}

	fix, err := findFix(reqs, p, c)
	if fix == nil && err == nil {
		err = addConflict(answer, reqs, p, c)
	}
	if fix == nil && err == nil && len(answer.Conflict) == 1 && len(answer.ScenarioNames((*plan.Plan).IsMissed)) > 1 {
		fix, err = findFix(slices.DeleteFunc(reqs, func(req plan.Request) bool { return req.Name == answer.Conflict[0] }), p, c)
	}
	answer.Fix = fix
	return err
}

// fixMargin lets the seeds agree on a change, without buying the margin of a plan.
const fixMargin = 0.03

// findFix returns the settings that must change, or nil. It takes the margin of a plan only if the smallest change would
// leave a scenario to chance.
func findFix(reqs []plan.Request, p *profile.Profile, c *workermodel.Calibration) (fix []plan.Setting, err error) {
	for _, margin := range []float64{fixMargin, c.SafetyMargin()} {
		reqs = slices.Clone(reqs)
		for i := range reqs {
			reqs[i].Margin = margin
		}

		joint, err := chooseForAll(reqs, p, c)
		if err != nil || !joint.isMet() {
			return fix, err
		}
		changed, err := neededChanges(joint)
		if err != nil {
			return nil, err
		}

		mended, err := model.WithSets(p, setsOfSettings(changed))
		if err != nil {
			return nil, err
		}
		parts, err := judgeEach(reqs, mended, c)
		if err != nil {
			return nil, err
		}
		if !slices.ContainsFunc(parts, func(part *planner) bool { return !part.isMet() }) {
			fix = changed
		}
		if fix != nil && !slices.ContainsFunc(parts, func(part *planner) bool { return len(dependsOnChance(part)) > 0 }) {
			break
		}
	}
	return fix, nil
}

// neededChanges returns the changes of a search, each with the scenarios that need it. It drops those that none needs.
func neededChanges(joint *planner) (needed []plan.Setting, err error) {
	settings, err := model.WithSets(joint.original, joint.settings.changes(func(*setting) bool { return true }))
	if err != nil {
		return nil, nil // the other keys of the profile do not allow them
	}

	for _, s := range slices.Backward(joint.settings.settings) { // a later one may depend on an earlier one
		if s.Value == s.Current {
			continue
		}

		if without, invalid := model.WithSets(settings, []string{s.Path + "=" + s.Current}); invalid == nil {
			if s.DecidedBy, err = missedWith(joint, without); err != nil {
				return nil, err
			}
			if len(s.DecidedBy) == 0 {
				settings = without
				continue
			}
		}
		needed = slices.Insert(needed, 0, s.Setting)
	}
	return needed, nil
}

// missedWith returns the scenarios of a search that other settings miss within its margin.
func missedWith(joint *planner, settings *profile.Profile) (names []string, err error) {
	holds, err := model.Map(joint.scenarios, func(m *workermodel.Model) (bool, error) {
		m = m.WithSettings(settings)
		m.FitLoad()
		return workermodel.Holds(m.PessimisticCase())
	})

	for i, m := range joint.scenarios {
		if !holds[i] {
			names = append(names, m.Scenario.Name)
		}
	}
	return names, err
}

func setsOfSettings(settings []plan.Setting) []string { return (&plan.Plan{Settings: settings}).Sets() }
