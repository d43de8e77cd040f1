package planrun

import (
	"math"

	"spillway/internal/analysis/plan"
	"spillway/internal/profile"
	"spillway/internal/traffic"
)

// This file keeps the runs of a plan, and those that it proposes, below the ceiling.

// checkCeiling refuses a plan that cannot do without a run above the ceiling.
func (pr *prober) checkCeiling(p *profile.Profile) error {
	pl := pr.planner
	ceiling := pl.Ceiling(p)
	switch hasCampaign := p.Load.TotalBacklog() > p.Load.Backlog; {
	case p.Service.Configured(): // its probes replace the profile's load
		return ceiling.Require("a plan saturates your service to measure its capacity")
	case hasCampaign && ceiling.NeedsMaxRate():
		return ceiling.Require("a plan publishes a part of each class's backlog")
	}
	if err := ceiling.Check(pr.options.Loader.Files, p); err != nil || !pr.options.WillVerify {
		return err
	}

	verification := *p
	verification.Load = profile.Load{Rate: pl.statedRate() / float64(pl.Request.Stacks*pl.Request.Queues)}
	return pl.checkVerification(&verification)
}

// leavesOut reports whether a further probe exceeds the ceiling, and then says so in the plan.
func (pr *prober) leavesOut(probe *plan.Probe) bool {
	p, err := pr.profileOf(probe.Sets) // runProbe reports the error
	if len(pr.runs) == 0 || err != nil || pr.runner.Ceiling.Check(pr.runner.Files, p) == nil {
		return false
	}
	pr.planner.Plan.Notes = append(pr.planner.Plan.Notes, "not checked: "+probe.Purpose+", since "+pr.runner.Ceiling.Reason())
	return true
}

// checkVerification refuses a verification run above the ceiling.
func (pl *Planner) checkVerification(p *profile.Profile) error {
	const rounding = 1.001
	ceiling := pl.Ceiling(p)
	switch {
	case ceiling.MaxRate > 0:
		return ceiling.Check(nil, p) // it replays no file
	case pl.Request.Backlog > 0, p.Load.TotalBacklog() > int64(len(p.Load.Classes)): // an idle class gets one message
		return ceiling.Require("--verify publishes a backlog")
	case p.Load.Rate > rounding*pl.statedRate():
		return ceiling.Require("--verify exceeds the planned rate")
	default:
		return nil
	}
}

// AllowsMissingRun reports whether the ceiling allows the run of Plan.MissingRunSets. A single run publishes its backlog at full speed.
func (pl *Planner) AllowsMissingRun() bool {
	highest := pl.Ceiling(pl.Base.Profile).Highest(max(pl.statedRate(), pl.Base.Profile.Load.Rate))
	if math.IsInf(highest, 1) {
		return true
	}
	p, err := plan.WithSets(pl.Base.Profile, pl.Plan.MissingRunSets)
	return err == nil && p.Load.TotalBacklog() == 0 && traffic.Files{}.PeakRate(&p.Load) <= highest
}

// statedRate returns the highest rate of the question.
func (pl *Planner) statedRate() float64 {
	return max(pl.Request.Rate, plan.WorkloadOf(&pl.Request).PeakRate)
}
