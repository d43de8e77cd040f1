package monitor

import (
	"context"
	"math"
	"runtime/pprof"
	"time"

	"spillway/internal/lifecycle"
	"spillway/internal/observe/latency"
	"spillway/internal/observe/ledger"
	"spillway/internal/observe/livefeed"
	"spillway/internal/result"
	"spillway/internal/result/describe"
	"spillway/loadgen/arrival"
)

// startPage announces the run to the live page.
func (m *Monitor) startPage() {
	if m.cfg.Page == nil {
		return
	}
	l := &m.cfg.Profile.Load
	m.cfg.Page.Begin(livefeed.Run{
		ID: m.cfg.Run.ID, Name: m.cfg.Run.Name, Labels: m.cfg.Run.Labels, StartSeconds: lifecycle.LeadTime.Seconds(),
		PlannedSeconds: (l.Warmup + l.Duration).Seconds(), DrainSeconds: m.cfg.Profile.Drain.Timeout.Seconds(), Tiers: m.cfg.Plan.TierNames(),
		Settings: describe.SettingsOf(m.cfg.Profile).Text, HasBreaker: m.cfg.Profile.HasBreaker(),
		Classes: m.classNames(), Queues: m.cfg.Profile.Topology.QueueNames(),
	})
}

// stepLength is the time between two steps, the data points that the live page receives.
const stepLength = time.Second / livefeed.StepsPerSecond

// sendStep sends the live page its next step when that is due. A pprof label marks the cost in CPU
// profiles.
func (w *seriesWriter) sendStep(v ledger.View) {
	if w.cfg.Page == nil || v.At.Truncate(stepLength) <= w.lastStep {
		return
	}
	w.lastStep = v.At.Truncate(stepLength)
	pprof.Do(context.Background(), livefeed.PprofLabels, func(context.Context) { w.cfg.Page.Add(w.stepAt(v)) })
}

func (w *seriesWriter) stepAt(v ledger.View) livefeed.Step {
	c := w.cfg.Messages.Counts()
	s := w.Latencies
	highest := w.stepPeaks.endInterval()
	tiers := make([]int, len(w.cfg.Plan.Tiers))
	for i, t := range w.cfg.Plan.Tiers {
		tiers[i] = v.InTier[t.Name]
	}
	count := func(needs result.Observed, n int64) *float64 {
		return w.nilIfUnmeasured(needs, result.Number(float64(n)))
	}
	return livefeed.Step{
		At: v.At.Seconds(), Expected: expectedBy(w.sources.Shape, v.At-lifecycle.LeadTime),
		Offered: c.Offered, Shed: c.Shed, Confirmed: c.Confirmed, Returned: c.Returned, Nacked: c.Nacked, Unknown: c.Unknown,
		Delivered: count(result.SeeDeliveries, c.Delivered), Applied: w.effectsOrNil(c.Applied), Refused: c.Refused,
		Duplicates: count(result.SeeHandlers, c.Duplicates), Retried: count(result.SeeDeliveries, c.Retried), Parked: c.Parked,
		Pending: v.Pending, Ready: v.Backlog, Unacked: v.Held, Tiers: tiers,
		Oldest: livefeed.Ages{
			Work: highest.work.Seconds(), Retry: secondsOf(highest.retry), Parking: highest.parking.Seconds(), Unsettled: highest.unsettled.Seconds(),
		},
		Latency: livefeed.Latency{
			Acceptance: recentQuantiles(s.Acceptance), Confirm: recentQuantiles(s.Confirm),
			Sojourn: recentQuantiles(s.Sojourn), SojournUncorrected: recentQuantiles(s.SojournUncorrected),
		},
		Breaker: w.breakerStateOr(result.NotMeasured), StormReturns: w.nilIfUnmeasured(result.SeeDeliveries, w.stormOrNil(highest.storm.Smoothed)),
		Classes: w.classSteps(), Queues: w.queueSteps(),
	}
}

// classSteps ends the current step of each class.
func (w *seriesWriter) classSteps() (steps []livefeed.ClassStep) {
	for _, c := range w.classes {
		highest := c.stepPeaks.endInterval()
		step := livefeed.ClassStep{
			Oldest: highest.unsettled.Seconds(), ConfirmP99: c.lastRow.ConfirmP99, SojournP99: c.lastRow.SojournP99,
			Applied: w.effectsOrNil(c.Applied.Load()),
		}
		if c.Storm != nil {
			step.StormReturns = w.nilIfUnmeasured(result.SeeEachDelivery, new(highest.storm.Smoothed))
		}
		steps = append(steps, step)
	}
	return steps
}

// queueSteps ends the current step of each item of topology.queues.
func (w *seriesWriter) queueSteps() (steps []livefeed.QueueStep) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, q := range w.queues {
		steps = append(steps, livefeed.QueueStep{Oldest: w.nilIfUnmeasured(result.SeeMessages, result.Seconds(q.stepAge)), Ready: q.ready})
		q.stepAge = 0
	}
	return steps
}

// expectedBy returns the number of arrivals that shape schedules within elapsed, or nil without a
// shape.
func expectedBy(shape arrival.Shape, elapsed time.Duration) *float64 {
	if shape == nil {
		return nil
	}
	expected := shape.Integral(elapsed)
	return &expected
}

func recentQuantiles(r *latency.Recorder) *livefeed.Quantiles {
	q := r.Recent(0.5, 0.99)
	if q == nil {
		return nil
	}
	return livefeed.QuantilesOf(q[0], q[1])
}

// offeredRate returns the scheduled rate in msg/s. It is 0 outside the warm-up and load phases, and
// NaN without a schedule.
func offeredRate(shape arrival.Shape, at time.Duration, phase string) float64 {
	switch {
	case shape == nil:
		return math.NaN()
	case phase != lifecycle.PhaseWarmup && phase != lifecycle.PhaseLoad:
		return 0
	default:
		return shape.Rate(at - lifecycle.LeadTime)
	}
}
