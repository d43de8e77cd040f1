package loader

import (
	"slices"
	"strings"

	"spillway/internal/analysis/format"
	"spillway/internal/profile"
	"spillway/internal/secret"
	"spillway/internal/upgrade/retired"
)

// GivenSettings returns the arguments of --set that are worth saving, as changes, and the profile without them. after has
// all of sets, and read applies some of them to the user's profile. before is nil if it is valid only with a given setting.
func GivenSettings(after *profile.Profile, sets []string, read func(sets []string) (*profile.Profile, error)) (
	given []format.SettingChange, before *profile.Profile,
) {
	var secrets secret.Set
	after.AddSecrets(&secrets)
	isGiven := func(set string) bool {
		key, value, _ := strings.Cut(set, "=")
		return IsWorthSaving(retired.Key(key) + "=" + secrets.Redact(profile.RedactedValue(key, value)))
	}

	before, err := read(slices.DeleteFunc(slices.Clone(sets), isGiven))
	if err != nil {
		before = nil
	}

	for _, set := range sets {
		if isGiven(set) {
			change := changeOf(set, before, after)
			given = append(slices.DeleteFunc(given, func(earlier format.SettingChange) bool { return earlier.Key == change.Key }), change)
		}
	}
	return given, before
}

// changeOf describes an argument of --set. before may be nil.
func changeOf(set string, before, after *profile.Profile) format.SettingChange {
	key, value, _ := strings.Cut(set, "=")
	change := format.SettingChange{Key: retired.Key(key), To: value}
	if !profile.MayRenameItems(change.Key) {
		change.Key = after.WithItemNames(change.Key)
	}

	if before != nil {
		change.From = before.TextAt(change.Key)
	}
	if change.From != "" && change.From == after.TextAt(change.Key) {
		change.From = value // the same, in the user's spelling
	}
	return change
}
