package instances

import (
	"context"
	"slices"
	"time"

	"spillway/internal/lifecycle"
	"spillway/internal/observe/metrics"
	"spillway/internal/result"
	"spillway/internal/validate"
)

// allMembers returns the instances of the run, load instances first.
func (l *Lead) allMembers() []*member {
	return slices.Concat(l.withRole(RoleLoad), l.withRole(RoleWork))
}

// Measure implements lifecycle.Part. Every instance samples its resource usage at the start and end of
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
		s := m.status
		delay := m.eventDelay
		m.mu.Unlock()
		all = append(all, metrics.Instance{
			Name: m.Name, Role: m.Role, Messages: m.tally.offered.Load() + m.tally.delivered.Load(), Lag: time.Duration(m.tally.lag.Load()),
			CPU: s.CPU, ClockError: s.MaxClockError, EventDelay: delay,
		})
	}
	return all
}

// Report implements lifecycle.Part. It records lost instances and each instance's findings.
func (l *Lead) Report(_ *lifecycle.Facts, res *result.Result, f *validate.Findings) {
	l.mu.Lock()
	for _, lost := range l.losses {
		f.Invalid(result.CodeInstanceGone, "%v", lost)
	}
	l.mu.Unlock()
	for _, m := range l.allMembers() {
		m.addFindings(res.Latency.Sojourn, f)
	}
}

// addFindings has the instance judged, and adds what it has found about itself.
func (m *member) addFindings(sojourn *result.Latency, f *validate.Findings) {
	m.mu.Lock()
	defer m.mu.Unlock()
	f.Instance(m.Name, m.status.MaxClockError, m.peakEventDelay, sojourn)
	for _, found := range m.outcome.Findings {
		f.OfInstance(m.Name, found)
	}
}
