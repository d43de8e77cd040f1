package remotewrite

import (
	"slices"
	"time"
)

// minDistance is the least time between a stored sample and a live one. Stored latency counts are interpolated
// over the 5 s of a log's interval, so a nearer one could make a counter seem to fall, which a rate takes for a reset.
const minDistance = 5 * time.Second

// gaps returns the parts of the run that a receiver lacks if it has samples at the held times.
func (r *Run) gaps(held []int64, interval time.Duration) (parts []*Run) {
	isPushed := func(at int64) bool { _, found := slices.BinarySearch(r.times, at); return found }
	live := slices.DeleteFunc(slices.Clone(held), isPushed)
	reach := max(minDistance.Milliseconds(), medianInterval(live))

	isHeld := func(at int64) bool {
		next, _ := slices.BinarySearch(held, at)
		if at == r.end() { // no earlier sample has the final values
			return next < len(held)
		}
		wasPassed := next < len(held) && isPushed(held[next]) // a push goes in order of time
		near, _ := slices.BinarySearch(live, at-reach)
		return wasPassed || (near < len(live) && live[near] <= at+reach)
	}

	thin := r.thinned(interval)
	from := 0
	for i, at := range thin.times {
		switch {
		case isHeld(at):
			from = i + 1
		case at == r.end() || isHeld(thin.times[i+1]):
			parts = append(parts, thin.slice(from, i+1))
		}
	}
	return parts
}

// medianInterval returns the interval at which a run was sent live or scraped, or 0 if that is unknown.
func medianInterval(times []int64) int64 {
	intervals := []int64{0}
	for i := 1; i < len(times); i++ {
		intervals = append(intervals, times[i]-times[i-1])
	}
	slices.Sort(intervals)
	return min(intervals[len(intervals)/2], MaxInterval.Milliseconds())
}

// slice returns the run's samples at r.times[from:to].
func (r *Run) slice(from, to int) *Run {
	part := &Run{times: r.times[from:to]}
	for _, t := range r.tracks {
		part.tracks = append(part.tracks, track{t.series, t.values[from:to]})
	}
	return part
}

func (r *Run) end() int64 { return r.times[len(r.times)-1] }
