package profile

import (
	"slices"
	"time"
)

// A fault that hits some workers until the load ends is standing. Like a setting, it describes the system, as one slow pod
// does, and there is no recovery from it. Any other fault is a disruption.

// IsStanding reports whether one of the profile's faults is standing.
func (p *Profile) IsStanding(f Fault) bool {
	return f.HitsSomeWorkers() && f.From+f.For >= p.Load.Duration
}

// Disruptions returns the faults that are not standing.
func (p *Profile) Disruptions() []Fault {
	return slices.DeleteFunc(slices.Clone(p.Faults), p.IsStanding)
}

// StandingFaults returns the standing faults, each for the whole of a load of another length.
func (p *Profile) StandingFaults(load time.Duration) (faults []Fault) {
	for _, f := range p.Faults {
		if p.IsStanding(f) {
			f.From = 0
			f.For = load
			faults = append(faults, f)
		}
	}
	return faults
}
