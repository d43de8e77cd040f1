package instances

import (
	"context"
	"slices"
	"time"

	"spillway/internal/experiment/part"
	"spillway/internal/measure/metrics"
	"spillway/internal/result"
	"spillway/internal/result/verdict"
)

// Bounds of what other machines may do to the figures of a run.
const (
	// A clock that is wrong spoils what begins on one machine and ends on another: by more than maxWrongBy, and more than that share of the median sojourn.
	maxWrongBy      = time.Millisecond
	maxShareOfWrong = 0.1
	// maxToldLate is how often the ages of messages are sampled: events that come later are not in the sample that they belong to.
	maxToldLate = 100 * time.Millisecond
)

// all returns the instances of the run, those that publish first.
func (l *Lead) all() []*member { return slices.Concat(l.of(RoleLoad), l.of(RoleWork)) }

// Measure implements part.Part: every instance looks at itself at both ends of the measured load.
func (l *Lead) Measure(_ context.Context, at time.Duration) {
	for _, m := range l.all() {
		m.tell(order{Measure: at})
	}
}

// Instances returns who shared the run, as the result has them.
func (l *Lead) Instances() (all []result.Instance) {
	for i, m := range l.all() {
		s := m.state()
		all = append(all, result.Instance{
			ID: i, Offered: m.tally.offered.Load(), Name: m.Name, Role: m.Role, CPUSeconds: result.Seconds(s.CPU), ClockErrorSeconds: result.Seconds(s.WrongBy),
		})
	}
	return all
}

// Shown returns the same as the run's metrics show them.
func (l *Lead) Shown() (all []metrics.Instance) {
	for _, m := range l.all() {
		m.mu.Lock()
		s, delay := m.status, m.delay
		m.mu.Unlock()
		all = append(all, metrics.Instance{
			Name: m.Name, Role: m.Role, Messages: m.tally.offered.Load() + m.tally.delivered.Load(), Lag: time.Duration(m.tally.lag.Load()),
			CPU: s.CPU, ClockError: s.WrongBy, EventDelay: delay,
		})
	}
	return all
}

// Report implements part.Part.
func (l *Lead) Report(_ *part.Outcome, res *result.Result, f *verdict.Findings) {
	l.mu.Lock()
	for _, lost := range l.losses {
		f.Invalid("instance-gone", "%v", lost)
	}
	l.mu.Unlock()
	for _, m := range l.all() {
		m.distrust(res.Latency.Sojourn, f)
	}
}

// distrust names what the instance, its clock or the way to it did to the figures of a run.
func (m *member) distrust(sojourn *result.Latency, f *verdict.Findings) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if wrongBy := m.status.WrongBy; wrongBy > maxWrongBy && spoils(wrongBy, sojourn) {
		f.Machine("clocks-apart", "the clock of %s may have been wrong by %v (bound %v, or %s of the median sojourn): latencies that begin on one machine "+
			"and end on another are doubtful", m.Name, wrongBy.Round(time.Microsecond), maxWrongBy, verdict.Percent(maxShareOfWrong))
	}
	if m.late > maxToldLate {
		f.Machine("events-late", "%s told events up to %v after they had happened (bound %v): the network, or the machine of the lead, could not follow, and "+
			"the ages of messages are doubtful", m.Name, m.late.Round(time.Millisecond), maxToldLate)
	}
	for _, found := range m.outcome.Findings {
		weigh(found, f)("%s: %s", m.Name, found.Message)
	}
}

// spoils reports whether an error of a clock is more than a small part of the usual sojourn. Without one it spoils nothing.
func spoils(wrongBy time.Duration, sojourn *result.Latency) bool {
	return sojourn != nil && wrongBy.Seconds() > maxShareOfWrong*sojourn.P50
}

// weigh returns what adds a finding of another instance with the weight that it would have here.
func weigh(found result.Finding, f *verdict.Findings) func(format string, args ...any) {
	add := f.Invalid
	switch {
	case found.OfMachine():
		add = f.Machine
	case found.Severity != result.Error:
		add = f.Warn
	}
	return func(format string, args ...any) { add(found.Code, format, args...) }
}
