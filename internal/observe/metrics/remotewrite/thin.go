package remotewrite

import (
	"math"
	"slices"
	"time"
)

// peakGauges are the gauges whose samples are the peak since the previous one, as in a live run.
var peakGauges = []string{"spillway_oldest_age_seconds", "spillway_retry_debt_messages", "spillway_retry_storm_per_second"}

// thinned returns the run with one row of series.csv per interval. It keeps the start, the last row
// and the end, which has the final values.
func (r *Run) thinned(interval time.Duration) *Run {
	rows := int(interval.Round(time.Second) / time.Second)
	if rows <= 1 {
		return r
	}
	thin := &Run{}
	var kept []int
	for i, at := range r.times {
		if i%rows == 0 || i >= len(r.times)-2 {
			kept, thin.times = append(kept, i), append(thin.times, at)
		}
	}
	for _, t := range r.tracks {
		values, from := thin.addTrack(t.series), 0
		for k, i := range kept {
			if !slices.Contains(peakGauges, t.series.name) {
				from = i
			}
			values[k], from = highest(t.values[from:i+1]), i+1
		}
	}
	return thin
}

// highest returns the highest value that is not NaN, or NaN if there is none.
func highest(values []float64) float64 {
	peak := math.NaN()
	for _, x := range values {
		if math.IsNaN(peak) || x > peak {
			peak = x
		}
	}
	return peak
}
