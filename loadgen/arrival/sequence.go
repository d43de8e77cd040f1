package arrival

import (
	"fmt"
	"math/big"
	"sort"
	"time"
)

// MaxParts limits the parts of a sequence. Profiles are written by hand; use a replay for anything
// longer.
const MaxParts = 1000

// placedPart is a part with its position in a sequence.
type placedPart struct {
	part

	start               time.Duration
	arrivalsBefore      *big.Rat // expected number of arrivals in the preceding parts
	arrivalsBeforeFloat float64  // arrivalsBefore, as a float
}

type sequence struct {
	extent

	parts []placedPart
}

// NewSequence concatenates shapes.
//
//	r(t) = r_i(t - s_i)                    s_i  sum of the spans before shape i, seconds
//	N(t) = c_i + N_i(t - s_i)              c_i  sum of the integrals before it, arrivals
//	                                       i    the last shape with s_i <= t
//	r
//	  |            ____
//	  |       _--''    |    .''.    .''.
//	  |___--''         |___'    '..'    '.
//	0 +----------------+----------------- t
//	  0       s_1     s_2
//
// Fractions of an arrival carry over into the next shape instead of being rounded at each boundary,
// so the number of arrivals is the total integral, rounded down once. The times of a replay are
// unchanged: a fraction carried through it goes to the next shape, or drops the last arrival if
// nothing follows.
//
// Nested sequences are flattened. Errors wrap ErrBadShape (no shapes, or more than MaxParts),
// ErrLongSpan or ErrTooMany.
func NewSequence(shapes ...Shape) (Shape, error) {
	if len(shapes) == 0 {
		return nil, fmt.Errorf("%w: the sequence is empty", ErrBadShape)
	}

	s := &sequence{extent: extent{total: new(big.Rat)}}
	for i, shape := range shapes {
		p, err := asPart(shape)
		if err != nil {
			return nil, fmt.Errorf("shape %d of a sequence: %w", i+1, err)
		}
		if err := s.add(p); err != nil {
			return nil, fmt.Errorf("sequence up to shape %d: %w", i+1, err)
		}
	}
	return s, nil
}

func (s *sequence) add(p part) error {
	if inner, ok := p.(*sequence); ok {
		for _, each := range inner.parts {
			if err := s.add(each.part); err != nil {
				return err
			}
		}
		return nil
	}

	if len(s.parts) == MaxParts {
		return fmt.Errorf("%w: more than %d parts", ErrBadShape, MaxParts)
	}

	s.parts = append(s.parts, place(p, s.span, s.total))
	s.span += p.Span() // two spans of at most MaxSpan: no overflow
	s.total = new(big.Rat).Add(s.total, p.expected())
	s.totalFloat, _ = s.total.Float64()
	return checkLimits(s)
}

func place(p part, start time.Duration, arrivalsBefore *big.Rat) placedPart {
	asFloat, _ := arrivalsBefore.Float64()
	return placedPart{part: p, start: start, arrivalsBefore: arrivalsBefore, arrivalsBeforeFloat: asFloat}
}

// at returns the part that contains t.
func (s *sequence) at(t time.Duration) *placedPart {
	after := sort.Search(len(s.parts), func(i int) bool { return s.parts[i].start > t })
	return &s.parts[max(0, after-1)]
}

// Rate implements Shape.
func (s *sequence) Rate(t time.Duration) float64 {
	p := s.at(t)
	return p.Rate(t - p.start)
}

// Integral implements Shape.
func (s *sequence) Integral(t time.Duration) float64 {
	p := s.at(t)
	return p.arrivalsBeforeFloat + p.Integral(t-p.start)
}

// Invert implements Shape. It uses the last part that is preceded by at most n arrivals. That skips
// any pause, which is preceded by as many arrivals as the part after it.
func (s *sequence) Invert(n float64) time.Duration {
	if n >= s.totalFloat {
		return s.span
	}
	after := sort.Search(len(s.parts), func(i int) bool { return s.parts[i].arrivalsBeforeFloat > n })
	p := &s.parts[max(0, after-1)]
	return p.start + p.Invert(n-p.arrivalsBeforeFloat)
}
