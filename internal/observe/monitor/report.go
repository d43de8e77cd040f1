package monitor

import (
	"cmp"
	"time"

	"spillway/internal/lifecycle"
	"spillway/internal/observe/latency"
	"spillway/internal/result"
	"spillway/internal/validate"
)

// Report implements lifecycle.Part. It writes the latencies, ages and signals into the result, and
// checks the validity limits and the clients' connections.
func (m *Monitor) Report(facts *lifecycle.Facts, res *result.Result, f *validate.Findings) {
	res.Latency = m.LatencySummaries()
	observed := m.observed()
	if !observed.Lacks(result.SeeMessages) {
		res.OldestAge = m.probe.ages.revised(facts.History)
	}
	m.reportClassAges(facts.History)
	if len(m.cfg.Profile.Topology.Queues) > 0 && !observed.Lacks(result.SeeMessages) {
		res.Queues = m.series.queueResults()
	}
	if m.cfg.ReviseSeries {
		m.addUnfinished(facts)
		m.series.revise(facts.History, observed)
		m.reviseGauge(res.OldestAge.Unsettled)
	}
	now := m.cfg.Base.Now()
	counts := m.cfg.Messages.Counts()
	s := &res.Signals
	s.BlockedSeconds = result.Seconds(m.BlockedFor(now))
	s.Reconnects = m.reconnects.Load()
	s.ConsumerCancels = m.cancels.Load()
	if !observed.Lacks(result.SeeInternals) {
		s.BreakerOpens = m.breakerOpens.Load()
		s.BreakerOpenSeconds = result.Seconds(m.breakerOpenFor(now))
	}
	s.BlockedMessages = new(m.dueWhileBlocked())
	s.Nacks = counts.Nacked
	s.Unknowns = counts.Unknown
	res.Process.ProbeGapMaxSeconds = result.Seconds(m.probe.ages.longestGap)
	res.Process.ClockDriftSeconds = result.Seconds(m.probe.drift)

	f.Clock(m.probe.drift, m.probe.ages.longestGap)
	m.checkLatencies(f)
	m.warnDepthUnread(f, facts.MeasuredUntil)
	m.findDisconnected(facts.MeasuredUntil, f.Invalid)
	m.warnFailures(f, facts.MeasuredUntil, &res.Messages)
	if len(m.cfg.Profile.Faults) == 0 {
		m.warnDrops(f)
	}
}

// warnDepthUnread warns if every poll of the depths failed until the load ended. Later gaps need no
// finding, because the clients' connection events report an unreachable broker.
func (m *Monitor) warnDepthUnread(f *validate.Findings, loadEnd time.Duration) {
	p := m.probe
	wasReadUnderLoad := p.firstDepthAt > 0 && p.firstDepthAt <= loadEnd
	if p.depthErr != nil && !wasReadUnderLoad {
		f.Warn(result.CodeDepthUnread, "the depth of the queues was not measured during the load").
			WithWhy("%v", p.depthErr).
			WithFix("if the broker is slow or distant, raise load.duration, or use fewer queues")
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
	// A load of HTTP requests must have samples of responses instead: a user's producer need not ask for confirms.
	needed := cmp.Or(m.Latencies.Response, m.Latencies.Confirm)
	s, _ := needed.Summary()
	f.Samples(needed.Name(), s.Count, &m.cfg.Profile.Load)
}

// LatencySummaries returns the latencies so far. It is safe to call while the run is in progress.
func (m *Monitor) LatencySummaries() result.Latencies {
	return m.readLatencies(func(r *latency.Recorder) *result.Latency { return latency.Result(r.Summary()) })
}

// readLatencies applies read to each recorder that the run has.
func (m *Monitor) readLatencies(read func(*latency.Recorder) *result.Latency) result.Latencies {
	summary := func(r *latency.Recorder) *result.Latency {
		if r == nil {
			return nil
		}
		return read(r)
	}

	s := m.Latencies
	return result.Latencies{
		Confirm: summary(s.Confirm), Acceptance: summary(s.Acceptance),
		Sojourn: summary(s.Sojourn), SojournUncorrected: summary(s.SojournUncorrected), Service: summary(s.Service),
		ScheduleLag: summary(s.ScheduleLag), RelayLag: summary(s.RelayLag), DelayError: summary(s.DelayError), Response: summary(s.Response),
	}
}
