package gate

import (
	"spillway/internal/analysis/compare"
	"spillway/internal/result"
)

// nextSeed returns the seed of the next run, given the runs so far. Both runs of a pair get the same seed, and so
// the same messages. Each pair gets a new seed, unless an earlier pair differed in an outcome, or the last pair in
// a value (valuesDiffer). Repeating that pair's seed then tells a change from chance.
func nextSeed(baseline, candidate []*result.Result, valuesDiffer bool) uint64 {
	switch {
	case len(baseline) > len(candidate):
		return compare.PairSeed(baseline[len(baseline)-1])
	case len(candidate) > len(baseline), valuesDiffer:
		return compare.PairSeed(candidate[len(candidate)-1])
	}
	for _, s := range collectOutcomes(baseline, candidate) {
		if found := s.findRegression(); found.repeatSeed != 0 && !found.proven {
			return found.repeatSeed
		}
	}
	return compare.PairSeed(nil)
}
