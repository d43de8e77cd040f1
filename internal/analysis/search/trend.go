package search

import (
	"fmt"
	"math"
	"slices"

	"spillway/internal/analysis/stats"
	"spillway/internal/profile"
	"spillway/internal/result"
)

// Values of trend.what.
const (
	queueWait   = "consumers fall behind: queue wait"
	confirmWait = "publishers fall behind: confirm wait"
)

// trend is the growth of a waiting time, in seconds per second.
type trend struct {
	stats.Interval

	what string // name of the wait
}

// String describes the growth.
func (t trend) String() string { return fmt.Sprintf("%s grows by %.2f s per second", t.what, t.Mid) }

// minOverloadSeconds is the fewest samples whose slope has a 95 % interval. Its lower bound is then the
// smallest growth between any two of them.
const minOverloadSeconds = 5

// Overload returns why a run that is under way cannot sustain the constant rate of p, or "" if that is not certain
// yet. A third of the load must be over. A wait must also have grown faster than decisiveGrowth, both over the
// whole load and in the last seconds, so that a service that is recovering from a slow start is not cut off.
func Overload(p *profile.Profile, s *result.Series) string {
	times, _ := loadSamples(s, result.ElapsedColumn, 0)
	backlogMayShrink := p.Load.Closed() || p.Load.TotalBacklog() > 0 || len(p.Load.Shape) > 0 || len(p.Faults) > 0
	isTooEarly := len(times) < minOverloadSeconds || 3*float64(len(times)) < p.Load.Duration.Seconds()
	if backlogMayShrink || isTooEarly || appliedDuringLoad(s) < minMessages {
		return ""
	}
	rt := Rate{Profile: p}
	if last, _ := rt.steepestTrend(s, p.Load.Rate, times[len(times)-minOverloadSeconds]); last.Low > decisiveGrowth {
		if whole, _ := rt.steepestTrend(s, p.Load.Rate, 0); whole.Low > decisiveGrowth {
			return whole.String()
		}
	}
	return ""
}

// appliedDuringLoad returns how many messages the measured load has seen applied.
func appliedDuringLoad(s *result.Series) (n float64) {
	_, counts := loadSamples(s, "applied", 0)
	for _, count := range counts {
		n += count
	}
	return n
}

// steepestTrend returns the wait whose growth has the highest lower bound, and the number of seconds of
// load sampled, from the given time on.
func (rt Rate) steepestTrend(s *result.Series, rate, from float64) (steepest trend, seconds int) {
	times, ages := loadSamples(s, "oldest_work_seconds", from)
	steepest = trend{stats.Slope(times, ages), queueWait}
	for _, other := range []trend{rt.handlerTrend(s, rate, from), confirmTrend(s, rate, from)} {
		if other.Low > steepest.Low {
			steepest = other
		}
	}
	return steepest, len(ages)
}

// handlerTrend derives a trend from the messages that wait for a handler, in the work queue or in a
// prefetch buffer. The queue alone shows nothing until the buffers are full.
func (rt Rate) handlerTrend(s *result.Series, rate, from float64) trend {
	var times, waiting []float64
	readyAt, ready := loadSamples(s, "ready", from)
	unackedAt, unacked := loadSamples(s, "unacked", from)
	for i, at := range readyAt {
		if j, known := slices.BinarySearch(unackedAt, at); known && rt.Profile != nil { // a row may lack either count
			w := &rt.Profile.Workers
			handlers := max(w.Count, w.Scale.Max) * w.Concurrency
			times = append(times, at)
			waiting = append(waiting, max(0, ready[i]+unacked[j]-float64(handlers)))
		}
	}
	return trend{waitGrowth(times, waiting, rate), queueWait}
}

// confirmTrend derives a trend from the messages that are due but unconfirmed. If publishing is too
// slow, the work queue stays empty.
func confirmTrend(s *result.Series, rate, from float64) trend {
	times, waiting := loadSamples(s, "in_flight", from)
	return trend{waitGrowth(times, waiting, rate), confirmWait}
}

// waitGrowth converts a series of waiting message counts to the growth of the waiting time. It is
// NaN if the series is too short.
func waitGrowth(times, waiting []float64, rate float64) stats.Interval {
	if len(waiting) < minOverloadSeconds {
		return stats.Exactly(math.NaN())
	}
	seconds := make([]float64, len(waiting)) // the waiting messages, in seconds of load
	for i := range waiting {
		seconds[i] = waiting[i] / rate
	}
	return stats.Slope(times, seconds)
}

// phaseLoad is the name of the measured load in a result.
const phaseLoad = "load"

// loadSamples returns the known values of a column during the measured load, from the given time
// on, with their times.
func loadSamples(s *result.Series, column string, from float64) (times, values []float64) {
	phases := s.Texts["phase"]
	cells := s.Numbers[column]
	elapsed := s.Numbers[result.ElapsedColumn]
	if len(phases) != len(cells) {
		return nil, nil // the series has no phase column
	}
	for i := range cells {
		if phases[i] == phaseLoad && elapsed[i] >= from && !math.IsNaN(cells[i]) {
			times = append(times, elapsed[i])
			values = append(values, cells[i])
		}
	}
	return times, values
}
