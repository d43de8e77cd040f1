package profile

import (
	"cmp"
	"reflect"
	"slices"
	"strings"

	"spillway/internal/secret"
)

// originComment precedes Profile.Origin in the first line of a saved profile.
const originComment = "# Masked values are read from "

// originOf returns the Origin of a saved profile, or "".
func originOf(source Source) string {
	if rest, found := strings.CutPrefix(string(source.Data), originComment); found {
		origin, _, _ := strings.Cut(rest, "\n")
		return strings.TrimSpace(origin)
	}
	return ""
}

// Recovered returns a copy of the profile with the masked values that own has, as their tags prove.
// own may be invalid, as a profile that is complete only with --set is.
func (p *Profile) Recovered(own Source) *Profile {
	unmasked := map[string]string{} // by masked text
	if root, problems := parseSource(own); len(problems) == 0 {
		other := new(Profile)
		newDecoder(root).value(root, reflect.ValueOf(other).Elem(), "")
		other.mapTexts(func(path, name, text string) string {
			if masked := mask(path, name, text); secret.HasTag(masked) && !secret.HasTag(text) {
				unmasked[masked] = text
			}
			return text
		})
	}
	return p.mapTexts(func(_, _, text string) string { return cmp.Or(unmasked[text], text) })
}

// CompletedBy returns a saved profile that can run beside other, and the keys whose saved values are unknown.
// These have the value of other, as far as WithSecretsOf allows.
func (p *Profile) CompletedBy(other *Profile) (completed *Profile, unknownKeys []string) {
	p = p.Recovered(Source{Data: MarshalWithSecrets(other)})
	return p.WithSecretsOf(other), slices.DeleteFunc(p.MaskedKeys(), func(key string) bool { return strings.HasPrefix(key, "sweep.") })
}
