package solve

import (
	"math"
	"slices"

	"spillway/internal/model"
)

// This file says how near a search without a solution has come.

// Choice returns the preferred solution or, if there is none, the closest miss.
func (s *Search) Choice() (*Outcome, error) {
	if len(s.Solutions) > 0 {
		return s.Best()
	}
	return s.closest()
}

// closest returns the first design with the fewest misses. It has enough handlers for the other requirements, and no fewer
// than the user has.
func (s *Search) closest() (*Outcome, error) {
	failure := slices.MinFunc(s.failures, func(a, b *Outcome) int { return a.distance() - b.distance() })
	var ignored []model.Requirement
	for _, miss := range hardest(failure.obstacle) {
		ignored = append(ignored, miss.Requirement)
	}

	d := failure.Design
	var current []int
	for _, r := range s.model.Sizes(d) {
		current = append(current, r.Current)
	}
	ranges := atLeast(s.model.Sizes(d), current)

	z := sizer{ranges: ranges, judge: func(sizes []int) (*model.Verdict, error) {
		return s.judge(Settings{d, sizes}, model.Pessimistic, ignored)
	}}
	o, err := z.smallest(leastOf(ranges))
	if err != nil {
		return nil, err
	}

	sizes := leastOf(ranges)
	if o.IsMet {
		sizes = o.Sizes
	}
	return &Outcome{Design: d, Sizes: sizes, Handlers: s.handlers(d, sizes)}, nil
}

func (o *Outcome) distance() int {
	if slices.ContainsFunc(o.obstacle, func(m model.Miss) bool { return len(m.Causes) > 0 && m.Causes[0].IsByFormula }) {
		return math.MaxInt32 // no simulation has counted its misses
	}
	return max(1, len(beyondHandlers(o.obstacle)))
}

// Nearest returns the failure that came clearly nearer to its limits than some misses do, or nil.
func (s *Search) Nearest(than []model.Miss) (nearest *Outcome) {
	toBeat := excess(than)
	for _, o := range s.failures {
		if o.isSimulated && worseFactor*excess(o.obstacle) < toBeat {
			nearest = o
			toBeat = excess(o.obstacle)
		}
	}
	return nearest
}

// excess returns the largest factor by which a figure exceeds its limit.
func excess(misses []model.Miss) (worst float64) {
	for i := range misses {
		if m := &misses[i]; m.Figure != 0 { // 0 / 0 is no number
			worst = max(worst, m.Figure/m.Limit)
		}
	}
	return worst
}
