package solve

import (
	"math"
	"slices"
	"sort"

	"spillway/internal/model"
)

// This file chooses the sizes among which a design is searched.

// size returns the outcome of a trial, or nil if it cannot beat the solutions so far.
func (s *Search) size(t trial) (*Outcome, error) {
	if s.question.OnDesign != nil {
		s.question.OnDesign(t.Design)
	}

	ranges := s.model.Sizes(t.Design)
	start := leastOf(ranges)
	if t.from != nil {
		start = s.sizesLike(t.from, 1, t.Design, ranges)
	}

	mostHandlers := math.Inf(1)
	if leader, factor := s.toBeat(&t); leader != nil {
		mostHandlers = factor * float64(leader.Handlers)
		start = s.sizesLike(leader, factor, t.Design, ranges)
	}
	if float64(s.handlers(t.Design, leastOf(ranges))) > mostHandlers {
		return nil, nil //nolint:nilnil // that is no failure, whose evidence would be followed
	}

	z := sizer{ranges: ranges, judge: func(sizes []int) (*model.Verdict, error) { return s.judgeBriefly(Settings{t.Design, sizes}, ranges) }}
	if !math.IsInf(mostHandlers, 1) {
		z.ranges = upTo(ranges, start)
	}
	o, err := s.smallest(t.Design, z, start)
	if err == nil && o.IsMet && !o.HasMargin() {
		o, err = s.withoutUselessHandlers(o, ranges)
	}
	if err != nil || (o.IsMet && float64(o.Handlers) > mostHandlers) {
		return nil, err
	}
	return o, nil
}

// withoutUselessHandlers shrinks a solution that has grown for a margin that it did not get. The evidence can promise too
// much, since the time of a message's earlier attempts counts as a wait for a handler.
func (s *Search) withoutUselessHandlers(o *Outcome, ranges []Range) (*Outcome, error) {
	reached := excess(o.MarginMisses)
	if math.IsInf(reached, 1) || len(model.ItemsWhere(model.Evidence.WaitsForAHandler, o.MarginMisses...)) == 0 {
		return o, nil
	}

	z := sizer{ranges: upTo(ranges, o.Sizes), judge: func(sizes []int) (*model.Verdict, error) {
		slow, err := s.judge(Settings{o.Design, sizes}, model.Pessimistic, nil)
		if err != nil || excess(slow.Misses) > reached {
			return slow, err
		}
		return s.judge(Settings{o.Design, sizes}, model.Typical, nil)
	}}
	smaller, err := s.smallest(o.Design, z, o.Sizes)
	if err != nil || !smaller.IsMet {
		return o, err
	}
	smaller.MarginMisses = o.MarginMisses
	smaller.obstacle = o.obstacle
	return smaller, nil
}

// toBeat returns the leading solution, and the fraction of its handlers that a trial may need. It returns nil if the trial
// may need any number, since no solution has the margin yet.
func (s *Search) toBeat(t *trial) (leader *Outcome, factor float64) {
	if len(s.Solutions) == 0 {
		return nil, 0
	}
	leader = slices.MinFunc(s.Solutions, compareCost)

	isNewAndKept := func(r Remedy) bool { return r.isKept() && !slices.Contains(leader.Remedies, r) }
	switch {
	case slices.ContainsFunc(t.Remedies, isNewAndKept) && !s.question.IsAdvice:
		return leader, 0.5
	case !leader.HasMargin():
		return nil, 0
	case t.mustBeCheaper:
		return leader, 1 / model.SizeTolerance
	default:
		return leader, model.SizeTolerance
	}
}

// sizesLike returns the largest sizes of a design that have at most a fraction of another outcome's handlers, in each item.
func (s *Search) sizesLike(other *Outcome, factor float64, d Design, ranges []Range) (sizes []int) {
	for i, r := range ranges {
		limit := factor * float64(s.model.Handlers(other.Design, i, other.Sizes[i]))
		sizes = append(sizes, r.Least+sort.Search(r.Most-r.Least, func(k int) bool { return float64(s.model.Handlers(d, i, r.Least+k+1)) > limit }))
	}
	return sizes
}

// sizeAtLength sizes a design by the long simulation, from some sizes upwards.
func (s *Search) sizeAtLength(d Design, least []int) (*Outcome, error) {
	ranges := atLeast(s.model.Sizes(d), least)
	z := sizer{ranges: ranges, judge: func(sizes []int) (*model.Verdict, error) { return s.judge(Settings{d, sizes}, model.Final, nil) }}
	o, err := s.smallest(d, z, leastOf(ranges))
	if err == nil {
		o.isConfirmed = o.IsMet
	}
	return o, err
}

func (s *Search) smallest(d Design, z sizer, start []int) (*Outcome, error) {
	start, err := z.stopAtPeak(start)
	if err != nil {
		return nil, err
	}

	o, err := z.smallest(start)
	if err == nil {
		o.Design = d
		o.Handlers = s.handlers(d, o.Sizes)
	}
	return o, err
}

func (s *Search) handlers(d Design, sizes []int) (sum int) {
	for i, size := range sizes {
		sum += s.model.Handlers(d, i, size)
	}
	return sum
}

func leastOf(ranges []Range) (sizes []int) {
	for _, r := range ranges {
		sizes = append(sizes, r.Least)
	}
	return sizes
}

func atLeast(ranges []Range, sizes []int) []Range {
	ranges = slices.Clone(ranges)
	for i := range ranges {
		ranges[i].Least = min(ranges[i].Most, max(ranges[i].Least, sizes[i]))
	}
	return ranges
}

func upTo(ranges []Range, sizes []int) []Range {
	ranges = slices.Clone(ranges)
	for i := range ranges {
		ranges[i].Most = sizes[i]
	}
	return ranges
}
