// Package advice adds simulated advice to a finished run. Package plan/builtin finds the change.
//
// Invariant: whatever happens to the simulation, the run keeps its verdict, its exit code and the advice of the rules.
package advice

import (
	"context"
	"fmt"

	"spillway/internal/model"
	"spillway/internal/result"
	"spillway/internal/result/describe"
	"spillway/internal/sys/interrupt"
)

// Simulator returns the advice for a run, or nil if that calls for none.
type Simulator func(model.Run) *result.Advice

// Give simulates a run, and stores the advice in its result. It returns at once when ctx ends.
func Give(ctx context.Context, run model.Run, simulate Simulator) {
	res := run.Result
	if !res.Measured() {
		return
	}

	run.Result = res.Clone() // after an interrupt, the simulation goes on reading
	found, err := interrupt.Call(ctx.Done(), func() (*result.Advice, error) { return simulateSafely(run, simulate), nil })
	switch {
	case err != nil:
		found = notSimulated("the simulation was interrupted")
	case found != nil && isAtLimitOfClass(res):
		found = notSimulated("more workers would only raise a class's rate beyond its present limit")
	}
	describe.TakeAdvice(res, found)
}

// isAtLimitOfClass reports whether the run's limit is the rate_limit of a class. That holds for each worker, so the
// simulation would mend it with more of them.
func isAtLimitOfClass(res *result.Result) bool {
	isRateLimit := func(b *result.Bottleneck) bool { return b != nil && b.Name == result.BottleneckRateLimit }
	for _, c := range res.Classes {
		if c != nil && isRateLimit(c.Bottleneck) {
			return isRateLimit(res.Bottleneck)
		}
	}
	return false
}

// simulateSafely recovers from a panic, which must not cost the user a finished run.
func simulateSafely(run model.Run, simulate Simulator) (found *result.Advice) {
	defer func() {
		if cause := recover(); cause != nil {
			found = notSimulated(fmt.Sprintf("the simulation failed, which is a bug in spillway (%v)", cause))
		}
	}()
	return simulate(run)
}

func notSimulated(why string) *result.Advice {
	return &result.Advice{NotSimulated: why, Unpredicted: []string{}}
}
