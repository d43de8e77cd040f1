//go:build servers

package e2e

import (
	"testing"

	"spillway/internal/result"
)

// maxOverloadedRuns limits the runs of runOverloaded.
const maxOverloadedRuns = 6

// minStallSeconds is how much longer than the fastest message another must wait for its confirm to show a stall.
const minStallSeconds = 0.05

// runOverloaded is runProfile for a profile that overloads a resource. A broker that stalls for a fifth of a short load
// leaves that resource idle, and the bottleneck is rightly unclear. A run is repeated only if it names no candidate and
// its confirms show a stall.
func runOverloaded(t *testing.T, c call, want int, bottleneckOf func(run) *result.Bottleneck) run {
	t.Helper()
	for runs := 1; ; runs++ {
		r := runProfile(t, c, want)
		b := bottleneckOf(r)
		hasNoSuspect := b != nil && b.Name == result.BottleneckUnclear && len(b.Candidates) == 0
		if !hasNoSuspect || !hasStalled(r) || runs == maxOverloadedRuns {
			return r
		}
		t.Logf("the run is repeated: %v", b)
	}
}

// hasStalled reports whether the broker, or spillway itself, paused during the load.
func hasStalled(r run) bool {
	waits := r.Latency.Acceptance
	return waits != nil && waits.Max-waits.Min >= minStallSeconds
}

func ofWholeRun(r run) *result.Bottleneck { return r.Bottleneck }
