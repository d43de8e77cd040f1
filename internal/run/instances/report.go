package instances

import (
	"context"
	"slices"
	"time"

	"spillway/internal/observe/metrics"
	"spillway/internal/result"
	"spillway/internal/run/lifecycle"
	"spillway/internal/validate"
)

// Validity limits of a distributed run.
const (
	// Clock error distorts latencies that start on one machine and end on another. It is reported
	// when it exceeds both maxClockError and maxClockErrorShare of the median sojourn, the time
	// from when a message is due until it is done.
	maxClockError      = time.Millisecond
	maxClockErrorShare = 0.1
	// maxEventDelay limits how long an event may take to reach the lead. It is the interval at
	// which the lead samples message ages, so a slower event misses its sample.
	maxEventDelay = 100 * time.Millisecond
)

// allMembers returns the instances of the run, load instances first.
func (l *Lead) allMembers() []*member {
	return slices.Concat(l.withRole(RoleLoad), l.withRole(RoleWork))
}

// Measure implements part.Part. Every instance samples its resource usage at the start and end of
// the measured load.
func (l *Lead) Measure(_ context.Context, at time.Duration) {
	for _, m := range l.allMembers() {
		m.send(instruction{ReadUsageAt: at})
	}
}

// Instances returns the run's instances for the result.
func (l *Lead) Instances() (all []result.Instance) {
	for i, m := range l.allMembers() {
		s := m.latestStatus()
		all = append(all, result.Instance{
			ID: i, Offered: m.tally.offered.Load(), Name: m.Name, Role: m.Role, CPUSeconds: result.Seconds(s.CPU), ClockErrorSeconds: result.Seconds(s.MaxClockError),
		})
	}
	return all
}

// Metrics returns the run's instances for the Prometheus metrics.
func (l *Lead) Metrics() (all []metrics.Instance) {
	for _, m := range l.allMembers() {
		m.mu.Lock()
		s, delay := m.status, m.eventDelay
		m.mu.Unlock()
		all = append(all, metrics.Instance{
			Name: m.Name, Role: m.Role, Messages: m.tally.offered.Load() + m.tally.delivered.Load(), Lag: time.Duration(m.tally.lag.Load()),
			CPU: s.CPU, ClockError: s.MaxClockError, EventDelay: delay,
		})
	}
	return all
}

// Report implements part.Part. It records lost instances and each instance's findings.
func (l *Lead) Report(_ *lifecycle.Outcome, res *result.Result, f *validate.Findings) {
	l.mu.Lock()
	for _, lost := range l.losses {
		f.Invalid(result.CodeInstanceGone, "%v", lost)
	}
	l.mu.Unlock()
	for _, m := range l.allMembers() {
		m.addFindings(res.Latency.Sojourn, f)
	}
}

// addFindings reports how the instance, its clock or its network may have distorted the results.
func (m *member) addFindings(sojourn *result.Latency, f *validate.Findings) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if clockError := m.status.MaxClockError; clockError > maxClockError && distortsSojourn(clockError, sojourn) {
		f.HostIssue(result.CodeClocksApart, "the clock of %s may have been off by %v (limit %v, or %s of the median sojourn): latencies that start on one machine "+
			"and end on another are unreliable", m.Name, clockError.Round(time.Microsecond), maxClockError, validate.Percent(maxClockErrorShare))
	}
	if m.peakEventDelay > maxEventDelay {
		f.HostIssue(result.CodeEventsLate, "events from %s arrived up to %v late (limit %v): the network or the lead's machine could not keep up, so "+
			"message ages are unreliable", m.Name, m.peakEventDelay.Round(time.Millisecond), maxEventDelay)
	}
	for _, found := range m.outcome.Findings {
		f.OfInstance(m.Name, found)
	}
}

// distortsSojourn reports whether a clock error is significant relative to the median sojourn. It
// is false if no sojourn was measured.
func distortsSojourn(clockError time.Duration, sojourn *result.Latency) bool {
	return sojourn != nil && clockError.Seconds() > maxClockErrorShare*sojourn.P50
}
