package storm

import (
	"slices"
	"time"
)

// This file estimates the recovery of a system whose load ended first.

const (
	// minDrainSamples is the fewest samples whose trend is taken as a rate.
	minDrainSamples = 4
	// minDrainSpan is the shortest second half of the load after a fault that gives a rate by itself.
	minDrainSpan = 2 * time.Second
	// maxEstimate is beyond any run. A longer estimate comes from a rate that is 0 but for noise.
	maxEstimate = 7 * 24 * time.Hour
)

// RemainingDrain returns how long the unfinished messages of the last sample would need to drain
// under further load. The samples reach from the end of a fault to the end of the load. ok is false
// if the messages did not become fewer.
func RemainingDrain(underLoad []Sample) (remaining time.Duration, ok bool) {
	rate := drainRate(steadyPart(underLoad))
	if rate <= 0 {
		return 0, false
	}
	remaining = timeToDrain(underLoad[len(underLoad)-1].unfinished(), rate)
	return remaining, remaining < maxEstimate
}

func (x Sample) unfinished() int { return x.Queued + x.Debt }

// steadyPart returns the second half of the samples, in which failed attempts no longer take capacity,
// or all of them if that half is too short.
func steadyPart(samples []Sample) []Sample {
	half := samples[len(samples)/2:]
	if len(half) < minDrainSamples || half[len(half)-1].At-half[0].At < minDrainSpan {
		return samples
	}
	return half
}

// drainRate returns by how many messages per second the unfinished ones fell: the least-squares slope.
// It is 0 for too few samples.
func drainRate(samples []Sample) float64 {
	if len(samples) < minDrainSamples {
		return 0
	}
	mean := 0.0
	for _, x := range samples {
		mean += x.At.Seconds() / float64(len(samples))
	}
	var covariance, variance float64
	for _, x := range samples {
		offset := x.At.Seconds() - mean
		covariance += offset * float64(x.unfinished()-samples[0].unfinished())
		variance += offset * offset
	}
	return -covariance / variance
}

func timeToDrain(messages int, perSecond float64) time.Duration {
	return time.Duration(min(float64(max(0, messages))/perSecond, maxEstimate.Seconds()) * float64(time.Second))
}

// offeredRate returns the arrivals per second that further load would have. With random arrivals, the
// few seconds of the baseline would be off by as much as a small spare rate.
func (s Series) offeredRate(w Window) float64 {
	return s.rate(max(w.LoadStart, w.Start-baselineSpan), w.LoadEnd)
}

// estimateRecovery returns the recovery time that further load would have given, or 0 if nothing shows
// that the system would have recovered. r is the recovery without that load, which is a lower bound.
func (s Series) estimateRecovery(w Window, b bounds, r recovery) time.Duration {
	offered := s.offeredRate(w)
	sinceLoad := s.sinceLoadEnd(w, w.RunEnd+1)
	steady := steadyPart(s.between(w.lastFaultEnd, w.LoadEnd+1))
	spare := drainRate(steady)
	wasIdle := len(steady) < minDrainSamples || slices.ContainsFunc(steady, func(x Sample) bool { return x.Queued <= b.queued })
	if w.MaxRate > 0 {
		spare = min(spare, w.MaxRate-offered)
	}
	if w.MaxRate > 0 && wasIdle { // the rate was that of the retry delays, and not the capacity
		spare = w.MaxRate - offered
	}
	if !(spare > 0) || len(sinceLoad) == 0 {
		return 0
	}
	finish := finishUnderLoad(sinceLoad, b, spare)
	if outlasted := w.lastFaultEnd - w.LoadEnd; outlasted > 0 { // more would have arrived before the fault's end
		finish += outlasted + timeToDrain(int(offered*outlasted.Seconds()), spare)
	}
	if estimate := max(finish, r.at) - w.End; estimate < maxEstimate {
		return estimate
	}
	return 0
}

// finishUnderLoad returns when a system with the given spare messages per second would have finished
// what was left at the end of the load, the first sample. Messages in retry tiers cannot start before
// their delays end, which the later samples show.
func finishUnderLoad(sinceLoad []Sample, b bounds, spare float64) time.Duration {
	last := sinceLoad[0]
	finish := last.At + timeToDrain(last.unfinished()-b.debt-b.queued, spare)
	for _, x := range sinceLoad {
		if x.Debt > b.debt {
			finish = max(finish, x.At+timeToDrain(x.Debt-b.debt-b.queued, spare))
		}
	}
	return finish
}
