package compare

import (
	"math/rand/v2"

	"spillway/internal/result"
)

// maxSeed keeps a seed exact in programs that read JSON numbers as floats.
const maxSeed = 1 << 53

// PairSeed returns the seed for a run of a pair, so that both have the same messages: that of an earlier run of the pair,
// or a new one if that is nil.
func PairSeed(earlier *result.Result) uint64 {
	if earlier != nil {
		return earlier.Run.Seed
	}
	return 1 + rand.Uint64N(maxSeed)
}
