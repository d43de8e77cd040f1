package planrun

import (
	"context"
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"strings"
	"time"

	"spillway/internal/analysis/compare"
	"spillway/internal/analysis/plan"
	"spillway/internal/analysis/plan/builtin"
	"spillway/internal/experiment"
	"spillway/internal/loader"
	"spillway/internal/model"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/result/exit"
	"spillway/internal/sys/interrupt"
)

// runOverhead is the estimated time that a run takes in addition to its load, for the progress
// bar.
const runOverhead = 5 * time.Second

// VerifyOptions configure the run that verifies a plan.
type VerifyOptions struct {
	RunOptions

	Length time.Duration // of the load, after any outage; 0 is the default
	// ExplainsBusyMachine says that the caller prints the cause and the remedy if only the machine has made the run
	// invalid. The error then has no message.
	ExplainsBusyMachine bool
}

// Verify runs the plan's settings and judges the plan by that run. On error the verdict is unchanged.
func (pl *Planner) Verify(ctx context.Context, o VerifyOptions) error {
	check, err := interrupt.Call(ctx.Done(), func() (*plan.Check, error) {
		if pl.service != nil {
			return pl.service.NewCheck(o.Length)
		}
		return builtin.NewCheck(pl.Plan, pl.Request, pl.Base.Profile, pl.calibration, o.Length)
	})
	if err != nil {
		return planError(err)
	}
	p, err := pl.profileToVerify(&o.RunOptions, check)
	if err != nil {
		return err
	}
	if err := pl.checkVerification(p); err != nil {
		return err
	}
	runner, err := o.StartRunner(ctx, p)
	if err != nil {
		return err
	}
	runner.AwaitsProgress = pl.choosesDrain
	runner.AwaitInstances = true
	name := freeRunName(pl.Dir, "verify")
	dir := filepath.Join(pl.Dir, name)
	res, err := compare.ReadOrRun(ctx, dir, "", func(ctx context.Context, dir string) (*result.Result, error) {
		runner.Panel.BeginStep("verifying "+pl.subjectText(), 0, 1, check.Length()+runOverhead)
		return runner.Run(ctx, p, strings.Join(pl.Plan.Sets(), " "), dir, experiment.EarlyEnd{})
	})
	closeErr := runner.Close()
	if err != nil {
		return exit.WithWriteError(experiment.RunError(ctx, err), closeErr)
	}
	pl.VerificationRun = res
	switch {
	case res.BrokeGuarantee():
		err = exit.New(result.ExitBroken, fmt.Errorf("the verification run broke a guarantee; see %s", dir))
	case res.InvalidOnlyByHost() && o.ExplainsBusyMachine:
		err = exit.Silent(result.ExitInvalid)
	case !res.Measured() || res.LacksPercentiles():
		err = exit.Invalid(fmt.Errorf("the verification run is invalid or too short, so the plan is not verified; see %s", dir))
	default:
		check.Judge(res, name)
	}
	if err != nil {
		pl.Plan.NoteUnusable(res)
	}
	return exit.WithWriteError(err, closeErr)
}

func (pl *Planner) subjectText() string {
	if pl.Question.IsItem() {
		return "the scenario " + pl.Request.Name
	}
	return "the plan"
}

// checkVerification refuses a verification run above the ceiling.
func (pl *Planner) checkVerification(p *profile.Profile) error {
	hasBacklog := pl.Request.Backlog > 0 || p.Load.TotalBacklog() > int64(len(p.Load.Classes)) // an idle class gets one message
	stated := max(pl.Request.Rate, model.WorkloadOf(&pl.Request.Scenario).PeakRate)
	if err := pl.Ceiling(p).Require("--verify exceeds the planned rate, or publishes a backlog"); err != nil && (hasBacklog || p.Load.Rate > 1.001*stated) {
		return err
	}
	return pl.Ceiling(p).Check(p)
}

// VerificationLength returns about how long Verify takes with a VerifyOptions.Length, or 0 if it would fail.
// isAllowed is false if the ceiling does not allow that run.
func (pl *Planner) VerificationLength(length time.Duration) (_ time.Duration, isAllowed bool) {
	var check *plan.Check
	var err error
	if pl.service != nil {
		check, err = pl.service.NewCheck(length)
	} else {
		check, err = builtin.PrepareCheck(pl.Plan, pl.Request, pl.Base.Profile, pl.calibration, length)
	}

	if err != nil {
		return 0, true
	}
	return check.Length() + runOverhead, pl.checkVerification(check.Profile) == nil
}

// choosesDrain reports whether the user has left the drain.timeout of the plan's runs to the planner.
func (pl *Planner) choosesDrain(*profile.Profile) bool {
	inProfile := pl.source != nil && loader.SetsDrainTimeout(*pl.source, nil)
	return !inProfile && !pl.Request.SetByUser("drain.timeout")
}

// profileToVerify returns the profile that the plan started from, with the settings of the check.
func (pl *Planner) profileToVerify(o *RunOptions, check *plan.Check) (*profile.Profile, error) {
	if pl.source != nil {
		return o.loadProfile(*pl.source, pl.userSets, check.Sets)
	}
	source, err := o.Loader.Source(pl.Base.File, nil)
	if err != nil {
		return nil, err
	}
	return o.loadProfile(source, pl.Base.Sets, check.Sets)
}

// freeRunName returns an unused directory name for a run. Existing runs may belong to
// another plan.
func freeRunName(dir, kind string) string {
	for n := 1; ; n++ {
		name := fmt.Sprintf("%s-%02d", kind, n)
		if _, err := os.Stat(filepath.Join(dir, name)); errors.Is(err, os.ErrNotExist) || n == math.MaxInt16 {
			return name
		}
	}
}
