package planrun

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"spillway/internal/analysis/compare"
	"spillway/internal/analysis/plan"
	"spillway/internal/analysis/plan/builtin"
	"spillway/internal/analysis/plan/userservice"
	"spillway/internal/experiment"
	"spillway/internal/loader"
	"spillway/internal/model"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/result/describe"
	"spillway/internal/result/exit"
	"spillway/internal/run"
	"spillway/internal/sut"
	"spillway/internal/sys/interrupt"
)

// subject is a Planner or a List.
type subject interface {
	// nextProbe returns the next run that it lacks and that mayRun allows, or nil.
	nextProbe(p *profile.Profile, runs []model.Run, ceiling experiment.Ceiling, mayRun func(*plan.Probe) bool) *plan.Probe
	computePlan(runs []model.Run, sets []string) error
}

// prober makes the runs that a plan lacks.
type prober struct {
	options  RunOptions
	planners []*Planner
	planner  *Planner // the first, for what all share
	runner   *experiment.Runner
	runs     []model.Run
	made     []string // the key of each probe so far

	sets []string // for every run: the defaults of the section plan, and the mix of a service's classes
}

// Measure runs a profile, with --set arguments, until its runs give a plan.
func (pl *Planner) Measure(ctx context.Context, source profile.Source, sets []string, o RunOptions) error {
	return measure(ctx, pl, []*Planner{pl}, source, sets, o)
}

func measure(ctx context.Context, s subject, planners []*Planner, source profile.Source, sets []string, o RunOptions) (err error) {
	for _, pl := range planners {
		pl.UseProfile(source, o.URI)
		pl.hasOwnRuns = true
	}
	pr := &prober{options: o, planners: planners, planner: planners[0]}
	p, err := pr.readProfile(ctx, sets)
	if err != nil {
		return err
	}

	if pr.runner, err = o.StartRunner(ctx, p); err != nil {
		return err
	}
	pr.runner.Panel.ExpectBacklog()
	pr.runner.AwaitsProgress = pr.planner.choosesDrain
	pr.runner.AwaitInstances = true
	defer func() { err = exit.WithWriteError(err, pr.runner.Close()) }()

	for {
		probe := s.nextProbe(p, pr.runs, pr.runner.Ceiling, pr.mayRun)
		if probe == nil {
			return nil
		}
		if err := pr.runProbe(ctx, probe); err != nil {
			return err
		}
		if err := interrupt.Do(ctx.Done(), func() error { return s.computePlan(pr.runs, pr.planSets()) }); err != nil {
			return err
		}
	}
}

// mayRun reports whether a probe is new, and within the limits. The first is always made.
func (pr *prober) mayRun(probe *plan.Probe) bool {
	const probesOfScenario = 4
	next, err := pr.profileOf(probe.Sets) // runProbe reports an error
	exceedsCeiling := err == nil && pr.runner.Ceiling.Check(next) != nil
	most := userservice.MaxProbes + probesOfScenario*(len(pr.planners)-1)
	return len(pr.made) == 0 || (len(pr.made) < most && !slices.Contains(pr.made, probe.Key()) && !exceedsCeiling)
}

func (pl *Planner) nextProbe(p *profile.Profile, runs []model.Run, ceiling experiment.Ceiling, mayRun func(*plan.Probe) bool) *plan.Probe {
	if !p.Service.Configured() {
		return probeOfWorkers(pl, pl.Plan, p, runs, ceiling, mayRun)
	}

	probe := userservice.NextProbe(p, runs, pl.service)
	if probe != nil && !mayRun(probe) {
		pl.service.MarkUnfinished(probe)
		return nil
	}
	return probe
}

// probeOfWorkers returns the run that calibrates the built-in workers, and then one at the rate that their plan needs.
func probeOfWorkers(pl *Planner, answer *plan.Plan, p *profile.Profile, runs []model.Run, ceiling experiment.Ceiling, mayRun func(*plan.Probe) bool) *plan.Probe {
	if len(runs) == 0 {
		return builtin.FirstProbe(&pl.Request, p)
	}
	if len(runs) > 1 || ceiling.NeedsMaxRate() {
		return nil
	}

	if probe := builtin.ServerProbe(answer, pl.Base.Profile, runs[0].Result, cmp.Or(ceiling.MaxRate, math.Inf(1))); probe != nil && mayRun(probe) {
		return probe
	}
	return nil
}

// readProfile reads the profile, and refuses a question that no run could answer.
func (pr *prober) readProfile(ctx context.Context, sets []string) (*profile.Profile, error) {
	p, err := interrupt.Call(ctx.Done(), func() (*profile.Profile, error) {
		return loader.Parse(*pr.planner.source, loader.Overrides{URI: pr.options.URI})
	})
	if err != nil {
		p = &profile.Profile{} // it may be complete only with --set
	}
	takeSets(pr.planners, p, sets)
	if p, err = pr.profileOf(nil); err != nil {
		return nil, err
	}

	for _, pl := range pr.planners {
		if err := pl.checkQuestion(p, pr.options.WillVerify); err != nil {
			return nil, pl.inScenario(err)
		}
		pr.sets = append(pr.sets, pl.sectionSets...)
	}
	pr.sets = append(pr.sets, plan.MixingSets(p)...)
	return p, nil
}

