package model

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"

	"spillway/internal/profile"
)

// In returns a profile under the conditions and with the handler times of the scenario. Errors wrap ErrRequest.
func (s *Scenario) In(p *profile.Profile) (_ *profile.Profile, err error) {
	if len(s.Conditions) > 0 {
		if p, err = WithSets(p, s.Conditions); err != nil {
			return nil, fmt.Errorf("%w: %w", ErrRequest, err)
		}
	}
	if s.Slower > 0 {
		p = p.Slowed(s.Slower, s.SlowerClass)
	}
	return p, nil
}

// Stressed returns the scenario with its outage longer by a factor, or else with its load higher.
func (s *Scenario) Stressed(factor float64) Scenario {
	other := *s
	if s.Outage > 0 {
		other.Outage = min(maxOutage, Seconds(factor*s.Outage.Seconds()))
		return other
	}

	other.Rate *= factor
	other.Peak *= factor
	other.Backlog = int64(factor * float64(s.Backlog))
	if s.Traffic != nil {
		other.Traffic = new(s.Traffic.Times(factor))
	}
	return other
}

// Covers reports whether settings that meet the scenario also meet another, since no part of it is easier.
func (s *Scenario) Covers(other *Scenario) bool {
	hasAsMuchLoad := s.Rate >= other.Rate && s.Peak >= other.Peak && s.PeakFor >= other.PeakFor && s.Backlog >= other.Backlog
	hasSameTraffic := slices.Equal(s.Day, other.Day) && reflect.DeepEqual(s.Traffic, other.Traffic)
	hasSameConditions := slices.Equal(s.Conditions, other.Conditions) && s.SlowerClass == other.SlowerClass && s.WorkerFault == other.WorkerFault
	isAsDegraded := s.Spare >= other.Spare && cmp.Or(s.Slower, 1) >= cmp.Or(other.Slower, 1)
	return hasAsMuchLoad && hasSameTraffic && hasSameConditions && isAsDegraded && s.coversOutage(other) && s.coversObjectives(other)
}

func (s *Scenario) coversOutage(other *Scenario) bool {
	isSameKind := s.OutageOf == other.OutageOf && reflect.DeepEqual(s.Dependency, other.Dependency)
	return other.Outage == 0 || (isSameKind && s.Outage >= other.Outage)
}

func (s *Scenario) coversObjectives(other *Scenario) bool {
	isLost := func(was profile.Threshold) bool {
		return !slices.ContainsFunc(s.SLOs, func(t profile.Threshold) bool {
			isTighter := t.Op == was.Op && was.Holds(t.Value)
			return t.Text == was.Text || (t.Path == was.Path && isTighter)
		})
	}

	allowsParked := s.LimitOn(ParkedPath) > 0 && !other.LimitsParked() // without an objective, none may be parked
	drainsAsSoon := other.Within == 0 || (s.Within > 0 && s.Within <= other.Within)
	return drainsAsSoon && !allowsParked && !slices.ContainsFunc(other.SLOs, isLost)
}
