package monitor

import (
	"cmp"
	"time"

	"spillway/internal/observe/latency"
	"spillway/internal/result"
	"spillway/internal/run/lifecycle"
	"spillway/internal/validate"
)

// Validity limits. A run that violates one is invalid.
const (
	maxProbeGap   = 2 * time.Second        // time between two age samples, normally 100 ms
	maxClockDrift = 100 * time.Millisecond // drift of the wall clock, which TTLs and server logs use
	minSamples    = 100                    // number of confirm latencies; with fewer, the p99 is the maximum
)

// Report implements part.Part. It writes the latencies, ages and signals into the result, and
// checks the validity limits and the clients' connections.
func (m *Monitor) Report(o *lifecycle.Outcome, res *result.Result, f *validate.Findings) {
	res.Latency = m.LatencySummaries()
	observed := m.observed()
	if !observed.Lacks(result.SeeMessages) {
		res.OldestAge = m.probe.ages.revised(o.History)
	}
	if m.cfg.ReviseSeries {
		m.series.revise(o.History, observed)
		m.reviseGauge(res.OldestAge.Unsettled)
	}
	now, counts, s := m.cfg.Base.Now(), m.cfg.Messages.Counts(), &res.Signals
	s.BlockedSeconds, s.Reconnects, s.ConsumerCancels = result.Seconds(m.BlockedFor(now)), m.reconnects.Load(), m.cancels.Load()
	if !observed.Lacks(result.SeeInternals) {
		s.BreakerOpens, s.BreakerOpenSeconds = m.breakerOpens.Load(), result.Seconds(m.breakerOpenFor(now))
	}
	s.Nacks, s.Unknowns = counts.Nacked, counts.Unknown
	res.Process.ProbeGapMaxSeconds, res.Process.ClockDriftSeconds = result.Seconds(m.probe.ages.longestGap), result.Seconds(m.probe.drift)

	m.checkMachine(f)
	m.checkLatencies(f)
	m.findDisconnected(o.MeasuredUntil, f.Invalid)
	m.warnFailures(f, o.MeasuredUntil, &res.Messages)
	if len(m.cfg.Profile.Faults) == 0 {
		m.warnDrops(f)
	}
}

// checkMachine records stalls of this process and steps of the wall clock. Both distort latencies
// and rates, but not the message counts.
func (m *Monitor) checkMachine(f *validate.Findings) {
	if drift := m.probe.drift; drift.Abs() > maxClockDrift {
		f.HostIssue(result.CodeClockStepped, "the wall clock drifted by up to %v from the monotonic clock during the run (limit %v)", drift, maxClockDrift)
	}
	if gap := m.probe.ages.longestGap; gap > maxProbeGap {
		f.HostIssue(result.CodeProbeGap, "message ages were not sampled for %v (limit %v), so the oldest age in that interval is unknown", gap.Round(time.Millisecond), maxProbeGap)
	}
}

func (m *Monitor) checkLatencies(f *validate.Findings) {
	for _, rec := range m.Latencies.All() {
		if n := rec.Overflows(); n > 0 {
			f.Invalid(result.CodeRecorderOverflow, "%d samples of %s exceeded the histogram's range", n, rec.Name())
		}
		if n := rec.Negatives(); n > 0 {
			f.Warn(result.CodeNegativeDurations, "%d samples of %s were negative and were not recorded", n, rec.Name())
		}
	}
	needed := cmp.Or(m.Latencies.Response, m.Latencies.Confirm) // a user's producer need not ask for confirms
	if s, _ := needed.Summary(); s.Count < minSamples {
		f.Invalid(result.CodeTooFewSamples, "only %d %s latencies were recorded, and %d are needed", s.Count, needed.Name(), minSamples).
			WithFix("raise load.rate or load.duration")
	}
}

// LatencySummaries returns the latencies so far. It is safe to call while the run is in progress.
func (m *Monitor) LatencySummaries() result.Latencies {
	s := m.Latencies
	return result.Latencies{
		Confirm: summary(s.Confirm), Acceptance: summary(s.Acceptance), AcceptanceUncorrected: summary(s.AcceptanceUncorrected),
		Sojourn: summary(s.Sojourn), SojournUncorrected: summary(s.SojournUncorrected), Service: summary(s.Service),
		ScheduleLag: summary(s.ScheduleLag), RelayLag: summary(s.RelayLag), DelayError: summary(s.DelayError), Response: summary(s.Response),
	}
}

func summary(r *latency.Recorder) *result.Latency {
	if r == nil {
		return nil
	}
	s, ok := r.Summary()
	if !ok {
		return nil
	}
	return &result.Latency{Count: s.Count, Min: s.Min, Mean: s.Mean, P1: &s.P1, P50: s.P50, P90: s.P90, P95: s.P95, P99: s.P99, P999: s.P999, Max: s.Max}
}
