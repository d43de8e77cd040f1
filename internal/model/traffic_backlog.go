package model

import (
	"cmp"
	"slices"
)

// This file calculates backlogs without simulating single messages: they are a fluid, which leaves a FIFO queue at a
// fixed rate. Throughout the file, capacity is that rate in messages per second, outage is the length of the outage,
// and last is the latest time at which it may start. All times are in seconds.

// OutageStarts returns the start times at which an outage may do the most harm, for the caller to simulate.
func (t Traffic) OutageStarts(capacity, outage, last float64, hasShortBursts, hasRetries bool) []float64 {
	moments := t.worstOutageStarts(capacity, outage, last)
	if t.End()/fluidSteps > outage/minStepsInOutage { // the steps are too coarse, so also search a shorter part
		moments = append(moments, t.worstOutageStartsNear(t.largestOutageStart(capacity, outage, last), capacity, outage, last)...)
	}

	backlog := t.BacklogAt(capacity)
	if hasShortBursts { // worstOutageStarts is too coarse for them
		moments = append(moments, min(last, backlog.LargestAt))
	}

	// A message may wait in the backlog, fail in the outage, and then wait in the backlog again. So try outages
	// centred on each quarter mark of the build-up, one at the peak, and one when half of that backlog is handled.
	if hasRetries && backlog.Largest > 0 {
		const parts = 4
		for i := 1.0; i <= parts; i++ {
			moments = append(moments, max(0, backlog.Since+(backlog.LargestAt-backlog.Since)*i/parts-outage/2))
		}
		moments = append(moments, backlog.LargestAt, backlog.LargestAt+backlog.Largest/capacity/2)
	}
	return moments
}

// Resolution of the search for the worst moment.
const (
	fluidSteps   = 2000 // equal time steps into which the traffic is divided
	fluidMoments = 250  // evenly spaced starts of the outage that are tried
	// With fewer steps in the outage, the spare capacity in the rest of a step hides its backlog.
	minStepsInOutage = 4
)

// largestOutageStart returns the start of a step, no later than last, at which an outage leaves the
// largest backlog.
func (t Traffic) largestOutageStart(capacity, outage, last float64) (moment float64) {
	var backlog, largest float64
	for i, from := range t.stepStarts[:stepOf(t.stepStarts, last)+1] {
		if left := backlog + t.Before(from+outage) - t.messagesBefore[i]; left > largest {
			largest = left
			moment = from
		}
		backlog = max(0, backlog+(t.rateOf(i)-capacity)*(t.stepStarts[i+1]-from))
	}
	return moment
}

// worstOutageStartsNear applies worstOutageStarts to a part of the traffic, which gives finer steps. The part is the
// time for which an outage at moment has a backlog, with as much time again on either side.
func (t Traffic) worstOutageStartsNear(moment, capacity, outage, last float64) []float64 {
	from, to := t.BacklogAround(capacity, moment, outage)
	margin := to - from
	from = max(0, from-margin)
	moments := t.Cut(from, to+margin).worstOutageStarts(capacity, outage, min(last, to)-from)
	for i := range moments {
		moments[i] += from
	}
	return moments
}

// worstOutageStarts returns one or two start times at which an outage does the most harm. The first gives the largest
// total wait. A second is added if another start gives a clearly older message.
func (t Traffic) worstOutageStarts(capacity, outage, last float64) []float64 {
	step := t.End() / fluidSteps
	arrived := make([]float64, fluidSteps+1)
	for i := range arrived {
		arrived[i] = t.Before(float64(i) * step)
	}

	var harms []outageHarm
	for _, from := range t.candidateOutageStarts(outage, last) {
		harms = append(harms, outageHarm{from: from})
	}

	// All outages advance together, so that the CPU overlaps their calculations.
	for i := 1; i <= fluidSteps; i++ {
		now := float64(i) * step
		for j := range harms {
			h := &harms[j]
			down := 0.0
			if now > h.from && now-step < h.from+outage {
				down = max(0, min(now, h.from+outage)-max(now-step, h.from))
			}
			h.advance(arrived[:i+1], capacity*(step-down))
		}
	}

	longest := slices.MaxFunc(harms, func(a, b outageHarm) int { return cmp.Compare(a.waits, b.waits) })
	oldest := slices.MaxFunc(harms, func(a, b outageHarm) int { return cmp.Compare(a.ageSteps, b.ageSteps) })
	if oldest.ageSteps > longest.ageSteps+1 { // one step is rounding
		return []float64{longest.from, oldest.from}
	}
	return []float64{longest.from}
}

