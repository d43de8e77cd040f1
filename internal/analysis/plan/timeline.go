package plan

import (
	"math"
	"time"

	"spillway/internal/model/sim"
)

// Scenario is what a plan for the built-in workers has simulated.
type Scenario struct {
	Name              string   `json:"name"`                // of the profile
	Traffic           string   `json:"traffic"`             // "" for a constant rate
	Handler           string   `json:"handler"`             // its times and failures
	Outage            string   `json:"outage"`              // what happens to a call in the outage; "" without one
	ObjectiveSeconds  float64  `json:"objective_seconds"`   // limit on the oldest age; 0 if there is none
	CapacityPerSecond float64  `json:"capacity_per_second"` // of the planned workers of all queues
	Workers           int      `json:"workers,omitempty"`   // of all items of topology.queues; 0 if unknown
	OutageFromSeconds *float64 `json:"outage_from_seconds"`
	Timeline          []Moment `json:"timeline"` // of long traffic, only the hardest part
}

// Moment is one interval of the scenario.
type Moment struct {
	Seconds       float64 `json:"seconds"`
	RatePerSecond float64 `json:"rate_per_second"`
	Fixed         State   `json:"fixed"`
	Scaled        *State  `json:"scaled"`            // with Fleet.Scaler
	Current       *State  `json:"current,omitempty"` // with the built-in workers as they are, if the plan changes them
}

// State has the highest backlog and age of an interval, and the instances of its last sample.
type State struct {
	Instances     int     `json:"instances"`
	Backlog       float64 `json:"backlog_messages"`
	OldestSeconds float64 `json:"oldest_age_seconds"`
	// ClassAges has the oldest age of up to ChartedClasses classes that an objective names.
	ClassAges map[string]float64 `json:"class_ages_seconds,omitempty"`
}

// TimelineMoments is the resolution of a timeline.
const TimelineMoments = 240

// HighestStates divides a simulation into TimelineMoments intervals of width seconds, and returns the State of each. A
// sample stands for the step seconds before it, and counts for every interval that this time overlaps.
func HighestStates(samples []sim.Step, step, width float64, read func(sim.Step) (instances int, backlog float64)) []State {
	states := make([]State, TimelineMoments)
	for _, sample := range samples {
		at := sample.At.Seconds()
		instances, backlog := read(sample)
		for i := max(0, int((at-step)/width)); i <= min(TimelineMoments-1, int(at/width)); i++ {
			state := &states[i]
			state.Instances = instances
			state.Backlog = max(state.Backlog, math.Round(backlog))
			state.OldestSeconds = max(state.OldestSeconds, sample.Age.Round(time.Millisecond).Seconds())
		}
	}
	return states
}

// ChartedClasses is the most classes that a timeline has.
const ChartedClasses = 10
