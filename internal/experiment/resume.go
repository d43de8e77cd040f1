package experiment

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"

	"spillway/internal/analysis/compare"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/result/exit"
)

// This file lets an experiment continue in a directory that already has some of its runs. All runs in a directory
// must use one profile, and come from one machine and one origin.

// RunOnce returns the run stored in dir, executing it first if there is none. See Runner.Run for settingsLabel.
func (rn *Runner) RunOnce(ctx context.Context, dir, settingsLabel string, early EarlyEnd, p *profile.Profile) (*result.Result, error) {
	if err := rn.Claim(ctx, filepath.Dir(dir), p); err != nil {
		return nil, err
	}

	res, err := compare.ReadOrRun(ctx, dir, early.Objective, func(ctx context.Context, dir string) (*result.Result, error) {
		return rn.Run(ctx, p, settingsLabel, dir, early)
	})
	if err != nil {
		return nil, err
	}
	rn.Reuse.Count(res)
	return res, rn.checkSameMachine(res)
}

// Claim reserves a directory for the runs of one profile and one origin. Call it before a run there is reused.
func (rn *Runner) Claim(ctx context.Context, dir string, p *profile.Profile) error {
	return rn.claimOrigin(ctx, dir, p, func() error { return compare.ClaimDir(dir, rn.storedProfile(dir, p)) })
}

// storedProfile copies the files that a profile refers to into dir, and returns the profile as it
// is stored there. That has the faults that the runs inject, so a directory never mixes a stopped
// database with reset connections.
func (rn *Runner) storedProfile(dir string, p *profile.Profile) []byte {
	if adapted, err := rn.Adapt(p); err == nil { // the first run reports an error
		p = adapted
	}

	kept, err := rn.Files.Keep(dir, p)
	if err != nil {
		rn.Panel.Logf("%v", err) // the runs do not need the copies
	}
	return profile.Marshal(kept)
}

var errOtherMachine = errors.New("did not run on the same machine; choose another directory with -o")

// checkSameMachine rejects a run from a different machine than the first, as in a directory that
// was copied. Such runs are not comparable.
func (rn *Runner) checkSameMachine(r *result.Result) error {
	if rn.firstResult == nil {
		rn.firstResult = r
	}
	if d := compare.MachineDifference(rn.firstResult, r); d != nil {
		return exit.Usage(fmt.Errorf("%s and %s %w: %s", rn.firstResult.Dir, r.Dir, errOtherMachine, d))
	}
	return nil
}
