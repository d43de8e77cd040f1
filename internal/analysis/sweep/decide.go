package sweep

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"spillway/internal/analysis/compare"
	"spillway/internal/analysis/stats"
	"spillway/internal/profile"
	"spillway/internal/result"
)

// Final is the result of running the two finalists in pairs, with seeds that played no part in
// selecting them.
type Final struct {
	Pairs        int             `json:"pairs"`
	Ratio        *stats.Interval `json:"ratio"`   // the runner-up's value of objective Choice.By divided by the best's, with its interval; null without pairs
	P            *float64        `json:"p"`       // p-value; null without pairs
	Verdict      compare.Change  `json:"verdict"` // verdict on the runner-up: "worse", "better", or "" for undecided
	Broken       bool            `json:"guarantee_broken"`
	Missed       []int           `json:"missed"` // indices of the cells with a run that failed the profile's checks
	Warnings     []string        `json:"warnings"`
	MainWarnings []string        `json:"main_warnings,omitempty"` // the Warnings for a screen
	Tie          *Tie            `json:"tie"`                     // null unless the final found no difference
	// IsTiedInRounds means that no pair was run, since the runs of the rounds were alike.
	IsTiedInRounds bool `json:"tied_in_rounds,omitempty"`

	equivalent bool                // every difference is shown to be within tolerance
	comparison *compare.Comparison // nil in a report that was read
}

