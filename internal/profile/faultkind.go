package profile

import (
	"slices"
	"strings"
	"time"
)

// Names of the faults.
const (
	FaultPostgresStop       = "postgres.stop"
	FaultPostgresFreeze     = "postgres.freeze"
	FaultPoolSqueeze        = "postgres.pool-squeeze"
	FaultHeldSnapshot       = "postgres.held-snapshot"
	FaultRowLock            = "postgres.row-lock"
	FaultBrokerRestart      = "broker.restart"
	FaultBrokerKill         = "broker.kill"
	FaultBrokerFreeze       = "broker.freeze"
	FaultMemoryAlarm        = "broker.memory-alarm"
	FaultDiskAlarm          = "broker.disk-alarm"
	FaultCloseConnections   = "broker.close-connections"
	FaultOffsetRewind       = "broker.offset-rewind"
	FaultNodeKill           = "broker.node-kill"
	FaultLeaderLoss         = "broker.leader-loss"
	FaultPartition          = "broker.partition"
	FaultBindingRemoved     = "topology.binding-removed"
	FaultParkingUnavailable = "topology.parking-unavailable"
	FaultPolicyRemoved      = "topology.policy-removed"
	FaultDelay              = "network.delay"
	FaultJitter             = "network.jitter"
	FaultReset              = "network.reset"
	FaultBandwidth          = "network.bandwidth"
	FaultServiceKill        = "service.kill"
	FaultServiceFreeze      = "service.freeze"
	FaultServiceStop        = "service.stop"
	FaultServiceLostAck     = "service.lost-ack"
	FaultWorkersFail        = "workers.fail"
	FaultWorkersKill        = "workers.kill"
	FaultWorkersFreeze      = "workers.freeze"
)

// Sides of broker.close-connections.
const (
	SideProducer = "producer"
	SideWorkers  = "workers"
	SideBoth     = "both"
)

// Targets of the network's faults: the server at the other end.
const (
	TargetBroker   = "broker"
	TargetDatabase = "database"
)

// networkFaults starts the names of the faults of the network.
const networkFaults = "network."

// Disturbs reports whether a run of the profile reaches a target through a proxy, which keeps it at a distance or can break the connections.
func (p *Profile) Disturbs(target string) bool {
	return p.Network.Delay(target) > 0 ||
		slices.ContainsFunc(p.Faults, func(f Fault) bool { return strings.HasPrefix(f.Kind, networkFaults) && f.Target == target })
}

// Delay returns by how much a target's answers are late all the time.
func (n *Network) Delay(target string) time.Duration {
	if target == TargetDatabase {
		return n.DatabaseDelay
	}
	return n.BrokerDelay
}

// Nodes that a partition cuts off.
const (
	MinorityLeader   = "leader"
	MinorityFollower = "follower"
)

// Bindings that may be removed.
const (
	BindingOrders = "orders"
	BindingRetry  = "retry"
)

// Ways in which parking is unavailable.
const (
	ByBinding = "binding"
	ByLength  = "length"
)

// FaultKind is one row of the table of faults. A new fault is one row here and one implementation in the fault package.
type FaultKind struct {
	Name      string
	Doc       string
	Takes     []string   // its own keys, besides from and for
	NeedsFail bool       // needs the shares under `fail`
	Service   string     // the server that it needs in its own hands, as the stack names it; "" for none
	Nodes     int        // that the broker's cluster must have; 0 for any
	Evidence  []Evidence // one that is not Informative has to grow during the fault
}

// Evidence is one count of a fault's evidence.
type Evidence struct {
	Name        string
	Doc         string
	Informative bool // says what was done, and does not prove that it had an effect
}

// Evidence of several faults.
var (
	evidenceTransient   = Evidence{Name: "transient_failures", Doc: "attempts that failed with a transient error of the database"}
	evidenceSilence     = Evidence{Name: "silent_seconds", Doc: "time without an answer to a publish, or for faults of the database without a finished handler, in gaps of 0.25 s or more"}
	evidenceReconnect   = Evidence{Name: "reconnects", Doc: "connections opened again"}
	evidenceRedelivered = Evidence{Name: "redelivered", Doc: "deliveries that the broker had made before; no proof if failed messages return to it anyway"}
	evidenceRounds      = Evidence{Name: "rounds", Doc: "times that something was killed or closed", Informative: true}
	evidenceBlocked     = Evidence{Name: "blocked_seconds", Doc: "time in which a publishing connection was blocked"}
	evidenceCopies      = Evidence{Name: "copies_refused", Doc: "copies to a retry tier or to parking that the broker returned or nacked"}
	evidenceNotEnqueued = Evidence{Name: "not_enqueued", Doc: "messages that your own service rejected, or published without confirms, and that the unavailable queue did not take"}
	evidenceService     = Evidence{Name: "service_packets", Doc: "packets between your own service and the target; with such a service the only evidence of `network.*`"}
	evidenceSlow        = Evidence{Name: "slow_answers", Doc: "confirms, or for faults of the database handler calls, that took longer than the delay; for `network.bandwidth`, than 0.1 s"}
)

