package stats

import (
	"math"
	"slices"
)

// PairedNoise returns by how much the median ratio of n pairs strays from 1 when nothing has changed: the half-width of its 95 %
// interval, 0.02 for 2 %. It is taken from the ratios of neighbouring runs of the same side (A/A). Without ratios it is infinite: nothing is known.
//
// The place of such a median among all ratios strays by a standard deviation of 1 / (2 √(n+2)) of their number. So it keeps within the distance
// from 1 that the share 1.96 / √(n+2) of the ratios keeps within.
func PairedNoise(alike []float64, n int) float64 {
	if len(alike) == 0 || n < 1 {
		return math.Inf(1)
	}
	distances := make([]float64, len(alike))
	for i, ratio := range alike {
		distances[i] = math.Abs(math.Log(ratio))
	}
	slices.Sort(distances)
	return math.Expm1(quantile(distances, min(1, zOfAlpha/math.Sqrt(float64(n+2)))))
}

// Noise is PairedNoise for n and m runs that are no pairs. It is taken from runs of one side, each held against every other, and needs two.
func Noise(alike []float64, n, m int) float64 {
	if n < 1 || m < 1 {
		return math.Inf(1)
	}
	var ratios []float64
	alike = thinned(alike)
	for i, x := range alike {
		for _, y := range alike[:i] {
			ratios = append(ratios, Ratio(x, y))
		}
	}
	return PairedNoise(ratios, 2*n*m/(n+m)) // as many pairs tell as much
}

// quantile returns the value below which a share of the sorted values lies, between two of them in proportion.
func quantile(sorted []float64, share float64) float64 {
	at := share * float64(len(sorted)-1)
	low, high := sorted[int(at)], sorted[int(math.Ceil(at))]
	if low == high { // as two infinite ones are, whose difference is no number
		return low
	}
	return low + (at-math.Floor(at))*(high-low)
}

// Parts are two groups into which values fall, as those of runs do when something happens in some of them only.
type Parts struct {
	Low, High int     // how many values each has
	Ratio     float64 // of their medians
}

// What two groups are, and not one that strays.
const (
	minSplit   = 8   // of fewer values, two groups are chance as often as not
	minPart    = 3   // the smaller one has one value in so many: a neighbour disturbs fewer
	farApart   = 2   // the gap between them is so many times as wide as either
	worthAWord = 1.1 // their medians differ by as much
)

// Split returns the two groups into which values fall, nil when they do not.
func Split(values []float64) *Parts {
	sorted := slices.Sorted(slices.Values(values))
	n := len(sorted)
	if n < minSplit {
		return nil
	}
	least, at, widest := (n+minPart-1)/minPart, 0, 1.0
	for k := least; k <= n-least; k++ {
		if gap := sorted[k] / sorted[k-1]; gap > widest {
			at, widest = k, gap
		}
	}
	if at == 0 || math.IsInf(widest, 1) {
		return nil
	}
	parts := &Parts{at, n - at, Median(sorted[at:]) / Median(sorted[:at])}
	spread := max(sorted[at-1]/sorted[0], sorted[n-1]/sorted[at])
	if parts.Ratio <= worthAWord || math.Log(widest) <= farApart*math.Log(spread) {
		return nil
	}
	return parts
}
