package run

import (
	"fmt"

	"spillway/internal/fault"
	"spillway/internal/lifecycle"
	"spillway/internal/profile"
	"spillway/internal/run/instances"
	"spillway/internal/stack"
	"spillway/internal/sut"
	"spillway/internal/sut/process"
)

// controlOf returns the control of the named server if spillway started it, and nil otherwise.
func (s *Servers) controlOf(service string) stack.Control {
	if s.Control != nil && s.Control.Versions()[service] != "" {
		return s.Control
	}
	return nil
}

// Adapt returns the profile that Run executes and saves on these servers: spillway stops no PostgreSQL
// that was given by address. The error wraps fault.ErrUnavailable if the run's proxy cannot cut it off either.
func (s *Servers) Adapt(p *profile.Profile, others instances.Config) (*profile.Profile, error) {
	if s.Postgres == "" || s.controlOf(stack.PostgreSQL) != nil {
		return p, nil
	}

	checks := []profile.Check{process.CheckTemplates}
	if others.Load+others.Work > 0 {
		checks = append(checks, instances.Check(others.Load, others.Work))
	}

	adapted, err := p.ForExternalDatabase(checks...)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", fault.ErrUnavailable, err)
	}
	return adapted, nil
}

// adaptProfile adapts the profile of a run to its servers, and notes a change in the log.
func adaptProfile(o *Options) error {
	adapted, err := o.Servers.Adapt(o.Profile, o.Instances)
	if err != nil {
		return sut.Errorf("%w", err)
	}
	if adapted != o.Profile {
		o.Log(lifecycle.Notice, "note: "+profile.ResetNote)
	}
	o.Profile = adapted
	return nil
}
