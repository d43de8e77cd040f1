package sweep

import (
	"slices"
	"strings"

	"spillway/internal/analysis/format"
	"spillway/internal/profile"
)

// This file compares the best setting with the user's profile.

// Current is the value that the user's profile has for a varied or adjusted key.
type Current struct {
	Key   string `json:"key"`
	Name  string `json:"name"`  // Key, with the name of its class or queue
	Value string `json:"value"` // spelled as in a cell that has it; "" if the profile has none
}

// addCurrent sets Report.Current. base may be nil.
func (r *Report) addCurrent(base *profile.Profile, cells []*profile.Profile) {
	if base == nil {
		return
	}

	for _, key := range r.settingKeys() {
		current := Current{Key: key, Name: cells[0].WithItemNames(key), Value: base.TextAt(key)}
		cell := slices.IndexFunc(cells, func(p *profile.Profile) bool { return current.Value != "" && p.TextAt(key) == current.Value })
		axis := slices.IndexFunc(r.Axes, func(a profile.Axis) bool { return a.Key == key })
		if cell >= 0 && axis >= 0 {
			current.Value = r.Values(r.Rows[cell].Cell)[axis]
		}
		r.Current = append(r.Current, current)
	}
}

// Varied returns Settings beside the values of the user's profile.
func (r *Report) Varied(cell int) (settings []format.SettingChange) {
	for _, set := range r.Settings(cell) {
		key, value, _ := strings.Cut(set, "=")
		s := format.SettingChange{Key: key, To: value}
		if i := slices.IndexFunc(r.Current, func(c Current) bool { return c.Key == key }); i >= 0 {
			s.Key = r.Current[i].Name
			s.From = r.Current[i].Value
		}
		settings = append(settings, s)
	}
	return settings
}

// Changes returns all that the user's profile needs to become a cell: the given settings, and then the varied ones.
func (r *Report) Changes(cell int) []format.SettingChange {
	varied := r.Varied(cell)
	isVaried := func(given format.SettingChange) bool {
		return slices.ContainsFunc(varied, func(s format.SettingChange) bool { return s.Key == given.Key })
	}
	return append(slices.DeleteFunc(slices.Clone(r.Given), isVaried), varied...)
}

// CurrentCell returns the cell that has the settings of the user's profile, under the conditions of another. It returns
// false if none was run.
func (r *Report) CurrentCell(other int) (cell int, ok bool) {
	if len(r.Current) == 0 || slices.ContainsFunc(r.Given, format.SettingChange.Differs) {
		return 0, false
	}

	for cell := range r.Rows {
		isCurrent := !slices.ContainsFunc(r.Varied(cell), format.SettingChange.Differs)
		if isCurrent && r.Rows[cell].Runs > 0 && r.ConditionsText(cell) == r.ConditionsText(other) {
			return cell, true
		}
	}
	return 0, false
}
