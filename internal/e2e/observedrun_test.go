//go:build servers

package e2e

import (
	"math"
	"slices"
	"testing"

	"spillway/internal/result"
	"spillway/internal/testutil/must"
)

// runObserved runs the example for 3 s at 50 messages a second.
func runObserved(t *testing.T, variant string, exit int, sets ...string) run {
	t.Helper()
	s := sharedServers(t)
	args := slices.Concat(inventoryExample(t), []string{"-r", "50", "-z", "3s"}, set("faults=[]"), set(sets...))
	r := runProfile(t, call{args: withVariant(variant, args), env: s.env()}, exit)
	s.discard(t, r.Run.ID)
	return r
}

// columnValues returns the cells of a column of the series that are not empty.
func columnValues(t *testing.T, r run, column string) []float64 {
	t.Helper()
	return slices.DeleteFunc(must.Get(result.ReadSeries(r.dir))(t).Numbers[column], math.IsNaN)
}
