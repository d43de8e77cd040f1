// Package arrival computes the open-loop schedule of a run: when each message is due.
//
// A [Process] yields due times in order, as offsets from its start. It has no clock and never
// sleeps: the load generator compares the times with the real clock, the simulator follows them in
// virtual time, and both see the same schedule. For every kind of process, the number of messages
// is the integral of the rate over the span, rounded down, so a run's count can be checked by
// simple multiplication.
//
// A [Shape] is a rate over time, with its integral: flat, ramp, steps, spike, sine, a replay of
// recorded times, or a sequence of these. [FromShape] turns a Shape into a Process.
//
// The package opens no files. A Shape is safe for concurrent use; a Process is not.
//
// A new load shape also needs its keys in internal/profile/fields.go and internal/settings.
package arrival

import (
	"errors"
	"fmt"
	"math"
	"math/big"
	"math/rand/v2"
	"slices"
	"time"
)

// Arrival processes, by their names in profiles.
const (
	Constant = "constant"
	Poisson  = "poisson"
)

// Errors of FromShape, in addition to those of the shape constructors.
var (
	// ErrUnknownKind is returned for a kind that is neither Constant nor Poisson.
	ErrUnknownKind = errors.New("unknown arrival process")
	// ErrNothingOffered is returned when a shape's rate is always 0.
	ErrNothingOffered = errors.New("the shape's rate is always 0")
	// ErrReplayIsNotRandom is returned when Poisson arrivals are requested for a shape that
	// contains a replay, whose recorded times are used unchanged.
	ErrReplayIsNotRandom = errors.New("a replay has its own arrival times and cannot be a Poisson process")
)

// Process yields non-decreasing due times in [0, span). It is not safe for concurrent use.
type Process interface {
	// Next returns the next due time as an offset from the start, or false after the last one.
	Next() (due time.Duration, ok bool)
	// Total returns the number of arrivals: the integral of the rate over the span, rounded down.
	// It is constant.
	Total() int64
}

// New returns a process of the given kind, with rate arrivals per second for all of span. It is
// short for NewFlat and FromShape, and returns their errors.
func New(kind string, rate float64, span time.Duration, seed uint64) (Process, error) {
	shape, err := NewFlat(rate, span)
	if err != nil {
		return nil, err
	}
	return FromShape(shape, kind, seed)
}

// FromShape returns a process with the rate of shape.
//
//	Constant   due(k) = shape.Invert(k)                       k = 0, 1, ... N-1
//	Poisson    due(k) = shape.Invert(x(k))                    x(0) <= x(1) <= ... uniform draws over [0, L)
//	           N      = floor(L),  L = shape.Integral(Span)
//
//	constant and Poisson arrivals at 4/s for 2 s:
//
//	0s                  1s                  2s
//	|----|----|----|----|----|----|----|----:
//	|--:|---||-----|----:----|------|-|-|---:
//
// The span is half-open: arrival k = rate x t is due exactly at t and belongs to the interval that
// starts at t. So a warm-up of w seconds contains rate x w constant arrivals, and the remainder
// rate x (span - w), whenever these are integers.
//
// A Poisson process is conditioned on its count. With more than a few dozen arrivals, the gaps are
// close to exponential, and bursts and lulls are as in the unconditioned process. A varying rate is
// a unit-rate process whose time axis is stretched by the inverse of the integral. The same shape
// and seed give the same times on one CPU architecture; the last bit of an exponential may differ
// on another. Only Poisson uses seed.
//
// A replay, alone or in a sequence, is used unchanged, so kind must be Constant. Errors wrap
// ErrUnknownKind, ErrNothingOffered, ErrReplayIsNotRandom, ErrTooMany, or an error of the shape
// constructors.
func FromShape(shape Shape, kind string, seed uint64) (Process, error) {
	p, err := asPart(shape)
	if err != nil {
		return nil, fmt.Errorf("%s arrivals: %w", kind, err)
	}
	if p.expected().Sign() == 0 {
		return nil, fmt.Errorf("%s arrivals for %s: %w", kind, p.Span(), ErrNothingOffered)
	}

	switch {
	case kind == Constant:
		return newConstantProcess(p), nil
	case kind == Poisson && hasReplay(p):
		return nil, ErrReplayIsNotRandom
	case kind == Poisson:
		return newPoissonProcess(p, seed), nil
	default:
		return nil, fmt.Errorf("%w: %q", ErrUnknownKind, kind)
	}
}

