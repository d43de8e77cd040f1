//go:build all

package sim_test

import "testing"

func TestScaledDown_withMoreSeeds(t *testing.T) {
	t.Parallel()
	for seed := range uint64(4) {
		compareDrawnSystems(t, 2+seed)
	}
}
