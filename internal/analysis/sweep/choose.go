package sweep

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"spillway/internal/profile"
)

// Choice is the best setting and its challenger, and what came of runs of both in turn.
type Choice struct {
	Best     int    `json:"best"`      // index of the cell
	RunnerUp *int   `json:"runner_up"` // the same; null when no other may be taken
	By       int    `json:"by"`        // index of the objective that speaks most for one of them
	Final    *Final `json:"final"`     // null before there is one
}

// option is one setting of what can be chosen, under every circumstance.
type option struct {
	rows    []int     // one for each circumstance, in their order
	regrets []float64 // the largest of them, for each objective
	loss    float64   // all of them, by their weight
}

// split returns the indices of the rows in groups whose values of some axes are the same.
func (r *Report) split(of func(profile.Axis) bool) (groups [][]int) {
	places := map[string]int{}
	for i, row := range r.Rows {
		var values []int
		for axis, v := range row.Cell {
			if of(r.Axes[axis]) {
				values = append(values, v)
			}
		}
		key := fmt.Sprint(values)
		if _, there := places[key]; !there {
			places[key], groups = len(groups), append(groups, nil)
		}
		groups[places[key]] = append(groups[places[key]], i)
	}
	return groups
}

// regret holds the cells of one circumstance against the best of them in each objective, and finds those that no other beats.
func (r *Report) regret(group []int) {
	group = slices.DeleteFunc(slices.Clone(group), func(i int) bool { return !r.Rows[i].Eligible })
	if len(group) == 0 {
		return
	}
	for k, o := range r.Objectives {
		var values []float64
		for _, i := range group {
			values = append(values, *r.Rows[i].Medians[k])
		}
		best := o.best(values)
		for n, i := range group {
			r.Rows[i].regrets = append(r.Rows[i].regrets, o.regret(values[n], best))
		}
	}
	for _, i := range group {
		row := &r.Rows[i]
		row.Unbeaten = r.asGoodAsAny(row) || !slices.ContainsFunc(group, func(other int) bool { return r.beats(r.Rows[other].regrets, row.regrets) })
	}
}

// asGoodAsAny reports whether a cell is as good as the best in each objective, so that none can beat it.
func (r *Report) asGoodAsAny(row *Row) bool {
	for k, o := range r.Objectives {
		if !o.alike(row.regrets[k]) {
			return false
		}
	}
	return true
}

// beats reports whether a is nowhere worse than b, and better somewhere, by more than runs differ anyhow.
func (r *Report) beats(a, b []float64) (beats bool) {
	for k, o := range r.Objectives {
		switch better := o.steps(b[k] / a[k]); {
		case better <= -1:
			return false
		case better >= 1:
			beats = true
		}
	}
	return beats
}

// choose takes the setting that loses least against the best wherever it does worst (Savage's minimax regret, 1951), over all objectives by their
// weight. Of equals it is the one that comes first.
func (r *Report) choose() {
	options := r.options()
	if len(options) == 0 {
		return
	}
	slices.SortStableFunc(options, func(a, b option) int { return cmp.Compare(a.loss, b.loss) })
	first := options[0]
	r.Choice = &Choice{Best: first.rows[0]}
	if len(options) == 1 {
		return
	}
	second := r.challenger(options)
	by := r.decisive(first, second)
	where := r.widest(first, second, by)
	r.Choice = &Choice{Best: first.rows[where], RunnerUp: &second.rows[where], By: by}
}

// Contested returns the objectives by which the final can decide: the one that speaks most for one of the two, and each other in which they differ
// by more than runs do anyhow.
func (r *Report) Contested() []Objective {
	by, best, second := r.Choice.By, r.Rows[r.Choice.Best].regrets, r.Rows[*r.Choice.RunnerUp].regrets
	out := []Objective{r.Objectives[by]}
	for k, o := range r.Objectives {
		if k != by && math.Abs(o.steps(second[k]/best[k])) >= 1 {
			out = append(out, o)
		}
	}
	return out
}

// options returns the settings that may be taken under every circumstance that there is.
func (r *Report) options() (all []option) {
	circumstances := len(r.split(IsGiven))
	for _, rows := range r.split(func(a profile.Axis) bool { return !IsGiven(a) }) {
		if len(rows) < circumstances || slices.ContainsFunc(rows, func(i int) bool { return !r.Rows[i].Eligible }) {
			continue
		}
		o := option{rows: rows, regrets: slices.Clone(r.Rows[rows[0]].regrets)}
		for _, i := range rows[1:] {
			for k := range o.regrets {
				o.regrets[k] = max(o.regrets[k], r.Rows[i].regrets[k])
			}
		}
		for k, objective := range r.Objectives {
			o.loss += objective.Weight * objective.steps(o.regrets[k])
		}
		all = append(all, o)
	}
	return all
}

// decisive returns the objective that speaks most for one of the two.
func (r *Report) decisive(a, b option) int {
	most, by := 0.0, 0
	for k, o := range r.Objectives {
		if apart := o.Weight * math.Abs(o.steps(b.regrets[k]/a.regrets[k])); apart > most {
			most, by = apart, k
		}
	}
	return by
}

// widest returns the circumstance under which b is behind a by most.
func (r *Report) widest(a, b option, by int) int {
	behind := func(k int) float64 { return r.Rows[b.rows[k]].regrets[by] / r.Rows[a.rows[k]].regrets[by] }
	places := make([]int, len(a.rows))
	for k := range places {
		places[k] = k
	}
	return slices.MaxFunc(places, func(x, y int) int { return cmp.Compare(behind(x), behind(y)) })
}
