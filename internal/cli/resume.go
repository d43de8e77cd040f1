package cli

import (
	"fmt"
	"os"
	"path/filepath"
	"time"

	"spillway/internal/analysis/compare"
	"spillway/internal/analysis/gate"
	"spillway/internal/profile"
	"spillway/internal/result"
)

// profileForDir returns the profile for further runs in dir. variants holds the current profile,
// followed by those that earlier releases used for the same run. The current profile is returned
// unless dir was created for an earlier variant: all runs in a directory must use the same profile.
func (rn *runner) profileForDir(dir string, variants ...*profile.Profile) *profile.Profile {
	stored, err := os.ReadFile(filepath.Join(dir, result.FileProfile))
	if err != nil {
		return variants[0] // a new directory: compare.Claim writes the file, or reports the error
	}
	for _, variant := range variants {
		for _, p := range []*profile.Profile{variant, earlierBuiltIn(variant), variant.ExpectingStorm(stored)} {
			if p != nil && profile.Equivalent(stored, rn.storedProfile(dir, p)) {
				if p != variants[0] && !rn.notedEarlierRelease {
					rn.notedEarlierRelease = true
					rn.panel.Logf("%s is from an earlier release: its runs and their profile are reused", dir)
				}
				return p
			}
		}
	}
	return variants[0]
}

// matchEarlierBuiltIn gives a gate's candidate (side B) the load.duration of its baseline (side A),
// if the baseline was recorded by a release in which the built-in profile had a different duration.
func (a *app) matchEarlierBuiltIn(profiles map[string]*profile.Profile) {
	earlier := earlierBuiltIn(profiles[compare.B])
	if earlier != nil && gate.WorkloadDifference(a.differences(profiles[compare.A], earlier)) == nil {
		profiles[compare.B] = earlier
		fmt.Fprintf(a.stderr, "the baseline is from an earlier release: both sides run with its load.duration, %v\n", earlier.Load.Duration)
	}
}

// earlierBuiltIn returns a built-in profile with the load that it had in release fa378d8, or nil if p
// is not one whose load has changed since.
func earlierBuiltIn(p *profile.Profile) *profile.Profile {
	const currentDuration, earlierDuration = 48 * time.Second, 42 * time.Second
	if p.Name != "metastable" && p.Name != "metastable-cured" || p.Load.Duration != currentDuration {
		return nil
	}
	earlier := *p
	earlier.Load.Duration = earlierDuration
	return &earlier
}
