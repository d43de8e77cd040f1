package arrival

import (
	"errors"
	"fmt"
	"math"
	"math/big"
	"strconv"
	"time"

	"spillway/internal/input/recording"
)

// MaxSpan limits the span of a shape to about 104 days, up to which a float64 resolves every
// nanosecond.
const MaxSpan time.Duration = 1 << 53

// MaxTotal limits the arrivals of a shape, because a message id has 40 bits for the sequence
// number.
const MaxTotal = 1 << 40

// Errors of the shape constructors.
var (
	// ErrBadSpan is returned for a span of zero or less.
	ErrBadSpan = errors.New("the span is not above 0")
	// ErrTooMany is returned when a shape offers more than MaxTotal.
	ErrTooMany = errors.New("too many arrivals")
	// ErrNegativeRate is returned for a rate that is negative or not finite. A rate of 0 is a
	// pause.
	ErrNegativeRate = errors.New("the rate is not a finite number of 0 or more")
	// ErrLongSpan is returned for a span above MaxSpan.
	ErrLongSpan = recording.ErrLongSpan
	// ErrBadShape is returned for a shape with inconsistent parameters; the error text names them.
	ErrBadShape = errors.New("invalid shape")
)

// Shape is an offered rate over time, as a pure function with its integral. All shapes in this
// package are immutable and safe for concurrent use. Arguments outside a shape's range are clamped
// to it.
//
// The integral counts arrivals in the half-open interval [0, t), so an arrival due at t belongs to
// the interval that starts at t. The inverse is therefore the time at which the integral starts to
// exceed n. This matters during a pause: after ten arrivals and a pause, arrival 10 (the eleventh)
// is due at the end of the pause, not at its start.
//
//	N(t) = integral of r over [0, t)        r  rate, messages per second        t  offset from the start, seconds
//	due(n) = sup { t : N(t) <= n }          N  expected arrivals                n  arrivals, need not be whole
type Shape interface {
	// Rate returns the offered rate at t, in messages per second. From Span on, it returns the
	// final rate.
	Rate(t time.Duration) float64
	// Integral returns the expected arrivals in [0, t).
	Integral(t time.Duration) float64
	// Invert returns the latest t with Integral(t) <= n, rounded down to a nanosecond, and Span for
	// an n that is not reached.
	Invert(n float64) time.Duration
	// Span returns how long the shape lasts.
	Span() time.Duration
}

// part is a Shape that knows its integral exactly, so that counts are free of rounding errors. A
// sequence consists of parts, and is one itself.
type part interface {
	Shape
	// expected returns Integral(Span()), with rates interpreted as the decimals that the user
	// wrote.
	expected() *big.Rat
}

// asPart converts shape to a part, and checks the limits on span and count.
func asPart(shape Shape) (part, error) {
	p, ok := shape.(part)
	if !ok {
		total := new(big.Rat).SetFloat64(shape.Integral(shape.Span()))
		if total == nil || total.Sign() < 0 {
			return nil, fmt.Errorf("%w: its integral is negative or not finite", ErrBadShape)
		}
		p = external{shape, total}
	}
	return p, checkLimits(p)
}

// checkLimits returns an error when the span or the count of a part is out of bounds.
func checkLimits(p part) error {
	if err := checkSpan(p.Span()); err != nil {
		return err
	}
	if p.expected().Cmp(big.NewRat(MaxTotal, 1)) > 0 {
		return ErrTooMany
	}
	return nil
}

func checkSpan(span time.Duration) error {
	if span <= 0 {
		return ErrBadSpan
	}
	if span > MaxSpan {
		return ErrLongSpan
	}
	return nil
}

func checkRates(rates ...float64) error {
	for _, rate := range rates {
		if !(rate >= 0) || math.IsInf(rate, 0) {
			return fmt.Errorf("%w: %v", ErrNegativeRate, rate)
		}
	}
	return nil
}

// extent is a shape's duration and total number of arrivals.
type extent struct {
	span       time.Duration
	total      *big.Rat
	totalFloat float64 // total, as a float
}

// Span implements Shape.
func (e *extent) Span() time.Duration { return e.span }

func (e *extent) expected() *big.Rat { return e.total }

// external wraps a Shape from another package. It is only as exact as that shape's floats.
type external struct {
	Shape

	total *big.Rat
}

func (e external) expected() *big.Rat { return e.total }

// partSchedule returns a function that gives the due time of arrival k, as an offset from the start of
// p. k counts from the start of the whole sequence, and arrivalsBefore is the expected number of
// arrivals in the parts that precede p, which need not be whole. The function must be called once
// for each k in [arrivalsBefore, arrivalsBefore + p.expected()), in order, and therefore never if p
// is a pause. It is not safe for concurrent use.
//
// A flat part is computed exactly; the others go through Invert, which takes a float. The whole
// part of arrivalsBefore is subtracted from k as an integer, so a part late in a long run is as
// precise as the first.
func partSchedule(p part, arrivalsBefore *big.Rat) func(k int64) time.Duration {
	if f, ok := p.(*flat); ok {
		return f.schedule(arrivalsBefore)
	}
	whole := floor(arrivalsBefore)
	fraction, _ := new(big.Rat).Sub(arrivalsBefore, new(big.Rat).SetInt64(whole)).Float64()
	return func(k int64) time.Duration { return p.Invert(float64(k-whole) - fraction) }
}

// decimal returns the shortest decimal that parses as rate, which is what the user wrote. The float
// itself is not good enough: 0.3 is stored as slightly less, so 10 s at that rate would contain
// only two arrivals.
func decimal(rate float64) *big.Rat {
	r, _ := new(big.Rat).SetString(strconv.FormatFloat(rate, 'g', -1, 64))
	return r
}

// seconds returns d as an exact number of seconds.
func seconds(d time.Duration) *big.Rat { return big.NewRat(int64(d), int64(time.Second)) }

// floor returns the integer part of r, which must be in [0, 2^63).
func floor(r *big.Rat) int64 { return new(big.Int).Quo(r.Num(), r.Denom()).Int64() }

// ceil returns the smallest integer that is not below r, for the same range as floor.
func ceil(r *big.Rat) int64 {
	if n := floor(r); r.IsInt() {
		return n
	}
	return floor(r) + 1
}

// floorNanoseconds rounds t, a computed time in nanoseconds, down to a Duration. Floating-point error
// can leave t just below the integer that it should be, and an arrival due at the end of the
// warm-up would then fall inside the warm-up. So a tolerance is added first. The error grows with
// the largest intermediate value in the computation of t, which the caller passes as largest. The
// tolerance is 2^-50 of that value: 4 to 8 times the gap between adjacent floats of its size.
func floorNanoseconds(t, largest float64) time.Duration {
	return time.Duration(math.Floor(t + largest*0x1p-50))
}
