package sweep

import (
	"math"
	"slices"
	"strings"

	"spillway/internal/analysis/compare"
	"spillway/internal/result"
)

// One noisy run must not rule out a setting. This file decides which cells run again, and when the
// other runs of a cell outvote a noisy one. A lost message or a broken guarantee always counts,
// since a slow machine does not excuse it.

// votesAgainstNoise is the number of runs that outvote a noisy one. It also limits the extra runs of
// a cell.
const votesAgainstNoise = 2

func isNoisy(r *result.Result) bool { return compare.BusyOf(r).Noisy > 0 }

// rulesOut reports whether a run makes its cell ineligible, unless it is outvoted.
func rulesOut(r *result.Result) bool {
	n, _ := messagesGivenUp(r)
	return r.Unmet() || n > 0
}

// noiseMayExplain reports whether noise may be why a run rules out its cell. The run must be noisy,
// and must not have lost a message or broken a guarantee.
func noiseMayExplain(r *result.Result) bool {
	isInexcusable := r.BrokeGuarantee() || r.Messages.Lost+r.Messages.MissingEffects != 0
	return rulesOut(r) && isNoisy(r) && !isInexcusable
}

// findOutvotedRun returns the run of a cell that its other runs outvote, or nil. That run must be
// the only one that rules out the cell, noise must be able to explain it, and at least
// votesAgainstNoise other runs must be valid.
func findOutvotedRun(runs []*result.Result) *result.Result {
	i := slices.IndexFunc(runs, noiseMayExplain)
	if i < 0 {
		return nil
	}
	others := slices.Delete(slices.Clone(runs), i, i+1)
	if slices.ContainsFunc(others, rulesOut) || len(validRuns(others)) < votesAgainstNoise {
		return nil
	}
	return runs[i]
}

func runsThatRuleOut(runs []*result.Result) []*result.Result {
	return slices.DeleteFunc(slices.Clone(runs), func(r *result.Result) bool { return !rulesOut(r) })
}

func validRuns(runs []*result.Result) []*result.Result {
	return slices.DeleteFunc(slices.Clone(runs), func(r *result.Result) bool { return !r.Measured() })
}

// uncertainCells reports for each cell whether a single noisy run may have lowered its rank.
func (r *Report) uncertainCells() []bool {
	uncertain := make([]bool, len(r.Rows))
	limit := r.grid().lowestPenalty() + farBehind // the highest penalty with which a setting still has a chance
	for _, group := range r.grid().groupRows(IsCondition) {
		for _, cell := range group {
			contends := func(run *result.Result) bool { return r.grid().penaltyOf(run, group) <= limit }
			mayBeHurt := slices.ContainsFunc(r.runs[cell], isNoisy) && r.Objectives.couldImprove(&r.Rows[cell])
			uncertain[cell] = mayBeHurt && r.grid().restsOnOneRun(r.runs[cell], contends)
		}
	}
	return uncertain
}

// couldImprove reports whether a cell would gain from better runs.
func (l ObjectiveList) couldImprove(row *Row) bool { return !row.Eligible || !l.matchesBest(row) }

// restsOnOneRun reports whether a cell's result depends on a single run, so that another run could
// change it. contends reports whether a run is good enough for the cell to have a chance.
func (g grid) restsOnOneRun(runs []*result.Result, contends func(*result.Result) bool) bool {
	against := runsThatRuleOut(runs)
	if isRuledOut := len(against) > 0 && findOutvotedRun(runs) == nil; isRuledOut {
		return len(against) == 1 && noiseMayExplain(against[0])
	}
	switch valid := validRuns(runs); len(valid) {
	case 0: // a single invalid run gets a second try
		return len(runs) == 1
	case 1:
		return isNoisy(valid[0])
	case 2: // their median is their mean, which one run can spoil
		spoils := func(bad, good *result.Result) bool {
			return isNoisy(bad) && g.objectives.isWorse(bad, good) && contends(good)
		}
		return spoils(valid[0], valid[1]) || spoils(valid[1], valid[0])
	default:
		return false
	}
}

// isWorse reports whether run a is worse than run b in some objective, by more than the tolerance. A run
// without samples is worse than one that has some.
func (l ObjectiveList) isWorse(a, b *result.Result) bool {
	return slices.ContainsFunc(l, func(o Objective) bool {
		x := objectiveMedian(o, []*result.Result{a})
		y := objectiveMedian(o, []*result.Result{b})
		if y == nil {
			return false
		}
		return x == nil || !o.WithinTolerance(o.regretOf(*x, *y))
	})
}

// penaltyOf returns the penalty that a single run would have in comparison with the cells of
// group.
func (g grid) penaltyOf(run *result.Result, group []int) (penalty float64) {
	for k, o := range g.objectives {
		x := objectiveMedian(o, []*result.Result{run})
		if x == nil {
			return math.Inf(1)
		}
		values := []float64{*x}
		for _, cell := range group {
			if row := &g.rows[cell]; row.Eligible {
				values = append(values, *row.Medians[k])
			}
		}
		penalty += o.Weight * o.inTolerances(o.regretOf(*x, o.bestValue(values)))
	}
	return penalty
}

// cellsToRepeat returns the cells that one noisy run would keep out of the final.
func (r *Report) cellsToRepeat() (cells []int) {
	for cell, isUncertain := range r.uncertainCells() {
		if isUncertain && !r.hasChosenSetting(cell) {
			cells = append(cells, cell)
		}
	}
	return cells
}

// spoilsFinal reports whether a finalist's noisy run should be repeated. It should if it is the
// only run that rules out its cell, or if it is much worse than the cell was before the final. One
// such run can turn a win into a tie, which the cheaper setting would then take.
func (r *Report) spoilsFinal(cell int, run *result.Result, maxPairs int) bool {
	if rulesOut(run) {
		return noiseMayExplain(run) && len(runsThatRuleOut(r.runs[cell])) == 1
	}
	if maxPairs < compare.MinMeanPairs { // such a final decides nothing in any case
		return false
	}
	repeats := slices.DeleteFunc(slices.Clone(r.finalDirs[cell]), func(dir string) bool { return !strings.HasSuffix(dir, repeatSuffix) })
	if mayRepeat := run.Measured() && isNoisy(run) && len(repeats) < votesAgainstNoise; !mayRepeat {
		return false
	}
	behindOwnMedians := r.grid().penaltyOf(run, []int{cell})
	return behindOwnMedians > maxTieTolerances
}

// skipRepeats records that the budget had no room to repeat these cells.
func (r *Report) skipRepeats(cells []int) {
	for _, cell := range cells {
		r.Rows[cell].addNote(Note{Code: OneNoisyRun})
		if len(r.runs[cell]) >= r.Repeat { // otherwise its missing runs are already counted
			r.LeftOut++
		}
	}
}

// hasChosenSetting reports whether a cell has the setting of the best cell or of the runner-up.
func (r *Report) hasChosenSetting(cell int) bool {
	same := func(other int) bool { return r.SettingsText(cell) == r.SettingsText(other) }
	return r.Choice != nil && slices.ContainsFunc(r.Choice.Finalists(), same)
}
