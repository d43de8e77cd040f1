package arrival

import (
	"fmt"
	"math/big"
	"slices"
	"time"
)

type flat struct {
	extent

	rate float64
}

// NewFlat returns a constant rate.
//
//	r(t) = R                     R  rate, messages per second, 0 or more
//	N(t) = R x t                 t  seconds, 0 to span
//	due(n) = n / R
//
//	r
//	R |---------------------
//	  |
//	0 +--------------------- t
//	  0                   span
//
// A rate of 0 is a pause, which is useful in a sequence. Errors wrap ErrNegativeRate, ErrBadSpan,
// ErrLongSpan or ErrTooMany.
func NewFlat(rate float64, span time.Duration) (Shape, error) {
	if err := checkRates(rate); err != nil {
		return nil, fmt.Errorf("flat shape: %w", err)
	}
	f := &flat{rate: rate}
	f.span, f.total = span, new(big.Rat).Mul(decimal(rate), seconds(span))
	f.totalFloat, _ = f.total.Float64()
	if err := checkLimits(f); err != nil {
		return nil, fmt.Errorf("flat shape at %v/s for %s: %w", rate, span, err)
	}
	return f, nil
}

// Rate implements Shape.
func (f *flat) Rate(time.Duration) float64 { return f.rate }

// Integral implements Shape.
func (f *flat) Integral(t time.Duration) float64 {
	return f.rate * min(max(t, 0), f.span).Seconds()
}

// Invert implements Shape.
func (f *flat) Invert(n float64) time.Duration {
	n = max(n, 0)
	if n >= f.totalFloat {
		return f.span
	}
	t := n * float64(time.Second) / f.rate
	return min(floorNanoseconds(t, t), f.span)
}

// schedule is partSchedule for a flat part. It divides integers and carries the remainder from one
// arrival to the next, so it is exact and does not drift over a long run.
//
//	due(k) = (k - p/q) x num / den = (k x q x num - p x num) / (q x den)        nanoseconds
//
//	p / q  arrivalsBefore        num / den  nanoseconds between arrivals
func (f *flat) schedule(arrivalsBefore *big.Rat) func(int64) time.Duration {
	period := new(big.Rat).Quo(big.NewRat(int64(time.Second), 1), decimal(f.rate))
	slope := new(big.Int).Mul(arrivalsBefore.Denom(), period.Num())
	divisor := new(big.Int).Mul(arrivalsBefore.Denom(), period.Denom())
	first := new(big.Int).Mul(big.NewInt(ceil(arrivalsBefore)), slope)
	first.Sub(first, new(big.Int).Mul(arrivalsBefore.Num(), period.Num()))
	due, remainder := first.QuoRem(first, divisor, new(big.Int))
	gap, gapRemainder := slope.QuoRem(slope, divisor, new(big.Int))
	next := due.Int64()
	step := gap.Int64()

	return func(int64) time.Duration {
		current := next
		next += step
		if remainder.Add(remainder, gapRemainder).Cmp(divisor) >= 0 {
			remainder.Sub(remainder, divisor)
			next++
		}
		return time.Duration(current)
	}
}

// NewSteps returns a staircase: the given rates in order, each for the same duration.
//
//	r(t) = R_i      i T / n <= t < (i + 1) T / n        R_i  rates, messages per second, 0 or more, i = 0 .. n-1
//	                                                    T    span, seconds
//	r
//	R_2 |              ______
//	R_1 |       ______|
//	R_0 |______|
//	0   +--------------------- t
//	    0     T/3    2T/3    T
//
// Step boundaries are rounded down to a nanosecond. The result is a sequence of flat shapes. Errors
// wrap ErrBadShape (no rates, or more than MaxParts), ErrNegativeRate, ErrBadSpan (also for a step
// shorter than a nanosecond), ErrLongSpan or ErrTooMany.
func NewSteps(rates []float64, span time.Duration) (Shape, error) {
	if err := checkSpan(span); err != nil {
		return nil, fmt.Errorf("steps for %s: %w", span, err)
	}
	if len(rates) > MaxParts {
		return nil, fmt.Errorf("%w: more than %d steps", ErrBadShape, MaxParts) // the limit also prevents an overflow in boundary
	}

	steps := make([]step, len(rates))
	boundary := func(i int) time.Duration { return time.Duration(int64(span) * int64(i) / int64(len(rates))) }
	for i, rate := range rates {
		steps[i] = step{rate, boundary(i+1) - boundary(i)}
	}
	return flats("steps", steps)
}

// NewSpike returns a base rate with a temporary peak, which may be higher or lower.
//
//	r(t) = P   a <= t < a + w             B, P  base and peak, messages per second, 0 or more
//	       B   at all other times         a, w  where the peak begins and how long it lasts, seconds
//
//	r
//	P |        ____
//	  |       |    |
//	B |_______|    |________
//	0 +--------------------- t
//	  0       a   a+w   span
//
// The result is a sequence of flat shapes. Errors wrap ErrBadShape (a peak that is not within the
// span), ErrNegativeRate, ErrBadSpan, ErrLongSpan or ErrTooMany.
func NewSpike(base, peak float64, at, width, span time.Duration) (Shape, error) {
	if err := checkSpan(span); err != nil {
		return nil, fmt.Errorf("spike within %s: %w", span, err)
	}
	startsWithin := 0 <= at && at <= span
	if !startsWithin || width <= 0 || width > span-at {
		return nil, fmt.Errorf("%w: a spike of %s at %s is not within %s", ErrBadShape, width, at, span)
	}
	steps := []step{{base, at}, {peak, width}, {base, span - at - width}}
	isEmpty := func(s step) bool { return s.span == 0 }
	return flats("spike", slices.DeleteFunc(steps, isEmpty))
}

// step is a rate in messages per second and how long it lasts.
type step struct {
	rate float64
	span time.Duration
}

// flats returns flat shapes in sequence.
func flats(name string, steps []step) (Shape, error) {
	var shapes []Shape
	for _, s := range steps {
		shape, err := NewFlat(s.rate, s.span)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", name, err)
		}
		shapes = append(shapes, shape)
	}
	return NewSequence(shapes...)
}
