package experiment

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"spillway/internal/analysis/compare"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/result/exit"
)

// RunOnce returns the run stored in dir, executing it first if there is none. variants holds the
// current profile, followed by those that earlier releases used for the same run. See Runner.Run
// for settingsLabel.
func (rn *Runner) RunOnce(ctx context.Context, dir, settingsLabel string, early EarlyEnd, variants ...*profile.Profile) (*result.Result, error) {
	p, err := rn.Claim(filepath.Dir(dir), variants...)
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

// Claim reserves a directory for the runs of one profile, and returns that profile.
func (rn *Runner) Claim(dir string, variants ...*profile.Profile) (*profile.Profile, error) {
	p := rn.profileForDir(dir, variants...)
	return p, compare.ClaimDir(dir, rn.storedProfile(dir, p))
}

// profileForDir returns the profile for further runs in dir. variants holds the current profile,
// followed by those that earlier releases used for the same run. The current profile is returned
// unless dir was created for an earlier variant: all runs in a directory must use the same profile.
func (rn *Runner) profileForDir(dir string, variants ...*profile.Profile) *profile.Profile {
	stored, err := os.ReadFile(filepath.Join(dir, result.FileProfile))
	if err != nil {
		return variants[0] // a new directory: compare.ClaimDir writes the file, or reports the error
	}
	for _, variant := range variants {
		for _, p := range []*profile.Profile{variant, EarlierBuiltIn(variant), variant.ExpectingStorm(stored)} {
			if p != nil && profile.Equivalent(stored, rn.storedProfile(dir, p)) {
				if p != variants[0] && !rn.notedEarlierRelease {
					rn.notedEarlierRelease = true
					rn.Panel.Logf("%s is from an earlier release: its runs and their profile are reused", dir)
				}
				return p
			}
		}
	}
	return variants[0]
}

// EarlierBuiltIn returns a built-in profile with the load that it had in release fa378d8, or nil if p
// is not one whose load has changed since.
func EarlierBuiltIn(p *profile.Profile) *profile.Profile {
	const currentDuration, earlierDuration = 48 * time.Second, 42 * time.Second
	if p.Name != "metastable" && p.Name != "metastable-cured" || p.Load.Duration != currentDuration {
		return nil
	}
	earlier := *p
	earlier.Load.Duration = earlierDuration
	return &earlier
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
