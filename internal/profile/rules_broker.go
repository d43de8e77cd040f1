package profile

import (
	"fmt"
	"slices"
	"time"
)

// Values of the broker key. internal/stack uses the same names for the servers that it starts.
const (
	BrokerRabbitMQ  = "rabbitmq"
	BrokerJetStream = "jetstream"
	BrokerKafka     = "kafka"
	BrokerSQS       = "sqs"
)

// LeaseOf returns a worker's lease: how long a broker that does not track connections waits before
// it considers the worker dead. That is three heartbeats.
func LeaseOf(heartbeat time.Duration) time.Duration { return 3 * heartbeat }

// noSubstitute marks an unsupported fault for which the broker has nothing comparable.
const noSubstitute = ""

// rabbitMQOnlyFaults maps each fault that only RabbitMQ supports to the closest alternative. Kafka has
// a variant of FaultCloseConnections; see groupFaultUnsupported.
var rabbitMQOnlyFaults = map[string]string{
	FaultMemoryAlarm:      FaultBrokerFreeze,
	FaultDiskAlarm:        FaultBrokerFreeze,
	FaultCloseConnections: FaultReset,
	FaultPartition:        FaultBrokerFreeze, // partitioning NATS servers would need proxies between them
	FaultPolicyRemoved:    FaultBindingRemoved,
}

// otherBroker describes the limitations of a broker other than RabbitMQ, in addition to
// rabbitMQOnlyFaults and the RabbitMQ-only keys.
type otherBroker struct {
	title             string            // display name
	clusters          bool              // supports topology.nodes above 1
	unsupportedFaults map[string]string // further unsupported faults, each with its closest alternative or noSubstitute
	rejections        func(*validator) []rejection
	placeholders      []string // names in service.env by which a user's service finds its queues
}

// rejection is a problem that is reported at key if applies is true.
type rejection struct {
	key     string
	applies bool
	message string
}

var otherBrokers = map[string]otherBroker{
	BrokerJetStream: {title: "NATS JetStream", clusters: true, rejections: jetStreamRejections, placeholders: jetStreamPlaceholders},
	BrokerKafka: {title: "Kafka", clusters: true, rejections: kafkaRejections, placeholders: kafkaPlaceholders, unsupportedFaults: map[string]string{
		FaultBindingRemoved: noSubstitute, FaultPolicyRemoved: FaultParkingUnavailable,
	}},
	BrokerSQS: {title: "Amazon SQS", rejections: sqsRejections, placeholders: sqsPlaceholders, unsupportedFaults: sqsUnsupportedFaults},
}

// FaultKindUnsupported returns why the profile's broker does not support a kind of fault, or "" if
// it does.
func (p *Profile) FaultKindUnsupported(kind string) string {
	return p.FaultUnsupported(Fault{Kind: kind})
}

// FaultUnsupported is like FaultKindUnsupported, but also considers the fault's settings.
func (p *Profile) FaultUnsupported(f Fault) string {
	if reason, isGroupFault := p.groupFaultUnsupported(f); isGroupFault {
		return reason
	}
	kind := f.Kind
	b, isOtherBroker := otherBrokers[p.Broker]
	substitute, unsupported := b.unsupportedFaults[kind]
	if !unsupported {
		substitute, unsupported = rabbitMQOnlyFaults[kind]
	}
	switch {
	case !isOtherBroker || !unsupported:
		return ""
	case substitute == noSubstitute:
		return fmt.Sprintf("%s does not support %s; remove the fault, or run it on RabbitMQ", b.title, kind)
	default:
		return fmt.Sprintf("%s does not support %s; use %s", b.title, kind, substitute)
	}
}

// Synced reports whether the broker has synced a message to disk when it confirms it. It returns
// nil if that depends on the server's configuration or on predeclared queues. In RabbitMQ 4.3,
// classic queues write before the confirm but do not fsync.
func (p *Profile) Synced() *bool {
	if _, isOtherBroker := otherBrokers[p.Broker]; isOtherBroker || p.Topology.Isolation == "predeclared" {
		return nil
	}
	return new(p.Topology.QueueType == QueueQuorum)
}

// checkBrokerSupport rejects settings that the profile's broker does not support, and suggests the
// closest alternative.
func checkBrokerSupport(v *validator) {
	b, isOtherBroker := otherBrokers[v.Broker]
	if !isOtherBroker {
		return
	}
	t := &v.Topology
	rabbitOnly := "it applies only to RabbitMQ, and broker is " + v.Broker
	v.reject(noEffect, []rejection{
		{"topology.nodes", t.Nodes != 1 && !b.clusters, "it applies only to RabbitMQ, NATS JetStream and Kafka, and broker is " + v.Broker},
		{"topology.isolation", t.Isolation != "vhost", rabbitOnly + ", where each run has its own queues"},
		{"topology.declare", t.Declare != "policy" && t.Isolation != "predeclared", rabbitOnly},
		{"topology.management", t.Management != "full", rabbitOnly},
		{"topology.prefix", t.Prefix != "", rabbitOnly},
		{"topology.queue_type", t.QueueType != QueueQuorum, rabbitOnly},
		{"topology.return_by", t.ReturnBy != ReturnByReject, rabbitOnly},
		{"topology.delayed_retry_type", t.DelayedRetryType != "all", rabbitOnly},
		{"topology.dead_letter_strategy", t.DeadLetterStrategy != "at-least-once", rabbitOnly},
		{"topology.consumer_timeout", t.ConsumerTimeout != 0, rabbitOnly},
		{"topology.memory_limit", t.MemoryLimit != 0, rabbitOnly},
	})
	rejections := append(b.rejections(v), hostedServiceRejections(v, b)...)
	for i, f := range v.Faults {
		reason := v.FaultUnsupported(f)
		rejections = append(rejections, rejection{fmt.Sprintf("faults.%d.kind", i), reason != "", reason})
	}
	v.reject("", rejections)
}

// parkingFaultUnobservable reports whether the fault topology.parking-unavailable would leave no
// evidence. On brokers other than RabbitMQ the workers park rejected messages themselves, and
// worker processes do not report when that fails.
func (p *Profile) parkingFaultUnobservable() bool {
	return p.Topology.ParkVia == "reject" && p.Workers.Processes > 0 &&
		slices.ContainsFunc(p.Faults, func(f Fault) bool { return f.Kind == FaultParkingUnavailable })
}

// routingRejections rejects the settings that rely on RabbitMQ's routing between queues (exchanges
// and dead-lettering). title is the display name of the broker that lacks it.
func routingRejections(v *validator, title string) []rejection {
	t := &v.Topology
	return []rejection{
		{"topology.subscriber", t.Subscriber, "a work queue on " + title + " cannot have a second subscriber; remove this key"},
		{"topology.subscribers", t.Subscribers > 0, "a work queue on " + title + " cannot copy its messages to subscribers; remove this key, or run on RabbitMQ"},
		{"topology.strategy", t.Strategy == StrategyMessageTTL, title + " does not support per-message TTLs in a shared queue; want " + StrategyTTLTiers},
		{"topology.return_via", t.ReturnVia != "queue", "on " + title + ", a retry can return only to its own queue; want queue"},
		{"topology.delivery_limit_to", t.DeliveryLimitTo != "parking", title + " cannot dead-letter from the work queue to a retry tier; want parking"},
		{"topology.park_via", v.parkingFaultUnobservable(), "workers on " + title + " park rejected messages themselves, and worker processes do not report the failures that " +
			FaultParkingUnavailable + " causes; want publish, or workers.processes 0"},
	}
}
