package history

import (
	"cmp"
	"math"
	"slices"

	"spillway/internal/analysis/stats"
)

// Drift is the worst product of a figure's ratios, from some entry to the last. It leaves out those beyond their
// limit, which a gate has shown.
type Drift struct {
	From    int     // the index of its first entry
	Gates   int     // the number of ratios
	Product float64 // of the ratios
	Limit   float64 // the median of the figure's limits

	ExceedsLimit bool
	ExceedsNoise bool // the scatter of the ratios does not explain it
}

// Each ratio has an error, so their product wanders although nothing changes. A drift must exceed noiseLimit standard
// deviations of that random walk. The limit is high, since every first entry of every figure is tried.
const (
	noiseLimit   = 3
	madDeviation = 1.4826 // the standard deviation of a normal distribution, per median absolute deviation
)

// DriftOf returns the drift of the figure at an index, and false if no gate has judged that figure.
func DriftOf(entries []Entry, figure int) (Drift, bool) {
	counted, logs, limits := ratiosOf(entries, figure)
	if len(limits) == 0 || len(counted) == 0 {
		return Drift{}, false
	}

	limit := stats.Median(limits)
	harm := func(ratio float64) float64 { return math.Copysign(1, limit-1) * math.Log(ratio) }
	noise := deviationOf(logs)
	worst := Drift{Product: 1, Limit: limit}
	d := worst
	ofAll, ofSmall := 1.0, 1.0
	for _, i := range slices.Backward(counted) {
		f := entries[i].Figures[figure]
		ofAll *= *f.Ratio
		if math.Abs(harm(*f.Ratio)) <= harm(*cmp.Or(f.Limit, &limit)) {
			ofSmall *= *f.Ratio
		}

		d.From = i
		d.Gates++
		d.Product = ofSmall
		if harm(ofAll) < harm(ofSmall) { // a large gain has mended some of it
			d.Product = ofAll
		}
		d.ExceedsLimit = d.Gates > 1 && harm(d.Product) > harm(limit)
		d.ExceedsNoise = d.ExceedsLimit && harm(d.Product) > noiseLimit*noise*math.Sqrt(float64(d.Gates))
		isWorse := harm(d.Product) > harm(worst.Product)
		if isWorse && (d.ExceedsNoise || !worst.ExceedsNoise) {
			worst = d
		}
	}
	return worst, true
}

// ratiosOf returns the indexes of the entries whose ratios count, the logarithms of those, and all limits.
func ratiosOf(entries []Entry, figure int) (counted []int, logs, limits []float64) {
	for i, e := range entries {
		f := e.Figures[figure]
		if f.Limit != nil && *f.Limit > 0 {
			limits = append(limits, *f.Limit)
		}
		if f.Ratio != nil && !isSuperseded(entries, i) {
			counted = append(counted, i)
			logs = append(logs, math.Log(max(*f.Ratio, math.SmallestNonzeroFloat64)))
		}
	}
	return counted, logs, limits
}

// isSuperseded reports whether the next entry measures the same change again: that of its revision, or all since its base.
func isSuperseded(entries []Entry, i int) bool {
	if i+1 == len(entries) {
		return false
	}
	e, next := entries[i], entries[i+1]
	if e.Base != "" {
		return e.Base == next.Base
	}
	return e.Revision == next.Revision
}

// deviationOf estimates a standard deviation, which a few real changes among the values do not raise.
func deviationOf(values []float64) float64 {
	median := stats.Median(values)
	var distances []float64
	for _, x := range values {
		distances = append(distances, math.Abs(x-median))
	}
	return madDeviation * stats.Median(distances)
}
