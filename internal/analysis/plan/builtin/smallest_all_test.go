//go:build all

package builtin_test

import "testing"

func TestPlan_oneWorkerFewerMissesWithOtherSeeds(t *testing.T) {
	t.Parallel()
	for _, seed := range []uint64{1, 2, 3} {
		checkDrawnCounts(t, seed)
	}
}
