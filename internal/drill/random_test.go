package drill

import (
	"bytes"
	"slices"
	"testing"

	"spillway/internal/broker/topology"
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/settings"
)

func TestRandom_validAndDeterministic(t *testing.T) {
	t.Parallel()
	for _, broker := range []string{profile.BrokerRabbitMQ, profile.BrokerJetStream, profile.BrokerKafka, profile.BrokerSQS} {
		t.Run(broker, func(t *testing.T) {
			t.Parallel()
			var c Coverage
			for seed := range uint64(500) {
				c.Cover(drawn(t, seed, broker))
			}
			c.check(t)
		})
	}
}

func TestRandom_allowsDuplicatesOnlyWithoutKey(t *testing.T) {
	t.Parallel()
	keyless := 0
	for seed := range uint64(100) {
		p := drawn(t, seed, profile.BrokerRabbitMQ)
		allowed := p.Expect.DuplicateEffects
		if p.Effect.Key {
			if allowed != 0 {
				t.Errorf("seed %d allows %d duplicates without a cause", seed, allowed)
			}
			continue
		}
		keyless++
		messages := int64(p.Load.Rate * (p.Load.Warmup + p.Load.Duration).Seconds())
		if retries := messages * int64(p.Retry.Attempts-1); allowed < retries {
			t.Errorf("seed %d allows %d duplicates, and each of %d retries may make one", seed, allowed, retries)
		}
		if !slices.Contains(p.Thresholds, "messages.duplicate_effects==0") {
			t.Errorf("seed %d allows duplicates in the database, too", seed)
		}
	}
	if keyless == 0 {
		t.Error("no call without a key was drawn")
	}
}

// drawn returns the profile of a random drill, and fails if it is invalid.
func drawn(t *testing.T, seed uint64, broker string) *profile.Profile {
	t.Helper()
	source := Random(seed, broker)
	if again := Random(seed, broker); !bytes.Equal(source.Data, again.Data) {
		t.Fatalf("seed %d gives two profiles", seed)
	}
	p, err := profile.Parse(source, nil, result.CheckThresholds)
	if err != nil {
		t.Fatalf("seed %d: %v\n%s", seed, err, source.Data)
	}
	if _, err := topology.Build(settings.Topology(p)); err != nil {
		t.Errorf("seed %d: %v\n%s", seed, err, source.Data)
	}
	if p.Broker != broker {
		t.Errorf("seed %d is for %s, want %s", seed, p.Broker, broker)
	}
	if len(p.Faults) > 1 && !overlap(p) {
		t.Errorf("seed %d: no two faults overlap\n%s", seed, source.Data)
	}
	sure := p.Workers.Ack == profile.AckAfterCommit && p.Topology.DeliveryLimitTo == "parking" && p.Topology.DeadLetterStrategy == "at-least-once"
	if sure != (p.Expect.Lost == 0) {
		t.Errorf("seed %d may lose %d messages\n%s", seed, p.Expect.Lost, source.Data)
	}
	if broker == profile.BrokerSQS && p.Order.Policy == profile.OrderSharded && p.Drain.Timeout <= shortDrain {
		t.Errorf("seed %d leaves messages where nobody can read them\n%s", seed, source.Data)
	}
	return p
}

// check fails for a fault that loses messages, that has hardly any coverage, or that the table
// omits.
func (c *Coverage) check(t *testing.T) {
	t.Helper()
	table := c.Table().Faults
	for kind, row := range c.cells {
		if kind == profile.FaultPolicyRemoved {
			t.Error("a fault that loses messages was drawn")
		}
		if !slices.ContainsFunc(table, func(f FaultCoverage) bool { return f.Kind == kind }) || len(row) < 3 {
			t.Errorf("%s met %v\n%v", kind, row, table)
		}
	}
}

func overlap(p *profile.Profile) bool {
	return slices.ContainsFunc(p.Faults, func(a profile.Fault) bool {
		return slices.ContainsFunc(p.Faults, func(b profile.Fault) bool {
			return a.From < b.From && b.From < a.From+a.For
		})
	})
}
