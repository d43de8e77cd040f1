package workermodel

import (
	"slices"

	"spillway/internal/model"
	"spillway/internal/profile"
)

// Model predicts what one choice of settings does in a scenario, by formula or by simulation.
type Model struct {
	Scenario model.Scenario
	Workload *model.Workload
	Stacks   int // broker and database pairs that share the load

	Calibration     *Calibration
	slowCalibration *Calibration     // Calibration, slowed by the margin
	Profile         *profile.Profile // the settings and the load of one queue
	Margin          float64          // the pessimistic case is this much slower; 0.1 is 10 %
	backlogFactor   float64          // the capacity must be this many times the load's rate, to drain the backlog of a peak
	Hopeless        []bool           // by class: none of its calls can succeed, at the measured speed

	isOfRun bool   // the simulation repeats the load and the faults of a finished run
	run     *asRun // what it needs for that

	// Caches of slow computations, which all copies of a model share.
	calls  *model.Memo[callKind, call]
	rounds *model.Memo[roundKind, float64] // see callsPerRound
}

func newModel(s model.Scenario, p *profile.Profile, c *Calibration, margin float64) *Model {
	return &Model{
		Scenario:        s,
		Workload:        model.WorkloadOf(&s),
		Stacks:          s.Stacks,
		Calibration:     c,
		slowCalibration: c.slowedBy(1 + margin),
		backlogFactor:   1,
		Margin:          margin,
		Profile:         new(*p),
		calls:           &model.Memo[callKind, call]{},
		rounds:          &model.Memo[roundKind, float64]{},
		Hopeless:        hopelessClasses(p),
	}
}

// withProfile returns the model with other settings.
func (m *Model) withProfile(p *profile.Profile) *Model { return m.copyWith(m.Calibration, p) }

// Clone returns the model with a shallow copy of the profile, for trying out other settings. Its lists stay shared.
func (m *Model) Clone() *Model { return m.withProfile(new(*m.Profile)) }

// copyWith returns a model for the same request with another calibration or other settings.
func (m *Model) copyWith(c *Calibration, p *profile.Profile) *Model {
	other := *m
	other.Calibration = c
	other.Profile = p
	return &other
}

// PessimisticCase returns the model with handlers and servers slowed by the margin.
func (m *Model) PessimisticCase() *Model {
	return m.copyWith(m.slowCalibration, m.Profile.Slowed(1+m.Margin, ""))
}

// TotalQueues returns the number of work queues that share the load.
func (m *Model) TotalQueues() float64 { return float64(m.Stacks * m.Scenario.Queues) }

// peakRate returns the highest rate, in messages per second, that the plan needs from one queue. A
// backlog drains at the queue's full capacity.
func peakRate(m *Model) float64 {
	switch {
	case m.Scenario.Backlog > 0:
		attemptsPerMessage := m.AttemptRate(1)
		return m.AttemptCapacity() / attemptsPerMessage
	case m.HasCampaign():
		return max(m.Profile.Load.Rate, campaignRate(m))
	case TrafficVaries(&m.Scenario):
		ofAllQueues := min(m.HighestRate(), m.Capacity())
		return ofAllQueues / m.TotalQueues()
	default:
		busiestLevel := slices.Max(append([]float64{1}, m.Scenario.Day...))
		return m.Profile.Load.Rate * busiestLevel
	}
}
