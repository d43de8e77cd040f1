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

// smoothedPeak slides a window over the bins, and returns its highest rate of returns per second. The window is the
// shortest that holds minReturns, but at most about a second long: a narrow bin alone would turn a single return into a
// high rate. Windows that end before the bin with the index first are ignored.
func smoothedPeak(bins []int, first int, width time.Duration) (peak float64) {
	maxLength := binsPerSecond(width)
	start := 0 // of the window that ends at the current bin
	returns := 0
	for end, count := range bins {
		returns += count
		for end-start >= maxLength || returns-bins[start] >= minReturns {
			returns -= bins[start]
			start++
		}
		length := maxLength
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
