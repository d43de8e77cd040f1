package gate

import (
	"math"
	"slices"

	"spillway/internal/analysis/compare"
)

// A clear loss is a regression that is not proven, but too large or too consistent to be merged. It blocks a change
// even if Report.UndecidedPasses is set.

// minLossPairs is how many pairs it takes before their agreement counts.
const minLossPairs = 3

// isClearLoss reports whether the median regression is over twice the limit, or every pair exceeds the limit. least is
// the smallest regression of the pairs. The rule is the same for a metric and for the capacity.
func isClearLoss(median, least, limit float64, pairs int) bool {
	return median > 2*limit || (pairs >= minLossPairs && least > limit)
}

// hasClearLoss applies isClearLoss to a metric.
func (c *Check) hasClearLoss() bool {
	return c.hasData() && isClearLoss(c.Worse, c.leastWorse(), c.Allowed, len(c.Row.Ratios))
}

// leastWorse returns the smallest regression of a metric's pairs, in the unit of Worse. It is 0 without pairs.
func (c *Check) leastWorse() float64 {
	switch {
	case len(c.Row.Ratios) == 0:
		return 0
	case c.isCostOrTail():
		return slices.Min(pairIncreases(c.Row)) / c.scale
	case c.Row.Metric.HigherIsBetter():
		return 1/slices.Max(c.Row.Ratios) - 1
	default:
		return slices.Min(c.Row.Ratios) - 1
	}
}

// isUnprovenLoss reports whether the check is undecided, but has a clear loss.
func isUnprovenLoss(c Check) bool {
	return c.Status == Undecided && c.difference != nil && c.difference.isClearLoss
}

// minNoise is the least noise of a clear loss, since a few pairs may agree by chance.
const minNoise = 0.04

// noiseOf returns how far the median of a row's pairs may be off. Row.Noise is that of defaultPairs or more, and grows
// with the square root for fewer.
func noiseOf(row *compare.Row) float64 {
	return max(minNoise, row.Noise*math.Sqrt(max(1, defaultPairs/float64(len(row.ValuesA)))))
}
