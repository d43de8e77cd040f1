package workermodel

import (
	"math"
	"time"

	"spillway/internal/model"
	"spillway/internal/model/queueing"
	"spillway/internal/result"
)

// The simulated part of a backlog is at most simulatedBacklogMessages, or simulatedBacklogBuffers
// times the workers' total prefetch if that is more. Drain time is proportional to the backlog once
// the backlog is much larger than the total prefetch, so the rest is extrapolated.
const (
	simulatedBacklogMessages = 20_000
	simulatedBacklogBuffers  = 100
)

// SimulatesWholeBacklog reports whether there is a backlog of which a part would not do, since more is asked than its
// drain time, or since that is not proportional to its size.
func SimulatesWholeBacklog(m *Model) bool {
	p := m.Profile
	isPlain := len(m.Scenario.SLOs) == 0 && len(p.Load.Classes) == 0 && !HasQueues(p)
	return m.HasCampaign() || (m.Scenario.Backlog > 0 && !isPlain)
}

// fitBacklog sets the part of any backlog that is simulated, and a load that outlasts it.
func fitBacklog(m *Model) {
	if m.Scenario.Backlog == 0 && !m.HasCampaign() {
		return
	}

	load := &m.Profile.Load
	simulated := math.Ceil(float64(m.Scenario.Backlog) / m.TotalQueues())
	if !SimulatesWholeBacklog(m) {
		simulated = min(simulated, max(simulatedBacklogMessages, float64(simulatedBacklogBuffers*m.Profile.TotalPrefetch())))
	}

	load.Backlog = int64(simulated)
	load.Warmup = 0
	load.Duration = model.ExtraLoadTime
	if m.Scenario.Outage > 0 {
		load.Duration = loadDuration(m)
	}

	// Add the drain times of the pessimistic case or, if that never drains, of the measured speed. Only that of a
	// campaign is an upper bound.
	for _, scenario := range []*Model{m.PessimisticCase(), m} {
		if drain := 2*fluidDrain(scenario, simulated) + campaignSeconds(scenario); !math.IsInf(drain, 1) {
			load.Duration += model.Seconds(min(maxLoadDuration.Seconds(), drain))
			break
		}
	}

	if load.Rate > 0 { // at a very low rate, last until two new messages have arrived
		load.Duration = max(load.Duration, model.Seconds(min(maxLoadDuration.Seconds(), 2/load.Rate))).Round(time.Second)
	}
}

// fluidDrain returns the seconds that one queue needs to drain a backlog if messages flow in and
// out at constant rates (the fluid approximation). It is infinite if the workers do not keep up.
func fluidDrain(m *Model, backlog float64) float64 {
	return queueing.DrainTime(m.AttemptRate(backlog), m.AttemptCapacity(), m.AttemptRate(m.Profile.Load.Rate))
}

// drainTime returns the seconds needed to drain the full backlog, or nil if it does not drain while
// new messages arrive.
func drainTime(m *Model, f *Forecast) *float64 {
	if f.FirstRun.Drained == 0 || m.UtilisationAt(m.Profile.Load.Rate) >= 1 {
		return nil
	}

	total := float64(m.Scenario.Backlog) / m.TotalQueues()
	if total <= float64(m.Profile.Load.Backlog) {
		return result.Seconds(f.FirstRun.Drained)
	}

	// Only the time to empty the queue scales with the backlog; the wait for the last retries does
	// not. fluidDrain is the lower bound, because it includes the load of retries that return only
	// after the simulated part has ended.
	emptied := f.FirstRun.Emptied.Seconds()
	retries := max(0, f.FirstRun.Drained.Seconds()-emptied)
	return result.Number(max(fluidDrain(m, total), emptied*total/float64(m.Profile.Load.Backlog)) + retries)
}

// backlogFigures returns the figures of a backlog plan. Latencies are omitted because only part of
// the backlog is simulated.
func backlogFigures(m *Model, drain *float64) model.Figures {
	backlog := float64(m.Scenario.Backlog)
	return model.Figures{
		Utilisation:     result.Number(m.UtilisationAt(m.Profile.Load.Rate)),
		DrainSeconds:    drain,
		BacklogMessages: &backlog,
		DiskBytes:       diskBytes(m, backlog),
	}
}