func (f *Final) warn(topic compare.Topic, text string) {
	f.Warnings = append(f.Warnings, text)
	if topic == compare.OfResults {
		f.MainWarnings = append(f.MainWarnings, text)
	}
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

// Decide records the result of the final. c compares the objectives of Contested, with the best
// setting as side A. A comparison without a usable pair has no rows and decides nothing, but its
// broken guarantees still count.
func (r *Report) Decide(c *compare.Comparison) {
	final := &Final{
		Broken:   len(c.Broken) > 0,
		Missed:   []int{},
		Warnings: c.Warnings.TextsWithout(compare.OfTooFewRuns), // a sweep has its own advice on --pairs, below

		MainWarnings: c.Warnings.Main(),
	}
	r.Choice.Final = final
	cells := r.Choice.Finalists()
	for i, side := range []compare.Side{c.A, c.B} {
		if missed := countFailed(side.Runs); missed > 0 {
			final.Missed = append(final.Missed, cells[i])
			final.warn(compare.OfResults, fmt.Sprintf("%s failed the profile's checks in %d of %d runs", side.Name, missed, len(side.Runs)))
		}
	}
	if len(c.Rows) == 0 {
		return
	}
	row, verdict := r.Objectives.finalVerdict(c)
	bounded := func(x float64) float64 { return min(max(x, 0), MaxRegret) } // JSON has no infinity
	final.Pairs = len(c.A.Runs)
	final.P = &row.P
	final.Verdict = verdict
	final.equivalent = r.Objectives.areFinalistsEquivalent(c)
	final.comparison = c
	if final.foundNoDifference() {
		final.Tie = r.findTie(c)
	}
	minPairs := stats.MinPairs(1) // the fewest with which a difference in one metric can be significant
	if final.Verdict == compare.Undecided && final.Tie == nil && final.Pairs < minPairs {
		final.warn(compare.OfResults, fmt.Sprintf("Too few pairs to detect a small difference or a tie: use --pairs %d or more.", minPairs))
	}
	final.Ratio = &stats.Interval{
		Low:  bounded(row.Ratio.Low),
		Mid:  bounded(row.Ratio.Mid),
		High: bounded(row.Ratio.High),
	}
	r.Choice.By = r.Objectives.indexOf(row.Metric)
	if row.NoData != "" {
		final.warn(row.Metric.Topic(), result.NameOf(row.Metric.Path)+": "+row.NoData)
	}
}

// earlyRisk is the false-positive probability of an early decision, over all contested objectives.
const earlyRisk = 0.01

// finalVerdict returns the verdict on the runner-up, weighing all objectives with a significant
// difference, and the row that contributes most. If there is no such objective, it returns the
// first row and Undecided.
//
// Either of two tests makes a difference significant: the rank test of row.Change, or bounds of the mean ratio that
// exclude 1. The second finds a large difference after fewer pairs, and so allows an early decision.
func (l ObjectiveList) finalVerdict(c *compare.Comparison) (compare.Row, compare.Change) {
	sum := 0.0
	penalties := make([]float64, len(c.Rows)) // by how much the runner-up's penalty exceeds the best's
	for i, row := range c.Rows {
		risk := earlyRisk / float64(2*len(c.Rows)) // split over both bounds of every objective
		low, high := row.MeanBounds(risk, risk)
		mayBeEqual := row.Change() == compare.Undecided && low <= 1 && high >= 1
		if row.NoData != "" || mayBeEqual {
			continue
		}
		o := l[l.indexOf(row.Metric)]
		ratio := min(MaxRegret, max(1/MaxRegret, row.Ratio.Mid)) // 0 or infinity would give an infinite penalty
		penalties[i] = o.Weight * o.inTolerances(ratio)
		if o.Metric().HigherIsBetter() {
			penalties[i] = -penalties[i]
		}
		sum += penalties[i]
	}
	switch {
	case sum > 0:
		return c.Rows[slices.Index(penalties, slices.Max(penalties))], compare.Worse
	case sum < 0:
		return c.Rows[slices.Index(penalties, slices.Min(penalties))], compare.Better
	default:
		return c.Rows[0], compare.Undecided
	}
}

// indexOf returns the index of the objective for a metric.
func (l ObjectiveList) indexOf(m compare.Metric) int {
	return slices.IndexFunc(l, func(o Objective) bool { return o.Path == m.Path })
}

// CanStop reports whether the final can stop early, because one finalist is better or all contested
// objectives are within tolerance.
func (r *Report) CanStop(c *compare.Comparison) bool {
	if len(c.Broken) > 0 {
		return true
	}
	if len(c.A.Runs) < compare.MinMeanPairs || len(c.Rows) == 0 {
		return false
	}
	_, verdict := r.Objectives.finalVerdict(c)
	return verdict != compare.Undecided || r.Objectives.areFinalistsEquivalent(c)
}

// areFinalistsEquivalent reports whether every contested objective is shown to be within tolerance.
func (l ObjectiveList) areFinalistsEquivalent(c *compare.Comparison) bool {
	for _, row := range c.Rows {
		o := l[l.indexOf(row.Metric)]
		low, high := row.MeanBounds(earlyRisk, earlyRisk)
		if isEquivalent := o.WithinTolerance(high) && o.WithinTolerance(1/low); !isEquivalent {
			return false
		}
	}
	return true
}

// countFailed counts the runs that missed a threshold or an expectation, or left one undecided.
func countFailed(runs []*result.Result) (n int) {
	for _, r := range runs {
		if r.Unmet() && !r.BrokeGuarantee() { // a broken guarantee is reported separately
			n++
		}
	}
	return n
}

// Decision is how a sweep ended.
type Decision string

// Decisions. The zero value is None, so that an unset report recommends nothing.
const (
	None           Decision = ""            // no cell is eligible
	Undecided      Decision = "undecided"   // the final was too short or too noisy, a finalist failed in it, or the runs cannot rank the values
	Recommended    Decision = "recommended" // a clear winner, or the cheaper setting of a tie
	ConditionsOnly Decision = "mapped"      // every axis is a condition, so there was nothing to choose
)

// Decision returns how the sweep ended, and the index of the recommended cell if there is one.
func (r *Report) Decision() (Decision, int) {
	choice := r.Choice
	switch {
	case !slices.ContainsFunc(r.Axes, isSetting):
		return ConditionsOnly, 0
	case choice == nil:
		return None, 0
	case r.CannotRank():
		return Undecided, choice.Best
	case choice.RunnerUp == nil && r.Unmeasured() == 0: // every other setting was measured, and is no rival
		return Recommended, choice.Best
	case !choice.hasValidWinner() || r.brokeUnderOverload():
		return Undecided, choice.Best
	default:
		return Recommended, choice.Winner()
	}
}

// CannotRank reports whether the differences between the cells say nothing, however many runs are made.
func (r *Report) CannotRank() bool { return r.NothingActed() || len(r.UnscaledTimers) > 0 }

// hasValidWinner reports whether the final ended in a win or a tie, without a broken guarantee, and
// whether its winner passed the profile's checks in it.
func (c *Choice) hasValidWinner() bool {
	if c.Final == nil || c.Final.Broken {
		return false
	}
	isDecided := c.Final.Verdict != compare.Undecided || c.Final.Tie != nil
	return isDecided && !slices.Contains(c.Final.Missed, c.Winner())
}

// Winner returns the index of the cell that won the final, or Best if there was no winner.
func (c *Choice) Winner() int {
	switch {
	case c.Tie() != nil:
		return c.Final.Tie.Winner
	case c.Final != nil && c.Final.Verdict == compare.Better:
		return *c.RunnerUp
	default:
		return c.Best
	}
}

// Settings returns a cell's settings, with the adjusted ones and without its conditions and unused
// keys, as --set arguments with secrets masked.
func (r *Report) Settings(cell int) []string {
	return append(r.Rows[cell].usedSettings(r.Axes), r.adjustedSettings(cell)...)
}

// Broken reports whether any run broke a guarantee.
func (r *Report) Broken() bool {
	brokenInFinal := r.Choice != nil && r.Choice.Final != nil && r.Choice.Final.Broken
	return brokenInFinal || r.countRows(func(row Row) bool { return row.Broken }) > 0
}

// Unmeasured returns the number of cells without a valid run.
func (r *Report) Unmeasured() int { return r.countRows(func(row Row) bool { return row.Runs == 0 }) }

// UndecidedCells returns the number of cells that missed no threshold, but left one undecided.
func (r *Report) UndecidedCells() int {
	return r.countRows(func(row Row) bool { return row.Undecided && !row.GaveUp() })
}

// Ineligible returns the number of cells that cannot be recommended, for any reason.
func (r *Report) Ineligible() int { return r.countRows(func(row Row) bool { return !row.Eligible }) }

func (r *Report) countRows(match func(Row) bool) (n int) {
	for _, row := range r.Rows {
		if match(row) {
			n++
		}
	}
	return n
}

// SettingsText formats a cell's settings without its unused keys. It may be empty.
func (r *Report) SettingsText(cell int) string {
	return strings.Join(r.Rows[cell].usedSettings(r.Axes), " ")
}

// ConditionsText formats a cell's conditions. It may be empty.
func (r *Report) ConditionsText(cell int) string {
	return strings.Join(r.Rows[cell].Cell.assignments(r.Axes, IsCondition), " ")
}

func (r *Row) usedSettings(axes []profile.Axis) []string {
	return r.Cell.assignments(axes, func(a profile.Axis) bool { return isSetting(a) && !slices.Contains(r.Unused, a.Key) })
}
