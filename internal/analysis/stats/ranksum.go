package stats

import (
	"math"
	"slices"
)

// exactRankSums is the largest product of sample sizes for which the exact distribution of the rank
// sum is computed. At that size the normal approximation is accurate to three digits.
const exactRankSums = 25 * 25

// MannWhitney returns the two-sided p-value of the Mann-Whitney U test for unpaired samples. It is
// exact, including ties, for up to 25 values per side. Beyond that it uses the normal approximation
// with tie and continuity corrections. It returns 1 for identical or empty samples.
func MannWhitney(a, b []float64) float64 {
	if len(a) == 0 || len(b) == 0 {
		return 1
	}
	ranks, sum := doubledRanks(a, b)
	n := len(a)
	combinedSize := len(ranks)
	mean := float64(n * (combinedSize + 1)) // expected sum of the doubled ranks
	distance := math.Abs(float64(sum) - mean)
	if distance == 0 {
		return 1
	}
	if n*len(b) > exactRankSums {
		return rankSumNormal(ranks, n, distance)
	}
	asExtreme := 0.0
	total := 0.0
	for sum, ways := range waysToSum(ranks, n) {
		total += ways
		if math.Abs(float64(sum)-mean) >= distance {
			asExtreme += ways
		}
	}
	return min(1, asExtreme/total)
}

// doubledRanks returns twice the rank of each value in the combined sample, so that the mid-ranks
// of ties are integers, and their sum for a.
func doubledRanks(a, b []float64) (ranks []int, sumOfA int) {
	combined := slices.Concat(a, b)
	sorted := slices.Sorted(slices.Values(combined))
	for i, x := range combined {
		first, _ := slices.BinarySearch(sorted, x)
		afterLast, _ := slices.BinarySearch(sorted, math.Nextafter(x, math.Inf(1)))
		if math.IsInf(x, 1) {
			afterLast = len(sorted)
		}
		doubled := first + 1 + afterLast // the lowest plus the highest 1-based rank of the values equal to x
		ranks = append(ranks, doubled)
		if i < len(a) {
			sumOfA += doubled
		}
	}
	return ranks, sumOfA
}

// waysToSum returns, for each sum, the number of n-element subsets of numbers that add up to it.
func waysToSum(numbers []int, n int) []float64 {
	maxSum := 0
	for _, x := range numbers {
		maxSum += x
	}
	ways := make([][]float64, n+1) // indexed by subset size
	for taken := range ways {
		ways[taken] = make([]float64, maxSum+1)
	}
	ways[0][0] = 1
	reached := 0 // sum of the numbers so far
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

// rankSumNormal is the normal approximation of MannWhitney, for a sum of n doubled ranks at the
// given distance from its mean.
func rankSumNormal(ranks []int, n int, distance float64) float64 {
	combinedSize := float64(len(ranks))
	squares := 0.0
	sum := 0.0
	for _, r := range ranks {
		sum += float64(r)
		squares += float64(r) * float64(r)
	}
	variance := float64(n) * (combinedSize - float64(n)) / (combinedSize * (combinedSize - 1)) * (squares - sum*sum/combinedSize)
	const continuity = 1 // half a rank, doubled
	return min(1, math.Erfc(max(0, distance-continuity)/math.Sqrt(2*variance)))
}

// maxRatios limits the values per side for which all ratios are computed. A larger sample is
// reduced to that many quantiles.
const maxRatios = 100

// RatioInterval estimates the ratio b / a for unpaired samples as the median of all pairwise
// ratios. Its confidence interval has a level of at least 95 % if both samples have the same
// relative spread (Hodges and Lehmann 1963, Moses 1965). The interval excludes 1 when MannWhitney
// is below Alpha, and is infinite for too few values.
func RatioInterval(a, b []float64) Interval {
	k, _ := ratiosOutside(len(a), len(b))
	outsideShare := float64(k) / float64(len(a)*len(b))
	a = thinToQuantiles(a)
	b = thinToQuantiles(b)
	ratios := make([]float64, 0, len(a)*len(b))
	for _, x := range a {
		for _, y := range b {
			ratios = append(ratios, Ratio(x, y))
		}
	}
	slices.Sort(ratios)
	return trimmedInterval(ratios, int(math.Round(outsideShare*float64(len(ratios)))), medianInPlace(ratios))
}

// RatioLevel returns the confidence level of RatioInterval for n and m values: at least 0.95, or 0
// if there is no interval.
func RatioLevel(n, m int) float64 {
	_, level := ratiosOutside(n, m)
	return level
}

// thinToQuantiles returns the values, reduced to maxRatios quantiles if there are more.
func thinToQuantiles(values []float64) []float64 {
	if len(values) <= maxRatios {
		return values
	}
	sorted := slices.Sorted(slices.Values(values))
	out := make([]float64, maxRatios)
	for i := range out {
		out[i] = sorted[(2*i+1)*len(sorted)/(2*maxRatios)]
	}
	return out
}

// ratiosOutside returns how many of the n * m ratios lie outside each bound of RatioInterval, and
// the confidence level. It returns -1 and 0 if the samples are too small.
func ratiosOutside(n, m int) (k int, level float64) {
	if n*m > exactRankSums && min(n, m) == 1 { // the U statistic is uniform from 0 to nm
		ranks := float64(n*m + 1)
		k = int(Alpha/2*ranks) - 1
		return k, 1 - 2*float64(k+1)/ranks
	}
	if n*m > exactRankSums { // the U statistic is about normal, with mean nm/2 and variance nm(n+m+1)/12
		size := float64(n) * float64(m)
		return int(size/2 - zOfAlpha*math.Sqrt(size*float64(n+m+1)/12)), 1 - Alpha
	}
	ranks := make([]int, n+m)
	for i := range ranks {
		ranks[i] = i + 1
	}
	ways := waysToSum(ranks, n)[n*(n+1)/2:] // indexed by the U statistic
	total := 0.0
	for _, w := range ways {
		total += w
	}
	// Find the largest k for which the two tails, 2 P(U <= k), stay within Alpha.
	k = -1
	for below := ways[0]; 2*below/total <= Alpha; below += ways[k+1] {
		k++
		level = 1 - 2*below/total
	}
	return k, level
}
