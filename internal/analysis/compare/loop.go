package compare

import (
	"context"
	"fmt"
	"time"

	"spillway/internal/result"
)

// Loop makes pairs of runs in the order of Order. It stores nothing: see Series.
type Loop struct {
	Pairs int // at most
	// Budget limits the time: no pair is begun that would not end within it, going by the longest so far. 0 is no limit.
	Budget time.Duration
	// Settled reports after each pair whether the runs so far are enough. nil makes all pairs.
	Settled func(a, b Side) bool
	// Run returns the result of one run.
	Run func(ctx context.Context, step Step) (*result.Result, error)
}

// Go returns the runs of both sides, as many of each, or the first error of a run.
func (l Loop) Go(ctx context.Context) (a, b Side, err error) {
	a.Name, b.Name = A, B
	sides := map[string]*Side{A: &a, B: &b}
	began, longest := time.Now(), time.Duration(0)
	steps := Order(l.Pairs)
	for i := 0; i < len(steps); i += 2 {
		start := time.Now()
		if i > 0 && l.Budget > 0 && time.Since(began)+longest > l.Budget {
			break
		}
		for _, step := range steps[i : i+2] {
			r, err := l.Run(ctx, step)
			if err != nil {
				return Side{}, Side{}, fmt.Errorf("pair %d, %s: %w", step.Pair, step.Side, err)
			}
			sides[step.Side].Runs = append(sides[step.Side].Runs, r)
		}
		if l.Settled != nil && l.Settled(a, b) {
			break
		}
		longest = max(longest, time.Since(start))
	}
	return a, b, nil
}
