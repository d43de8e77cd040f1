package search

import (
	"spillway/internal/profile"
	"spillway/internal/result"
)

// classObjectives returns the values of the metrics of classes that have an objective, or nil if none has.
func classObjectives(r *result.Result, slos []profile.Threshold) (values map[string]*float64) {
	for i, o := range result.Evaluate(slos, r) {
		if class, _ := result.SplitClass(slos[i].Path); class == "" {
			continue
		}
		if values == nil {
			values = map[string]*float64{}
		}
		values[slos[i].Path] = o.Observed
	}
	return values
}

// medianOfClasses returns the median of each of Probe.OfClasses.
func medianOfClasses(probes []Probe) (medians map[string]*float64) {
	for _, probe := range probes {
		for path := range probe.OfClasses {
			if medians == nil {
				medians = map[string]*float64{}
			}
			medians[path] = medianOfProbes(probes, func(p Probe) *float64 { return p.OfClasses[path] })
		}
	}
	return medians
}
