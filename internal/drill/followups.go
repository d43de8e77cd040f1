package drill

import (
	"spillway/internal/observe/publishes"
	"spillway/internal/profile"
	"spillway/internal/validate/trial"
)

// followUpsOf returns how the events of a consumer are compared in a drill, or nil if they are not.
// The suite keeps the pairing of steady-load, whose run fills in the events that later drills are
// compared with.
func (s *Suite) followUpsOf(d *ServiceDrill, p *profile.Profile) *publishes.Pairing {
	switch {
	case p.SendsRequests():
		return nil
	case d.Name == trial.SteadyLoad:
		s.followUps = &publishes.Pairing{IsSteady: true}
		return s.followUps
	case s.followUps == nil, d.unnamed, d.Name == trial.Reordering:
		// Without steady-load there is nothing to compare with, and an unnamed drill is not
		// reported. When events are reordered, a sound service may skip an outdated one.
		return nil
	default:
		return &publishes.Pairing{Steady: s.followUps.Steady}
	}
}
