package profile

import (
	"cmp"
	"fmt"
	"slices"
	"time"
)

// Brokers, under the names that a stack has for their servers.
const (
	BrokerRabbitMQ  = "rabbitmq"
	BrokerJetStream = "jetstream"
	BrokerKafka     = "kafka"
	BrokerSQS       = "sqs"
)

// LeaseOf returns how long a broker that knows of no connection waits for workers with a heartbeat: such as miss three of them are taken for gone.
func LeaseOf(heartbeat time.Duration) time.Duration { return 3 * heartbeat }

// rabbitMQFaults are the faults that only RabbitMQ can have, with the nearest that others can.
var rabbitMQFaults = map[string]string{
	FaultMemoryAlarm:      FaultBrokerFreeze,
	FaultDiskAlarm:        FaultBrokerFreeze,
	FaultCloseConnections: FaultReset,
	FaultPartition:        FaultBrokerFreeze, // servers of NATS are kept apart only by proxies between them
	FaultPolicyRemoved:    FaultBindingRemoved,
}

// otherBroker is what a broker cannot have that RabbitMQ can, beside rabbitMQFaults and the keys that are RabbitMQ's alone.
type otherBroker struct {
	title    string            // as people know it
	clusters bool              // it can have several nodes, on which topology.nodes has a meaning
	lacks    map[string]string // more faults, with the nearest that it can have
	refuses  func(*ruleContext) []refusal
	names    []string // the templates by which a user's service finds its queues
}

// refusal is a key that cannot be as it is given, and what to do.
type refusal struct {
	key   string
	given bool
	want  string
}

var otherBrokers = map[string]otherBroker{
	BrokerJetStream: {title: "NATS JetStream", clusters: true, refuses: jetStreamRefuses, names: jetStreamNames},
	BrokerKafka: {title: "Kafka", clusters: true, refuses: kafkaRefuses, names: kafkaNames, lacks: map[string]string{
		FaultBindingRemoved: FaultBrokerFreeze, FaultPolicyRemoved: FaultParkingUnavailable,
	}},
	BrokerSQS: {title: "Amazon SQS", refuses: sqsRefuses, names: sqsNames, lacks: sqsLacks},
}

// Lacks returns why the profile's broker cannot have a fault; "" when it can.
func (p *Profile) Lacks(kind string) string { return p.LacksFault(Fault{Kind: kind}) }

// LacksFault is Lacks for a fault with its keys, on which the answer may depend.
func (p *Profile) LacksFault(f Fault) string {
	if why, decided := p.groupFault(f); decided {
		return why
	}
	kind := f.Kind
	b, other := otherBrokers[p.Broker]
	nearest := cmp.Or(b.lacks[kind], rabbitMQFaults[kind])
	if !other || nearest == "" {
		return ""
	}
	return fmt.Sprintf("%s has no %s; use %s", b.title, kind, nearest)
}

// Synced returns whether the profile's broker has a message on disk when it confirms it; nil where that is up to the settings of the server, or of
// queues that are there already. RabbitMQ's classic queues write it before, and leave the rest to the system (4.3).
func (p *Profile) Synced() *bool {
	if _, other := otherBrokers[p.Broker]; other || p.Topology.Isolation == "predeclared" {
		return nil
	}
	return new(p.Topology.QueueType == QueueQuorum)
}

// brokerCan refuses what the profile's broker does not have, and names the nearest setting that works.
func brokerCan(j *ruleContext) {
	b, other := otherBrokers[j.Broker]
	if !other {
		return
	}
	t := &j.Topology
	rabbits := "it is for RabbitMQ, and broker is " + j.Broker
	j.refuse(doNothing, []refusal{
		{"topology.nodes", t.Nodes != 1 && !b.clusters, "it is for RabbitMQ, NATS JetStream and Kafka, and broker is " + j.Broker},
		{"topology.isolation", t.Isolation != "vhost", rabbits + ", where each run has queues of its own"},
		{"topology.declare", t.Declare != "policy" && t.Isolation != "predeclared", rabbits},
		{"topology.management", t.Management != "full", rabbits},
		{"topology.prefix", t.Prefix != "", rabbits},
		{"topology.queue_type", t.QueueType != QueueQuorum, rabbits},
		{"topology.return_by", t.ReturnBy != ReturnByReject, rabbits},
		{"topology.delayed_retry_type", t.DelayedRetryType != "all", rabbits},
		{"topology.dead_letter_strategy", t.DeadLetterStrategy != "at-least-once", rabbits},
		{"topology.consumer_timeout", t.ConsumerTimeout != 0, rabbits},
	})
	all := append(b.refuses(j), hostedServiceRefuses(j, b)...)
	for i, f := range j.Faults {
		why := j.LacksFault(f)
		all = append(all, refusal{fmt.Sprintf("faults.%d.kind", i), why != "", why})
	}
	j.refuse("", all)
}

// parksUnheard reports whether a fault of the parking lot would leave no mark.
func (p *Profile) parksUnheard() bool {
	return p.Topology.ParkVia == "reject" && p.Workers.Processes > 0 &&
		slices.ContainsFunc(p.Faults, func(f Fault) bool { return f.Kind == FaultParkingUnavailable })
}

// exchangesRefuse refuses what only a broker has that leads messages from queue to queue by itself.
func exchangesRefuse(j *ruleContext, title string) []refusal {
	t := &j.Topology
	return []refusal{
		{"topology.subscriber", t.Subscriber, "a work queue of " + title + " has no copies; leave it out"},
		{"topology.strategy", t.Strategy == StrategyMessageTTL, title + " has no queue in which one delay holds up another; want " + StrategyTTLTiers},
		{"topology.return_via", t.ReturnVia != "queue", "a retry of " + title + " returns to its queue alone; want queue"},
		{"topology.delivery_limit_to", t.DeliveryLimitTo != "parking", title + " leads nothing from the work queue to a tier; want parking"},
		{"topology.park_via", j.parksUnheard(), "workers on " + title + " park what they reject themselves, and from processes of their own nobody hears what " +
			FaultParkingUnavailable + " has kept them from; want publish, or workers.processes 0"},
	}
}
