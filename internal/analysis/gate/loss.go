package gate

import (
	"math"
	"slices"

	"spillway/internal/analysis/compare"
)

// This file says when a regression that is not proven has still been measured too clearly to be merged.

// minLossPairs is the number of pairs from which it counts that all of them exceed a limit.
const minLossPairs = 3

// isMeasuredLoss is the rule for a metric and for the capacity. least is the smallest regression of the pairs.
func isMeasuredLoss(median, least, limit float64, pairs int) bool {
	return median > 2*limit || (pairs >= minLossPairs && least > limit)
}

// hasMeasuredLoss applies isMeasuredLoss to a metric.
func (c *Check) hasMeasuredLoss() bool {
	return c.hasData() && isMeasuredLoss(c.Worse, c.leastWorse(), c.Allowed, len(c.Row.Ratios))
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

// isUnprovenLoss reports whether the check is undecided, and yet blocks the change with Report.UndecidedPasses too.
func isUnprovenLoss(c Check) bool {
	return c.Status == Undecided && c.difference != nil && c.difference.isClearLoss
}

// minNoise is the least noise of a measured loss, since a few pairs may agree by chance.
const minNoise = 0.04

// noiseOf returns how far the median of a row's pairs may be off. Row.Noise is that of defaultPairs or more.
func noiseOf(row *compare.Row) float64 {
	return max(minNoise, row.Noise*math.Sqrt(max(1, defaultPairs/float64(len(row.ValuesA)))))
}
