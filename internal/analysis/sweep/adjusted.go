package sweep

import (
	"encoding/json"
	"maps"
	"slices"
	"strconv"
	"strings"

	"spillway/internal/analysis/compare"
	"spillway/internal/profile"
	"spillway/internal/result"
)

// Adjusted is a key that is not varied, but whose value follows a key that is. An example is
// workers.ack_batch, which is lowered to fit workers.prefetch. The varied key alone must not be
// credited with the effect.
type Adjusted struct {
	Key    string   `json:"key"`
	Values []string `json:"values"` // by cell
}

// adjustedKeys returns the numbers in which the cells' profiles differ, apart from the axes, and the keys that follow a choice.
func adjustedKeys(axes []profile.Axis, profiles []*profile.Profile) []Adjusted {
	values := map[string][]string{}
	first := asRun(profiles[0])
	for cell, p := range profiles {
		for _, d := range compare.SettingDifferences(first, asRun(p)) {
			if values[d.Path] == nil {
				values[d.Path] = slices.Repeat([]string{d.A}, len(profiles))
			}
			values[d.Path][cell] = d.B
		}
	}
	adjusted := []Adjusted{}
	for _, key := range slices.Sorted(maps.Keys(values)) {
		followsChoice := slices.ContainsFunc(profiles, func(p *profile.Profile) bool {
			return slices.ContainsFunc(p.Adjusted, func(a profile.Adjustment) bool { return a.Path == key })
		})
		if !isVaried(key, axes) && (followsChoice || !slices.ContainsFunc(values[key], isNoInteger)) {
			adjusted = append(adjusted, Adjusted{key, values[key]})
		}
	}
	return adjusted
}

// asRun wraps a profile in an otherwise empty result, so that compare.SettingDifferences can read
// it.
func asRun(p *profile.Profile) []*result.Result {
	text, _ := json.Marshal(p.Redacted()) // cannot fail: every run stores its profile in this way
	return []*result.Result{{Profile: text}}
}

// isVaried reports whether a key is an axis, is part of one, or contains one.
func isVaried(key string, axes []profile.Axis) bool {
	return slices.ContainsFunc(axes, func(a profile.Axis) bool {
		return strings.HasPrefix(key+".", a.Key+".") || strings.HasPrefix(a.Key, key+".")
	})
}

func isNoInteger(text string) bool {
	_, err := strconv.Atoi(text)
	return err != nil
}

// adjustedSettings returns a cell's values of the adjusted keys, as --set arguments.
func (r *Report) adjustedSettings(cell int) (words []string) {
	for _, a := range r.Adjusted {
		if !slices.Contains(r.Rows[cell].Unused, a.Key) {
			words = append(words, a.Key+"="+a.Values[cell])
		}
	}
	return words
}
