package workermodel

import (
	"cmp"
	"math"
	"time"

	"spillway/internal/model"
	"spillway/internal/profile"
)

// This file gives a model the load of its scenario.

// New returns a model for each scenario, with the settings of a profile. All have the brokers that the hardest needs.
// It fails if the conditions of a scenario do not suit the profile.
func New(scenarios []model.Scenario, p *profile.Profile, c *Calibration) (models []*Model, err error) {
	stacks := 0
	for _, s := range scenarios {
		own, err := s.In(p)
		if err != nil {
			return nil, err
		}

		m := newModel(s, own, c.ForNetwork(own), cmp.Or(s.Margin, c.SafetyMargin()))
		stacks = max(stacks, neededStacks(m))
		models = append(models, m)
	}

	for _, m := range models {
		m.Stacks = stacks
		m.Calibration = m.Calibration.sharedBy(m.Scenario.Queues)
		m.slowCalibration = m.slowCalibration.sharedBy(m.Scenario.Queues)
		planLoad(m)
	}
	return models, nil
}

// neededStacks returns how many broker and database pairs the load needs. It adds stacks only if a run
// saturated a server. A backlog stays on the broker that has it.
func neededStacks(m *Model) int {
	if !m.Calibration.HasMeasuredCeiling() || m.Scenario.Backlog > 0 || m.Scenario.KeepsSettings {
		return m.Stacks
	}
	rate, _ := neededRate(&m.Scenario, m.Workload)
	return max(m.Stacks, int(math.Ceil(m.AttemptRate(rate)/(model.MaxUtilisation*m.slowCalibration.Ceiling))))
}

// planLoad sets the profile to one queue's share of the load, including the outage. It replaces what suited
// only the measured run, such as its faults and its duration.
func planLoad(m *Model) {
	s := &m.Scenario
	if !s.SetByUser("topology.time_scale") {
		m.Profile.Topology.TimeScale = 1
	}
	if !s.SetByUser("seed") { // a plan must hold for any messages, so each simulated run gets a seed of its own
		m.Profile.Seed = 0
	}

	rate, capacity := neededRate(s, m.Workload)
	if capacity > rate {
		m.backlogFactor = capacity / rate
	}

	load := &m.Profile.Load
	*load = PlannedLoad(s, load, 1/m.TotalQueues())
	load.Mode = "open"
	load.Shape = nil
	load.Arrivals = cmp.Or(m.Workload.Arrivals, s.Arrivals, "poisson")
	load.Rate = rate / m.TotalQueues()
	if !s.SetByUser("load.warmup") {
		load.Warmup = 0
	}

	m.Profile.Faults = WithWorkerFault(s)
	if s.Outage > 0 {
		m.Profile.Faults = WithWorkerFault(s, OutageFault(s))
	}
	m.FitLoad()
}

// WithSettings returns the model with the settings of another profile, but its own load, faults and conditions.
func (m *Model) WithSettings(p *profile.Profile) *Model {
	other := m.withProfile(new(*p))
	own, mixed := m.Profile, other.Profile
	mixed.Seed = own.Seed
	mixed.Load = own.Load
	mixed.Faults = own.Faults
	mixed.Network = own.Network
	mixed.Topology.TimeScale = own.Topology.TimeScale
	mixed.Workers.Service = own.Workers.Service
	mixed.Workers.Fail = own.Workers.Fail
	mixed.Workers.Batch.PerMessage = own.Workers.Batch.PerMessage
	return other
}

// AtRate returns the model under another total rate, on a number of brokers.
func (m *Model) AtRate(rate float64, stacks int) *Model {
	other := m.Clone()
	other.Stacks = stacks
	other.Scenario.Rate = rate
	other.Profile.Load.Rate = rate / other.TotalQueues()
	other.FitLoad()
	return other
}

// FitLoad makes the simulated load, its backlog and its drain as long as the model's settings and rate need.
func (m *Model) FitLoad() {
	if !m.Scenario.SetByUser("load.duration") {
		m.Profile.Load.Duration = loadDuration(m)
	}
	if !m.Scenario.SetByUser("drain.timeout") {
		m.Profile.Drain.Timeout = model.DrainTimeoutFor(m.Profile.Topology.LongestDelay())
	}
	fitBacklog(m)
}

// A simulated load needs minLoadMessages messages, and must last minLoadHandlerTimes times the mean
// service time, to give a stable 99th percentile. maxLoadDuration limits both.
const (
	minLoadMessages     = 5000
	minLoadHandlerTimes = 100
	maxLoadDuration     = 7 * 24 * time.Hour
)

// loadDuration returns how long the simulated load lasts. It covers the time before an outage, the outage, and the
// recovery. A load without an outage or a backlog is lengthened until its percentiles are stable, and its
// retries have built up.
func loadDuration(m *Model) time.Duration {
	beforeOutage := OutageFault(&m.Scenario).From
	afterOutage := model.LoadAfterFactor*m.Scenario.Outage + model.ExtraLoadTime
	minDuration := beforeOutage + m.Scenario.Outage + afterOutage
	if m.Scenario.Outage > 0 || m.Scenario.Backlog > 0 {
		return minDuration
	}

	needed := max(minLoadMessages/m.Profile.Load.Rate, minLoadHandlerTimes*m.HandlerSeconds())
	affordable := model.SearchEvents / 2 / model.EventsPerMessage / m.Profile.Load.Rate // a longer load would be scaled down
	needed = max(needed, min(affordable, TimeToSample(&m.Scenario, &m.Profile.Load, m.Profile.Load.Rate, minLoadMessages).Seconds()))
	if _, buildUp := steadyState(m); !TrafficVaries(&m.Scenario) {
		needed = max(needed, steadyStateFactor*buildUp.Seconds())
	}
	return max(minDuration, model.Seconds(min(maxLoadDuration.Seconds(), needed)))
}
