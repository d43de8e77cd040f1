package sweep

import (
	"fmt"
	"slices"
	"strings"

	"spillway/internal/analysis/compare"
	"spillway/internal/analysis/stats"
	"spillway/internal/profile"
	"spillway/internal/result"
)

// Final is what came of the two best settings when they were run in turn, with seeds that had no part in choosing them.
type Final struct {
	Pairs    int            `json:"pairs"`
	Ratio    stats.Interval `json:"ratio"`   // the runner-up's objective over the best's, with its interval
	P        float64        `json:"p"`       // that chance does as much
	Verdict  compare.Change `json:"verdict"` // on the runner-up: "worse", "better", or "" for undecided
	Broken   bool           `json:"guarantee_broken"`
	Missed   []int          `json:"missed"` // indices of the cells with a run that missed what the profile asks for
	Warnings []string       `json:"warnings"`
	Tie      *Tie           `json:"tie"` // null unless the final found no difference

	bounds string // of Ratio, in words; "" where there are too few pairs for any
	alike  bool   // they surely differ by no more than runs of one setting do
}

// Decide takes in the comparison of the final, whose side A is the best, by the contested objectives. One without a usable pair, which has no rows,
// decides nothing, and has the broken guarantees all the same.
func (r *Report) Decide(c *compare.Comparison) {
	f := &Final{Ratio: stats.Exactly(1), P: 1, Broken: len(c.Broken) > 0, Missed: []int{}, Warnings: append([]string{}, c.Warnings...)}
	f.Warnings = slices.DeleteFunc(f.Warnings, func(warning string) bool { return warning == c.TooFew() }) // its advice is for compare
	r.Choice.Final = f
	cells := []int{r.Choice.Best, *r.Choice.RunnerUp}
	for i, side := range []compare.Side{c.A, c.B} {
		if missed := failed(side.Runs); missed > 0 {
			f.Missed = append(f.Missed, cells[i])
			f.Warnings = append(f.Warnings, fmt.Sprintf("%s failed the profile's checks in %d of %d runs", side.Name, missed, len(side.Runs)))
		}
	}
	if len(c.Rows) == 0 {
		return
	}
	row, verdict := r.decided(c)
	bounded := func(x float64) float64 { return min(max(x, 0), maxRegret) } // JSON has no infinity
	f.Pairs, f.P, f.Verdict, f.alike = len(c.A.Runs), row.P, verdict, r.alike(c)
	if bounds := compare.Bounds(row.Ratio); bounds != "-" {
		f.bounds = c.Interval() + " " + bounds
	}
	f.Tie = r.tie(c, f)
	if f.Verdict == compare.Undecided && f.Tie == nil && f.Pairs < stats.MinPairs(1) {
		f.Warnings = append(f.Warnings, fmt.Sprintf("too few pairs to find a small difference or a tie: that takes %d", stats.MinPairs(1)))
	}
	f.Ratio = stats.Interval{Low: bounded(row.Ratio.Low), Mid: bounded(row.Ratio.Mid), High: bounded(row.Ratio.High)}
	r.Choice.By = r.index(row.Metric)
	if row.NoData != "" {
		f.Warnings = append(f.Warnings, row.Metric.Path+": "+row.NoData)
	}
}

// plainRisk is the chance, over all contested objectives, that a few pairs show a difference where there is none.
const plainRisk = 0.01

// decided returns what the pairs say of the runner-up, over all objectives in which chance does not explain the difference, and the row that speaks
// most for it. When none is left, it is undecided, and the row is the first.
func (r *Report) decided(c *compare.Comparison) (compare.Row, compare.Change) {
	sum, losses := 0.0, make([]float64, len(c.Rows)) // of the runner-up against the best
	for i, row := range c.Rows {
		risk := plainRisk / float64(2*len(c.Rows))
		low, high := row.Mean(risk, risk)
		if row.NoData != "" || row.Change() == compare.Undecided && low <= 1 && high >= 1 {
			continue
		}
		o := r.Objectives[r.index(row.Metric)]
		losses[i] = o.Weight * o.steps(min(maxRegret, max(1/maxRegret, row.Ratio.Mid)))
		if o.Metric().HigherIsBetter() {
			losses[i] = -losses[i]
		}
		sum += losses[i]
	}
	switch {
	case sum > 0:
		return c.Rows[slices.Index(losses, slices.Max(losses))], compare.Worse
	case sum < 0:
		return c.Rows[slices.Index(losses, slices.Min(losses))], compare.Better
	default:
		return c.Rows[0], compare.Undecided
	}
}

