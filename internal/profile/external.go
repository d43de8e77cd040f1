package profile

import (
	"fmt"
	"slices"
)

// StopsDatabase reports whether the profile has a postgres.stop.
func (p *Profile) StopsDatabase() bool {
	return slices.ContainsFunc(p.Faults, func(f Fault) bool { return f.Kind == FaultPostgresStop })
}

// IsDatabaseOutage reports whether the fault makes every call to the database fail at once.
func (f Fault) IsDatabaseOutage() bool {
	return f.Kind == FaultPostgresStop || (f.Kind == FaultReset && f.Target == TargetDatabase)
}

// ResetNote is the line of Profile.Adapted that ForExternalDatabase adds.
const ResetNote = FaultReset + " at the run's proxy replaces " + FaultPostgresStop + ", since PostgreSQL was given by address; the server keeps running"

// ForExternalDatabase returns the profile for a PostgreSQL server that spillway must not stop. In it, each
// postgres.stop is a network.reset of the run's own connections. It never changes p.
//
// The error is the first rule or check that only the replacement breaks, as when the workers would bypass the proxy.
func (p *Profile) ForExternalDatabase(checks ...Check) (*Profile, error) {
	if !p.StopsDatabase() {
		return p, nil
	}
	adapted := *p
	adapted.Faults = slices.Clone(p.Faults)
	for i := range adapted.Faults {
		if f := &adapted.Faults[i]; f.Kind == FaultPostgresStop {
			f.Kind = FaultReset
			f.Target = TargetDatabase
		}
	}
	if !slices.Contains(p.Adapted, ResetNote) { // a run's saved profile may be run again with other faults
		adapted.Adapted = append(slices.Clone(p.Adapted), ResetNote)
	}
	known := p.problems(checks) // a profile that a command has derived need not keep every rule
	for _, problem := range adapted.problems(checks) {
		if !slices.ContainsFunc(known, func(k Problem) bool { return k.Path == problem.Path && k.Message == problem.Message }) {
			return nil, fmt.Errorf("%s cannot replace %s on a PostgreSQL that was given by address: %s: %s",
				FaultReset, FaultPostgresStop, problem.Path, Printable(problem.Message))
		}
	}
	return &adapted, nil
}

// problems validates a profile that has no source, so they have no positions.
func (p *Profile) problems(checks []Check) Problems {
	d := newDecoder(&node{})
	d.validate(p, checks)
	return d.problems
}
