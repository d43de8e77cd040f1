package sweep

import (
	"slices"
	"time"

	"spillway/internal/profile"
)

// beside is what a run takes beside its load as long as none has been made: what it makes on the servers, a drain of an empty queue, the audit.
const beside = 6 * time.Second

// Pace foretells how long runs take: the load by its profile, and the rest by the runs that were made.
type Pace struct {
	loads []time.Duration         // of each cell
	rest  map[int][]time.Duration // by cell
}

// NewPace returns the pace of the cells' profiles.
func NewPace(profiles []*profile.Profile) *Pace {
	p := &Pace{rest: map[int][]time.Duration{}}
	for _, cell := range profiles {
		p.loads = append(p.loads, cell.Load.Warmup+cell.Load.Duration)
	}
	return p
}

// Add takes in how long a run of a cell took.
func (p *Pace) Add(cell int, took time.Duration) {
	p.rest[cell] = append(p.rest[cell], max(0, took-p.loads[cell]))
}

// Of returns how long a run of the cell will take, as far as is known: as the slowest of its own so far, or else as half of all.
func (p *Pace) Of(cell int) time.Duration { return p.of(cell, p.quantile(0.5)) }

func (p *Pace) of(cell int, untried time.Duration) time.Duration {
	if own := p.rest[cell]; len(own) > 0 {
		return p.loads[cell] + slices.Max(own)
	}
	return p.loads[cell] + untried
}

// atMost is Of for who must not be late: a cell that was not tried yet may be as slow as the slowest, whose backlog had to drain.
func (p *Pace) atMost(cell int) time.Duration {
	if len(p.rest[cell]) > 0 {
		return p.Of(cell)
	}
	return p.loads[cell] + p.quantile(1)
}

func (p *Pace) quantile(q float64) time.Duration {
	var all []time.Duration
	for _, of := range p.rest {
		all = append(all, of...)
	}
	if len(all) == 0 {
		return beside
	}
	slices.Sort(all)
	return all[int(q*float64(len(all)-1))]
}

// Left returns how long some steps will take, and after them a final of so many pairs.
func (p *Pace) Left(steps []Step, pairs int) time.Duration {
	sum, untried := p.Final(pairs), p.quantile(0.5)
	for _, s := range steps {
		sum += p.of(s.Cell, untried)
	}
	return sum
}

// Final returns how long so many pairs of runs will take. Which cells they are of is not known yet, but hardly the slow ones.
func (p *Pace) Final(pairs int) time.Duration {
	return 2 * time.Duration(pairs) * (slices.Max(p.loads) + p.quantile(0.5))
}

// Fits reports whether a step can be made after so much of the budget. What the final will take is kept for it, but at most half of the
// budget: without cells there is nothing to decide. A budget of 0 is none.
func (p *Pace) Fits(step Step, spent, budget time.Duration, pairs int) bool {
	return budget == 0 || spent+p.atMost(step.Cell)+min(p.Final(pairs), budget/2) <= budget
}
