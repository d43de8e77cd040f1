package sweep

import (
	"cmp"
	"slices"
	"strings"

	"spillway/internal/analysis/format"
	"spillway/internal/profile"
	"spillway/internal/result"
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

// settingsOf returns Settings beside the values of the user's profile.
func (r *Report) settingsOf(cell int) (settings []format.SettingChange) {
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

// Best returns the cell that is recommended, or that leads an undecided sweep. It returns false if there is none.
func (a Answer) Best() (cell int, ok bool) {
	return a.cell, (a.decision == Recommended || a.decision == Undecided) && !a.report.NothingActed()
}

// Settings returns all that the user's profile needs to become the Best cell: the given settings, and then the varied ones.
func (a Answer) Settings() []format.SettingChange {
	varied := a.report.settingsOf(a.cell)
	isVaried := func(given format.SettingChange) bool {
		return slices.ContainsFunc(varied, func(s format.SettingChange) bool { return s.Key == given.Key })
	}
	return append(slices.DeleteFunc(slices.Clone(a.report.Given), isVaried), varied...)
}

// CurrentCell returns the cell that has the settings of the user's profile, under the conditions of the Best one. It
// returns false if none was run.
func (a Answer) CurrentCell() (cell int, ok bool) {
	r := a.report
	if len(r.Current) == 0 || slices.ContainsFunc(r.Given, format.SettingChange.Differs) {
		return 0, false
	}

	for cell := range r.Rows {
		isCurrent := !slices.ContainsFunc(r.settingsOf(cell), format.SettingChange.Differs)
		if isCurrent && r.Rows[cell].Runs > 0 && r.conditionsText(cell) == r.conditionsText(a.cell) {
			return cell, true
		}
	}
	return 0, false
}

// Figure is a metric by which the cells are ranked or judged.
type Figure struct {
	Path    string
	Title   string
	Limit   string     // the threshold on it, or ""
	Medians []*float64 // by cell
}

// Text formats the median of a cell, or returns "".
func (f *Figure) Text(cell int) string {
	switch x := f.Medians[cell]; {
	case x == nil:
		return ""
	case f.Path == goodputPath || f.Path == settledPath:
		return format.Rate(*x)
	default:
		return Objective{Path: f.Path}.Text(*x)
	}
}

// Figures returns the objectives that have ranked the cells, the recovery time after a fault, and the metrics with a threshold.
func (r *Report) Figures() (figures []Figure) {
	add := func(path, title string, median func(cell int) *float64) {
		f := Figure{Path: path, Title: title}
		for cell := range r.Rows {
			f.Medians = append(f.Medians, median(cell))
		}
		if slices.ContainsFunc(f.Medians, func(x *float64) bool { return x != nil }) {
			figures = append(figures, f)
		}
	}

	for k, o := range r.Scored() {
		if r.Ranks(k) {
			add(o.Path, o.Title(), func(cell int) *float64 { return r.Shown(cell, k) })
		}
	}
	if r.Rows[0].Retries != nil {
		add(recoveryPath, result.NameOf(recoveryPath), func(cell int) *float64 { return r.Rows[cell].Retries.Recovery })
	}

	for _, m := range r.Limited {
		hasPath := func(f Figure) bool { return f.Path == m.Path }
		if !slices.ContainsFunc(figures, hasPath) {
			add(m.Path, result.NameOf(m.Path), func(cell int) *float64 { return m.Medians[cell] })
		}
		if i := slices.IndexFunc(figures, hasPath); i >= 0 {
			figures[i].Limit = m.Threshold
		}
	}
	return figures
}

const recoveryPath = "retry_storm.recovery_seconds"

// outcomeWords gives the rates and times of some cells, such as "p99 10 ms or 12 ms".
func (r *Report) outcomeWords(cells ...int) (words []string) {
	for _, f := range r.Figures() {
		var texts []string
		for _, cell := range cells {
			texts = append(texts, cmp.Or(f.Text(cell), result.NotMeasured))
		}
		values := strings.Join(slices.Compact(texts), " or ")

		switch isTime := profile.IsTime(f.Path) && !strings.HasSuffix(f.Path, "_per_message"); {
		case f.Medians[cells[0]] == nil:
		case f.Path == goodputPath || f.Path == settledPath:
			words = append(words, values)
		case isTime:
			words = append(words, format.ShortName(f.Path)+" "+values)
		}
	}
	return words
}

// bestHeadline names the changes of the Best cell, and its figures.
func (a Answer) bestHeadline(suffix string) string {
	r := a.report
	h := format.Headline{Changes: format.ChangesInWords(a.Settings()), Outcomes: r.outcomeWords(a.cell), Suffix: a.conditionsSuffix() + suffix}
	if len(h.Changes) == 0 {
		h.Changes = []string{"the current settings"}
	}
	return h.String()
}

// finalistsHeadline names what tells the finalists apart, the changes that they share, and the figures of both.
func (a Answer) finalistsHeadline(suffix string) string {
	r := a.report
	first := r.Choice.Best
	second := *r.Choice.RunnerUp
	shared := slices.DeleteFunc(a.Settings(), func(s format.SettingChange) bool {
		isOf := func(cell int) bool { return slices.Contains(r.settingsOf(cell), s) }
		return isOf(first) && !isOf(second)
	})

	either := r.contrastText(first, second) + " or " + r.contrastText(second, first)
	h := format.Headline{Changes: []string{either}, Outcomes: r.outcomeWords(first, second), Suffix: a.conditionsSuffix() + suffix}
	switch words := format.ChangesInWords(shared); {
	case len(format.List(words)) > maxPhrase:
		h.Qualifier = ", with " + result.Plural(len(words), "other change")
	case len(words) > 0:
		h.Qualifier = ", with " + format.List(words)
	}
	return h.String()
}

// maxPhrase is the length from which a part of a headline is counted, or replaced by the number of its cell.
const maxPhrase = 32

// contrastText names the settings in which a cell differs from another, or else the cell.
func (r *Report) contrastText(cell, other int) string {
	settings := r.settingsOf(cell)
	for i := range settings {
		settings[i].From = ""
		for _, s := range r.settingsOf(other) {
			if s.Key == settings[i].Key {
				settings[i].From = s.To
			}
		}
	}

	text := strings.Join(format.ChangesInWords(settings), " with ")
	if text == "" || len(text) > maxPhrase || strings.HasPrefix(text, "another ") {
		return cellsText([]int{cell})
	}
	return text
}

// conditionsSuffix says under which of several conditions the figures of a headline were measured, and if its times are not those of
// production.
func (a Answer) conditionsSuffix() (suffix string) {
	switch conditions := a.report.conditionsText(a.cell); {
	case len(conditions) > maxPhrase:
		suffix = " in " + cellsText([]int{a.cell})
	case conditions != "":
		suffix = " at " + conditions
	}

	if a.report.Shortened() {
		suffix += " in shortened runs"
	}
	return suffix
}

// Question says what was varied, and under which load.
func (a Answer) Question() string {
	r := a.report
	keys := make([]string, len(r.Axes))
	for i, axis := range r.Axes {
		keys[i] = axis.Key
	}

	varied := format.List(keys)
	if len(varied) > 2*maxPhrase {
		varied = result.Plural(len(keys), "key")
	}

	question := r.Name + ": " + result.Plural(len(r.Rows), "cell") + " of " + varied
	if len(r.Loads) == 1 {
		question += "; " + r.Loads[0]
	}

	var arrivals []string
	for _, process := range r.Arrivals {
		arrivals = append(arrivals, format.Arrivals(process))
	}
	return result.Joined(", ", question, strings.Join(arrivals, " or "))
}