// FaultKinds returns the known faults, in the order in which they are listed.
func FaultKinds() []FaultKind {
	return slices.Concat(databaseFaultKinds(), brokerFaultKinds(), clusterFaultKinds(), topologyFaultKinds(), networkFaultKinds(), workersFaultKinds(), serviceFaultKinds())
}

func workersFaultKinds() []FaultKind {
	return []FaultKind{
		{Name: FaultWorkersFail, Doc: "Handlers fail, in the shares of `fail`.", Takes: []string{"fail"}, NeedsFail: true,
			Evidence: []Evidence{{Name: "simulated_failures", Doc: "handler calls that failed for this reason"}}},
		{Name: FaultWorkersKill, Takes: []string{"times", "point"}, Doc: "Worker processes are killed one or more `times`, when a delivery reaches the `point`, and replaced.",
			Evidence: []Evidence{evidenceRedelivered, evidenceReconnect, evidenceRounds}},
		{Name: FaultWorkersFreeze, Doc: "A worker process is frozen.",
			Evidence: []Evidence{evidenceRedelivered, {Name: "silent_seconds", Doc: "`workers.freeze`: time since the frozen process last reported, from 1 s on"}}},
	}
}

// serviceFaults starts the names of the faults that break a service of the user's own.
const serviceFaults = "service."

func serviceFaultKinds() []FaultKind {
	ended := []Evidence{{Name: "processes_ended", Doc: "processes of your own service that ended"}}
	return []FaultKind{
		{Name: FaultServiceKill, Takes: []string{"times"}, Doc: "Processes of your own service are killed one or more `times`, and replaced.",
			Evidence: append(ended, evidenceRounds)},
		{Name: FaultServiceFreeze, Doc: "A process of your own service is frozen.",
			Evidence: []Evidence{{Name: "processes_frozen", Doc: "frozen processes of your own service"}}},
		{Name: FaultServiceStop, Doc: "Your own service is stopped normally (SIGTERM).", Evidence: ended},
		{Name: FaultServiceLostAck, Takes: []string{"times", "point"},
			Doc:      "An ack of your own service is dropped and its connection closed, one or more `times`; `point` says whether it must follow a retry.",
			Evidence: []Evidence{{Name: "acks_dropped", Doc: "acks of your own service that did not reach the broker"}, evidenceRounds}},
	}
}

func databaseFaultKinds() []FaultKind {
	return []FaultKind{
		{Name: FaultPostgresStop, Service: "postgres", Doc: "PostgreSQL is stopped.",
			Evidence: []Evidence{evidenceTransient, evidenceSilence}},
		{Name: FaultPostgresFreeze, Service: "postgres", Doc: "PostgreSQL's processes are frozen.",
			Evidence: []Evidence{evidenceTransient, evidenceSilence}},
		{Name: FaultPoolSqueeze, Takes: []string{"leave"}, Doc: "Only `leave` connections are left in the workers' pool.",
			Evidence: []Evidence{{Name: "pool_waits", Doc: "callers that found no idle connection"}}},
		{Name: FaultHeldSnapshot, Doc: "A long REPEATABLE READ transaction keeps PostgreSQL from removing dead row versions.",
			Evidence: []Evidence{{Name: "horizon_transactions", Doc: "transactions that began after the oldest one that the snapshot sees as running"},
				{Name: "dead_tuples", Doc: "dead row versions of the stock, or of your own service, that VACUUM could not remove at the end"}}},
		{Name: FaultRowLock, Doc: "The stock row of the hot SKU, or else of the first one, is locked.",
			Evidence: []Evidence{{Name: "sessions_waiting", Doc: "sessions that waited for a lock at the end"}}},
	}
}

