package profile

import (
	"fmt"
	"slices"
	"time"
)

// What the workers on Kafka are.
const (
	GroupConsumer = "consumer"
	GroupShare    = "share"
)

// Values of kafka.commit.
const (
	CommitNotes = "notes"
	CommitPlain = "plain"
)

// Values of kafka.membership.
const (
	MembershipAuto    = "auto"
	MembershipDynamic = "dynamic"
	MembershipStatic  = "static"
)

// StaticMembers reports whether the workers are static members of a Kafka consumer group. A dead dynamic member blocks the group's rebalance until its
// session times out, so kills that repeat faster than that would find no worker with a delivery.
func (p *Profile) StaticMembers() bool {
	k := &p.Kafka
	if p.Broker != BrokerKafka || k.Group == GroupShare || k.Membership != MembershipAuto {
		return k.Membership == MembershipStatic
	}
	return slices.ContainsFunc(p.Faults, func(f Fault) bool {
		return f.Kind == FaultWorkersKill && f.Times > 1 && f.For/time.Duration(f.Times) <= LeaseOf(p.Workers.Heartbeat)
	})
}

// keepUnusedKafkaDefaults gives profiles of other brokers the values that all releases have stored for them, so that their baselines stay comparable.
func (p *Profile) keepUnusedKafkaDefaults() {
	if k := &p.Kafka; p.Broker != BrokerKafka {
		k.Replicas, k.MinReplicas = max(k.Replicas, 1), max(k.MinReplicas, 1)
	}
}

// groupFault decides on the faults that act on a Kafka consumer group. why is "" if the profile can have the fault.
func (p *Profile) groupFault(f Fault) (why string, decided bool) {
	onKafka := p.Broker == BrokerKafka
	switch {
	case f.Kind == FaultOffsetRewind && !onKafka:
		return "only Kafka has offsets to rewind; set broker to " + BrokerKafka + ", or use publish.replay for duplicates", true
	case f.Kind != FaultOffsetRewind && (f.Kind != FaultCloseConnections || !onKafka):
		return "", false
	case p.Kafka.Group == GroupShare:
		return fmt.Sprintf("a share group of Kafka has no %s; use kafka.group %s", f.Kind, GroupConsumer), true
	case f.Kind == FaultCloseConnections && f.Side != SideWorkers:
		return fmt.Sprintf("Kafka closes no connections on request, and can only remove workers from their group; set side to %s, or use %s", SideWorkers, FaultReset), true
	default:
		return "", true
	}
}

func kafkaRefuses(j *ruleContext) []refusal {
	t, k := &j.Topology, &j.Kafka
	all := append(exchangesRefuse(j, "Kafka"), refusal{"topology.strategy", t.Strategy == StrategyDelayedRetry, "Kafka holds nothing back; want " + StrategyTTLTiers})
	if k.Group == GroupShare {
		all = slices.DeleteFunc(all, func(r refusal) bool { return r.key == "topology.strategy" }) // which would name one that a share group lacks, too
		all = append(all, shareGroupRefuses(j)...)
	}
	return append(all, []refusal{
		{"topology.max_length", t.MaxLength > 0, "a topic of Kafka that is full removes its oldest messages, and refuses none; want 0"},
		{"kafka.min_replicas", k.Replicas > 0 && k.MinReplicas > k.Replicas, fmt.Sprintf("Kafka would confirm no message that %d brokers must have, of %d that get it; want at most %d, or more kafka.replicas",
			k.MinReplicas, k.Replicas, k.Replicas)},
		{"kafka.retention", k.Retention > 0 && t.Copies() && k.Retention <= t.LongestDelay(), fmt.Sprintf(
			"Kafka would remove a retry that waits for up to %s before it is due; want more than that, or 0 for ever", durationText(t.LongestDelay().Round(time.Millisecond)))},
	}...)
}

func shareGroupRefuses(j *ruleContext) []refusal {
	way := j.Topology.Strategy
	return []refusal{
		{"topology.strategy", way != StrategySleep && way != StrategyRequeue, "a share group of Kafka gives out at once whatever there is, so no retry can wait in it; want " +
			StrategySleep + " or " + StrategyRequeue + ", or kafka.group " + GroupConsumer},
		{"order.policy", j.Order.Policy == OrderSharded, "several workers at a time have each partition of a share group of Kafka; want kafka.group " + GroupConsumer},
		{"kafka.commit", j.Kafka.Commit != CommitNotes, "a share group of Kafka commits no offsets; want kafka.group " + GroupConsumer},
		{"kafka.membership", j.Kafka.Membership == MembershipStatic, "a share group of Kafka has no static members; want kafka.group " + GroupConsumer},
	}
}

// kafkaIsUsed refuses keys of Kafka's topics elsewhere.
func kafkaIsUsed(j *ruleContext) {
	if j.Broker == BrokerKafka {
		return
	}
	k, why := &j.Kafka, "it is for Kafka, and broker is "+j.Broker
	j.refuse(doNothing, []refusal{
		{"kafka.group", k.Group != GroupConsumer, why},
		{"kafka.partitions", k.Partitions != 0, why},
		{"kafka.replicas", k.Replicas != 1, why},
		{"kafka.min_replicas", k.MinReplicas != 1, why},
		{"kafka.retention", k.Retention != 0, why},
		{"kafka.commit", k.Commit != CommitNotes, why},
		{"kafka.membership", k.Membership != MembershipAuto, why},
	})
	for i, f := range j.Faults {
		if f.Kind == FaultOffsetRewind && j.Broker == BrokerRabbitMQ { // brokerCan refuses it for the others
			j.report(fmt.Sprintf("faults.%d.kind", i), "%s", j.LacksFault(f))
		}
	}
}
