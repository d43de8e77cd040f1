package sweep

import (
	"slices"
	"time"

	"spillway/internal/profile"
)

// defaultOverhead is the assumed time for provisioning, draining an empty queue and the audit,
// until a run has been timed.
const defaultOverhead = 6 * time.Second

// Pace estimates run durations: the load from the profile, and the overhead from completed runs.
type Pace struct {
	loads     []time.Duration         // duration of the load, by cell index
	overheads map[int][]time.Duration // time beyond the load in each run, by cell index
}

// NewPace returns a Pace for the cells' profiles.
func NewPace(profiles []*profile.Profile) *Pace {
	p := &Pace{overheads: map[int][]time.Duration{}}
	for _, cell := range profiles {
		p.loads = append(p.loads, cell.Load.Warmup+cell.Load.Duration)
	}
	return p
}

// Add records the duration of a run of a cell.
func (p *Pace) Add(cell int, took time.Duration) {
	p.overheads[cell] = append(p.overheads[cell], max(0, took-p.loads[cell]))
}

// Estimate estimates the duration of a run of the cell, from its slowest run so far or else from the
// median overhead of all runs.
func (p *Pace) Estimate(cell int) time.Duration { return p.estimate(cell, p.overheadQuantile(0.5)) }

func (p *Pace) estimate(cell int, untriedOverhead time.Duration) time.Duration {
	if overheads := p.overheads[cell]; len(overheads) > 0 {
		return p.loads[cell] + slices.Max(overheads)
	}
	return p.loads[cell] + untriedOverhead
}

// worstCase is a conservative Estimate for budget checks: an untested cell may be as slow as the
// slowest one, whose backlog had to drain.
func (p *Pace) worstCase(cell int) time.Duration {
	if len(p.overheads[cell]) > 0 {
		return p.Estimate(cell)
	}
	return p.loads[cell] + p.overheadQuantile(1)
}

func (p *Pace) overheadQuantile(q float64) time.Duration {
	var all []time.Duration
	for _, overheads := range p.overheads {
		all = append(all, overheads...)
	}
	if len(all) == 0 {
		return defaultOverhead
	}
	slices.Sort(all)
	return all[int(q*float64(len(all)-1))]
}

// Left estimates the duration of the steps plus a final (the paired runs of the two finalists) with
// the given number of pairs.
func (p *Pace) Left(steps []Step, pairs int) time.Duration {
	sum, untriedOverhead := p.Final(pairs), p.overheadQuantile(0.5)
	for _, s := range steps {
		sum += p.estimate(s.Cell, untriedOverhead)
	}
	return sum
}

// Final estimates the duration of a final with the given number of pairs. The finalists are not
// known yet, but are unlikely to be the slow cells.
func (p *Pace) Final(pairs int) time.Duration {
	return 2 * time.Duration(pairs) * (slices.Max(p.loads) + p.overheadQuantile(0.5))
}

// Fits reports whether a step fits into the rest of the budget. It reserves time for the final, but
// at most half of the budget, since a final needs measured cells. A budget of 0 means no limit.
func (p *Pace) Fits(step Step, spent, budget time.Duration, pairs int) bool {
	return budget == 0 || spent+p.worstCase(step.Cell)+min(p.Final(pairs), budget/2) <= budget
}
