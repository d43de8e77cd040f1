package sweep

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"spillway/internal/profile"
)

// Choice is the best setting and the runner-up, with the result of their final: a paired
// comparison of the two.
type Choice struct {
	Best     int    `json:"best"`      // index of the best cell
	RunnerUp *int   `json:"runner_up"` // index of the runner-up's cell; null if no other setting is eligible
	By       int    `json:"by"`        // index of the objective that separates the two most
	Final    *Final `json:"final"`     // null until the final has run
	// Capacities has those of Best and RunnerUp, if they differ in prefetch or concurrency and the
	// final found no difference.
	Capacities []Capacity `json:"capacities,omitempty"`
}

// HasRunnerUp reports whether there are two settings for a final. c may be nil.
func (c *Choice) HasRunnerUp() bool { return c != nil && c.RunnerUp != nil }

// HasFinalPairs reports whether the final has run, and had a valid pair of runs.
func (c *Choice) HasFinalPairs() bool { return c.Final != nil && c.Final.Pairs > 0 }

// finalists returns the best cell, followed by the runner-up if there is one.
func (c *Choice) finalists() []int {
	if c.RunnerUp == nil {
		return []int{c.Best}
	}
	return []int{c.Best, *c.RunnerUp}
}

// tie returns nil unless a final has ended in a tie. c may be nil.
func (c *Choice) tie() *Tie {
	if c == nil || c.Final == nil {
		return nil
	}
	return c.Final.Tie
}

// option is one combination of settings, across all conditions (see IsCondition).
type option struct {
	rows []int // row indices, one per condition, in order
	// regrets has, for each objective, the largest factor by which one of the rows is behind the
	// best cell; see Objective.regretOf.
	regrets []float64
	penalty float64 // weighted sum of the regrets, in tolerances; the lowest wins
}

// groupRows groups the row indices by their values on the selected axes.
func (r *Report) groupRows(selected func(profile.Axis) bool) (groups [][]int) {
	groupIndex := map[string]int{}
	for i, row := range r.Rows {
		var values []int
		for axis, v := range row.Cell {
			if selected(r.Axes[axis]) {
				values = append(values, v)
			}
		}
		key := fmt.Sprint(values)
		if _, seen := groupIndex[key]; !seen {
			groupIndex[key] = len(groups)
			groups = append(groups, nil)
		}
		groups[groupIndex[key]] = append(groups[groupIndex[key]], i)
	}
	return groups
}

// computeRegrets takes the row indices of one condition. It computes each cell's regrets, the
// factors by which it is behind the best of them in each objective, and marks the Pareto-optimal
// cells.
func (r *Report) computeRegrets(group []int) {
	for _, i := range group {
		r.Rows[i].Regrets = nil
		r.Rows[i].ParetoOptimal = false
	}
	group = slices.DeleteFunc(slices.Clone(group), func(i int) bool { return !r.Rows[i].Eligible })
	if len(group) == 0 {
		return
	}
	for k, o := range r.Objectives {
		var values []float64
		for _, i := range group {
			values = append(values, *r.Rows[i].Medians[k])
		}
		best := o.bestValue(values)
		for n, i := range group {
			r.Rows[i].Regrets = append(r.Rows[i].Regrets, o.regretOf(values[n], best))
		}
	}
	for _, i := range group {
		row := &r.Rows[i]
		row.ParetoOptimal = r.matchesBest(row) || !slices.ContainsFunc(group, func(other int) bool { return r.dominates(r.Rows[other].Regrets, row.Regrets) })
	}
}

// matchesBest reports whether a cell is within tolerance of the best in every objective, so that
// none can dominate it.
func (r *Report) matchesBest(row *Row) bool {
	for k, o := range r.Objectives {
		if !o.WithinTolerance(row.Regrets[k]) {
			return false
		}
	}
	return true
}

