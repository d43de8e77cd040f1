package stats

import (
	"math"
	"slices"
)

// PairedNoise returns how far the median ratio of n pairs deviates from 1 when nothing has changed:
// the half-width of its 95 % interval, such as 0.02 for 2 %. control holds the ratios of adjacent
// runs with identical settings (an A/A test). If it is empty, the noise is infinite.
//
// The rank of such a median has a standard deviation of 1 / (2 √(n+2)), as a fraction of all
// ratios. Its distance from 1 is therefore bounded by the 1.96 / √(n+2) quantile of the ratios'
// distances.
func PairedNoise(control []float64, n int) float64 {
	if len(control) == 0 || n < 1 {
		return math.Inf(1)
	}
	distances := make([]float64, len(control))
	for i, ratio := range control {
		distances[i] = math.Abs(math.Log(ratio))
	}
	slices.Sort(distances)
	return math.Expm1(quantile(distances, min(1, zOfAlpha/math.Sqrt(float64(n+2)))))
}

// Noise is like PairedNoise for a comparison of n runs with m unpaired runs. Here control holds
// values, not ratios: those of at least two runs with identical settings.
func Noise(control []float64, n, m int) float64 {
	if n < 1 || m < 1 {
		return math.Inf(1)
	}
	var ratios []float64
	control = thinToQuantiles(control)
	for i, x := range control {
		for _, y := range control[:i] {
			ratios = append(ratios, Ratio(x, y))
		}
	}
	return PairedNoise(ratios, 2*n*m/(n+m)) // the equivalent number of pairs
}

// quantile returns a quantile of sorted values, with linear interpolation.
func quantile(sorted []float64, share float64) float64 {
	at := share * float64(len(sorted)-1)
	low := sorted[int(at)]
	high := sorted[int(math.Ceil(at))]
	if low == high { // avoids NaN if both are infinite
		return low
	}
	return low + (at-math.Floor(at))*(high-low)
}

// Modes describes a bimodal sample, as arises when something affects only some of the runs.
type Modes struct {
	Low, High int     // number of values in each group
	Ratio     float64 // ratio of the groups' medians
}

// Criteria for a bimodal sample.
const (
	minBimodalValues = 8   // minimum number of values; smaller samples often split by chance
	minGroupDivisor  = 3   // the smaller group holds at least 1/minGroupDivisor of the values; a noisy neighbour slows fewer runs
	minGap           = 2   // the gap between the groups must exceed this multiple of the wider group's width, on a log scale
	minModeRatio     = 1.1 // the ratio of the groups' medians must exceed this
)

// Split returns the two groups of a bimodal sample, or nil if the sample is not bimodal.
func Split(values []float64) *Modes {
	sorted := slices.Sorted(slices.Values(values))
	n := len(sorted)
	if n < minBimodalValues {
		return nil
	}
	minSize := (n + minGroupDivisor - 1) / minGroupDivisor
	splitIndex := 0
	widest := 1.0
	for k := minSize; k <= n-minSize; k++ {
		if gap := sorted[k] / sorted[k-1]; gap > widest {
			splitIndex = k
			widest = gap
		}
	}
	if splitIndex == 0 || math.IsInf(widest, 1) {
		return nil
	}
	modes := &Modes{splitIndex, n - splitIndex, Median(sorted[splitIndex:]) / Median(sorted[:splitIndex])}
	spread := max(sorted[splitIndex-1]/sorted[0], sorted[n-1]/sorted[splitIndex])
	if modes.Ratio <= minModeRatio || math.Log(widest) <= minGap*math.Log(spread) {
		return nil
	}
	return modes
}