// index returns the place of the objective that runs are compared by.
func (r *Report) index(m compare.Metric) int {
	return slices.IndexFunc(r.Objectives, func(o Objective) bool { return o.Path == m.Path })
}

// Settled reports whether more pairs would hardly change what the final says: one is better, or no contested objective differs by more than runs do
// anyhow.
func (r *Report) Settled(c *compare.Comparison) bool {
	if len(c.Broken) > 0 {
		return true
	}
	if len(c.A.Runs) < compare.FewestPairs || len(c.Rows) == 0 {
		return false
	}
	_, verdict := r.decided(c)
	return verdict != compare.Undecided || r.alike(c)
}

// alike reports whether no contested objective differs by more than runs of one setting do.
func (r *Report) alike(c *compare.Comparison) bool {
	return !slices.ContainsFunc(c.Rows, func(row compare.Row) bool {
		o := r.Objectives[r.index(row.Metric)]
		low, high := row.Mean(plainRisk, plainRisk)
		return !o.alike(high) || !o.alike(1/low)
	})
}

// failed counts the runs that measured something and did not pass.
func failed(runs []*result.Result) (n int) {
	for _, r := range runs {
		if r.Verdict == result.Fail && !r.BrokeGuarantee() { // a broken guarantee is told apart
			n++
		}
	}
	return n
}

// Outcome is how a sweep ended.
type Outcome string

// The outcomes. None is the empty one, so that a forgotten report recommends nothing.
const (
	None        Outcome = ""            // no cell may be taken
	Undecided   Outcome = "undecided"   // the final was too short or too noisy, or a finalist failed in it
	Recommended Outcome = "recommended" // one is better than all others, or the cheaper one of a tie
	Mapped      Outcome = "mapped"      // every axis is a circumstance: there was nothing to choose
)

// Outcome returns how the sweep ended, and the index of the cell to take where there is one.
func (r *Report) Outcome() (Outcome, int) {
	c := r.Choice
	switch {
	case !slices.ContainsFunc(r.Axes, func(a profile.Axis) bool { return !IsGiven(a) }):
		return Mapped, 0
	case c == nil:
		return None, 0
	case c.RunnerUp == nil && r.Unmeasured() == 0:
		return Recommended, c.Best
	case c.Final == nil || c.Final.Broken || c.Final.Verdict == compare.Undecided && c.Final.Tie == nil || slices.Contains(c.Final.Missed, c.Taken()):
		return Undecided, c.Best
	default:
		return Recommended, c.Taken()
	}
}

// Taken returns the index of the cell that the final put first, or the choice where there was none.
func (c *Choice) Taken() int {
	switch {
	case c.Final != nil && c.Final.Tie != nil:
		return c.Final.Tie.Cheaper
	case c.Final != nil && c.Final.Verdict == compare.Better:
		return *c.RunnerUp
	default:
		return c.Best
	}
}

// shown returns the index of the cell that the answer is about, or 0 if there is none.
func (r *Report) shown() int {
	_, cell := r.Outcome()
	return cell
}

// Settings returns the values of a cell that somebody can choose, as arguments of --set with their secrets masked.
func (r *Report) Settings(cell int) []string {
	return r.words(r.Rows[cell].Cell, func(a profile.Axis) bool { return !IsGiven(a) })
}

// Broken reports whether any run broke a guarantee.
func (r *Report) Broken() bool {
	return r.Choice != nil && r.Choice.Final != nil && r.Choice.Final.Broken || r.count(func(row Row) bool { return row.Broken }) > 0
}

// Unmeasured returns how many cells have no run that can be trusted, or none at all.
func (r *Report) Unmeasured() int { return r.count(func(row Row) bool { return row.Runs == 0 }) }

// Refused returns how many cells may not be taken, whatever the reason.
func (r *Report) Refused() int { return r.count(func(row Row) bool { return !row.Eligible }) }

func (r *Report) count(of func(Row) bool) (n int) {
	for _, row := range r.Rows {
		if of(row) {
			n++
		}
	}
	return n
}

// chosen names the settings of a cell that somebody can choose, and given its circumstances; "" for none.
func (r *Report) chosen(c Cell) string {
	return r.name(c, func(a profile.Axis) bool { return !IsGiven(a) })
}
func (r *Report) given(c Cell) string { return r.name(c, IsGiven) }

func (r *Report) name(c Cell, of func(profile.Axis) bool) string {
	return strings.Join(r.words(c, of), " ")
}

func (r *Report) words(c Cell, of func(profile.Axis) bool) (words []string) {
	for i, v := range c {
		if of(r.Axes[i]) {
			words = append(words, r.Axes[i].Key+"="+r.Axes[i].Values[v])
		}
	}
	return words
}
