package upgrade

import (
	"regexp"
	"slices"
	"time"

	"spillway/internal/profile"
)

// CandidateFor returns the profile that a gate runs against a baseline. That is candidate, unless it is one of the two
// metastable profiles, and the baseline has the shorter load that they had in fa378d8. It then gets that load too.
func CandidateFor(baseline, candidate *profile.Profile) *profile.Profile {
	const currentDuration, earlierDuration = 48 * time.Second, 42 * time.Second
	isMetastable := candidate.Name == "metastable" || candidate.Name == "metastable-cured"
	if !isMetastable || candidate.Load.Duration != currentDuration || baseline.Load.Duration != earlierDuration {
		return candidate
	}

	shortened := *candidate
	shortened.Load.Duration = earlierDuration
	return &shortened
}

// copyName matches the name that a file gets when it is copied into a baseline's directory and its
// original name is taken: the name ends in the first digits of a checksum.
var copyName = regexp.MustCompile(`^[^/]*-[0-9a-f]{8}(\.[^./]+)?$`)

// UnlistedCopies returns those files of a baseline's profile whose names show that spillway copied them there. A baseline
// lists its copies, so that obsolete ones can be removed, but those of early releases have no list.
func UnlistedCopies(files []string) []string {
	return slices.DeleteFunc(slices.Clone(files), func(name string) bool { return !copyName.MatchString(name) })
}
