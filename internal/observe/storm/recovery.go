package storm

import (
	"math"
	"slices"
	"time"
)

// This file decides when a system has recovered, and whether that time counts.

// bounds are the levels to which the system has to return.
type bounds struct {
	age  time.Duration
	debt int

	// queued is the normal number of messages outside the retry tiers; more than that is a backlog. It is no condition
	// of a recovery, and only shows whether a late recovery was due to a backlog or to retry delays.
	queued int
}

func (b bounds) exceededBy(s Sample) bool { return s.Age > b.age || s.Debt > b.debt }

// boundsOf derives the bounds from the samples of the fault-free period, and the arrivals per second.
func (s Series) boundsOf(faultFree interval, baseline float64) bounds {
	samples := s.between(faultFree.from, faultFree.until)
	ages := make([]time.Duration, 0, len(samples))
	b := bounds{age: ageFloor}
	for _, sample := range samples {
		ages = append(ages, sample.Age)
		b.debt = max(b.debt, sample.Debt)
		b.queued = max(b.queued, sample.Queued)
	}
	if len(ages) > 0 {
		slices.Sort(ages)
		p99 := ages[(len(ages)*99+99)/100-1] // by nearest rank, as in the result's ages
		b.age = max(ageFloor, ageFactor*p99)
	}
	b.queued = max(b.queued, int(math.Ceil(baseline*b.age.Seconds()))) // Little's law
	return b
}

// recovery is the time at which the system was back within its bounds.
type recovery struct {
	at            time.Duration
	found         bool
	neverExceeded bool // the bounds held from this fault's start until the next fault
}

// findRecovery finds the earliest instant after the fault from which the bounds hold for at least
// holdFor. If they were never exceeded, it keeps checking until the next fault starts, because some
// effects are delayed.
func (s Series) findRecovery(w Window, b bounds) recovery {
	during := s.between(w.Start, w.End)
	// r is the candidate: a sample out of bounds discards it, and the next sample within bounds starts a new one.
	r := recovery{at: w.End, found: true, neverExceeded: !slices.ContainsFunc(during, b.exceededBy)}
	after := s.between(w.End, w.RunEnd+1)
	for _, sample := range after {
		if r.neverExceeded && w.belongsToNext(sample.At) {
			return r
		}
		switch {
		case b.exceededBy(sample):
			r = recovery{}
		case !r.found:
			r = recovery{at: sample.At, found: true}
		}
		if r.found && !r.neverExceeded && sample.At-r.at >= holdFor {
			return r
		}
	}
	switch {
	case !r.found && w.Drained: // the last message was settled between two samples
		return recovery{at: w.RunEnd, found: true}
	case r.found && !w.Drained && w.RunEnd-r.at < holdFor: // the run ended too early to confirm the candidate
		return recovery{}
	default:
		return r
	}
}

// belongsToNext reports whether an instant is attributed to the next fault.
func (w Window) belongsToNext(at time.Duration) bool {
	return w.Next > 0 && at >= max(w.Next, w.End+holdFor)
}

// lastExceeded returns the time of the last sample since the fault's start that is out of bounds.
func (s Series) lastExceeded(w Window, b bounds) (at time.Duration, seen bool) {
	for _, sample := range slices.Backward(s.between(w.Start, w.RunEnd+1)) {
		if b.exceededBy(sample) {
			return sample.At, true
		}
	}
	return 0, false
}

// metUnderLoad reports whether the bounds were met before the load ended. If the fault outlasts the load, r.at cannot
// show that, because it is never before the fault's end. The bounds must then have held ever since the end of the load.
func (s Series) metUnderLoad(w Window, b bounds, r recovery) bool {
	if r.at <= w.LoadEnd {
		return true
	}
	sinceLoad := s.sinceLoadEnd(w, r.at)
	return r.at == w.End && len(sinceLoad) > 0 && !slices.ContainsFunc(sinceLoad, b.exceededBy)
}

// delayTolerance is the share by which further load may lengthen a recovery that is still attributed to retry delays
// alone: a recovery of 30 s may grow to 33 s.
const delayTolerance = 0.1

// onlyDelaysRemained reports whether a recovery after the load would have come as soon under further
// load. The fault was over, messages waited only in retry tiers, and there was capacity for them.
func (s Series) onlyDelaysRemained(w Window, b bounds, r recovery) bool {
	sinceLoad := s.sinceLoadEnd(w, r.at)
	hasBacklog := func(x Sample) bool { return x.Queued > b.queued }
	if w.lastFaultEnd > w.LoadEnd || len(sinceLoad) == 0 || sinceLoad[0].Debt == 0 || slices.ContainsFunc(sinceLoad, hasBacklog) {
		return false
	}
	if w.MaxRate == 0 {
		return true
	}
	tolerance := max(b.age, time.Duration(delayTolerance*float64(r.at-w.End)))
	spare := w.MaxRate - s.offeredRate(w)
	return spare > 0 && finishUnderLoad(sinceLoad, b, spare) <= r.at+tolerance
}

// sinceLoadEnd returns the last sample under load, and those that follow it before until.
func (s Series) sinceLoadEnd(w Window, until time.Duration) []Sample {
	before := s.between(math.MinInt64, w.LoadEnd+1)
	if len(before) == 0 {
		return nil
	}
	return s.between(before[len(before)-1].At, until)
}
