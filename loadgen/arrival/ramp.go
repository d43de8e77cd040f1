package arrival

import (
	"fmt"
	"math"
	"math/big"
	"time"
)

type ramp struct {
	extent

	from, to float64 // messages per second
	slope    float64 // messages per second, per second
}

// NewRamp returns a rate that rises or falls linearly.
//
//	r(t) = A + g t                             A, B  first and last rate, messages per second, 0 or more
//	N(t) = A t + g t^2 / 2                     g     slope (B - A) / T, messages per second squared
//	due(n) = 2 n / (A + sqrt(A^2 + 2 g n))     T     span, seconds
//
//	r
//	B |                  __--
//	  |          ___---''
//	A |__---''''
//	0 +--------------------- t
//	  0                    T
//
// The inverse uses the form of the quadratic formula that avoids cancellation. Errors wrap
// ErrNegativeRate, ErrBadSpan, ErrLongSpan or ErrTooMany.
func NewRamp(from, to float64, span time.Duration) (Shape, error) {
	if err := checkRates(from, to); err != nil {
		return nil, fmt.Errorf("ramp: %w", err)
	}

	r := &ramp{from: from, to: to}
	r.span, r.total = span, new(big.Rat).Add(decimal(from), decimal(to))
	r.total.Mul(r.total, seconds(span))
	r.total.Quo(r.total, big.NewRat(2, 1))

	if err := checkLimits(r); err != nil {
		return nil, fmt.Errorf("ramp from %v/s to %v/s for %s: %w", from, to, span, err)
	}

	r.slope = (to - from) / span.Seconds()
	r.totalFloat, _ = r.total.Float64()
	return r, nil
}

// Rate implements Shape.
func (r *ramp) Rate(t time.Duration) float64 {
	if t >= r.span {
		return r.to // exactly, whatever the slope was rounded to
	}
	return max(0, r.from+r.slope*max(t, 0).Seconds())
}

// Integral implements Shape.
func (r *ramp) Integral(t time.Duration) float64 {
	if t >= r.span {
		return r.totalFloat
	}
	s := max(t, 0).Seconds()
	return (r.from + r.slope*s/2) * s
}

// Invert implements Shape.
func (r *ramp) Invert(n float64) time.Duration {
	n = max(n, 0)
	if n >= r.totalFloat {
		return r.span
	}
	if n == 0 {
		return 0
	}
	root := math.Sqrt(max(0, r.from*r.from+2*r.slope*n))
	t := 2 * n / (r.from + root) * float64(time.Second)
	return min(floorNanoseconds(t, t), r.span)
}
