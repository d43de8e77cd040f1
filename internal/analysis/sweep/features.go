package sweep

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"spillway/internal/analysis/acted"
	"spillway/internal/profile"
)

// ErrFeatureOff is returned by Series.Check for a varied key whose feature is off in every cell.
var ErrFeatureOff = errors.New("has no effect in any combination")

// checkFeatures rejects an axis whose feature is off in the profiles of all cells.
func checkFeatures(axes []profile.Axis, profiles []*profile.Profile) error {
	for _, axis := range axes {
		if !slices.ContainsFunc(profiles, func(p *profile.Profile) bool { return acted.SetsToEnable(p, axis.Key) == nil }) {
			return fmt.Errorf("%s %w, because its feature is off; turn it on with %s", axis.Key, ErrFeatureOff, enablingFlags(axes, acted.SetsToEnable(profiles[0], axis.Key)))
		}
	}
	return nil
}

// enablingFlags formats sets as flags. An axis overrides --set, so a varied key needs another value.
func enablingFlags(axes []profile.Axis, sets []string) string {
	var flags, values []string
	for _, set := range sets {
		key, value, _ := strings.Cut(set, "=")
		if i := slices.IndexFunc(axes, func(a profile.Axis) bool { return a.Key == key }); i >= 0 {
			values = append(values, "--vary "+profile.ShellWord(key+"="+strings.Join(axes[i].Values, ",")+","+value))
		} else {
			flags = append(flags, "--set "+set)
		}
	}
	text := strings.Join(slices.Concat(flags, values), " ")
	if len(values) > 0 {
		text += ", in place of the present values"
	}
	return text
}
