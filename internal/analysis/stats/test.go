package stats

import (
	"cmp"
	"math"
	"slices"

	moremath "github.com/aclements/go-moremath/stats"
)

// Fisher returns how likely two samples are to differ at least so much by chance in how many of each have a property (two-sided p of
// Fisher's exact test): with and without are the counts of the one sample, and of the other. An empty sample differs from nothing: 1.
func Fisher(withA, withoutA, withB, withoutB int) float64 {
	a, with := withA+withoutA, withA+withB
	by := moremath.HypergeometicDist{N: a + withB + withoutB, K: with, Draws: a}
	const rounding = 1 + 1e-7 // tables as likely as this one may come out a little above it
	limit, p := by.PMF(float64(withA))*rounding, 0.0
	for k := range min(a, with) + 1 {
		if one := by.PMF(float64(k)); one <= limit {
			p += one
		}
	}
	return min(1, p)
}

// MinPairs returns how many pairs the sign test needs before it can tell anything apart in one of so many measures,
// after Holm's correction: with n pairs its p is never below 2 / 2^n.
func MinPairs(measures int) int {
	n := 1
	for float64(measures)*2/math.Exp2(float64(n)) > Alpha {
		n++
	}
	return n
}

// CanTell reports whether the rank-sum test of n and m runs can tell anything apart in one of so many measures, after Holm's
// correction: its p is never below 2 n! m! / (n + m)!.
func CanTell(n, m, measures int) bool {
	ways := 1.0
	for i := 1; i <= m; i++ {
		ways *= float64(n+i) / float64(i)
	}
	return n > 0 && m > 0 && float64(measures)*2/ways <= Alpha
}

// Holm corrects the p of several tests for their number (Holm 1979), each in its place: held against Alpha, the chance that any
// of them is a false alarm stays below it, however the measures hang together.
func Holm(p []float64) []float64 {
	order := make([]int, len(p))
	for i := range order {
		order[i] = i
	}
	slices.SortFunc(order, func(a, b int) int { return cmp.Compare(p[a], p[b]) })
	out, least := make([]float64, len(p)), 0.0
	for k, i := range order {
		least = max(least, min(1, float64(len(p)-k)*p[i]))
		out[i] = least
	}
	return out
}

// MedianInterval returns the median of the values, and two of them between which the median of all possible runs lies: the innermost that are
// right 95 times in 100 or more often, whatever the distribution (Thompson 1936). MedianLevel says how often. Fewer than 6 values have no such
// bounds: theirs are infinite.
func MedianInterval(values []float64) Interval {
	sorted := slices.Sorted(slices.Values(values))
	return between(sorted, beyond(len(sorted)), medianInPlace(sorted))
}

// MedianLevel returns how often the bounds of MedianInterval are right for n values, 0.95 or more; 0 when there are none.
func MedianLevel(n int) float64 {
	k := beyond(n)
	if k < 0 {
		return 0
	}
	return 1 - 2*coins(n).CDF(float64(k))
}

// SignTest returns how likely it is that chance alone makes so many of some differences lean to one side (two-sided p). It asks for no
// distribution, and one run that a neighbour disturbed costs one difference, however far it was off. Differences of 0 lean to none.
// Without any difference it is 1. MedianInterval excludes 0 exactly when this is below Alpha, and none of the differences is 0.
func SignTest(differences []float64) float64 {
	more, less := 0, 0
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
	return min(1, 2*coins(more+less).CDF(float64(min(more, less))))
}

func coins(n int) moremath.BinomialDist { return moremath.BinomialDist{N: n, P: 0.5} }

// beyond returns how many of n sorted values lie beyond each bound of the median's interval; -1 when n are too few for one.
func beyond(n int) int {
	k := -1
	for 2*coins(n).CDF(float64(k+1)) <= Alpha {
		k++
	}
	return k
}

// between returns the interval that leaves out so many of the sorted values on each side.
func between(sorted []float64, beyond int, mid float64) Interval {
	if beyond < 0 {
		return Interval{math.Inf(-1), mid, math.Inf(1)}
	}
	return Interval{sorted[beyond], mid, sorted[len(sorted)-1-beyond]}
}
