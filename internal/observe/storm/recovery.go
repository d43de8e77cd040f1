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
		p99 := ages[(len(ages)*99+99)/100-1] // the rank is 0.99 n rounded up, as in the result's ages
		b.age = max(ageFloor, ageFactor*p99)
	}
	// By Little's law, 100 arrivals per second that may each take 0.25 s make 25 queued messages normal.
	b.queued = max(b.queued, int(math.Ceil(baseline*b.age.Seconds())))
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
	exceeded := slices.ContainsFunc(s.between(w.Start, w.End), b.exceededBy) // at any time since the fault's start
	isWithin := true                                                         // the bounds have held from withinSince to the current sample
	withinSince := w.End
	for _, sample := range s.through(w.End, w.RunEnd) {
		if !exceeded && w.belongsToNext(sample.At) {
			return recovery{at: w.End, found: true, neverExceeded: true}
		}
		if b.exceededBy(sample) {
			exceeded = true
			isWithin = false
			continue
		}
		if !isWithin {
			isWithin = true
			withinSince = sample.At
		}
		if exceeded && sample.At-withinSince >= holdFor {
			return recovery{at: withinSince, found: true}
		}
	}
	// The run has ended. If it drained, no message was left to exceed the bounds again.
	heldLongEnough := w.Drained || w.RunEnd-withinSince >= holdFor
	switch {
	case isWithin && heldLongEnough:
		return recovery{at: withinSince, found: true, neverExceeded: !exceeded}
	case w.Drained: // the last message was settled after the last sample
		return recovery{at: w.RunEnd, found: true}
	default:
		return recovery{}
	}
}

// belongsToNext reports whether an instant is attributed to the next fault, if there is one. The first holdFor after
// this fault always belongs to this one.
func (w Window) belongsToNext(at time.Duration) bool {
	return w.Next > 0 && at >= max(w.Next, w.End+holdFor)
}

// lastExceeded returns the time of the last sample since the fault's start that is out of bounds.
func (s Series) lastExceeded(w Window, b bounds) (at time.Duration, seen bool) {
	for _, sample := range slices.Backward(s.through(w.Start, w.RunEnd)) {
		if b.exceededBy(sample) {
			return sample.At, true
		}
	}
	return 0, false
}

// metUnderLoad reports whether the bounds were met before the load ended. A recovery is never dated before the fault's
// end. So if the load ends at 30 s and the fault at 40 s, one at 40 s counts too, if the bounds held from 30 s on.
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
	faultOutlastedLoad := w.lastFaultEnd > w.LoadEnd
	hadRetryDebt := len(sinceLoad) > 0 && sinceLoad[0].Debt != 0
	if faultOutlastedLoad || !hadRetryDebt || slices.ContainsFunc(sinceLoad, hasBacklog) {
		return false
	}
	if w.MaxRate == 0 { // the consumers have no known limit for which further load would compete
		return true
	}
	tolerance := max(b.age, time.Duration(delayTolerance*float64(r.at-w.End)))
	spare := w.MaxRate - s.offeredRate(w) // attempts per second that further load would leave for the retries
	return spare > 0 && finishUnderLoad(sinceLoad, b, spare) <= r.at+tolerance
}

// sinceLoadEnd returns the last sample under load, and those that follow it before until.
func (s Series) sinceLoadEnd(w Window, until time.Duration) []Sample {
	before := s.through(math.MinInt64, w.LoadEnd)
	if len(before) == 0 {
		return nil
	}
	return s.between(before[len(before)-1].At, until)
}
