package search

import (
	"spillway/internal/analysis/unfinished"
	"spillway/internal/profile"
	"spillway/internal/result"
)

// Overload returns why a run that is under way cannot sustain the constant rate of p, or "" if that is not certain
// yet. A third of the load must be over. A wait must also have grown faster than decisiveGrowth, both over the
// whole load and in the last seconds, so that a service that is recovering from a slow start is not cut off.
func Overload(p *profile.Profile, s *result.Series) string {
	times, _ := s.DuringLoad(result.ElapsedColumn, 0)
	isTooEarly := len(times) < unfinished.MinSamples || 3*float64(len(times)) < p.Load.Duration.Seconds()
	if !p.HasConstantLoad() || isTooEarly || appliedDuringLoad(s) < minMessages {
		return ""
	}

	_, stillGrows := unfinished.GrowthOf(p, s, p.Load.Rate, times[len(times)-unfinished.MinSamples]).Beyond(decisiveGrowth)
	whole, hasGrown := unfinished.GrowthOf(p, s, p.Load.Rate, 0).Beyond(decisiveGrowth)
	if stillGrows && hasGrown {
		return whole.String()
	}
	return ""
}

// appliedDuringLoad returns how many messages the measured load has seen applied.
func appliedDuringLoad(s *result.Series) (n float64) {
	_, counts := s.DuringLoad("applied", 0)
	for _, count := range counts {
		n += count
	}
	return n
}
