//go:build all

package userservice_test

import "testing"

func TestPlan_oneInstanceFewerMissesWithOtherSeeds(t *testing.T) {
	t.Parallel()
	for _, seed := range []uint64{1, 2, 3} {
		checkOneInstanceFewer(t, seed)
	}
}