// hasReplay reports whether p is or contains a replay.
func hasReplay(p part) bool {
	if s, ok := p.(*sequence); ok {
		return slices.ContainsFunc(s.parts, func(each placedPart) bool { return hasReplay(each.part) })
	}
	_, ok := p.(*replay)
	return ok
}

// constantProcess yields the times at which a shape's integral crosses each integer.
type constantProcess struct {
	segments    []segment // remaining segments, current one first; none is empty
	next, total int64
	last        time.Duration
}

// segment is the schedule of one part of a shape.
type segment struct {
	endArrival  int64 // index of the first arrival that is due after the part
	start, span time.Duration
	due         func(k int64) time.Duration // due time of arrival k, as an offset from the start of the part
}

func newConstantProcess(p part) *constantProcess {
	parts := []placedPart{place(p, 0, new(big.Rat))}
	if s, ok := p.(*sequence); ok {
		parts = s.parts
	}

	r := &constantProcess{total: floor(p.expected())}
	previousEnd := int64(0)
	for i := range parts {
		part := &parts[i]
		// Arrival k belongs to the part in which the integral comes to exceed k. If the integral is
		// 2.5 at the end of a part, arrival 2 is that part's last, so the end is rounded up to 3.
		endArrival := min(r.total, ceil(new(big.Rat).Add(part.arrivalsBefore, part.expected())))
		if endArrival > previousEnd {
			r.segments = append(r.segments, segment{endArrival, part.start, part.Span(), partSchedule(part.part, part.arrivalsBefore)})
			previousEnd = endArrival
		}
	}
	return r
}

// Next implements Process.
func (r *constantProcess) Next() (time.Duration, bool) {
	if r.next == r.total {
		return 0, false
	}

	if r.next == r.segments[0].endArrival {
		r.segments = r.segments[1:]
	}

	current := &r.segments[0]
	due := current.start + min(max(current.due(r.next), 0), current.span-1)
	r.next++
	r.last = max(r.last, due) // rounding can make a floating-point inverse decrease
	return r.last, true
}

// Total implements Process.
func (r *constantProcess) Total() int64 { return r.total }

// arrivalStream separates the random numbers of arrivals from other uses of the same seed.
const arrivalStream = 0x61727269_76616c73

// orderStatistics generates uniform samples over [0, width) in ascending order, in constant memory:
//
//	x(0)   = 0
//	x(i+1) = L - (L - x(i)) x U^(1 / (N - i))      i = 0, 1, ... N-1
//
//	L  width      N - i  numbers still to come      U  uniform over (0, 1]
//
// U^(1/n) is distributed as the maximum of n uniform samples. Mirrored, it is the fraction of the
// remaining width that follows their minimum.
type orderStatistics struct {
	drawn, total int64
	width        float64
	left         float64 // distance from the last number to width
	source       *rand.PCG
}

func newOrderStatistics(total int64, width float64, seed uint64) orderStatistics {
	return orderStatistics{total: total, width: width, left: width, source: rand.NewPCG(seed, arrivalStream)}
}

// next returns the next number; the caller ensures that one remains. Rounding may yield width
// itself.
func (o *orderStatistics) next() float64 {
	remaining := float64(o.total - o.drawn)
	o.left *= math.Exp(math.Log(o.uniform()) / remaining)
	o.drawn++
	return o.width - o.left // left never grows, so the numbers never decrease
}

// uniform returns a number in (0, 1]. A zero would move every later number to width.
func (o *orderStatistics) uniform() float64 {
	return float64(o.source.Uint64()>>11+1) / (1 << 53)
}

// poissonProcess is a Poisson process conditioned on its count. It samples uniformly over a shape's
// expected arrivals, and maps the samples to times with the inverse of the integral.
type poissonProcess struct {
	orderStatistics

	shape     Shape
	span      time.Duration
	maxSample float64 // the largest float64 below the expected number of arrivals, at which Invert would return the end of the span
	last      time.Duration
}

func newPoissonProcess(p part, seed uint64) *poissonProcess {
	width, _ := p.expected().Float64()
	return &poissonProcess{orderStatistics: newOrderStatistics(floor(p.expected()), width, seed), shape: p, span: p.Span(), maxSample: math.Nextafter(width, 0)}
}

// Next implements Process.
func (s *poissonProcess) Next() (time.Duration, bool) {
	if s.drawn == s.total {
		return 0, false
	}
	due := min(max(s.shape.Invert(min(s.next(), s.maxSample)), 0), s.span-1)
	s.last = max(s.last, due) // rounding can make a floating-point inverse decrease
	return s.last, true
}

// Total implements Process.
func (s *poissonProcess) Total() int64 { return s.total }
