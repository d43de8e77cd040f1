package builtin

import (
	"math"
	"time"

	"spillway/internal/analysis/plan"
	"spillway/internal/analysis/plan/queueing"
	"spillway/internal/result"
)

// The simulated part of a backlog is at most simulatedBacklogMessages, or simulatedBacklogBuffers
// times the workers' total prefetch if that is more. Drain time is proportional to the backlog once
// the backlog is much larger than the total prefetch, so the rest is extrapolated.
const (
	simulatedBacklogMessages = 20_000
	simulatedBacklogBuffers  = 100
)

// simulatesWholeBacklog reports whether there is a backlog of which a part would not do, since more is asked than its
// drain time, or since that is not proportional to its size.
func (m *model) simulatesWholeBacklog() bool {
	p := m.profile
	isPlain := len(m.req.SLOs) == 0 && len(p.Load.Classes) == 0 && !hasQueues(p)
	return m.hasCampaign() || (m.req.Backlog > 0 && !isPlain)
}

// fitBacklog sets the part of any backlog that is simulated, and a load that outlasts it.
func fitBacklog(m *model) {
	if m.req.Backlog == 0 && !m.hasCampaign() {
		return
	}

	load := &m.profile.Load
	simulated := math.Ceil(float64(m.req.Backlog) / m.totalQueues())
	if !m.simulatesWholeBacklog() {
		simulated = min(simulated, max(simulatedBacklogMessages, float64(simulatedBacklogBuffers*m.profile.TotalPrefetch())))
	}

	load.Backlog = int64(simulated)
	load.Warmup = 0
	load.Duration = plan.ExtraLoadTime
	if m.req.Outage > 0 {
		load.Duration = loadDuration(m)
	}

	// Add the drain times of the pessimistic case or, if that never drains, of the measured speed. Only that of a
	// campaign is an upper bound.
	for _, scenario := range []*model{m.pessimisticCase(), m} {
		if drain := 2*scenario.fluidDrain(simulated) + scenario.campaignSeconds(); !math.IsInf(drain, 1) {
			load.Duration += seconds(min(maxLoadDuration.Seconds(), drain))
			break
		}
	}

	if load.Rate > 0 { // at a very low rate, last until two new messages have arrived
		load.Duration = max(load.Duration, seconds(min(maxLoadDuration.Seconds(), 2/load.Rate))).Round(time.Second)
	}
}

// fluidDrain returns the seconds that one queue needs to drain a backlog if messages flow in and
// out at constant rates (the fluid approximation). It is infinite if the workers do not keep up.
func (m *model) fluidDrain(backlog float64) float64 {
	return queueing.DrainTime(m.attemptRate(backlog), m.attemptCapacity(), m.attemptRate(m.profile.Load.Rate))
}

// drainTime returns the seconds needed to drain the full backlog, or nil if it does not drain while
// new messages arrive.
func (m *model) drainTime(f *Forecast) *float64 {
	if f.FirstRun.Drained == 0 || m.utilisationAt(m.profile.Load.Rate) >= 1 {
		return nil
	}

	total := float64(m.req.Backlog) / m.totalQueues()
	if total <= float64(m.profile.Load.Backlog) {
		return result.Seconds(f.FirstRun.Drained)
	}

	// Only the time to empty the queue scales with the backlog; the wait for the last retries does
	// not. fluidDrain is the lower bound, because it includes the load of retries that return only
	// after the simulated part has ended.
	emptied := f.FirstRun.Emptied.Seconds()
	retries := max(0, f.FirstRun.Drained.Seconds()-emptied)
	return result.Number(max(m.fluidDrain(total), emptied*total/float64(m.profile.Load.Backlog)) + retries)
}

// backlogFigures returns the figures of a backlog plan. Latencies are omitted because only part of
// the backlog is simulated.
func (m *model) backlogFigures(drain *float64) plan.Figures {
	backlog := float64(m.req.Backlog)
	return plan.Figures{
		Utilisation:     result.Number(m.utilisationAt(m.profile.Load.Rate)),
		DrainSeconds:    drain,
		BacklogMessages: &backlog,
		DiskBytes:       m.diskBytes(backlog),
	}
}

// addDrainTable adds the drain time for other worker counts, up to the first count at which the
// workers are no longer the bottleneck.
func (pl *planner) addDrainTable() error {
	m := pl.model
	if pl.req.Backlog == 0 || hasQueues(m.profile) { // each queue has a count of its own
		return nil
	}

	d := pl.chosen.candidate.design
	d.sizedByConcurrency = nil
	d.concurrency = []int{m.profile.Workers.Concurrency}

	for _, workers := range plan.DrainTableCounts(pl.original.Workers.Count, m.profile.Workers.Count, plan.MaximumOf("workers.count")) {
		other := pl.configure(d, []int{workers}).model
		f, err := other.simulate(plan.SearchEvents, 1)
		if err != nil {
			return err
		}

		tightest := other.tightestBound()
		rate := tightest.rate / m.attemptRate(1)
		pl.plan.Drain = append(pl.plan.Drain, plan.DrainRow{
			Workers:       workers,
			Seconds:       other.drainTime(f),
			RatePerSecond: rate * m.totalQueues(),
			LimitedBy:     tightest.name,
			Measured:      !m.calibration.isUntestedRate(rate * float64(pl.req.Queues)),
		})

		if tightest != other.workerBound() && workers >= m.profile.Workers.Count {
			break
		}
	}

	return nil
}
