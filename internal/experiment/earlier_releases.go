package experiment

import (
	"slices"
	"time"

	"spillway/internal/profile"
)

// This file knows how the profile of a run differed in earlier releases, so that their directories and baselines
// stay usable.

// profilesOfAllReleases returns each profile that some release may have used for a run, starting with current. stored
// is the profile in the run's directory.
func profilesOfAllReleases(current *profile.Profile, earlier []*profile.Profile, stored []byte) (all []*profile.Profile) {
	for _, p := range append([]*profile.Profile{current}, earlier...) {
		all = append(all, p, EarlierBuiltIn(p), p.ExpectingStorm(stored))
	}
	return slices.DeleteFunc(all, func(p *profile.Profile) bool { return p == nil })
}

// EarlierBuiltIn returns a built-in profile with the load that it had in release fa378d8, or nil if p
// is not one whose load has changed since. Only the two metastable profiles have changed: their load is longer.
func EarlierBuiltIn(p *profile.Profile) *profile.Profile {
	const currentDuration, earlierDuration = 48 * time.Second, 42 * time.Second
	isMetastable := p.Name == "metastable" || p.Name == "metastable-cured"
	if !isMetastable || p.Load.Duration != currentDuration {
		return nil
	}

	earlier := *p
	earlier.Load.Duration = earlierDuration
	return &earlier
}
