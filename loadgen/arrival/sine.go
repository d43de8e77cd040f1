package arrival

import (
	"fmt"
	"math"
	"math/big"
	"time"
)

type sine struct {
	extent

	mean, amplitude float64 // messages per second
	period          time.Duration
	perPeriod       float64 // arrivals per period
}

// NewSine returns a rate that oscillates around a mean. It starts at the mean, rising.
//
//	r(t) = M + A sin(2 pi t / P)                        M  mean, messages per second
//	N(t) = M t + A P / (2 pi) x (1 - cos(2 pi t / P))   A  amplitude, messages per second, 0 to M
//	                                                    P  period, seconds
//	r
//	M+A |   .-''-.            .-''-.
//	M   |-.'------'.--------.'------'.-------
//	M-A |           '-.__.-'          '-.__.-
//	0   +------------------------------------- t
//	    0                P                 2 P
//
// The inverse has no closed form. After whole periods are subtracted, with x = 2 pi t / P,
//
//	x + a (1 - cos x) = y        a  A / M        y  2 pi n / (M P), n the arrivals since the period began
//
// is Kepler's equation shifted by a quarter period, and is solved by a bracketed Newton's method.
// Errors wrap ErrBadShape (an amplitude above the mean, or a period that is not positive),
// ErrNegativeRate, ErrBadSpan, ErrLongSpan or ErrTooMany.
func NewSine(mean, amplitude float64, period, span time.Duration) (Shape, error) {
	if err := checkRates(mean, amplitude); err != nil {
		return nil, fmt.Errorf("sine: %w", err)
	}
	if amplitude > mean {
		return nil, fmt.Errorf("%w: sine with an amplitude of %v/s above its mean of %v/s", ErrBadShape, amplitude, mean)
	}
	if period <= 0 {
		return nil, fmt.Errorf("%w: sine with a period of %s", ErrBadShape, period)
	}

	s := &sine{mean: mean, amplitude: amplitude, period: period}
	s.span, s.total = span, new(big.Rat).Mul(decimal(mean), seconds(span))
	s.perPeriod, _ = new(big.Rat).Mul(decimal(mean), seconds(period)).Float64()

	if err := checkLimits(s); err != nil {
		return nil, fmt.Errorf("sine around %v/s for %s: %w", mean, span, err)
	}

	s.total.Add(s.total, new(big.Rat).SetFloat64(s.swing(span))) // the swing is 0 after whole periods, so the total is exact for such a span
	s.totalFloat, _ = s.total.Float64()
	return s, nil
}

// swing returns the arrivals that the oscillation has added by time t, relative to the mean.
func (s *sine) swing(t time.Duration) float64 {
	half := math.Sin(math.Pi * float64(t%s.period) / float64(s.period))
	return s.amplitude * s.period.Seconds() / math.Pi * half * half // 1 - cos x = 2 sin^2(x/2), without the cancellation
}

// Rate implements Shape.
func (s *sine) Rate(t time.Duration) float64 {
	t = min(max(t, 0), s.span)
	return s.mean + s.amplitude*math.Sin(2*math.Pi*float64(t%s.period)/float64(s.period))
}

// Integral implements Shape.
func (s *sine) Integral(t time.Duration) float64 {
	if t >= s.span {
		return s.totalFloat
	}
	t = max(t, 0)
	return s.mean*t.Seconds() + s.swing(t)
}

// Invert implements Shape.
func (s *sine) Invert(n float64) time.Duration {
	n = max(n, 0)
	if n >= s.totalFloat {
		return s.span
	}
	wholePeriods := math.Floor(n / s.perPeriod)
	rest := math.FMA(-wholePeriods, s.perPeriod, n) // a little outside [0, perPeriod) when the quotient was rounded
	periodFraction := solveAngle(2*math.Pi*max(0, rest)/s.perPeriod, s.amplitude/s.mean) / (2 * math.Pi)
	t := time.Duration(wholePeriods) * s.period
	return min(t+floorNanoseconds(periodFraction*float64(s.period), float64(t+s.period)), s.span)
}

// maxIterations limits the iterations of solveAngle. Newton's method needs three to five. Where the rate
// is near 0, it removes only a third of the error per iteration, and bisection takes over.
const maxIterations = 64

// solveAngle solves x + a (1 - cos x) = y for x, with a in [0, 1]. The left side is non-decreasing, and
// exceeds x by 0 to 2a.
func solveAngle(y, a float64) float64 {
	low := y - 2*a
	high := y
	x := y - a*(1-math.Cos(y-a))
	for range maxIterations {
		sin, cos := math.Sincos(x)
		excess := x + a*(1-cos) - y
		if excess > 0 {
			high = x
		} else {
			low = x
		}

		next := x - excess/(1+a*sin)
		if !(next >= low && next <= high) { // also when the slope is 0
			next = low + (high-low)/2
		}

		if math.Abs(next-x) <= 4e-15 { // a few times the gap between adjacent floats near 2 pi; a stricter bound may never be met
			return next
		}

		x = next
	}

	return x
}
