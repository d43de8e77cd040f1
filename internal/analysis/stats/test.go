package stats

import (
	"cmp"
	"math"
	"slices"

	moremath "github.com/aclements/go-moremath/stats"
)

// Fisher returns the two-sided p-value of Fisher's exact test. The arguments count the members of
// two samples with and without a property. It returns 1 if a sample is empty.
func Fisher(withA, withoutA, withB, withoutB int) float64 {
	sizeA := withA + withoutA
	with := withA + withB
	distribution := moremath.HypergeometicDist{N: sizeA + withB + withoutB, K: with, Draws: sizeA}
	const rounding = 1 + 1e-7 // equally likely tables may round slightly higher
	limit := distribution.PMF(float64(withA)) * rounding
	p := 0.0
	for k := range min(sizeA, with) + 1 {
		if tableP := distribution.PMF(float64(k)); tableP <= limit {
			p += tableP
		}
	}
	return min(1, p)
}

// MinPairs returns the number of pairs that the sign test needs to reach significance in one of
// several metrics, after Holm's correction. With n pairs its p-value is at least 2 / 2^n.
func MinPairs(metrics int) int {
	n := 1
	for float64(metrics)*2/math.Exp2(float64(n)) > Alpha {
		n++
	}
	return n
}

// CanDetect reports whether the rank-sum test of n and m runs can reach significance in one of
// several metrics, after Holm's correction. Its p-value is at least 2 n! m! / (n + m)!.
func CanDetect(n, m, metrics int) bool {
	ways := 1.0
	for i := 1; i <= m; i++ {
		ways *= float64(n+i) / float64(i)
	}
	return n > 0 && m > 0 && float64(metrics)*2/ways <= Alpha
}

// Holm returns the p-values adjusted for multiple comparisons (Holm 1979), in their original order.
// Comparing them with Alpha controls the family-wise error rate, whatever the dependence between
// the tests.
func Holm(p []float64) []float64 {
	order := make([]int, len(p))
	for i := range order {
		order[i] = i
	}
	slices.SortFunc(order, func(a, b int) int { return cmp.Compare(p[a], p[b]) })
	out := make([]float64, len(p))
	floor := 0.0
	for k, i := range order {
		floor = max(floor, min(1, float64(len(p)-k)*p[i]))
		out[i] = floor
	}
	return out
}

// MedianInterval returns the median with a distribution-free confidence interval: the innermost
// order statistics with a level of at least 95 % (Thompson 1936). MedianLevel returns the exact
// level. The bounds are infinite for fewer than 6 values.
func MedianInterval(values []float64) Interval {
	sorted := slices.Sorted(slices.Values(values))
	return trimmedInterval(sorted, medianOutside(len(sorted)), medianInPlace(sorted))
}

// MedianLevel returns the confidence level of MedianInterval for n values: at least 0.95, or 0 if
// there is no interval.
func MedianLevel(n int) float64 {
	k := medianOutside(n)
	if k < 0 {
		return 0
	}
	return 1 - 2*fairBinomial(n).CDF(float64(k))
}

// SignTest returns the two-sided p-value of the sign test. It assumes no distribution, and a run
// slowed by a noisy neighbour affects only one sign, however large the error. Zero differences
// are ignored, and it returns 1 if there are no others. If no difference is 0, MedianInterval
// excludes 0 exactly when the p-value is below Alpha.
func SignTest(differences []float64) float64 {
	more := 0
	less := 0
	for _, d := range differences {
		switch {
		case d > 0:
			more++
		case d < 0:
			less++
		}
	}
	if more+less == 0 {
		return 1
	}
	return min(1, 2*fairBinomial(more+less).CDF(float64(min(more, less))))
}

func fairBinomial(n int) moremath.BinomialDist { return moremath.BinomialDist{N: n, P: 0.5} }

// medianOutside returns how many of n sorted values lie outside each bound of the median's
// interval, or -1 if n is too small.
func medianOutside(n int) int {
	k := -1
	for 2*fairBinomial(n).CDF(float64(k+1)) <= Alpha {
		k++
	}
	return k
}

// trimmedInterval returns the interval around mid whose bounds omit the given number of sorted
// values on each side. If that number is negative, the bounds are infinite.
func trimmedInterval(sorted []float64, outside int, mid float64) Interval {
	if outside < 0 {
		return Interval{math.Inf(-1), mid, math.Inf(1)}
	}
	return Interval{sorted[outside], mid, sorted[len(sorted)-1-outside]}
}
