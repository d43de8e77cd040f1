package arrival

import (
	"fmt"
	"math/big"
	"slices"
	"time"

	"spillway/internal/input/recording"
)

// MaxReplay limits the arrivals of a replay, which are held in memory: 8 bytes each, 80 MB in
// total.
const MaxReplay = recording.MaxArrivals

// Errors of NewReplay and ReadReplay, in addition to ErrLongSpan.
var (
	// ErrNoTimes is returned when there is no arrival at all.
	ErrNoTimes = recording.ErrNoTimes
	// ErrOrder is returned for an arrival that precedes the previous one or the start.
	ErrOrder = recording.ErrOrder
	// ErrLongReplay is returned for more than MaxReplay arrivals, or more bytes than MaxReplayBytes.
	ErrLongReplay = recording.ErrLongReplay
)

type replay struct {
	extent

	times []time.Duration
}

// NewReplay returns arrivals at the given times, which are non-decreasing offsets from the start.
//
//	N(t)   = number of i with t_i < t       t_i  given instants, seconds, i = 0 .. n-1
//	due(k) = t_k
//	r(t)   = N(s + 1) - N(s)                s    t rounded down to a whole second
//
//	N
//	4 |               ________
//	3 |          ____|            span = t_3 + 1 ns
//	2 |      ___|
//	1 |_____|
//	0 +------------------------ t
//	 t_0   t_1 t_2  t_3
//
// The integral is a step function, so the rate is the count in the second that contains t. The
// replay ends with its last arrival; for a pause after it, append a flat shape of rate 0 in a
// sequence. The shape retains times, which the caller must not modify. Errors wrap ErrNoTimes,
// ErrOrder, ErrLongReplay or ErrLongSpan.
func NewReplay(times []time.Duration) (Shape, error) {
	if len(times) == 0 {
		return nil, ErrNoTimes
	}
	if len(times) > MaxReplay {
		return nil, fmt.Errorf("%w: more than %d arrivals", ErrLongReplay, MaxReplay)
	}
	if times[0] < 0 || !slices.IsSorted(times) {
		return nil, ErrOrder
	}

	last := times[len(times)-1]
	if last >= MaxSpan {
		return nil, fmt.Errorf("replay for %s: %w", last, ErrLongSpan)
	}
	return &replay{extent{span: last + 1, total: big.NewRat(int64(len(times)), 1)}, times}, nil
}

// countBefore returns how many arrivals are due before t.
func (r *replay) countBefore(t time.Duration) int {
	n, _ := slices.BinarySearch(r.times, t)
	return n
}

// Rate implements Shape.
func (r *replay) Rate(t time.Duration) float64 {
	second := min(max(t, 0), r.span-1).Truncate(time.Second)
	return float64(r.countBefore(second+time.Second) - r.countBefore(second))
}

// Integral implements Shape.
func (r *replay) Integral(t time.Duration) float64 { return float64(r.countBefore(t)) }

// Invert implements Shape.
func (r *replay) Invert(n float64) time.Duration {
	if n >= float64(len(r.times)) {
		return r.span
	}
	return r.times[int(max(n, 0))]
}
