package injector

import (
	"time"

	"spillway/internal/lifecycle"
	"spillway/internal/observe/storm"
	"spillway/internal/profile"
	"spillway/internal/result"
)

// reconnectGrace is how long after a fault a reconnect still counts for it. A client waits for up
// to 2 s between its attempts (broker.ReconnectBackoff), and a consumer also for its queue to recover.
const reconnectGrace = 10 * time.Second

// reconnectLog has the times at which the run's count of reconnects was seen to rise, one for each
// reconnect, in seconds.
type reconnectLog []float64

// observe records the count at a time.
func (l *reconnectLog) observe(at time.Duration, reconnects int64) {
	for int64(len(*l)) < reconnects {
		*l = append(*l, at.Seconds())
	}
}

// countLateReconnects adds to each fault the reconnects that followed it. Its evidence was read when
// the server was healthy again, which is before the clients notice.
func countLateReconnects(faults []result.Fault, log reconnectLog) {
	counts := make([]float64, len(faults))
	for _, at := range log {
		latest := -1
		for i, f := range faults {
			_, closesConnections := f.Evidence[profile.CounterReconnects]
			followsFault := f.StartSeconds < at && at <= f.EndSeconds+reconnectGrace.Seconds()
			isLatest := latest < 0 || f.StartSeconds > faults[latest].StartSeconds
			if closesConnections && followsFault && isLatest {
				latest = i
			}
		}
		if latest >= 0 {
			counts[latest]++
		}
	}
	for i, count := range counts {
		if count > faults[i].Evidence[profile.CounterReconnects] {
			faults[i].Evidence[profile.CounterReconnects] = count
		}
	}
}

// reportAftermath adds to the faults what may show only after they were healed.
func (r *Runner) reportAftermath(facts *lifecycle.Facts, res *result.Result) {
	faults := res.Faults
	samples := r.storm.Series().Samples
	if len(samples) == 0 {
		return
	}
	r.reconnects.observe(samples[len(samples)-1].At, r.Links.Reconnects()) // a drain may end before the next sample
	countLateReconnects(faults, r.reconnects)
	if r.Observed().Lacks(result.SeeMessages) {
		return
	}
	for i := range faults {
		faults[i].OldestAgeSeconds = new(0.0)
	}
	for i := range samples {
		s := &samples[i]
		if facts.History != nil {
			s.Age = facts.History.Age(s.At)
		}
		if f := causeOfWait(faults, (s.At - s.Age).Seconds(), s.At.Seconds()); f != nil {
			*f.OldestAgeSeconds = max(*f.OldestAgeSeconds, s.Age.Seconds())
		}
	}
	if f := causeOfMaxAge(res, samples); f != nil {
		*f.OldestAgeSeconds = res.OldestAge.Unsettled.Max
	}
}

// causeOfMaxAge returns the fault that caused the run's highest age, or nil if the samples do not show one. That
// age was reached between two samples, so the earlier one is below it by at most the longest gap.
func causeOfMaxAge(res *result.Result, samples []storm.Sample) (cause *result.Fault) {
	if res.OldestAge.Unsettled == nil {
		return nil
	}
	nearMax := res.OldestAge.Unsettled.Max - result.OrZero(res.Process.ProbeGapMaxSeconds)
	for _, s := range samples {
		if s.Age.Seconds() < nearMax {
			continue
		}
		f := causeOfWait(res.Faults, (s.At - s.Age).Seconds(), s.At.Seconds())
		if f == nil || (cause != nil && f != cause) {
			return nil
		}
		cause = f
	}
	return cause
}

// causeOfWait returns the fault whose window best matches the wait of a message, or nil if none
// overlaps it. The match is their overlap as a share of their union. So a message that a long
// outage has delayed counts neither for a short fault after it, nor for one that lasts all run.
func causeOfWait(faults []result.Fault, from, until float64) (cause *result.Fault) {
	best := 0.0
	for i := range faults {
		f := &faults[i]
		overlap := min(until, f.EndSeconds) - max(from, f.StartSeconds)
		union := max(until, f.EndSeconds) - min(from, f.StartSeconds)
		if overlap > best*union {
			best = overlap / union
			cause = f
		}
	}
	return cause
}