// outageHarm is the state of the fluid queue for one start of the outage.
type outageHarm struct {
	from       float64 // start of the outage, in seconds
	done       float64 // messages that have left the queue
	oldestStep int     // step in which the oldest waiting message arrived
	ageSteps   int     // largest age of a message so far
	waits      float64 // sum of the waiting messages over all steps so far
}

// advance adds a step in which up to handled messages leave the queue. arrived has the cumulative number of messages
// at each step boundary, up to the end of this step.
func (h *outageHarm) advance(arrived []float64, handled float64) {
	now := len(arrived) - 1
	h.done = min(arrived[now], h.done+handled)
	for h.oldestStep < now && arrived[h.oldestStep+1] <= h.done {
		h.oldestStep++
	}
	h.ageSteps = max(h.ageSteps, now-h.oldestStep)
	h.waits = h.waits + arrived[now] - h.done
}

// candidateOutageStarts returns the start times that worstOutageStarts tries: evenly spaced ones, the
// start of each step if there are few steps, and the step at which the most messages would arrive
// during the outage.
func (t Traffic) candidateOutageStarts(outage, last float64) (times []float64) {
	for i := range fluidMoments {
		times = append(times, last*float64(i)/fluidMoments)
	}
	starts := t.stepStarts[:stepOf(t.stepStarts, last)+1]
	if len(starts) <= fluidMoments {
		times = append(times, starts...)
	}
	return append(times, slices.MaxFunc(starts, func(a, b float64) int { return cmp.Compare(t.MeanRate(a, a+outage), t.MeanRate(b, b+outage)) }))
}

// Backlog describes the queue that builds up if traffic is handled in order at a fixed capacity.
type Backlog struct {
	Largest   float64 // messages, including an allowance for the smoothing of a recording
	LargestAt float64 // time of the largest backlog, in seconds
	Since     float64 // time at which that backlog began to build up
	AtEnd     float64 // messages left when the traffic ends
}

// BacklogAt calculates the backlog step by step, so that it misses no burst.
func (t Traffic) BacklogAt(capacity float64) (b Backlog) {
	emptyAt := 0.0
	for i := range len(t.stepStarts) - 1 {
		if b.AtEnd == 0 {
			emptyAt = t.stepStarts[i]
		}
		b.AtEnd = max(0, b.AtEnd+(t.rateOf(i)-capacity)*(t.stepStarts[i+1]-t.stepStarts[i]))
		if b.AtEnd > b.Largest {
			b.Largest = b.AtEnd
			b.LargestAt = t.stepStarts[i+1]
			b.Since = emptyAt
		}
	}

	b.Largest += 2 * t.smoothingError // the steps may have too many messages before a burst, and too few after it
	return b
}

// BacklogAround returns when the queue was last empty before a moment, and when it is next empty, if an outage
// begins at that moment. The outage may be 0.
func (t Traffic) BacklogAround(capacity, moment, outage float64) (from, to float64) {
	// excess is the messages that have arrived, less those that could have been handled. The queue was last empty
	// where excess was lowest, and the backlog is its rise since then.
	excess := func(at float64) float64 { return t.Before(at) - capacity*at }
	from = moment
	for _, start := range t.stepStarts[:stepOf(t.stepStarts, moment)+1] {
		if excess(start) < excess(from) {
			from = start
		}
	}

	for i := stepOf(t.stepStarts, moment+outage); i < len(t.stepStarts)-1; i++ {
		at := max(moment+outage, t.stepStarts[i])
		backlog := excess(at) - excess(from) + capacity*outage
		if spare := capacity - t.rateOf(i); spare > 0 && at+backlog/spare <= t.stepStarts[i+1] {
			return from, at + backlog/spare
		}
	}
	return from, t.End()
}
