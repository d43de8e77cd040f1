package builtin

import (
	"slices"

	"spillway/internal/analysis/plan"
	"spillway/internal/profile"
)

// model predicts what one choice of settings does under the request's load, by formula or by
// simulation. It never writes the plan.
type model struct {
	req             plan.Request
	workload        *plan.Workload
	stacks          int // broker and database pairs that share the load
	calibration     *Calibration
	slowCalibration *Calibration     // calibration, slowed by the margin
	profile         *profile.Profile // the settings and the load of one queue
	margin          float64          // the pessimistic case is this much slower; 0.1 is 10 %
	backlogFactor   float64          // the capacity must be this many times the load's rate, to drain the backlog of a peak
	hopeless        []bool           // by class: none of its calls can succeed, at the measured speed

	// run is set if the question is advice for a finished run. The simulation then repeats that run's load and faults,
	// instead of the request's. It is nil in a plan.
	run *asRun

	// Caches of slow computations. All copies of a model share them, and one goroutine uses them.
	calls  callTimes             // the mean time of a call, and the share that times out
	rounds map[roundKind]float64 // the length of a round of workers.poll; see callsPerRound
}

func newModel(req plan.Request, p *profile.Profile, c *Calibration, margin float64) *model {
	return &model{
		req:             req,
		workload:        plan.WorkloadOf(&req),
		stacks:          req.Stacks,
		calibration:     c,
		slowCalibration: c.slowedBy(1 + margin),
		backlogFactor:   1,
		margin:          margin,
		profile:         new(*p),
		calls:           callTimes{},
		rounds:          map[roundKind]float64{},
		hopeless:        hopelessClasses(p),
	}
}

// withProfile returns the model with other settings.
func (m *model) withProfile(p *profile.Profile) *model { return m.copyWith(m.calibration, p) }

// clone returns the model with a shallow copy of the profile, for trying out other settings. Its lists stay shared.
func (m *model) clone() *model { return m.withProfile(new(*m.profile)) }

// copyWith returns a model for the same request with another calibration or other settings.
func (m *model) copyWith(c *Calibration, p *profile.Profile) *model {
	other := *m
	other.calibration = c
	other.profile = p
	return &other
}

// pessimisticCase returns the model with handlers and servers slowed by the margin.
func (m *model) pessimisticCase() *model {
	return m.copyWith(m.slowCalibration, slowerWork(m.profile, 1+m.margin))
}

// totalQueues returns the number of work queues that share the load.
func (m *model) totalQueues() float64 { return float64(m.stacks * m.req.Queues) }

// peakRate returns the highest rate, in messages per second, that the plan needs from one queue. A
// backlog drains at the queue's full capacity.
func peakRate(m *model) float64 {
	switch {
	case m.req.Backlog > 0:
		attemptsPerMessage := m.attemptRate(1)
		return m.attemptCapacity() / attemptsPerMessage
	case m.hasCampaign():
		return max(m.profile.Load.Rate, m.campaignRate())
	case trafficVaries(&m.req):
		ofAllQueues := min(m.highestRate(), m.capacity())
		return ofAllQueues / m.totalQueues()
	default:
		busiestLevel := slices.Max(append([]float64{1}, m.req.Day...))
		return m.profile.Load.Rate * busiestLevel
	}
}
