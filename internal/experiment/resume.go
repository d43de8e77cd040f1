package experiment

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"spillway/internal/analysis/compare"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/result/exit"
)

// This file lets an experiment continue in a directory that already has some of its runs. All runs in a directory
// must use one profile, and come from one machine.

// RunOnce returns the run stored in dir, executing it first if there is none. See Claim for current and earlier, and
// Runner.Run for settingsLabel.
func (rn *Runner) RunOnce(
	ctx context.Context, dir, settingsLabel string, early EarlyEnd, current *profile.Profile, earlier ...*profile.Profile,
) (*result.Result, error) {
	p, err := rn.Claim(filepath.Dir(dir), current, earlier...)
	if err != nil {
		return nil, err
	}

	res, err := compare.ReadOrRun(ctx, dir, early.Objective, func(ctx context.Context, dir string) (*result.Result, error) {
		return rn.Run(ctx, p, settingsLabel, dir, early)
	})
	if err != nil {
		return nil, err
	}
	return res, rn.checkSameMachine(res)
}

// Claim reserves a directory for the runs of one profile, and returns that profile. That is current, unless an earlier
// release has started the directory. earlier has the profiles that such releases used for the same run, as far as the
// caller knows them.
func (rn *Runner) Claim(dir string, current *profile.Profile, earlier ...*profile.Profile) (*profile.Profile, error) {
	p := rn.profileForDir(dir, current, earlier...)
	return p, compare.ClaimDir(dir, rn.storedProfile(dir, p))
}

// profileForDir returns the profile for further runs in dir: the one that matches the profile stored there, or else
// current.
func (rn *Runner) profileForDir(dir string, current *profile.Profile, earlier ...*profile.Profile) *profile.Profile {
	stored, err := os.ReadFile(filepath.Join(dir, result.FileProfile))
	if err != nil {
		return current // a new directory: compare.ClaimDir writes the file, or reports the error
	}

	for _, p := range profilesOfAllReleases(current, earlier, stored) {
		if !profile.Equivalent(stored, rn.storedProfile(dir, p)) {
			continue
		}

		if p != current && !rn.notedEarlierRelease {
			rn.notedEarlierRelease = true
			rn.Panel.Logf("%s is from an earlier release: its runs and their profile are reused", dir)
		}
		return p
	}
	return current // compare.ClaimDir reports the mismatch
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
