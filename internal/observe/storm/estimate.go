package storm

import (
	"math"
	"slices"
	"time"
)

// This file estimates the recovery time of a system that had not recovered when the load ended. Without load a backlog
// drains faster, so the observed time is too short. The estimate divides the unfinished messages by the spare rate,
// the capacity that the load leaves free: 600 messages take 30 s at a capacity of 120/s and a load of 100/s.

const (
	// minDrainSamples is the fewest samples whose trend is taken as a rate.
	minDrainSamples = 4
	// minDrainSpan is the minimum time that the second half of the samples must cover; see steadyPart.
	minDrainSpan = 2 * time.Second
	// maxEstimate is longer than any run. An estimate that reaches it is discarded, because its rate is only noise.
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

// offeredRate returns the arrivals per second that further load would have. It averages until the end of the load:
// with random arrivals, the error of the baseline's few seconds could be as large as the spare rate.
func (s Series) offeredRate(w Window) float64 {
	return s.rate(max(w.LoadStart, w.Start-baselineSpan), w.LoadEnd)
}

// estimateRecovery returns the recovery time that further load would have given, or 0 if nothing shows
// that the system would have recovered. r is the recovery without that load, which is a lower bound.
func (s Series) estimateRecovery(w Window, b bounds, r recovery) time.Duration {
	offered := s.offeredRate(w)
	sinceLoad := s.sinceLoadEnd(w, w.RunEnd+time.Nanosecond) // including a sample at RunEnd
	spare := s.spareRate(w, b, offered)
	if spare <= 0 || math.IsNaN(spare) || len(sinceLoad) == 0 {
		return 0
	}
	finishAt := finishUnderLoad(sinceLoad, b, spare)
	// If the load ends at 30 s and the last fault at 40 s, the drain begins 10 s later, and has 10 s more of arrivals.
	if outlastedBy := w.lastFaultEnd - w.LoadEnd; outlastedBy > 0 {
		arrivals := int(offered * outlastedBy.Seconds())
		finishAt += outlastedBy + timeToDrain(arrivals, spare)
	}
	recoveredAt := max(finishAt, r.at)
	if estimate := recoveredAt - w.End; estimate < maxEstimate {
		return estimate
	}
	return 0
}

// spareRate returns by how many messages per second a backlog would shrink under the offered rate.
func (s Series) spareRate(w Window, b bounds, offered float64) float64 {
	steady := steadyPart(s.through(w.lastFaultEnd, w.LoadEnd))
	wasIdle := len(steady) < minDrainSamples || slices.ContainsFunc(steady, func(x Sample) bool { return x.Queued <= b.queued })
	switch {
	case w.MaxRate > 0 && wasIdle: // the measured rate would show the retry delays, not the consumers' capacity
		return w.MaxRate - offered
	case w.MaxRate > 0:
		return min(drainRate(steady), w.MaxRate-offered)
	default:
		return drainRate(steady)
	}
}

// finishUnderLoad returns when a system with the given spare rate would have worked off the messages that exceeded its
// bounds at the end of the load, in sinceLoad[0]. Messages in retry tiers cannot start before their delays end, so the
// retry debt of each later sample can postpone that time.
func finishUnderLoad(sinceLoad []Sample, b bounds, spare float64) time.Duration {
	normal := b.debt + b.queued // this many may remain: a retry that returns may still wait in the queue
	atLoadEnd := sinceLoad[0]
	finishAt := atLoadEnd.At + timeToDrain(atLoadEnd.unfinished()-normal, spare)
	for _, x := range sinceLoad {
		if x.Debt > b.debt {
			finishAt = max(finishAt, x.At+timeToDrain(x.Debt-normal, spare))
		}
	}
	return finishAt
}
