package arrival_test

import (
	"errors"
	"slices"
	"testing"
	"time"

	"spillway/loadgen/arrival"
)

func TestNew(t *testing.T) {
	t.Parallel()
	for kind, want := range map[string][]time.Duration{
		arrival.Constant: {0, 10 * time.Millisecond, 20 * time.Millisecond},
		arrival.Poisson:  {4501 * time.Microsecond, 15502 * time.Microsecond, 24010 * time.Microsecond},
	} {
		p, err := arrival.New(kind, 100, time.Second, 1)
		if err != nil {
			t.Fatal(err)
		}
		var got []time.Duration
		for due, ok := p.Next(); ok; due, ok = p.Next() {
			got = append(got, due.Round(time.Microsecond))
		}
		if p.Total() != 100 || len(got) != 100 || !slices.Equal(got[:3], want) {
			t.Errorf("%s: total %d, times %v, want 100 that begin with %v", kind, p.Total(), got, want)
		}
	}
}

func TestNewErrors(t *testing.T) {
	t.Parallel()
	for want, args := range map[error]struct {
		rate float64
		span time.Duration
	}{
		arrival.ErrNothingOffered: {0, time.Second},
		arrival.ErrNegativeRate:   {-1, time.Second},
		arrival.ErrBadSpan:        {1, 0},
		arrival.ErrTooMany:        {arrival.MaxTotal + 1, time.Second},
		arrival.ErrUnknownKind:    {arrival.MaxTotal, time.Second},
	} {
		if _, err := arrival.New("bursty", args.rate, args.span, 0); !errors.Is(err, want) {
			t.Errorf("New(%+v) = %v, want %v", args, err, want)
		}
	}
}
