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

// HasComparison reports whether the final had a valid pair of runs, or needed none.
func (c *Choice) HasComparison() bool {
	return c.Final != nil && (c.Final.Pairs > 0 || c.Final.IsTiedInRounds)
}

// Finalists returns the best cell, followed by the runner-up if there is one.
func (c *Choice) Finalists() []int {
	if c.RunnerUp == nil {
		return []int{c.Best}
	}
	return []int{c.Best, *c.RunnerUp}
}

// Tie returns nil unless a final has ended in a tie. c may be nil.
func (c *Choice) Tie() *Tie {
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

// grid compares the cells of a sweep with each other, and ranks their settings. It shares its rows
// with the report, so the regrets and exclusions that it records there are the report's.
type grid struct {
	axes       []profile.Axis
	objectives ObjectiveList
	rows       []Row
}

func (r *Report) grid() grid { return grid{r.Axes, r.Objectives, r.Rows} }

// groupRows groups the row indices by their values on the selected axes.
func (g grid) groupRows(selected func(profile.Axis) bool) (groups [][]int) {
	groupIndex := map[string]int{}
	for i, row := range g.rows {
		var values []int
		for axis, v := range row.Cell {
			if selected(g.axes[axis]) {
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
func (g grid) computeRegrets(group []int) {
	for _, i := range group {
		g.rows[i].Regrets = nil
		g.rows[i].ParetoOptimal = false
	}
	group = slices.DeleteFunc(slices.Clone(group), func(i int) bool { return !g.rows[i].Eligible })
	if len(group) == 0 {
		return
	}
	for k, o := range g.objectives {
		var values []float64
		for _, i := range group {
			values = append(values, g.rankedValue(i, k))
		}
		best := o.bestValue(values)
		for n, i := range group {
			g.rows[i].Regrets = append(g.rows[i].Regrets, o.regretOf(values[n], best))
		}
	}
	for _, i := range group {
		row := &g.rows[i]
		beatsRow := func(other int) bool { return g.objectives.dominates(g.rows[other].Regrets, row.Regrets) }
		row.ParetoOptimal = g.objectives.matchesBest(row) || !slices.ContainsFunc(group, beatsRow)
	}
}

// matchesBest reports whether a cell is within tolerance of the best in every objective, so that
// none can dominate it.
func (l ObjectiveList) matchesBest(row *Row) bool {
	for k, o := range l {
		if !o.WithinTolerance(row.Regrets[k]) {
			return false
		}
	}
	return true
}

// dominates reports whether the cell with regrets a is better than that with regrets b in some
// objective and worse in none, ignoring differences within tolerance.
func (l ObjectiveList) dominates(a, b []float64) (dominates bool) {
	for k, o := range l {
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
// minimax regret, 1951). The first one wins a tie. It returns nil if no setting is eligible.
func (g grid) chooseFinalists() *Choice {
	options := g.eligibleOptions()
	if len(options) == 0 {
		return nil
	}
	first := options[0]
	// An option that differs from the first only in unused keys is the same setting.
	settingsOf := func(o option) []string { return g.rows[o.rows[0]].usedSettings(g.axes) }
	others := slices.DeleteFunc(options[1:], func(o option) bool { return slices.Equal(settingsOf(o), settingsOf(first)) })
	if len(others) == 0 {
		return &Choice{Best: first.rows[0]}
	}
	second := g.pickRunnerUp(first, others)
	by := g.objectives.decisiveObjective(first, second)
	condition := g.widestGap(first, second, by)
	return &Choice{Best: first.rows[condition], RunnerUp: &second.rows[condition], By: by}
}

// eligibleOptions returns the settings that are eligible under every condition, the lowest penalty first.
func (g grid) eligibleOptions() (all []option) {
	conditions := len(g.groupRows(IsCondition))
	for _, rows := range g.groupRows(isSetting) {
		if len(rows) < conditions || slices.ContainsFunc(rows, func(i int) bool { return !g.rows[i].Eligible }) {
			continue
		}
		o := option{rows: rows, regrets: slices.Clone(g.rows[rows[0]].Regrets)}
		for _, i := range rows[1:] {
			for k := range o.regrets {
				o.regrets[k] = max(o.regrets[k], g.rows[i].Regrets[k])
			}
		}
		for k, objective := range g.objectives {
			o.penalty += objective.Weight * objective.inTolerances(o.regrets[k])
		}
		all = append(all, o)
	}
	slices.SortStableFunc(all, func(a, b option) int { return cmp.Compare(a.penalty, b.penalty) })
	return all
}

// optionOf returns the option that a cell belongs to, or nil if it has none.
func (g grid) optionOf(cell int) *option {
	for _, o := range g.eligibleOptions() {
		if slices.Contains(o.rows, cell) {
			return &o
		}
	}
	return nil
}

// decisiveObjective returns the objective with the largest weighted difference between a and b.
func (l ObjectiveList) decisiveObjective(a, b option) int {
	largest := 0.0
	by := 0
	for k, o := range l {
		if distance := o.Weight * math.Abs(o.inTolerances(b.regrets[k]/a.regrets[k])); distance > largest {
			largest = distance
			by = k
		}
	}
	return by
}

// widestGap returns the condition, as an index into option.rows, under which b is furthest behind a
// in an objective.
func (g grid) widestGap(a, b option, objective int) int {
	behind := func(k int) float64 {
		return g.rows[b.rows[k]].Regrets[objective] / g.rows[a.rows[k]].Regrets[objective]
	}
	conditions := make([]int, len(a.rows))
	for k := range conditions {
		conditions[k] = k
	}
	return slices.MaxFunc(conditions, func(x, y int) int { return cmp.Compare(behind(x), behind(y)) })
}