func brokerFaultKinds() []FaultKind {
	away := []Evidence{evidenceSilence, evidenceReconnect}
	return []FaultKind{
		{Name: FaultBrokerRestart, Service: "rabbitmq", Doc: "The broker is stopped normally.", Evidence: away},
		{Name: FaultBrokerKill, Service: "rabbitmq", Doc: "The broker is killed (SIGKILL).", Evidence: away},
		{Name: FaultBrokerFreeze, Service: "rabbitmq", Doc: "The broker's processes are frozen.", Evidence: away},
		{Name: FaultMemoryAlarm, Service: "rabbitmq", Doc: "RabbitMQ raises its memory alarm, and blocks connections that publish.",
			Evidence: []Evidence{evidenceBlocked}},
		{Name: FaultDiskAlarm, Service: "rabbitmq", Doc: "RabbitMQ raises its disk alarm, and blocks connections that publish.",
			Evidence: []Evidence{evidenceBlocked}},
		{Name: FaultCloseConnections, Takes: []string{"times", "side"}, Doc: "RabbitMQ closes connections of one `side` or both, once or more `times`. Kafka removes the workers from their group.",
			Evidence: []Evidence{evidenceReconnect, {Name: "connections_closed", Doc: "closed connections of your own service"},
				evidenceRounds}},
		{Name: FaultOffsetRewind, Takes: []string{"times"}, Doc: "Kafka's consumer group is reset to the start of the work topic, once or more `times`.",
			Evidence: []Evidence{{Name: "duplicates_absorbed", Doc: "deliveries that the inbox recognised as duplicates", Informative: true},
				{Name: "records_rewound", Doc: "committed records that the group has to consume again"}, evidenceRounds}},
	}
}

// clusterSize is the least number of nodes of which one may be missing and the others still decide.
const clusterSize = 3

func clusterFaultKinds() []FaultKind {
	evidence := []Evidence{
		evidenceSilence, evidenceReconnect, evidenceRedelivered,
		{Name: "nodes_missing", Doc: "nodes that the cluster missed at the end"},
		{Name: "leader_changes", Doc: "1 if another node led the work queue at the end", Informative: true},
	}
	return []FaultKind{
		{Name: FaultNodeKill, Service: "rabbitmq", Nodes: clusterSize, Evidence: evidence,
			Doc: "A node that does not lead the work queue is killed."},
		{Name: FaultLeaderLoss, Service: "rabbitmq", Nodes: clusterSize, Evidence: evidence,
			Doc: "The node that leads the work queue is killed."},
		{Name: FaultPartition, Service: "rabbitmq", Nodes: clusterSize, Takes: []string{"minority"}, Evidence: evidence,
			Doc: "One node (`minority`) and the others refuse each other's connections. Clients still reach every node."},
	}
}

func topologyFaultKinds() []FaultKind {
	return []FaultKind{
		{Name: FaultBindingRemoved, Takes: []string{"binding"}, Doc: "New messages or retries have no route, since their `binding` is removed.",
			Evidence: []Evidence{{Name: "returned", Doc: "messages from the producer that the broker returned"}, evidenceCopies, evidenceNotEnqueued}},
		{Name: FaultParkingUnavailable, Takes: []string{"by"}, Doc: "Nothing can be parked: the parking queue has no binding, or is full (`by`).",
			Evidence: []Evidence{evidenceCopies, {Name: "dead_letters_held", Doc: "messages that the broker still held for parking at the end"}, evidenceNotEnqueued}},
		{Name: FaultPolicyRemoved, Doc: "The policies of the retry tiers are removed, so messages in the tiers are lost.",
			Evidence: []Evidence{{Name: "overdue_retries", Doc: "messages that were in a tier for longer than its delay at the end"}}},
	}
}

func networkFaultKinds() []FaultKind {
	return []FaultKind{
		{Name: FaultDelay, Takes: []string{"target", "delay"}, Doc: "Every answer of the `target` comes later by the `delay`.", Evidence: []Evidence{evidenceSlow, evidenceService}},
		{Name: FaultJitter, Takes: []string{"target", "delay"}, Doc: "Every answer of the `target` comes later by a random time, at most twice the `delay`.", Evidence: []Evidence{evidenceSlow, evidenceService}},
		{Name: FaultReset, Takes: []string{"target"}, Doc: "Connections to the `target` are closed as soon as they carry data.",
			Evidence: []Evidence{evidenceSilence, evidenceReconnect, evidenceTransient, evidenceService}},
		{Name: FaultBandwidth, Takes: []string{"target", "bandwidth"}, Doc: "Each connection to the `target` carries at most the `bandwidth`, in each direction.", Evidence: []Evidence{evidenceSlow, evidenceService}},
	}
}

func kindNames() []string {
	var names []string
	for _, k := range FaultKinds() {
		names = append(names, k.Name)
	}
	return names
}

func faultKind(name string) (FaultKind, bool) {
	for _, k := range FaultKinds() {
		if k.Name == name {
			return k, true
		}
	}
	return FaultKind{}, false
}
