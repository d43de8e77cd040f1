package arrival

import (
	"errors"
	"fmt"
	"io"
	"math"
	"math/big"
	"time"

	"spillway/internal/input/textfile"
)

// ErrBadRate is returned by New for a rate that is not a finite number above 0.
//
// Deprecated: Use NewFlat, which accepts a rate of 0 and returns ErrNegativeRate below it.
var ErrBadRate = errors.New("the rate is not a finite number above 0")

// LineError is an error in one line of a file. It has the fields Line, counted from 1, and Err.
//
// Deprecated: Print the error of ReadReplay, which names line and column.
type LineError = textfile.PositionError

// New returns a process of the given kind, with rate arrivals per second for all of span. Errors
// wrap ErrUnknownKind, ErrBadRate, ErrBadSpan or ErrTooMany.
//
// Deprecated: Use NewFlat and FromShape.
func New(kind string, rate float64, span time.Duration, seed uint64) (Process, error) {
	if _, err := totalAt(rate, span); err != nil {
		return nil, fmt.Errorf("%s arrivals at %v/s for %s: %w", kind, rate, span, err)
	}

	switch kind {
	case Constant:
		return NewConstant(rate, span), nil
	case Poisson:
		return NewPoisson(rate, span, seed), nil
	default:
		return nil, fmt.Errorf("%w: %q", ErrUnknownKind, kind)
	}
}

// NewConstant returns evenly spaced arrivals. Arguments that New rejects give an empty process.
//
// Deprecated: Use NewFlat and FromShape.
func NewConstant(rate float64, span time.Duration) Process {
	total, err := totalAt(rate, span)
	if err != nil {
		return &constantProcess{}
	}
	due := (&flat{rate: rate}).schedule(new(big.Rat))
	return &constantProcess{total: total, segments: []segment{{endArrival: total, span: span, due: due}}}
}

// NewPoisson returns floor(rate x span) Poisson arrivals. Arguments that New rejects give an empty
// process.
//
// Deprecated: Use NewFlat and FromShape. Their times can differ from these by rounding.
func NewPoisson(rate float64, span time.Duration, seed uint64) Process {
	total, _ := totalAt(rate, span) // 0 on error
	return &flatPoisson{newOrderStatistics(total, float64(span), seed), span}
}

// flatPoisson samples nanoseconds directly, so that a seed gives the same times in every release.
type flatPoisson struct {
	orderStatistics

	span time.Duration
}

// Next implements Process.
func (p *flatPoisson) Next() (time.Duration, bool) {
	if p.drawn == p.total {
		return 0, false
	}
	return min(time.Duration(p.next()), p.span-1), true
}

// Total implements Process.
func (p *flatPoisson) Total() int64 { return p.total }

// totalAt returns floor(rate x span). Unlike NewFlat, it rejects a rate of 0 and allows any span.
func totalAt(rate float64, span time.Duration) (int64, error) {
	if !(rate > 0) || math.IsInf(rate, 0) {
		return 0, ErrBadRate
	}
	if span <= 0 {
		return 0, ErrBadSpan
	}

	expected := new(big.Rat).Mul(decimal(rate), seconds(span))
	if expected.Cmp(big.NewRat(MaxTotal+1, 1)) >= 0 {
		return 0, ErrTooMany
	}
	return floor(expected), nil
}

// ReadReplayTimes is like ReadReplay, but returns only the arrival times.
//
// Deprecated: Use ReadReplay and Recording.Times.
func ReadReplayTimes(r io.Reader) ([]time.Duration, error) {
	recording, err := ReadReplay(r)
	return recording.Times, err
}
