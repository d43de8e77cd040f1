package profile

import (
	"fmt"
	"slices"
	"time"
)

// Values of kafka.group.
const (
	GroupConsumer = "consumer"
	GroupShare    = "share"
)

// Values of kafka.commit. Workers commit the offset of the first unfinished record. With
// CommitNotes, the commit's metadata also says which later records are finished, and their delivery
// counts.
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

// StaticMembers reports whether the workers are static members of a Kafka consumer group.
// MembershipAuto makes them static if kills repeat within the session timeout: a dead dynamic
// member blocks the group's rebalance for that long, so the next kill would find no worker with a
// delivery.
func (p *Profile) StaticMembers() bool {
	k := &p.Kafka
	if p.Broker != BrokerKafka || k.Group == GroupShare || k.Membership != MembershipAuto {
		return k.Membership == MembershipStatic
	}
	return slices.ContainsFunc(p.Faults, func(f Fault) bool {
		return f.Kind == FaultWorkersKill && f.Times > 1 && f.For/time.Duration(f.Times) <= LeaseOf(p.Workers.Heartbeat)
	})
}

// keepUnusedKafkaDefaults sets kafka.replicas and kafka.min_replicas to at least 1 if the broker is
// not Kafka. The keys have no effect there, but saved results of every release contain 1, and a
// different value would make a run incomparable with those baselines.
func (p *Profile) keepUnusedKafkaDefaults() {
	if k := &p.Kafka; p.Broker != BrokerKafka {
		k.Replicas = max(k.Replicas, 1)
		k.MinReplicas = max(k.MinReplicas, 1)
	}
}

// groupFaultUnsupported returns why a fault that acts on a Kafka consumer group is unsupported, or "" if it is
// supported. For any other fault, isGroupFault is false.
func (p *Profile) groupFaultUnsupported(f Fault) (reason string, isGroupFault bool) {
	onKafka := p.Broker == BrokerKafka
	switch {
	case f.Kind == FaultOffsetRewind && !onKafka:
		return "only Kafka has offsets to rewind; set broker to " + BrokerKafka + ", or use publish.replay for duplicates", true
	case f.Kind != FaultOffsetRewind && (f.Kind != FaultCloseConnections || !onKafka):
		return "", false
	case p.Kafka.Group == GroupShare:
		return fmt.Sprintf("a Kafka share group does not support %s; use kafka.group %s", f.Kind, GroupConsumer), true
	case f.Kind == FaultCloseConnections && f.Side != SideWorkers:
		return fmt.Sprintf("Kafka cannot close connections on request, only remove workers from their group; set side to %s, or use %s", SideWorkers, FaultReset), true
	default:
		return "", true
	}
}

func kafkaRejections(v *validator) []rejection {
	t := &v.Topology
	k := &v.Kafka
	rejections := append(routingRejections(v, "Kafka"), rejection{"topology.strategy", t.Strategy == StrategyDelayedRetry, "Kafka cannot delay a redelivery; want " + StrategyTTLTiers})
	if k.Group == GroupShare {
		rejections = slices.DeleteFunc(rejections, func(r rejection) bool { return r.key == "topology.strategy" }) // the generic message suggests a strategy that share groups lack
		rejections = append(rejections, shareGroupRejections(v)...)
	}
	return append(rejections, []rejection{
		{"topology.max_length", t.MaxLength > 0, "a full Kafka topic deletes its oldest messages instead of rejecting new ones; want 0"},
		{"kafka.min_replicas", k.Replicas > 0 && k.MinReplicas > k.Replicas, fmt.Sprintf("%d exceeds the %d replicas of a topic, so Kafka would confirm no message; want at most %d, or more kafka.replicas",
			k.MinReplicas, k.Replicas, k.Replicas)},
		{"kafka.retention", k.Retention > 0 && t.RetriesByCopy() && k.Retention <= t.LongestDelay(), fmt.Sprintf(
			"Kafka would delete a retry before its delay of up to %s ends; want more than that, or 0 for unlimited", durationText(t.LongestDelay().Round(time.Millisecond)))},
	}...)
}

func shareGroupRejections(v *validator) []rejection {
	strategy := v.Topology.Strategy
	return []rejection{
		{"topology.strategy", strategy != StrategySleep && strategy != StrategyRequeue, "a Kafka share group delivers every record immediately, so a retry cannot wait in a topic; want " +
			StrategySleep + " or " + StrategyRequeue + ", or kafka.group " + GroupConsumer},
		{"order.policy", v.Order.Policy == OrderSharded, "in a Kafka share group, several workers consume each partition concurrently; want kafka.group " + GroupConsumer},
		{"kafka.commit", v.Kafka.Commit != CommitNotes, "a Kafka share group commits no offsets; want kafka.group " + GroupConsumer},
		{"kafka.membership", v.Kafka.Membership == MembershipStatic, "a Kafka share group has no static members; want kafka.group " + GroupConsumer},
	}
}

// checkKafkaKeys rejects Kafka settings with another broker.
func checkKafkaKeys(v *validator) {
	if v.Broker == BrokerKafka {
		return
	}
	k := &v.Kafka
	reason := "it applies only to Kafka, and broker is " + v.Broker
	v.reject(noEffect, []rejection{
		{"kafka.group", k.Group != GroupConsumer, reason},
		{"kafka.partitions", k.Partitions != 0, reason},
		{"kafka.replicas", k.Replicas != 1, reason},
		{"kafka.min_replicas", k.MinReplicas != 1, reason},
		{"kafka.retention", k.Retention != 0, reason},
		{"kafka.commit", k.Commit != CommitNotes, reason},
		{"kafka.membership", k.Membership != MembershipAuto, reason},
	})
	for i, f := range v.Faults {
		if f.Kind == FaultOffsetRewind && v.Broker == BrokerRabbitMQ { // checkBrokerSupport covers the other brokers
			v.report(fmt.Sprintf("faults.%d.kind", i), "%s", v.FaultUnsupported(f))
		}
	}
}
