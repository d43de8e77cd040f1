package storm

import (
	"math"
	"time"
)

// minReturns is the number of returns from which a rate is derived. The count of random arrivals then
// varies by a tenth (1/√100).
const minReturns = 100

// SmoothedPeak returns the retry storm size in [from, until), in returns per second.
func (s Series) SmoothedPeak(from, until time.Duration) float64 {
	return smoothedPeak(s.bins(s.Returns, from, until), 0, s.Width)
}

// smoothedPeak returns the highest smoothed rate at the end of any bin from the index first on. That
// rate is taken over the fewest bins up to there that hold minReturns, and over about a second at
// most. A narrow bin alone would turn a single return into a high rate.
func smoothedPeak(bins []int, first int, width time.Duration) (peak float64) {
	maxBins := binsPerSecond(width)
	start := 0 // of the window that ends at the current bin
	returns := 0
	for end, count := range bins {
		returns += count
		for end-start >= maxBins || returns-bins[start] >= minReturns {
			returns -= bins[start]
			start++
		}
		length := maxBins
		if returns >= minReturns {
			length = end - start + 1
		}
		if end >= first {
			peak = max(peak, float64(returns)/(float64(length)*width.Seconds()))
		}
	}
	return peak
}

func binsPerSecond(width time.Duration) int { return max(1, int(math.Round(1/width.Seconds()))) }
