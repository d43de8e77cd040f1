package compare

import (
	"context"
	"fmt"
	"time"

	"spillway/internal/result"
)

// Loop performs pairs of runs in the sequence given by Order. It stores nothing; see Series.
type Loop struct {
	Pairs int // maximum number of pairs
	// Budget limits the total time. A pair is not started if, judging by the longest one so far, it
	// would exceed the budget. 0 means no limit.
	Budget time.Duration
	// CanStop is called after each pair and reports whether to stop early. If it is nil, all pairs
	// run.
	CanStop func(a, b Side) bool
	// Run performs one run.
	Run func(ctx context.Context, step Step) (*result.Result, error)
}

// Go performs the pairs. It returns an equal number of runs for both sides, or the first error from
// Run.
func (l Loop) Go(ctx context.Context) (a, b Side, err error) {
	a.Name = A
	b.Name = B
	sides := map[string]*Side{A: &a, B: &b}
	start := time.Now()
	longest := time.Duration(0)
	steps := Order(l.Pairs)
	for i := 0; i < len(steps); i += 2 {
		pairStart := time.Now()
		if i > 0 && l.Budget > 0 && time.Since(start)+longest > l.Budget {
			break
		}
		for _, step := range steps[i : i+2] {
			r, err := l.Run(ctx, step)
			if err != nil {
				return Side{}, Side{}, fmt.Errorf("pair %d, %s: %w", step.Pair, step.Side, err)
			}
			sides[step.Side].Runs = append(sides[step.Side].Runs, r)
		}
		if l.CanStop != nil && l.CanStop(a, b) {
			break
		}
		longest = max(longest, time.Since(pairStart))
	}
	return a, b, nil
}
