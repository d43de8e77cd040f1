//go:build all

package main

import (
	"errors"
	"math"
	"testing"
	"time"

	"spillway/internal/testutil/must"
)

func TestMedianDelay(t *testing.T) {
	t.Parallel()
	const rate = 1000
	for name, row := range map[string]struct {
		arrival func(due time.Duration) time.Duration
		want    float64
	}{
		"even, behind a constant delay": {func(due time.Duration) time.Duration { return due + time.Second }, 0},
		"five together":                 {func(due time.Duration) time.Duration { return due.Truncate(5 * time.Millisecond) }, 2000},
		"an uneven warm-up":             {func(due time.Duration) time.Duration { return max(due, 11*time.Second) }, 0},
	} {
		var arrivals []time.Time
		for i := range 20 * rate {
			arrivals = append(arrivals, time.Unix(0, 0).Add(row.arrival(time.Duration(i)*time.Millisecond)))
		}
		if got := must.Get(medianDelay(arrivals, rate))(t)["us"]; math.Abs(got-row.want) > 0.01 {
			t.Errorf("%s: %v us, want %v", name, got, row.want)
		}
		if _, err := medianDelay(arrivals[:8*rate], rate); !errors.Is(err, errUnusable) {
			t.Errorf("%s: too few messages: %v", name, err)
		}
	}
}