// checkQuestion takes the question from a profile that is to be measured.
func (pl *Planner) checkQuestion(p *profile.Profile, willVerify bool) error {
	for _, set := range pl.userSets {
		key, _, _ := strings.Cut(set, "=")
		pl.Request.KeysSetByUser = append(pl.Request.KeysSetByUser, p.IndexedPath(key))
	}
	if err := pl.takeQuestion(p); err != nil {
		return err
	}
	if err := checkRequest(&pl.Request, p); err != nil {
		return planError(err)
	}

	if p.SendsRequests() {
		return exit.Usage(fmt.Errorf("%w: a plan sizes consumers, and this profile sends requests; `spillway search` finds the rate that it sustains",
			model.ErrRequest))
	}
	return pl.checkCeiling(p, willVerify)
}

// checkCeiling refuses a plan that cannot do without a run above the ceiling. The runs of a service do not have its profile's load.
func (pl *Planner) checkCeiling(p *profile.Profile, willVerify bool) error {
	hasCampaign := p.Load.TotalBacklog() > p.Load.Backlog
	needsBacklog := hasCampaign || (willVerify && pl.Request.Backlog > 0)
	if p.Service.Configured() || (needsBacklog && pl.Ceiling(p).NeedsMaxRate()) {
		return pl.Ceiling(p).Require("this plan publishes a backlog")
	}

	var verification profile.Profile
	if willVerify {
		verification.Load.Rate = model.WorkloadOf(&pl.Request.Scenario).PeakRate / float64(pl.Request.Stacks*pl.Request.Queues)
	}
	return pl.Ceiling(p).Check(p, &verification)
}

// profileOf returns the user's profile with the settings of a probe.
func (pr *prober) profileOf(sets []string) (*profile.Profile, error) {
	return pr.options.loadProfile(*pr.planner.source, pr.planner.userSets, pr.sets, sets)
}

// planSets returns the user's settings that the plan must apply again, because a probe has replaced
// them. The profiles of the runs already have the others.
func (pr *prober) planSets() []string {
	if !pr.runs[0].Profile.Service.Configured() {
		return slices.DeleteFunc(slices.Clone(pr.planner.userSets), isAboutFaults)
	}
	return slices.DeleteFunc(slices.Clone(pr.planner.userSets), func(set string) bool {
		key, _, _ := strings.Cut(set, "=")
		return !slices.Contains([]string{"service.count", "load.arrivals", "load.duration", "load.warmup", "drain.timeout", "topology.time_scale"}, key)
	})
}

// runProbe runs a probe. If the service's delays cannot be shortened that much, it tries once more at their full length.
func (pr *prober) runProbe(ctx context.Context, probe *plan.Probe) error {
	pr.made = append(pr.made, probe.Key())
	p, err := pr.profileOf(probe.Sets)
	if err != nil {
		return err
	}
	dir := filepath.Join(pr.planner.Dir, freeRunName(pr.planner.Dir, "run"))
	res, err := compare.ReadOrRun(ctx, dir, "", func(ctx context.Context, dir string) (*result.Result, error) {
		pr.runner.Panel.BeginStep(probeStep(p, probe, len(pr.runs)))
		return pr.runner.Run(ctx, p, probe.Purpose, dir, experiment.EarlyEnd{Saturate: probe.Saturates, ExpectedRate: probe.ExpectedRate})
	})
	if full := probe.Unshortened(); full != nil && ctx.Err() == nil && errors.Is(err, run.ErrEnvironment) {
		_ = os.RemoveAll(dir) // this command made it, and a later plan from its directory would only exclude it
		return pr.runProbe(ctx, full)
	}
	switch {
	case errors.Is(err, sut.ErrInstanceExits):
		return exit.Invalid(fmt.Errorf("no plan: in the run of %s, %w; see %s", probe.Purpose, err, dir))
	case err != nil:
		return experiment.RunError(ctx, err)
	case res.BrokeGuarantee():
		return exit.New(result.ExitBroken, fmt.Errorf("no plan: the run of %s broke a guarantee: %s; see %s",
			probe.Purpose, result.Plain(describe.FirstError(res)), dir))
	case res.CrashedUnderLoad():
		return exit.Invalid(fmt.Errorf("no plan: in the run of %s, %s; see %s", probe.Purpose, result.Plain(res.FirstCrash().Message()), dir))
	case res.Measured() && res.LacksPercentiles():
		return exit.Invalid(fmt.Errorf("no plan: the run of %s is unusable: %s; see %s", probe.Purpose, model.TooFewSamples, dir))
	case !res.Measured():
		err := fmt.Errorf("no plan: the run of %s is invalid: %s; see %s", probe.Purpose, result.Plain(describe.FirstError(res)), dir)
		return exit.Invalid(compare.BusyOf(res).Explain(err))
	}
	saved, err := loader.Read(filepath.Join(dir, result.FileProfile), nil)
	pr.runs = append(pr.runs, model.Run{Result: res, Profile: saved})
	return err
}
