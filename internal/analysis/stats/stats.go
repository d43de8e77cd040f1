// Package stats provides the statistics for comparing runs: medians with confidence intervals,
// paired and unpaired tests, multiple-comparison correction, trend estimation, and run-to-run
// noise. It is pure and deterministic, and works on plain numbers.
//
// Runs on a busy machine have outliers and no known distribution, so the methods are
// non-parametric. The exception is MeanBounds, which is used to stop a series of runs early.
package stats

import (
	"math"
	"math/rand/v2"
	"slices"

	moremath "github.com/aclements/go-moremath/stats"
)

// Alpha is the significance level of the tests. An Interval has a confidence level of 1 - Alpha.
const Alpha = 0.05

// Interval is an estimate with its 95 % confidence bounds. The bounds are infinite if the sample is
// too small.
type Interval struct {
	Low  float64 `json:"low"`
	Mid  float64 `json:"mid"`
	High float64 `json:"high"`
}

// Exactly returns the zero-width interval at x.
func Exactly(x float64) Interval { return Interval{x, x, x} }

// Excludes reports whether x lies outside the bounds. NaN bounds exclude nothing.
func (i Interval) Excludes(x float64) bool { return x < i.Low || x > i.High }

// Mean returns the arithmetic mean, or NaN for no values.
func Mean(values []float64) float64 {
	sum := 0.0
	for _, v := range values {
		sum += v
	}
	return sum / float64(len(values))
}

// Median returns the median of a non-empty slice, which it does not modify.
func Median(values []float64) float64 { return medianInPlace(slices.Clone(values)) }

// medianInPlace is like Median but sorts the slice.
func medianInPlace(values []float64) float64 {
	slices.Sort(values)
	n := len(values)
	return (values[(n-1)/2] + values[n/2]) / 2
}

// MeanBounds returns confidence bounds for the population mean, by Student's t. alphaLow and
// alphaHigh are the error probabilities of the lower and the upper bound. The bounds are infinite
// for fewer than two values.
func MeanBounds(values []float64, alphaLow, alphaHigh float64) (low, high float64) {
	n := float64(len(values))
	if n < 2 {
		return math.Inf(-1), math.Inf(1)
	}
	mean := Mean(values)
	squares := 0.0
	for _, v := range values {
		squares += (v - mean) * (v - mean)
	}
	stdErr := math.Sqrt(squares / (n - 1) / n)
	if stdErr == 0 {
		return mean, mean
	}
	t := moremath.InvCDF(moremath.TDist{V: n - 1})
	return mean - t(1-alphaLow)*stdErr, mean + t(1-alphaHigh)*stdErr
}

// Slope returns the Theil-Sen estimate of the trend of y over x: the median of all pairwise slopes,
// which tolerates up to 29 % outliers. The 95 % bounds are those of Sen (1968), from the normal
// approximation of Kendall's statistic without tie correction.
//
// Pairs with equal x are skipped; if none remain, all three values are NaN. Long series are first
// reduced to maxPoints.
func Slope(x, y []float64) Interval {
	return theilSenSlope(downsampleToMedians(x), downsampleToMedians(y), zOfAlpha)
}

// zOfAlpha is the two-sided critical value of the standard normal distribution at Alpha.
const zOfAlpha = 1.959963984540054

func theilSenSlope(x, y []float64, z float64) Interval {
	var slopes []float64
	for i := range x {
		for k := i + 1; k < len(x); k++ {
			if x[i] != x[k] {
				slopes = append(slopes, (y[k]-y[i])/(x[k]-x[i]))
			}
		}
	}
	if len(slopes) == 0 {
		return Exactly(math.NaN())
	}
	slices.Sort(slopes)
	n := float64(len(x))
	pairs := float64(len(slopes))
	halfWidth := z * math.Sqrt(n*(n-1)*(2*n+5)/18) // half-width of the 95 % range of Kendall's statistic
	low := int(math.Round((pairs-halfWidth)/2)) - 1
	high := int(math.Round((pairs + halfWidth) / 2))
	return Interval{slopes[max(0, low)], medianInPlace(slopes), slopes[min(len(slopes)-1, high)]}
}

// resamples is the number of bootstrap samples. It keeps the bounds' own error below 1 % of the
// interval's width.
const resamples = 10_000

// Bootstrap returns a statistic of the values with its 95 % percentile bootstrap interval (Efron
// 1979). It needs at least ten values; with fewer, the coverage is below 95 %. statistic may
// reorder its argument. For a median, use MedianInterval.
func Bootstrap(values []float64, statistic func([]float64) float64) Interval {
	source := rand.New(rand.NewPCG(1, 2)) // a fixed seed makes reports reproducible
	estimates := make([]float64, resamples)
	sample := make([]float64, len(values))
	for i := range estimates {
		for k := range sample {
			sample[k] = values[source.IntN(len(values))]
		}
		estimates[i] = statistic(sample)
	}
	slices.Sort(estimates)
	return Interval{estimates[resamples*25/1000], statistic(slices.Clone(values)), estimates[resamples*975/1000-1]}
}

// Ratio returns b / a, or 1 if both are 0.
func Ratio(a, b float64) float64 {
	if a == 0 && b == 0 {
		return 1
	}
	return b / a
}

// maxPoints limits the points used by Slope, whose cost is quadratic.
const maxPoints = 150

// downsampleToMedians returns the values, reduced to the medians of maxPoints segments if there are
// more.
func downsampleToMedians(values []float64) []float64 {
	if len(values) <= maxPoints {
		return values
	}
	out := make([]float64, maxPoints)
	for i := range out {
		out[i] = Median(values[i*len(values)/maxPoints : (i+1)*len(values)/maxPoints])
	}
	return out
}
