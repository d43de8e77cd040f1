package stats

import "testing"

func TestRatiosOutside_oneValueAgainstMany(t *testing.T) {
	t.Parallel()
	exact, _ := ratiosOutside(1, exactRankSums)
	if k, level := ratiosOutside(1, exactRankSums+1); k != exact || level < 1-Alpha || level > 0.96 {
		t.Errorf("got %d ratios outside at the level %v, and %d with one value fewer", k, level, exact)
	}
}
