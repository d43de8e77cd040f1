package gate

import (
	"math/rand/v2"

	"spillway/internal/result"
)

// maxSeed keeps a seed exact in programs that read JSON numbers as floats.
const maxSeed = 1 << 53

// nextSeed returns the seed of the next run, given the runs so far. Both runs of a pair get the same seed, and so
// the same messages. Each pair gets a new seed, unless an earlier pair differed in an outcome, or the last pair in
// a value (valuesDiffer). Repeating that pair's seed then tells a change from chance.
func nextSeed(baseline, candidate []*result.Result, valuesDiffer bool) uint64 {
	switch {
	case len(baseline) > len(candidate):
		return baseline[len(baseline)-1].Run.Seed
	case len(candidate) > len(baseline), valuesDiffer:
		return candidate[len(candidate)-1].Run.Seed
	}
	for _, s := range collectOutcomes(baseline, candidate) {
		if found := s.findRegression(); found.repeatSeed != 0 && !found.proven {
			return found.repeatSeed
		}
	}
	return 1 + rand.Uint64N(maxSeed)
}