// dominates reports whether the cell with regrets a is better than that with regrets b in some
// objective and worse in none, ignoring differences within tolerance.
func (r *Report) dominates(a, b []float64) (dominates bool) {
	for k, o := range r.Objectives {
		switch better := o.inTolerances(b[k] / a[k]); {
		case better <= -1:
			return false
		case better >= 1:
			dominates = true
		}
	}
	return dominates
}

// chooseFinalists selects the setting with the lowest weighted sum of worst-case regrets (Savage's
// minimax regret, 1951). The first one wins a tie.
func (r *Report) chooseFinalists() {
	options := r.eligibleOptions()
	if len(options) == 0 {
		r.Choice = nil
		return
	}
	slices.SortStableFunc(options, func(a, b option) int { return cmp.Compare(a.penalty, b.penalty) })
	first := options[0]
	r.Choice = &Choice{Best: first.rows[0]}
	// An option that differs from the first only in unused keys is the same setting.
	others := slices.DeleteFunc(options[1:], func(o option) bool { return r.settingsText(o.rows[0]) == r.settingsText(first.rows[0]) })
	if len(others) == 0 {
		return
	}
	second := r.pickRunnerUp(append([]option{first}, others...))
	by := r.decisiveObjective(first, second)
	condition := r.widestGap(first, second, by)
	r.Choice = &Choice{Best: first.rows[condition], RunnerUp: &second.rows[condition], By: by}
}

// Contested returns the objectives that can decide the final: the one that separates the finalists
// most, and all others in which they differ by more than the tolerance.
func (r *Report) Contested() []Objective {
	by := r.Choice.By
	best := r.Rows[r.Choice.Best].Regrets
	second := r.Rows[*r.Choice.RunnerUp].Regrets
	out := []Objective{r.Objectives[by]}
	for k, o := range r.Objectives {
		if k != by && math.Abs(o.inTolerances(second[k]/best[k])) >= 1 {
			out = append(out, o)
		}
	}
	return out
}

// eligibleOptions returns the settings that are eligible under every condition.
func (r *Report) eligibleOptions() (all []option) {
	conditions := len(r.groupRows(IsCondition))
	for _, rows := range r.groupRows(isSetting) {
		if len(rows) < conditions || slices.ContainsFunc(rows, func(i int) bool { return !r.Rows[i].Eligible }) {
			continue
		}
		o := option{rows: rows, regrets: slices.Clone(r.Rows[rows[0]].Regrets)}
		for _, i := range rows[1:] {
			for k := range o.regrets {
				o.regrets[k] = max(o.regrets[k], r.Rows[i].Regrets[k])
			}
		}
		for k, objective := range r.Objectives {
			o.penalty += objective.Weight * objective.inTolerances(o.regrets[k])
		}
		all = append(all, o)
	}
	return all
}

// optionOf returns the option that a cell belongs to, or nil if it has none.
func (r *Report) optionOf(cell int) *option {
	for _, o := range r.eligibleOptions() {
		if slices.Contains(o.rows, cell) {
			return &o
		}
	}
	return nil
}

// decisiveObjective returns the objective with the largest weighted difference between a and b.
func (r *Report) decisiveObjective(a, b option) int {
	largest := 0.0
	by := 0
	for k, o := range r.Objectives {
		if distance := o.Weight * math.Abs(o.inTolerances(b.regrets[k]/a.regrets[k])); distance > largest {
			largest = distance
			by = k
		}
	}
	return by
}

// widestGap returns the condition, as an index into option.rows, under which b is furthest behind a
// in an objective.
func (r *Report) widestGap(a, b option, objective int) int {
	behind := func(k int) float64 {
		return r.Rows[b.rows[k]].Regrets[objective] / r.Rows[a.rows[k]].Regrets[objective]
	}
	conditions := make([]int, len(a.rows))
	for k := range conditions {
		conditions[k] = k
	}
	return slices.MaxFunc(conditions, func(x, y int) int { return cmp.Compare(behind(x), behind(y)) })
}
