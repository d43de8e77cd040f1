package planrun

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"spillway/internal/analysis/plan"
	"spillway/internal/analysis/plan/builtin"
	"spillway/internal/analysis/plan/userservice"
	"spillway/internal/experiment"
	"spillway/internal/model"
	"spillway/internal/model/workermodel"
	"spillway/internal/profile"
	"spillway/internal/result/exit"
)

// List makes one plan for several scenarios, or checks the settings of a profile. Each scenario has a Planner, and all share
// their runs. Call FromRuns or Measure, which set Plan and that of each planner.
type List struct {
	Planners  []*Planner
	IsCheck   bool
	FixedKeys []string // further keys that the fix of a check must not change

	Plan *plan.Plan

	drafts []*userservice.Answer
}

// Measure is Planner.Measure for all scenarios.
func (l *List) Measure(ctx context.Context, source profile.Source, sets []string, o RunOptions) error {
	return measure(ctx, l, l.Planners, source, sets, o)
}

// FromRuns is Planner.FromRuns for all scenarios.
func (l *List) FromRuns(from, sets []string) error {
	notes, err := fromRuns(l, l.Planners, from, sets)
	if err == nil {
		l.Plan.Notes = append(l.Plan.Notes, notes...)
	}
	return err
}

func (l *List) computePlan(runs []model.Run, sets []string) (err error) {
	first := l.Planners[0]
	progress := startProgress(first.Progress)
	defer progress.stop()

	var reqs []plan.Request
	for _, pl := range l.Planners {
		if err := pl.prepare(runs, sets); err != nil {
			return pl.inScenario(err)
		}
		if err := checkRequest(&pl.Request, pl.Base.Profile); err != nil {
			return pl.inScenario(planError(err))
		}

		req := pl.Request
		req.OnStep = progress.setStep
		req.KeysSetByUser = slices.Concat(req.KeysSetByUser, l.FixedKeys)
		reqs = append(reqs, req)
	}

	if first.Base.Profile.Service.Configured() {
		err = l.computeForService(reqs, first.Base.Profile, runs)
	} else {
		err = l.computeForWorkers(reqs, first.Base.Profile, runs)
	}
	if err != nil {
		return explainedPlanError(err, runs)
	}

	for i, pl := range l.Planners {
		pl.Plan = l.Plan.Scenarios[i]
		pl.noteUnpredicted()
	}
	return nil
}

func (l *List) computeForWorkers(reqs []plan.Request, p *profile.Profile, runs []model.Run) error {
	c, err := workermodel.Calibrate(runs)
	if err != nil {
		return err
	}
	for _, pl := range l.Planners {
		pl.calibration = c
	}

	if l.IsCheck {
		l.Plan, err = builtin.Check(reqs, p, c, l.announce)
	} else {
		l.Plan, err = builtin.BuildAll(reqs, p, c)
	}
	return err
}

// announce gives the verdict of a check while its details are still simulated.
func (l *List) announce(answer *plan.Plan) {
	if w := l.Planners[0].Progress; w != nil {
		for _, s := range answer.Scenarios {
			fmt.Fprintf(w, "scenario %s: %s\n", s.Name, strings.ToLower(s.Verdict()))
		}
	}
}

func (l *List) computeForService(reqs []plan.Request, p *profile.Profile, runs []model.Run) error {
	compute := userservice.BuildAll
	if l.IsCheck {
		compute = userservice.Check
	}
	list, err := compute(reqs, p, runs)
	if err != nil {
		return err
	}

	l.Plan = list.Plan
	l.drafts = list.Drafts
	noteMix(l.Plan, p)
	for i, pl := range l.Planners {
		pl.service = list.Answers[i]
	}
	return nil
}

func (l *List) nextProbe(p *profile.Profile, runs []model.Run, ceiling experiment.Ceiling, mayRun func(*plan.Probe) bool) *plan.Probe {
	first := l.Planners[0]
	switch {
	case p.Service.Configured() && len(runs) == 0:
		return first.nextProbe(p, runs, ceiling, mayRun)
	case p.Service.Configured():
		return l.nextServiceProbe(p, runs, mayRun)
	case l.IsCheck && len(runs) == 0:
		return builtin.ShortProbe(p)
	case l.IsCheck:
		return nil
	default:
		return probeOfWorkers(first, l.Plan, p, runs, ceiling, mayRun)
	}
}

// nextServiceProbe returns the first run that any scenario lacks.
func (l *List) nextServiceProbe(p *profile.Profile, runs []model.Run, mayRun func(*plan.Probe) bool) *plan.Probe {
	for i, draft := range l.drafts {
		switch probe := userservice.NextProbe(p, runs, draft); {
		case probe == nil:
		case mayRun(probe):
			return probe
		default:
			l.Planners[i].service.MarkUnfinished(probe)
		}
	}
	l.Plan.Combine()
	return nil
}

// WhyNotRun says why no run can verify any scenario, or returns "".
func (l *List) WhyNotRun() string {
	if !l.IsCheck {
		return l.Plan.WhyNotRun()
	}
	if slices.ContainsFunc(l.Planners, func(pl *Planner) bool { return pl.WhyNotRun() == "" }) {
		return ""
	}
	return l.Planners[0].WhyNotRun()
}

// Verify runs each scenario that can be run, and notes why the others cannot. It stops at the first error.
func (l *List) Verify(ctx context.Context, o VerifyOptions) error {
	defer l.Plan.Combine()
	for _, pl := range l.Planners {
		if why := pl.WhyNotRun(); why != "" {
			l.Plan.Notes = append(l.Plan.Notes, "the scenario "+pl.Plan.Name+" was not run, since "+why)
			continue
		}
		if err := pl.Verify(ctx, o); err != nil {
			return err
		}
	}
	return nil
}

// inScenario names the scenario in an error, and keeps its exit code.
func (pl *Planner) inScenario(err error) error {
	e, hasCode := errors.AsType[*exit.Error](err)
	if !hasCode || e.Err == nil || !pl.Question.IsItem() {
		return err
	}
	return exit.New(exit.Code(err), fmt.Errorf("scenario %s: %w", pl.Request.Name, e.Err))
}

// RequestFor completes the request for the settings of a profile, without any run.
func (pl *Planner) RequestFor(p *profile.Profile) (plan.Request, error) {
	pl.Base = &Base{Profile: p}
	err := cmp.Or(pl.Base.completeRequest(&pl.Request), pl.takeQuestion(p))
	if err == nil && !p.Service.Configured() { // a gate asks less of a service than a plan does
		err = checkRequest(&pl.Request, p)
	}
	return pl.Request, err
}
