// Package stats holds the statistics by which runs are compared: medians with their bounds, tests for runs in pairs and for others, the
// correction for many tests, the trend of a series, and the noise between runs that should be alike. It is pure, knows no run, and gives
// the same answer for the same numbers.
//
// Runs of a busy machine have outliers and no known distribution, so what decides here goes by order and not by variance. MeanBounds does not:
// it tells when a series of runs may end early.
package stats

import (
	"math"
	"math/rand/v2"
	"slices"

	moremath "github.com/aclements/go-moremath/stats"
)

// Alpha is the chance of a false alarm that a comparison may have, and what the bounds of an Interval leave out.
const Alpha = 0.05

// Interval is an estimate with its 95 % bounds. They are infinite when there is too little to go by.
type Interval struct {
	Low  float64 `json:"low"`
	Mid  float64 `json:"mid"`
	High float64 `json:"high"`
}

// Exactly is the interval of a value that is no estimate.
func Exactly(x float64) Interval { return Interval{x, x, x} }

// Excludes reports whether x lies outside the bounds. An interval with a bound that is no number excludes nothing.
func (i Interval) Excludes(x float64) bool { return x < i.Low || x > i.High }

// Mean returns the arithmetic mean; NaN of no values.
func Mean(values []float64) float64 {
	sum := 0.0
	for _, v := range values {
		sum += v
	}
	return sum / float64(len(values))
}

// Median returns the middle value, or the mean of the two. It does not change the slice, which has at least one value.
func Median(values []float64) float64 { return medianInPlace(slices.Clone(values)) }

// medianInPlace is Median for a slice that may be sorted.
func medianInPlace(values []float64) float64 {
	slices.Sort(values)
	n := len(values)
	return (values[(n-1)/2] + values[n/2]) / 2
}

// MeanBounds returns bounds of the mean behind some values, by Student's t: it lies below the lower one with the chance below, and above the
// upper one with the chance above. Fewer than two values have infinite bounds.
func MeanBounds(values []float64, below, above float64) (low, high float64) {
	n := float64(len(values))
	if n < 2 {
		return math.Inf(-1), math.Inf(1)
	}
	mean, squares := Mean(values), 0.0
	for _, v := range values {
		squares += (v - mean) * (v - mean)
	}
	strays := math.Sqrt(squares / (n - 1) / n)
	if strays == 0 {
		return mean, mean
	}
	t := moremath.InvCDF(moremath.TDist{V: n - 1})
	return mean - t(1-below)*strays, mean + t(1-above)*strays
}

// Slope returns the trend of y over x by Theil and Sen: the median of the slopes between any two points, which up to 29 % of
// outliers cannot turn, with the 95 % bounds of Sen (1968). These go by the normal approximation of Kendall's statistic, without
// ties in y. Points with the same x have no slope between them; without any slope all three are NaN. Many points are put together before, see
// gathered.
func Slope(x, y []float64) Interval { return slope(gathered(x), gathered(y), zOfAlpha) }

// zOfAlpha is the quantile of the normal distribution that Alpha leaves out on both sides.
const zOfAlpha = 1.959963984540054

func slope(x, y []float64, z float64) Interval {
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
	n, all := float64(len(x)), float64(len(slopes))
	within := z * math.Sqrt(n*(n-1)*(2*n+5)/18) // of Kendall's statistic, in the middle 95 %
	low, high := int(math.Round((all-within)/2))-1, int(math.Round((all+within)/2))
	return Interval{slopes[max(0, low)], medianInPlace(slopes), slopes[min(len(slopes)-1, high)]}
}

// resamples is how often the values are drawn anew; the bounds' own error is then below 1 % of their distance.
const resamples = 10_000

// Bootstrap returns a figure of the values with its percentile bootstrap interval (Efron 1979): values are drawn with replacement, as many as
// there are, and the figures of these samples are cut at 2.5 % and 97.5 %. It takes ten values or more: of a few, these bounds are right less
// often than 95 times in 100. The figure may change the order of what it is given. For a median there is MedianInterval.
func Bootstrap(values []float64, figure func([]float64) float64) Interval {
	source := rand.New(rand.NewPCG(1, 2)) // fixed, so that a page can be made again from its figures
	figures, sample := make([]float64, resamples), make([]float64, len(values))
	for i := range figures {
		for k := range sample {
			sample[k] = values[source.IntN(len(values))]
		}
		figures[i] = figure(sample)
	}
	slices.Sort(figures)
	return Interval{figures[resamples*25/1000], figure(slices.Clone(values)), figures[resamples*975/1000-1]}
}

// Ratio returns b / a. Two zeros are alike, so theirs is 1.
func Ratio(a, b float64) float64 {
	if a == 0 && b == 0 {
		return 1
	}
	return b / a
}

// maxPoints bounds the points between which every slope is taken: their number grows with the square.
const maxPoints = 150

// gathered returns the values, or the medians of as many stretches of them as maxPoints allows.
func gathered(values []float64) []float64 {
	if len(values) <= maxPoints {
		return values
	}
	out := make([]float64, maxPoints)
	for i := range out {
		out[i] = Median(values[i*len(values)/maxPoints : (i+1)*len(values)/maxPoints])
	}
	return out
}
