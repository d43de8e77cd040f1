package profile_test

import (
	"slices"
	"testing"

	"spillway/internal/profile"
	"spillway/internal/testutil/must"
)

func TestSetsForTiers_areValidOnEveryBroker(t *testing.T) {
	t.Parallel()
	parse := func(texts []string) (*profile.Profile, error) {
		var sets []profile.Set
		for _, text := range texts {
			sets = append(sets, must.Get(profile.ParseSet(text))(t))
		}
		return profile.Parse(profile.Source{Data: []byte("load: {rate: 10, duration: 5s}")}, sets)
	}

	for _, broker := range [][]string{{"broker=rabbitmq"}, {"broker=jetstream"}, {"broker=sqs"}, {"broker=kafka", "kafka.group=share"}} {
		for _, strategy := range []string{profile.StrategyRequeue, profile.StrategySleep} {
			for _, delays := range [][]string{{}, {"topology.tiers=[2s, 4s]"}, {"topology.tiers=[100ms, 500ms]"}, {"topology.time_scale=0.02"}} {
				sets := slices.Concat(broker, delays, []string{"topology.strategy=" + strategy, "retry.attempts=5"})
				fix := must.Get(parse(sets))(t).SetsForTiers()
				if _, err := parse(slices.Concat(sets, fix)); err != nil {
					t.Errorf("%q with %q: %v", sets, fix, err)
				}
			}
		}
	}
}
