package userservice

import (
	"slices"

	"spillway/internal/model"
	"spillway/internal/profile"
)

// This file judges a scenario by nothing but the rate at which a service drains a backlog.

// CapacitySuffices reports whether the capacity of all instances is enough for the load of a scenario, less their spare ones.
func CapacitySuffices(s *model.Scenario, capacity float64, instances int) bool {
	capacity *= float64(instances-s.Spare) / float64(instances)
	w := model.WorkloadOf(s)
	switch age := s.AgeObjective(); {
	case capacity <= w.RateAfter:
		return false
	case s.Backlog > 0 && s.Within > 0:
		return float64(s.Backlog)/(capacity-s.Rate) <= s.Within.Seconds()
	case s.HasTraffic() && age > 0:
		return w.Traffic.BacklogAt(capacity).Largest <= age*capacity
	default:
		return true
	}
}

// CapacityDecides reports whether a scenario is met if the capacity suffices. That shows neither a latency, nor what an outage does.
func CapacityDecides(s *model.Scenario) bool {
	needsMore := func(t profile.Threshold) bool {
		return t.Path != model.ParkedPath && (t.Path != model.OldestPath || !s.HasTraffic())
	}
	return s.Outage == 0 && !slices.ContainsFunc(s.SLOs, needsMore)
}
