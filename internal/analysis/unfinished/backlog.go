package unfinished

import (
	"math"
	"slices"

	"spillway/internal/analysis/stats"
)

// This file tells a growing backlog from counts that vary by chance, or while handlers fill up.

const (
	// noiseDeviations is how far a count may drift by chance. The number of messages in progress is about Poisson
	// distributed, so its standard deviation is its square root.
	noiseDeviations = 3
	// edgeSamples is how many samples show the backlog at the start of the load, and at its end.
	edgeSamples = 3
	// clearGrowth is a growth between those ends that needs no steady slope to be certain.
	clearGrowth = 0.05
	// fillLatencies is the time in which handlers of uneven duration fill up, as a multiple of a typical latency.
	fillLatencies = 3
)

// backlog is the unfinished work of all messages, or of a class.
type backlog struct {
	counts        samples
	rate          float64
	latencyColumn string
	minGrown      float64 // the fewest messages by which it must grow
}

// growthOf returns the growth of a backlog. That is certain only if the load has ended with more of it than chance explains.
func (l *load) growthOf(b backlog) stats.Interval {
	filled := l.afterHandlersFill(b)
	growth := filled.growth(b.rate)
	if math.IsNaN(growth.Mid) {
		return growth
	}

	// A backlog that rises and falls, as after a fault, has no clear slope, but it shows between the ends of the load.
	counts := b.counts.values
	first, last := counts[:edgeSamples], counts[len(counts)-edgeSamples:]
	if net := (slices.Min(last) - slices.Max(first)) / b.rate / b.counts.seconds(); net > clearGrowth {
		growth = stats.Interval{Low: max(growth.Low, net), Mid: max(growth.Mid, net), High: max(growth.High, net)}
	}

	grown := min(growth.Mid*b.rate*b.counts.seconds(), slices.Max(last)-slices.Min(counts))
	lowerQuartile := slices.Sorted(slices.Values(counts))[len(counts)/4]
	if grown < max(b.minGrown, noiseDeviations*math.Sqrt(lowerQuartile)) {
		growth.Low = min(0, growth.Low)
	}
	return growth
}

// afterHandlersFill leaves out the first counts of a user's service, but at most a third of them. Its running handlers
// cannot be told from a backlog, and their number grows at first.
func (l *load) afterHandlersFill(b backlog) samples {
	latencies := l.samples(b.latencyColumn).values
	if len(latencies) == 0 || !l.profile.Service.Configured() {
		return b.counts
	}

	times := b.counts.times
	filling, _ := slices.BinarySearch(times, fillLatencies*stats.Median(latencies))
	skipped := max(0, min(filling, len(times)/3, len(times)-MinSamples))
	return samples{times[skipped:], b.counts.values[skipped:]}
}

// seconds returns the time from the first sample to the last.
func (s samples) seconds() float64 { return s.times[len(s.times)-1] - s.times[0] }
