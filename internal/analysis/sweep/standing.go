package sweep

import (
	"cmp"
	"slices"
)

// TooBusy reports whether runs that the machine invalidated may be why nothing is recommended.
func (r *Report) TooBusy() bool {
	decision, _ := r.Decision()
	return r.Machine.Invalid > 0 && decision != Recommended && !r.Broken()
}

// Ranked returns the indices of the cells in display order: the finalists, the other eligible
// settings by score, and the rest. Settings that gave up come last, ordered by the number of
// messages. A cell that broke a guarantee without giving up comes first, so that even a truncated
// table shows it.
func (r *Report) Ranked() (order []int) {
	for _, o := range r.grid().eligibleOptions() {
		order = append(order, o.rows...)
	}
	for i := range r.Rows {
		if !slices.Contains(order, i) {
			order = append(order, i)
		}
	}
	priority := make([]int, len(r.Rows)) // higher comes first; -1 for all other standings
	for i := range priority {
		standing := r.Standing(i)
		if leadsUndecided := standing == finalist && i == r.Choice.Best; leadsUndecided {
			standing = recommended
		}
		priority[i] = slices.Index([]string{finalist, recommended, brokeGuarantee}, standing)
	}
	givenUp := r.grid().mostGivenUp()
	slices.SortStableFunc(order, func(a, b int) int {
		return cmp.Or(cmp.Compare(givenUp[a], givenUp[b]), cmp.Compare(priority[b], priority[a]))
	})
	return order
}

// Standings that move a cell to the top of the table.
const (
	brokeGuarantee = "broken"
	recommended    = "recommended"
	finalist       = "finalist"
)

// Standing describes what became of a cell, or returns "" for one that merely lost.
func (r *Report) Standing(cell int) string {
	row := &r.Rows[cell]
	choice := r.Choice
	switch {
	case row.Broken:
		return brokeGuarantee
	case row.GaveUp():
		return "gave up"
	case row.Undecided:
		return "undecided"
	case row.Failed:
		return "failed"
	case row.Runs == 0:
		return "no valid run"
	case slices.Contains(row.Medians, nil):
		return "no samples"
	case !row.Eligible:
		return "loss unknown"
	case choice == nil || r.CannotRank():
		return ""
	case r.IsRecommended(cell):
		return recommended
	case choice.RunnerUp != nil && slices.Contains(choice.Finalists(), cell):
		return finalist
	default:
		return ""
	}
}

// IsRecommended reports whether a cell has the recommended settings.
func (r *Report) IsRecommended(cell int) bool {
	decision, best := r.Decision()
	return decision == Recommended && r.SettingsText(cell) == r.SettingsText(best)
}

// HurtByNoise returns the cells that missed the final without a single quiet run.
func (r *Report) HurtByNoise() (cells []int) {
	for cell := range r.Rows {
		row := &r.Rows[cell]
		allNoisy := row.Runs > 0 && row.NoisyRuns == row.Runs
		if !allNoisy || row.Broken { // noise excuses no broken guarantee
			continue
		}
		if !r.hasChosenSetting(cell) && r.Objectives.couldImprove(row) {
			cells = append(cells, cell)
		}
	}
	return cells
}

// EverySettingGaveUp reports whether each setting has lost or parked valid messages under some condition.
func (r *Report) EverySettingGaveUp() bool { return !slices.Contains(r.grid().mostGivenUp(), 0) }
