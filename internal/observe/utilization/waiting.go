package utilization

import (
	"time"

	"spillway/internal/observe/stages"
	"spillway/internal/result"
)

// An attempt is reported when it ends, so a period must span several attempts for its sums to be even. It must also
// be short beside the backlog or the peak that it is to resolve.
const (
	minPeriod         = 250 * time.Millisecond
	attemptsPerPeriod = 5
)

// waitWeighted averages what some handlers did in short periods. Each period counts by how long the messages that
// were handled in it had waited, so idle times before and after a backlog or a peak do not count.
type waitWeighted struct {
	periodStart time.Duration
	before      stages.Busy // the sums at periodStart

	weight float64
	sum    result.WhileWaiting
}

// sample ends the current period, if it is long enough. busy has the sums up to now.
func (w *waitWeighted) sample(now time.Duration, busy stages.Busy, handlers float64) {
	period := (now - w.periodStart).Seconds()
	if period < max(minPeriod.Seconds(), attemptsPerPeriod*result.OrZero(busy.AttemptMean())) || handlers == 0 {
		return
	}

	waited := busy.WaitedSeconds - w.before.WaitedSeconds
	w.weight += waited
	w.sum.Handlers += waited * (busy.Handlers - w.before.Handlers).Seconds() / (period * handlers)
	w.sum.Admission += waited * (busy.Admission - w.before.Admission).Seconds() / (period * handlers)
	w.sum.AttemptsPerSecond += waited * float64(busy.Attempts-w.before.Attempts) / period

	w.periodStart = now
	w.before = busy
}

// mean returns nil if no period had a message that waited.
func (w *waitWeighted) mean() *result.WhileWaiting {
	if w.weight == 0 {
		return nil
	}
	return &result.WhileWaiting{
		Handlers:          min(1, w.sum.Handlers/w.weight),
		Admission:         min(1, w.sum.Admission/w.weight),
		AttemptsPerSecond: w.sum.AttemptsPerSecond / w.weight,
	}
}

// sampleWaiting samples all handlers, and those of each item of topology.queues. The caller holds m.mu.
func (m *Meter) sampleWaiting() {
	now := time.Since(m.startedAt)
	byClass := m.cfg.Tracker.BusyByClass()
	m.waiting.sample(now, stages.SumOf(byClass), float64(m.workers)*m.cfg.Concurrency)
	for i, q := range m.cfg.Queues {
		m.waitingByQueue[i].sample(now, q.busy(byClass), float64(q.handlers))
	}
}
