package loader

import (
	"slices"

	"spillway/internal/profile"
	"spillway/internal/result/exit"
	"spillway/internal/secret"
	"spillway/internal/sys/fspath"
	"spillway/profiles"
)

// withOwnSecrets ties a profile that has secrets to the user's file, and reads its masked values from there.
func withOwnSecrets(p *profile.Profile, source profile.Source) *profile.Profile {
	if p.Origin == "" && fspath.Exists(source.Name) && len(p.Redacted().MaskedKeys()) > 0 {
		p.Origin = source.Name
	}
	if p.Origin == "" || len(p.MaskedKeys()) == 0 {
		return p
	}

	own, _ := profiles.Resolve(p.Origin) // without it, the values stay masked, which a run reports
	return p.Recovered(own)
}

// checkMaskedOverrides refuses a suggested command with a masked value that only its user knows.
func checkMaskedOverrides(p *profile.Profile, o Overrides) error {
	sets, _ := o.Settings() // p has them, so they are valid
	for _, set := range sets {
		isSet := func(key string) bool { return IsAtOrBelow(key, set.Path) }
		if secret.HasTag(set.Value) && slices.ContainsFunc(p.MaskedKeys(), isSet) {
			return exit.InvalidUsagef("the value of %s is masked, and your profile does not have it; write it in place of %s",
				profile.Printable(set.Path), profile.Printable(set.Value))
		}
	}
	return nil
}
