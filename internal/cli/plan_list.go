package cli

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"spillway/internal/analysis/plan"
	"spillway/internal/analysis/series"
	"spillway/internal/experiment/planrun"
	"spillway/internal/loader"
	"spillway/internal/model"
	"spillway/internal/profile"
	"spillway/internal/result/exit"
)

// This file plans for several scenarios, and checks the settings of a profile.

// loadFlags describe one scenario.
var loadFlags = []string{"rate", "size", "peak", "peak-for", "day", "traffic", "outage", "outage-of", "outage-class", "outage-calls", "backlog"}

// selectScenarios returns the flags of each scenario that is asked for. Without a section, the flags are the only one.
func (f *planFlags) selectScenarios() (selected []*planFlags, err error) {
	questions := f.section.Questions()
	for _, name := range f.scenarios {
		if names := f.section.ScenarioNames(); !slices.Contains(names, name) {
			return nil, exit.InvalidUsagef("--scenario %q: the profile has %s", name, cmp.Or(strings.Join(names, ", "), "no section plan"))
		}
	}

	for _, q := range questions {
		if len(f.scenarios) == 0 || slices.Contains(f.scenarios, q.Name) {
			selected = append(selected, f.withQuestion(q))
		}
	}
	if i := slices.IndexFunc(loadFlags, f.servers.onCommandLine); i >= 0 && len(selected) > 1 {
		return nil, exit.InvalidUsagef("--%s would apply to %d scenarios; select one with --scenario NAME, or edit plan.scenarios", loadFlags[i], len(selected))
	}

	if len(questions) == 0 {
		f.question = profile.Question{Name: "plan", Path: "plan"}
		return []*planFlags{f}, nil
	}
	return selected, nil
}

// askOfProfile implements gaterun.Ask, for a command without the flags of a plan.
func askOfProfile(q profile.Question, p *profile.Profile) (plan.Request, error) {
	f := (&planFlags{section: &q.Plan, outageOf: model.OfDatabase, brokers: 1, queues: 1}).withQuestion(q)
	conditions, _ := splitSettings(q.Set)
	f.question.Conditions = slices.Concat(conditions, q.Conditions)

	pl, err := f.newPlanner()
	if err != nil {
		return plan.Request{}, err
	}
	return pl.RequestFor(p)
}

// splitSettings returns those arguments of --set that describe the test, and the keys of the others.
func splitSettings(sets []string) (conditions, settingKeys []string) {
	for _, set := range sets {
		if key, _, _ := strings.Cut(set, "="); loader.IsWorthSaving(set) {
			settingKeys = append(settingKeys, key)
		} else {
			conditions = append(conditions, set)
		}
	}
	return conditions, settingKeys
}

func runList(ctx context.Context, a *app, f *planFlags, scenarios []*planFlags) error {
	list := &planrun.List{IsCheck: f.isCheck}
	if f.isCheck && f.section != nil { // the settings of plan.set are not the profile's own
		section := *f.section
		section.Set, list.FixedKeys = splitSettings(section.Set)
		f.section = &section
	}

	dir := outputDir(f.out, "plan")
	for _, scenario := range scenarios {
		pl, err := startPlanner(a, scenario, dir)
		if err != nil {
			return scenario.mentionSection(err)
		}
		list.Planners = append(list.Planners, pl)
	}
	if err := computePlan(ctx, a, f, list, list.Planners[0]); err != nil {
		return err
	}

	verdict := verifyPlan(ctx, a, f, list)
	first := list.Planners[0]
	list.Plan.Next = f.nextOfList(list)
	save := f.suggestSaving(first, list.Plan)
	return exit.WithWriteError(cmp.Or(verdict, exitOfPlan(list.Plan)), printPlan(ctx, a, f, list.Plan, dir, save))
}

// nextOfList returns the command to run after a check, or after a plan for several scenarios.
func (f *planFlags) nextOfList(list *planrun.List) []series.Next {
	answer := list.Plan
	first := list.Planners[0]
	again := captureWithExports(f.profile, f.servers.flags, first.Base.Profile).withoutFlags("verify", "junit", "markdown")
	if f.profile == loader.Stdin {
		again.profile = ""
	}
	if len(f.from) == 0 { // its runs serve the next question
		again = again.withFlag("from", first.Dir)
	}

	wasRun := slices.ContainsFunc(answer.Scenarios, func(s *plan.Plan) bool { return s.Verification != nil || s.Unverified != nil })
	lacksRuns := slices.ContainsFunc(answer.Scenarios, func(s *plan.Plan) bool { return len(s.MissingRunSets) > 0 })
	switch {
	case len(answer.Fix) > 0:
		return suggestOne("Check the settings with that change", again.withSets(fixSets(answer)...).formatAs("plan"))
	case answer.Offer != nil:
		return suggestOne("Plan with the offer", again.withSets(answer.Offer.Sets...).formatAs("plan"))
	case lacksRuns && len(f.from) > 0 && again.profile != "":
		return suggestOne("Make the runs that are missing", again.withoutFlags("from").formatAs("plan"))
	case wasRun || lacksRuns || answer.IsMissed() || list.WhyNotRun() != "":
		return suggestOne("See every figure and reason", shellCommand("report", first.Dir))
	default:
		return suggestOne("Run each scenario, shortened", again.formatAs("plan")+" --verify")
	}
}

func fixSets(answer *plan.Plan) []string { return (&plan.Plan{Settings: answer.Fix}).AllSets() }
