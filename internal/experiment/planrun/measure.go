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

// prober makes the runs that a plan lacks.
type prober struct {
	options RunOptions
	planner *Planner
	runner  *experiment.Runner
	runs    []model.Run
	made    []string // the key of each probe so far

	mixingSets []string // for the classes of a user's service
}

// Measure runs a profile, with --set arguments, until its runs give a plan.
func (pl *Planner) Measure(ctx context.Context, source profile.Source, sets []string, o RunOptions) (err error) {
	pl.source = &source
	pl.uri = o.URI
	pr := &prober{options: o, planner: pl}
	p, err := pr.readProfile(ctx, sets)
	if err != nil {
		return err
	}
	if pr.runner, err = o.StartRunner(ctx, p); err != nil {
		return err
	}
	pr.runner.Panel.ExpectBacklog()
	pr.runner.AwaitsProgress = pl.choosesDrain
	pr.runner.AwaitInstances = true
	defer func() { err = exit.WithWriteError(err, pr.runner.Close()) }()
	for probe := pr.nextProbe(p); probe != nil; probe = pr.nextProbe(p) {
		next, err := pr.profileOf(probe.Sets) // runProbe reports an error
		exceedsCeiling := err == nil && pr.runner.Ceiling.Check(next) != nil
		if len(pr.made) >= userservice.MaxProbes || slices.Contains(pr.made, probe.Key()) || exceedsCeiling {
			if pl.service != nil {
				pl.service.MarkUnfinished(probe)
			}
			break
		}
		if err := pr.runProbe(ctx, probe); err != nil {
			return err
		}
		if err := interrupt.Do(ctx.Done(), func() error { return pl.computePlan(pr.runs, pr.planSets()) }); err != nil {
			return err
		}
	}
	return nil
}

func (pr *prober) nextProbe(p *profile.Profile) *plan.Probe {
	if p.Service.Configured() {
		return userservice.NextProbe(p, pr.runs, pr.planner.service)
	}
	if len(pr.runs) == 0 {
		return builtin.FirstProbe(&pr.planner.Request, p)
	}
	if ceiling := pr.runner.Ceiling; len(pr.runs) == 1 && !ceiling.NeedsMaxRate() {
		return builtin.ServerProbe(pr.planner.Plan, pr.planner.Base.Profile, cmp.Or(ceiling.MaxRate, math.Inf(1)))
	}
	return nil
}

// readProfile reads the profile, and refuses a question that no run could answer.
func (pr *prober) readProfile(ctx context.Context, sets []string) (*profile.Profile, error) {
	pl := pr.planner
	p, err := interrupt.Call(ctx.Done(), func() (*profile.Profile, error) {
		return loader.Parse(*pl.source, loader.Overrides{URI: pr.options.URI})
	})
	if err != nil {
		p = &profile.Profile{} // it may be complete only with --set
	}
	pl.userSets = pl.moveSetsToRequest(p, sets)
	if p, err = pr.profileOf(nil); err != nil {
		return nil, err
	}
	pr.mixingSets = plan.MixingSets(p)
	for _, set := range pl.userSets {
		key, _, _ := strings.Cut(set, "=")
		pl.Request.KeysSetByUser = append(pl.Request.KeysSetByUser, p.IndexedPath(key))
	}
	if err := pl.takeQuestion(p); err != nil {
		return nil, err
	}
	if err := checkRequest(&pl.Request, p); err != nil {
		return nil, planError(err)
	}
	if p.SendsRequests() {
		return nil, exit.Usage(fmt.Errorf("%w: a plan sizes consumers, and this profile sends requests; `spillway search` finds the rate that it sustains",
			model.ErrRequest))
	}
	return p, pl.checkCeiling(p, pr.options.WillVerify)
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
	return pr.options.loadProfile(*pr.planner.source, pr.planner.userSets, pr.planner.sectionSets, pr.mixingSets, sets)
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
