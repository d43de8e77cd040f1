package drill

import (
	"cmp"
	"slices"
	"strconv"
	"time"

	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/validate/trial"
)

// This file has what drills do about effects outside PostgreSQL.

// perMessage returns the settings that hold a drill to the number of effects that every message had under
// steady load, in the sources for which the profile has none.
func (s *Suite) perMessage(d *ServiceDrill) (sets []profile.Set) {
	steady := s.results[trial.SteadyLoad]
	if steady == nil || d.Name == trial.SteadyLoad || d.Name == trial.Reordering { // a service may skip an outdated event
		return nil
	}
	for _, e := range steady.Counted() {
		if e.Fewest == e.Most && e.Most <= profile.MaxPerMessage && s.Profile.Service.Done.PerMessage.Of(e.Source) == 0 {
			sets = append(sets, set("service.done.per_message."+e.Source, strconv.Itoa(e.Most)))
		}
	}
	return sets
}

func (s *Suite) planLostResponse() plan {
	return plan{skip: cmp.Or(s.needsStarted(), s.needsCalls()), duration: 4 * time.Second, faults: []string{"{kind: service.lost-response, from: 1s, for: 2s}"}}
}

func (s *Suite) needsCalls() string {
	isHTTP := func(e result.Effects) bool { return e.Source == profile.SourceHTTP }
	switch steady := s.results[trial.SteadyLoad]; {
	case !s.Profile.Service.Has(profile.SourceHTTP):
		return "the service is not given {{dependency}}"
	case steady != nil && !slices.ContainsFunc(steady.Counted(), isHTTP):
		return "no call to {{dependency}} had an effect that names a message"
	default:
		return ""
	}
}
