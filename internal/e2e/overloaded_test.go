//go:build servers

package e2e

import (
	"testing"

	"spillway/internal/result"
)

// maxOverloadedRuns limits the runs of runOverloaded.
const maxOverloadedRuns = 6

// runOverloaded is runProfile for a profile that overloads a resource. A server that stalls for a fifth of a short load
// leaves that resource idle, and the bottleneck is rightly unclear. Such a run is repeated. One that names a bottleneck
// or a candidate, or finds that nothing limits it, is not.
func runOverloaded(t *testing.T, c call, want int, bottleneckOf func(run) *result.Bottleneck) run {
	t.Helper()
	for runs := 1; ; runs++ {
		r := runProfile(t, c, want)
		b := bottleneckOf(r)
		hasNoSuspect := b != nil && b.Name == result.BottleneckUnclear && len(b.Candidates) == 0
		if !hasNoSuspect || runs == maxOverloadedRuns {
			return r
		}
		t.Logf("the run is repeated: %v", b)
	}
}

func ofWholeRun(r run) *result.Bottleneck { return r.Bottleneck }
