package monitor

import (
	"time"

	"spillway/internal/experiment/part"
	"spillway/internal/measure/latency"
	"spillway/internal/measure/ledger"
	"spillway/internal/result"
	"spillway/internal/result/verdict"
)

// Validity limits: beyond them it is not known what was measured.
const (
	maxProbeGap   = 2 * time.Second        // between two samples of the ages, which are due ten times a second
	maxClockDrift = 100 * time.Millisecond // wall clock, by which the servers' TTLs and logs go, against monotonic clock
	minSamples    = 100                    // of confirm latency: below, a p99 is one message
)

// Report implements part.Part.
func (m *Monitor) Report(o *part.Outcome, res *result.Result, f *verdict.Findings) {
	res.Latency = m.LatencySummaries()
	gaps := m.gaps()
	if !gaps.Has(ledger.NoMessages) {
		res.OldestAge = m.probe.ages.revised(o.History)
	}
	if m.cfg.Revised {
		m.series.revise(o.History, gaps)
	}
	now, counts, s := m.cfg.Base.Now(), m.cfg.Messages.Counts(), &res.Signals
	s.BlockedSeconds, s.Reconnects, s.ConsumerCancels = result.Seconds(m.BlockedFor(now)), m.reconnects.Load(), m.cancels.Load()
	if !gaps.Has(ledger.NoInternals) {
		s.BreakerOpens, s.BreakerOpenSeconds = m.breakerOpens.Load(), result.Seconds(m.breakerOpenFor(now))
	}
	s.Nacks, s.Unknowns = counts.Nacked, counts.Unknown
	res.Process.ProbeGapMaxSeconds, res.Process.ClockDriftSeconds = result.Seconds(m.probe.ages.gap), result.Seconds(m.probe.drift)

	m.distrustMachine(f)
	m.distrustLatencies(f)
	m.distrust(o.MeasuredUntil, f.Invalid)
	m.warn(f, o.MeasuredUntil, &res.Messages)
	if len(m.cfg.Profile.Faults) == 0 {
		m.warnDrops(f)
	}
}

// distrustMachine names what says that this process had too little of the machine, or a clock that was set. Latencies and rates are
// spoilt by that, and the account is not.
func (m *Monitor) distrustMachine(f *verdict.Findings) {
	if drift := m.probe.drift; drift.Abs() > maxClockDrift {
		f.Machine("clock-stepped", "the wall clock moved by up to %v against the monotonic clock during the run (bound %v)", drift, maxClockDrift)
	}
	if gap := m.probe.ages.gap; gap > maxProbeGap {
		f.Machine("probe-gap", "ages were not sampled for %v (bound %v): what was oldest meanwhile is not known", gap.Round(time.Millisecond), maxProbeGap)
	}
}

func (m *Monitor) distrustLatencies(f *verdict.Findings) {
	for _, rec := range m.Latencies.All() {
		if n := rec.Overflows(); n > 0 {
			f.Invalid("recorder-overflow", "%d values of %s were above the recorder's range", n, rec.Name())
		}
		if n := rec.Negatives(); n > 0 {
			f.Warn("negative-durations", "%d values of %s were negative and not recorded", n, rec.Name())
		}
	}
	if s, _ := m.Latencies.Confirm.Summary(); s.Count < minSamples {
		f.Invalid("too-few-samples", "%d confirm latencies were recorded, and %d are needed; offer more, or for longer", s.Count, minSamples)
	}
}

// LatencySummaries may be called while the run goes on.
func (m *Monitor) LatencySummaries() result.Latencies {
	s := m.Latencies
	return result.Latencies{
		Confirm: summary(s.Confirm), Acceptance: summary(s.Acceptance), AcceptanceUncorrected: summary(s.AcceptanceUncorrected),
		Sojourn: summary(s.Sojourn), SojournUncorrected: summary(s.SojournUncorrected), Service: summary(s.Service),
		ScheduleLag: summary(s.ScheduleLag), RelayLag: summary(s.RelayLag), DelayError: summary(s.DelayError),
	}
}

func summary(r *latency.Recorder) *result.Latency {
	s, ok := r.Summary()
	if !ok {
		return nil
	}
	return (*result.Latency)(&s)
}
