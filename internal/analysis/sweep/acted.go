package sweep

import (
	"slices"

	"spillway/internal/analysis/acted"
	"spillway/internal/profile"
)

// No value is recommended for a key that never acted (see package acted), and cells that differ only in such keys
// count as one setting.

// IdleKey is a varied key that acted in no run, or may not have.
type IdleKey struct {
	Key    string `json:"key"`
	Reason string `json:"reason"`
}

// whyNeverActed returns "" if a key acted in some run, or may have.
func (r *Report) whyNeverActed(key string) string {
	if len(validRuns(r.Results)) == 0 {
		return ""
	}
	return acted.Never(key, slices.Concat(r.runs...)).Reason
}

// findUnusedKeys fills Report.MayBeIdle and two more lists. Report.NeverActed has the varied keys that were idle in the whole sweep. Row.Unused
// has the keys that make no difference to one cell: the idle ones, and those whose feature its setting turns off.
func (r *Report) findUnusedKeys() {
	r.MayBeIdle = nil
	for _, axis := range r.Axes {
		if reason := acted.Unseen(axis.Key, r.Results).Reason; reason != "" {
			r.MayBeIdle = append(r.MayBeIdle, IdleKey{axis.Key, reason})
		}
	}

	r.NeverActed = []IdleKey{}
	settings := r.grid().groupRows(isSetting)
	profiles := make([]*profile.Profile, len(r.Rows)) // nil if unknown
	for i := range r.Rows {
		r.Rows[i].Unused = nil
		if runs := r.runs[i]; len(runs) > 0 && len(runs[0].Profile) > 0 {
			profiles[i] = profile.Recorded(runs[0].Profile)
		}
	}

	for _, key := range r.settingKeys() {
		reason := r.whyNeverActed(key)
		mayHaveActed := reason == ""
		if !mayHaveActed && isVaried(key, r.Axes) {
			r.NeverActed = append(r.NeverActed, IdleKey{key, reason})
		}
		for _, rows := range settings {
			isOn := slices.ContainsFunc(rows, func(cell int) bool { return profiles[cell] == nil || len(acted.SetsToEnable(profiles[cell], key)) == 0 })
			if isOn && mayHaveActed {
				continue
			}
			for _, cell := range rows {
				r.Rows[cell].Unused = append(r.Rows[cell].Unused, key)
			}
		}
	}
}

// settingKeys returns the varied keys that are no conditions, and then the adjusted ones.
func (r *Report) settingKeys() (keys []string) {
	for _, a := range r.Axes {
		if isSetting(a) {
			keys = append(keys, a.Key)
		}
	}
	for _, a := range r.Adjusted {
		keys = append(keys, a.Key)
	}
	return keys
}

// NothingActed reports whether settings were varied, and none of them acted.
func (r *Report) NothingActed() bool {
	settingAxes, _ := splitAxes(r.Axes)
	return len(r.NeverActed) > 0 && len(r.NeverActed) == len(settingAxes)
}
