package sweep

import (
	"math"
	"slices"

	"spillway/internal/analysis/stats"
	"spillway/internal/result"
)

// A stored percentile covers only the handled messages. A cell must not rank or look faster because it has parked, shed
// or left some.

// unboundedSeconds stands in for a latency without an upper bound. Its ratio to a measured one is at least MaxRegret.
const unboundedSeconds = 1e13

// p99Bounds returns the p99 latency of all valid messages of a run, or false if it was not measured.
func p99Bounds(run *result.Result) (low, high float64, ok bool) {
	handled, ok, _ := run.Lookup(SojournPath)
	u := run.UnhandledAt(SojournPath)
	if !ok || u == nil || u.Latency == nil {
		return handled, handled, ok
	}

	orInfinite := func(x *float64) float64 {
		if x == nil {
			return math.Inf(1)
		}
		return *x
	}
	return orInfinite(u.Latency["p99"].AtLeast), orInfinite(u.Latency["p99"].AtMost), true
}

// latencyOfAll returns the medians of p99Bounds, or nil if the runs have handled every valid message.
func latencyOfAll(runs []*result.Result) *result.Bounds {
	if !slices.ContainsFunc(runs, leftMessages) {
		return nil
	}

	var lows, highs []float64
	for _, run := range runs {
		if low, high, ok := p99Bounds(run); ok {
			lows = append(lows, low)
			highs = append(highs, high)
		}
	}
	if len(lows) == 0 {
		return nil
	}
	return &result.Bounds{AtLeast: result.Number(stats.Median(lows)), AtMost: result.Number(stats.Median(highs))}
}

func leftMessages(run *result.Result) bool {
	u := run.UnhandledAt(SojournPath)
	return u != nil && u.Failed()+u.Unfinished > 0
}

// withLatencyOfAll returns a run for the final, whose p99 is the upper bound of that of all valid messages.
func withLatencyOfAll(run *result.Result) *result.Result {
	_, high, ok := p99Bounds(run)
	if !ok || !leftMessages(run) {
		return run
	}

	latency := *run.Latency.Sojourn
	latency.P99 = min(high, unboundedSeconds)
	bounded := *run
	bounded.Latency.Sojourn = &latency
	return &bounded
}

// rankedValue returns the value of the k-th objective by which an eligible cell is ranked.
func (g grid) rankedValue(cell, k int) float64 {
	row := &g.rows[cell]
	switch {
	case g.objectives[k].Path != SojournPath || row.LatencyOfAll == nil:
		return *row.Medians[k]
	case row.LatencyOfAll.AtMost == nil:
		return unboundedSeconds
	default:
		return *row.LatencyOfAll.AtMost
	}
}
