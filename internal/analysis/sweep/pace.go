package sweep

import (
	"slices"
	"time"

	"spillway/internal/analysis/series"
	"spillway/internal/profile"
)

// defaultOverhead is assumed until a run has been timed. It has a margin, since it decides what fits
// into a budget.
const defaultOverhead = series.DefaultOverhead + time.Second

// Pace estimates run durations: the load from the profile, and the overhead from completed runs.
type Pace struct {
	loads  []time.Duration // duration of the load, by cell index
	byCell []series.Overheads
	all    series.Overheads
}

// NewPace returns a Pace for the cells' profiles.
func NewPace(profiles []*profile.Profile) *Pace {
	p := &Pace{byCell: make([]series.Overheads, len(profiles))}
	for _, cell := range profiles {
		p.loads = append(p.loads, series.LoadTime(cell))
	}
	return p
}

// Add records the duration of a run of a cell.
func (p *Pace) Add(cell int, took time.Duration) {
	p.byCell[cell].Add(p.loads[cell], took)
	p.all.Add(p.loads[cell], took)
}

// Estimate estimates the duration of a run of the cell, from its slowest run so far or else from the
// median overhead of all runs.
func (p *Pace) Estimate(cell int) time.Duration {
	return p.estimateWithOverhead(cell, p.all.Median(defaultOverhead))
}

func (p *Pace) estimateWithOverhead(cell int, untriedOverhead time.Duration) time.Duration {
	return p.loads[cell] + p.byCell[cell].Max(untriedOverhead)
}

// worstCase is a conservative Estimate for budget checks: an untested cell may be as slow as the
// slowest one, whose backlog had to drain.
func (p *Pace) worstCase(cell int) time.Duration {
	return p.estimateWithOverhead(cell, p.all.Max(defaultOverhead))
}

// Left estimates the duration of the steps plus a final (the paired runs of the two finalists) with
// the given number of pairs.
func (p *Pace) Left(steps []Step, pairs int) time.Duration {
	sum := p.Final(pairs)
	untriedOverhead := p.all.Median(defaultOverhead)
	for _, s := range steps {
		sum += p.estimateWithOverhead(s.Cell, untriedOverhead)
	}
	return sum
}

// Final estimates the duration of a final with the given number of pairs. The finalists are not
// known yet, but are unlikely to be the slow cells.
func (p *Pace) Final(pairs int) time.Duration {
	return 2 * time.Duration(pairs) * (slices.Max(p.loads) + p.all.Median(defaultOverhead))
}

// Fits reports whether a step fits into the rest of the budget. It reserves time for the final, but
// at most half of the budget, since a final needs measured cells. A budget of 0 means no limit.
func (p *Pace) Fits(step Step, spent, budget time.Duration, pairs int) bool {
	return budget == 0 || spent+p.worstCase(step.Cell)+min(p.Final(pairs), budget/2) <= budget
}
