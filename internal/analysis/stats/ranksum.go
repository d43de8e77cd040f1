package stats

import (
	"math"
	"slices"
)

// exactRankSums is the largest product of two sample sizes for which every way to deal out the ranks is counted: 25 and 25. The normal
// approximation is good to three digits there.
const exactRankSums = 25 * 25

// MannWhitney returns how likely two samples are to lie at least so far apart by chance (two-sided p), for runs that are no pairs. It is
// exact up to 25 values on each side, equal ones included, and beyond a normal approximation with corrections for equal values and for
// continuity. Samples without any difference, and empty ones, have 1.
func MannWhitney(a, b []float64) float64 {
	if len(a) == 0 || len(b) == 0 {
		return 1
	}
	ranks, sum := doubledRanks(a, b)
	n, all := len(a), len(ranks)
	mean := float64(n * (all + 1)) // of doubled ranks
	apart := math.Abs(float64(sum) - mean)
	if apart == 0 {
		return 1
	}
	if n*len(b) > exactRankSums {
		return rankSumNormal(ranks, n, apart)
	}
	asFar, total := 0.0, 0.0
	for sum, ways := range waysToSum(ranks, n) {
		total += ways
		if math.Abs(float64(sum)-mean) >= apart {
			asFar += ways
		}
	}
	return min(1, asFar/total)
}

// doubledRanks returns twice the rank of each value among all, so that the mean rank of equal values is a whole number, and the sum of
// those of a.
func doubledRanks(a, b []float64) (ranks []int, sumOfA int) {
	all := slices.Concat(a, b)
	sorted := slices.Sorted(slices.Values(all))
	for i, x := range all {
		first, _ := slices.BinarySearch(sorted, x)
		behind, _ := slices.BinarySearch(sorted, math.Nextafter(x, math.Inf(1)))
		if math.IsInf(x, 1) {
			behind = len(sorted)
		}
		ranks = append(ranks, first+1+behind)
		if i < len(a) {
			sumOfA += first + 1 + behind
		}
	}
	return ranks, sumOfA
}

// waysToSum returns for each sum in how many ways n of the numbers add up to it.
func waysToSum(numbers []int, n int) []float64 {
	most := 0
	for _, x := range numbers {
		most += x
	}
	ways := make([][]float64, n+1) // by how many were taken
	for taken := range ways {
		ways[taken] = make([]float64, most+1)
	}
	ways[0][0] = 1
	reached := 0 // by all numbers so far together
	for i, x := range numbers {
		reached += x
		for taken := min(n, i+1); taken > 0; taken-- {
			for sum := reached; sum >= x; sum-- {
				ways[taken][sum] += ways[taken-1][sum-x]
			}
		}
	}
	return ways[n]
}

// rankSumNormal approximates MannWhitney for doubled ranks of which the sum of n lies so far from its mean.
func rankSumNormal(ranks []int, n int, apart float64) float64 {
	all, squares, sum := float64(len(ranks)), 0.0, 0.0
	for _, r := range ranks {
		sum += float64(r)
		squares += float64(r) * float64(r)
	}
	variance := float64(n) * (all - float64(n)) / (all * (all - 1)) * (squares - sum*sum/all)
	const continuity = 1 // half a rank, doubled
	return min(1, math.Erfc(max(0, apart-continuity)/math.Sqrt(2*variance)))
}

// maxRatios bounds the values of each side of which every ratio is taken: more are represented by so many of their quantiles.
const maxRatios = 100

// RatioInterval returns by how much b lies above a, for runs that are no pairs: the median of all ratios b / a, between bounds that are right 95
// times in 100 or more often when both stray alike (Hodges and Lehmann 1963, Moses 1965). The bounds exclude 1 when MannWhitney is below
// Alpha. Of too few runs they are infinite.
func RatioInterval(a, b []float64) Interval {
	k, _ := rankSumBeyond(len(a), len(b))
	beyond := float64(k) / float64(len(a)*len(b))
	a, b = thinned(a), thinned(b)
	ratios := make([]float64, 0, len(a)*len(b))
	for _, was := range a {
		for _, is := range b {
			ratios = append(ratios, Ratio(was, is))
		}
	}
	slices.Sort(ratios)
	return between(ratios, int(math.Round(beyond*float64(len(ratios)))), medianInPlace(ratios))
}

// RatioLevel returns how often the bounds of RatioInterval are right for n and m runs, 0.95 or more; 0 when there are none.
func RatioLevel(n, m int) float64 {
	_, level := rankSumBeyond(n, m)
	return level
}

// thinned returns the values, or as many quantiles of them as maxRatios allows.
func thinned(values []float64) []float64 {
	if len(values) <= maxRatios {
		return values
	}
	sorted, out := slices.Sorted(slices.Values(values)), make([]float64, maxRatios)
	for i := range out {
		out[i] = sorted[(2*i+1)*len(sorted)/(2*maxRatios)]
	}
	return out
}

// rankSumBeyond returns how many of the n * m ratios lie beyond each bound of RatioInterval, and how often these bounds are right; -1 and 0 when
// there are too few runs for any.
func rankSumBeyond(n, m int) (k int, level float64) {
	if n*m > exactRankSums {
		size := float64(n) * float64(m)
		return int(size/2 - zOfAlpha*math.Sqrt(size*float64(n+m+1)/12)), 1 - Alpha
	}
	ranks := make([]int, n+m)
	for i := range ranks {
		ranks[i] = i + 1
	}
	ways := waysToSum(ranks, n)[n*(n+1)/2:] // by how many ratios lie on one side
	total := 0.0
	for _, w := range ways {
		total += w
	}
	k = -1
	for below := ways[0]; 2*below/total <= Alpha; below += ways[k+1] {
		k, level = k+1, 1-2*below/total
	}
	return k, level
}
