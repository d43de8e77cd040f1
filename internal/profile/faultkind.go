package profile

import (
	"slices"
	"strings"
	"time"
)

// Values of faults[].kind.
const (
	FaultPostgresStop         = "postgres.stop"
	FaultPostgresFreeze       = "postgres.freeze"
	FaultPoolSqueeze          = "postgres.pool-squeeze"
	FaultHeldSnapshot         = "postgres.held-snapshot"
	FaultRowLock              = "postgres.row-lock"
	FaultCommitFails          = "postgres.commit-fails"
	FaultCommitDelay          = "postgres.commit-delay"
	FaultBrokerRestart        = "broker.restart"
	FaultBrokerKill           = "broker.kill"
	FaultBrokerFreeze         = "broker.freeze"
	FaultMemoryAlarm          = "broker.memory-alarm"
	FaultDiskAlarm            = "broker.disk-alarm"
	FaultCloseConnections     = "broker.close-connections"
	FaultOffsetRewind         = "broker.offset-rewind"
	FaultNodeKill             = "broker.node-kill"
	FaultLeaderLoss           = "broker.leader-loss"
	FaultPartition            = "broker.partition"
	FaultBindingRemoved       = "topology.binding-removed"
	FaultParkingUnavailable   = "topology.parking-unavailable"
	FaultPolicyRemoved        = "topology.policy-removed"
	FaultQueueFull            = "topology.queue-full"
	FaultDelay                = "network.delay"
	FaultJitter               = "network.jitter"
	FaultReset                = "network.reset"
	FaultBandwidth            = "network.bandwidth"
	FaultServiceKill          = "service.kill"
	FaultServiceFreeze        = "service.freeze"
	FaultServiceStop          = "service.stop"
	FaultServiceLostAck       = "service.lost-ack"
	FaultCrashAfterCommit     = "service.crash-after-commit"
	FaultLostCommitResponse   = "service.lost-commit-response"
	FaultDeadlock             = "service.deadlock"
	FaultSerializationFailure = "service.serialization-failure"
	FaultLostResponse         = "service.lost-response"
	FaultRepeatedRequest      = "service.repeated-request"
	FaultLostConfirm          = "service.lost-confirm"
	FaultDependencyDown       = "dependency.down"
	FaultWorkersFail          = "workers.fail"
	FaultWorkersSlow          = "workers.slow"
	FaultWorkersKill          = "workers.kill"
	FaultWorkersFreeze        = "workers.freeze"
)

// HitsHandlers reports whether the fault is one of the dependency that the built-in handlers call.
func (f Fault) HitsHandlers() bool { return f.Kind == FaultWorkersFail || f.Kind == FaultWorkersSlow }

// HitsSomeWorkers reports whether the fault hits only the first Workers workers.
func (f Fault) HitsSomeWorkers() bool { return f.Workers > 0 }

// CallTime returns the time that the fault itself gives to a handler call. It is 0 for a Factor.
func (f Fault) CallTime() time.Duration {
	if f.Kind == FaultWorkersSlow && f.Factor == 0 {
		return f.Delay
	}
	return f.Fail.Time
}

// Values of faults[].side, for broker.close-connections.
const (
	SideProducer = "producer"
	SideWorkers  = "workers"
	SideBoth     = "both"
)

// Values of faults[].target: the server that a network fault affects.
const (
	TargetBroker   = "broker"
	TargetDatabase = "database"
)

// networkFaultPrefix is the name prefix of network faults.
const networkFaultPrefix = "network."

// UsesProxy reports whether a run connects to target through a proxy, which adds latency or injects
// network faults.
func (p *Profile) UsesProxy(target string) bool {
	return p.Network.Delay(target) > 0 ||
		slices.ContainsFunc(p.Faults, func(f Fault) bool { return strings.HasPrefix(f.Kind, networkFaultPrefix) && f.Target == target })
}

// Delay returns the latency that is added to target's responses for the entire run.
func (n *Network) Delay(target string) time.Duration {
	if target == TargetDatabase {
		return n.DatabaseDelay
	}
	return n.BrokerDelay
}

// Values of faults[].minority: the node that a partition isolates.
const (
	MinorityLeader   = "leader"
	MinorityFollower = "follower"
)

// Values of faults[].binding: the binding that is removed.
const (
	BindingOrders = "orders"
	BindingRetry  = "retry"
)

// Values of faults[].by: how the parking queue is made unavailable.
const (
	ByBinding = "binding"
	ByLength  = "length"
)

// FaultKind describes one type of fault. A new fault needs a FaultKind here and an implementation
// in internal/fault/injector.
type FaultKind struct {
	Name      string
	Doc       string
	Keys      []string   // keys of faults[] that it accepts in addition to `kind`, `from` and `for`
	NeedsFail bool       // requires the fractions under `fail`
	Server    string     // server that the run must control, as named in internal/stack; "" for none
	MinNodes  int        // minimum cluster size; 0 for any
	Evidence  []Evidence // the fault had an effect if a counter that is not Informative grew during it
}

// Evidence describes a counter that shows whether a fault had an effect.
type Evidence struct {
	Name        Counter
	Doc         string
	Informative bool // records what was done, but does not prove an effect
}

// Evidence counters that several faults share.
var (
	evidenceTransient      = Evidence{Name: CounterTransientFailures, Doc: "attempts that failed with a transient database error"}
	evidenceSilence        = Evidence{Name: CounterSilentSeconds, Doc: "time without a response to a publish (for database faults: without a completed database call; calls to a stopped database fail immediately), counting gaps of 0.25 s or more"}
	evidenceReconnect      = Evidence{Name: CounterReconnects, Doc: "connections that were reopened"}
	evidenceRedelivered    = Evidence{Name: CounterRedelivered, Doc: "redeliveries by the broker; not proof if the retry strategy requeues failed messages anyway"}
	evidenceRounds         = Evidence{Name: CounterRounds, Doc: "times that a kill or close was performed", Informative: true}
	evidenceBlocked        = Evidence{Name: CounterBlockedSeconds, Doc: "time during which a publisher connection was blocked"}
	evidenceCommitsFailed  = Evidence{Name: CounterCommitsFailed, Doc: "commits of your own service that the fault made fail"}
	evidencePublished      = Evidence{Name: CounterEventsPublished, Doc: "publishes of your own service during a fault of the broker or of its queue"}
	evidenceCopiesRefused  = Evidence{Name: CounterCopiesRefused, Doc: "publishes to a retry tier or the parking queue that the broker returned or nacked"}
	evidenceNotEnqueued    = Evidence{Name: CounterNotEnqueued, Doc: "messages that your own service rejected, or published without confirms, and that never reached the unavailable queue"}
	evidenceEnqueuedAnyway = Evidence{Name: CounterEnqueuedAnyway, Doc: "messages of your own service that reached the unavailable queue in spite of its limit", Informative: true}
	evidenceServicePackets = Evidence{Name: CounterServicePackets, Doc: "packets between your own service and the target during the fault; the only evidence of `network.*` for such a service"}
	evidenceClosed         = Evidence{Name: CounterConnectionsClosed, Doc: "closed connections of your own service"}
	evidenceRefused        = Evidence{Name: CounterConnectionsRefused, Doc: "connections that your own service tried to open during `network.reset`; those that a stopped broker refuses cannot be counted"}
	evidenceServiceSilent  = Evidence{Name: CounterServiceSilentSeconds, Doc: "time in which your own consumer completed no message, counting gaps of 0.25 s or more"}
	evidenceMeanwhile      = Evidence{Name: CounterHandledMeanwhile, Doc: "messages that your own consumer completed, and so had to ack, while the broker or a node was out"}
	evidenceSlow           = Evidence{Name: CounterSlowAnswers, Doc: "confirms (for database faults: handler calls) that took longer than the delay, or than 0.1 s for `network.bandwidth`"}
)

// FaultKinds returns all fault kinds, in documentation order.
func FaultKinds() []FaultKind {
	return slices.Concat(databaseFaultKinds(), brokerFaultKinds(), clusterFaultKinds(), topologyFaultKinds(), networkFaultKinds(), workersFaultKinds(), serviceFaultKinds(), producerFaultKinds())
}

func workersFaultKinds() []FaultKind {
	return []FaultKind{
		{Name: FaultWorkersFail, Doc: "Handler calls, or those of one `class` or of the first `workers`, fail with the probabilities in `fail`, after `fail.time` if that is set.", Keys: []string{"fail", "class", "workers"}, NeedsFail: true,
			Evidence: []Evidence{{Name: CounterSimulatedFailures, Doc: "handler calls that the fault made fail"}}},
		{Name: FaultWorkersSlow, Keys: []string{"delay", "factor", "class", "workers"}, Doc: "Handler calls, or those of one `class` or of the first `workers`, take `delay` longer, or `factor` times as long. Beyond `workers.handler_timeout`, they hang until they time out.",
			Evidence: []Evidence{{Name: CounterCallsSlowed, Doc: "handler calls that began during `workers.slow`"}}},
		{Name: FaultWorkersKill, Keys: []string{"times", "point"}, Doc: "A worker process is killed when a delivery reaches `point`, and is replaced. `times` is the number of kills.",
			Evidence: []Evidence{evidenceRedelivered, evidenceReconnect, evidenceRounds}},
		{Name: FaultWorkersFreeze, Doc: "A worker process is frozen.",
			Evidence: []Evidence{evidenceRedelivered, {Name: CounterSilentSeconds, Doc: "`workers.freeze`: time since the frozen process last reported, from 1 s on"}}},
	}
}

// serviceFaultPrefix is the name prefix of faults of the user's service.
const serviceFaultPrefix = "service."

// MaxCommitShapes returns the number of shapes of transaction at which a fault strikes. Each type of message has its own.
func (p *Profile) MaxCommitShapes() int {
	const perType, most = 4, 12
	return min(most, perType*max(1, len(p.Message.Versions)))
}

func serviceFaultKinds() []FaultKind {
	held := []Evidence{
		{Name: CounterCommitsHeld, Doc: "commits of your own service whose response was withheld until the fault had struck"},
		{Name: CounterShapes, Doc: "regular write patterns of its transactions", Informative: true},
		{Name: CounterShapesNotWaiting, Doc: "write patterns whose commits cannot be held, as with `synchronous_commit=off`", Informative: true},
	}
	ended := []Evidence{{Name: CounterProcessesEnded, Doc: "processes of your own service that exited"}}
	return []FaultKind{
		{Name: FaultServiceKill, Keys: []string{"times", "process"}, Doc: "A `process` of your own service is killed and replaced. `times` is the number of kills. " +
			"The first [waits until it holds unfinished messages](drills.md#a-fault-must-have-an-effect).",
			Evidence: []Evidence{{Name: CounterMessagesInHand, Doc: "messages that your own service had taken and not finished when it was killed"}, ended[0], evidenceRounds}},
		{Name: FaultServiceFreeze, Keys: []string{"process"}, Doc: "A `process` of your own service is frozen.",
			Evidence: []Evidence{{Name: CounterProcessesFrozen, Doc: "frozen processes of your own service"}}},
		{Name: FaultServiceStop, Keys: []string{"process"}, Doc: "Your own service, or one `process`, is stopped gracefully (SIGTERM), and killed if that takes more than 10 s.", Evidence: ended},
		{Name: FaultServiceLostAck, Keys: []string{"times", "point"},
			Doc:      "An ack from your own service is dropped and its connection is closed. `times` is the number of repetitions; `point` selects whether the ack must follow a retry.",
			Evidence: []Evidence{{Name: CounterAcksDropped, Doc: "acks of your own service that did not reach the broker"}, evidenceRounds}},
		{Name: FaultCrashAfterCommit, Server: "postgres", Evidence: held,
			Doc: "Your own service is killed after a commit and before its response, [once for each write pattern](effects.md#faults-at-a-commit). The window starts after that."},
		{Name: FaultLostCommitResponse, Server: "postgres", Evidence: held,
			Doc: "A commit of your own service succeeds, but its connection ends before the response, once for each write pattern. The window starts after that."},
		{Name: FaultSerializationFailure, Doc: "For each table that your own service writes, two or more commits fail with SQLSTATE 40001.",
			Evidence: []Evidence{evidenceCommitsFailed}},
		{Name: FaultDeadlock, Doc: "For each table that your own service writes, two or more statements fail with SQLSTATE 40P01. In a producer, so do up to ten inserts into the outbox.",
			Evidence: []Evidence{{Name: CounterStatementsFailed, Doc: "statements of your own service that were made to fail"}}},
		{Name: FaultLostResponse, Doc: "Calls to `{{dependency}}` take effect, but [get no response](effects.md#a-dependency-that-fails) until the SDK has given up.",
			Evidence: []Evidence{{Name: CounterResponsesLost, Doc: "calls of your own service that took effect, and whose connection was closed instead of a response"}}},
		{Name: FaultDependencyDown, Doc: "Every call to `{{dependency}}` [gets a 503 response](effects.md#a-dependency-that-fails) and has no effect.",
			Evidence: []Evidence{{Name: CounterCallsRefused, Doc: "calls of your own service that got a 503 response because of the fault"},
				{Name: CounterCallsUnnamed, Doc: "refused calls without a message's id or key", Informative: true},
				{Name: CounterCallsLooping, Doc: "distinct calls that were [retried in a hot loop](effects.md#a-dependency-that-fails)", Informative: true}}},
	}
}

// producerFaultKinds are the faults that need a profile with a request.
func producerFaultKinds() []FaultKind {
	return []FaultKind{
		{Name: FaultCommitFails, Doc: "One in ten commits of your producer's orders, and of their outbox rows, fails with SQLSTATE 40001.", Evidence: []Evidence{evidenceCommitsFailed}},
		{Name: FaultCommitDelay, Doc: "Three commits of your producer's orders take a second longer.",
			Evidence: []Evidence{{Name: CounterCommitsDelayed, Doc: "commits of your own service that the fault delayed"},
				{Name: CounterCommitsOvertaken, Doc: "orders that were committed well after a later one", Informative: true}}},
		{Name: FaultLostConfirm, Keys: []string{"times"}, Doc: "The confirm of your producer's event is dropped and its connection is closed. `times` is the number of repetitions.",
			Evidence: []Evidence{{Name: CounterConfirmsDropped, Doc: "confirms that did not reach your own service"}, evidenceRounds}},
		{Name: FaultQueueFull, Doc: "`service.queue` rejects your producer's events.", Evidence: []Evidence{evidenceCopiesRefused, evidenceNotEnqueued, evidenceEnqueuedAnyway}},
		{Name: FaultRepeatedRequest, Doc: "The client sends a request again, as if it had got no response: each that failed, and with `request.idempotent` every one.",
			Evidence: []Evidence{{Name: CounterRequestsRepeated, Doc: "requests that were sent twice"}}},
	}
}

func databaseFaultKinds() []FaultKind {
	return []FaultKind{
		{Name: FaultPostgresStop, Server: "postgres", Doc: "PostgreSQL is stopped.",
			Evidence: []Evidence{evidenceTransient, evidenceSilence}},
		{Name: FaultPostgresFreeze, Server: "postgres", Doc: "PostgreSQL's processes are frozen.",
			Evidence: []Evidence{evidenceTransient, evidenceSilence}},
		{Name: FaultPoolSqueeze, Keys: []string{"leave"}, Doc: "The workers' connection pool is reduced to `leave` connections.",
			Evidence: []Evidence{{Name: CounterPoolWaits, Doc: "callers that had to wait for a pool connection"}}},
		{Name: FaultHeldSnapshot, Doc: "A long REPEATABLE READ transaction keeps PostgreSQL from removing dead row versions.",
			Evidence: []Evidence{{Name: CounterHorizonTransactions, Doc: "transactions that started after the oldest one that the snapshot sees as running"},
				{Name: CounterDeadTuples, Doc: "dead row versions in the stock table, or in your own service's tables, that VACUUM could not remove at the end"}}},
		{Name: FaultRowLock, Doc: "The stock row of the hot SKU is locked, or that of the first SKU if none is hot.",
			Evidence: []Evidence{{Name: CounterSessionsWaiting, Doc: "sessions that were waiting for a lock at the end"}}},
	}
}

func brokerFaultKinds() []FaultKind {
	down := []Evidence{evidenceSilence, evidenceReconnect, evidencePublished, evidenceServiceSilent, evidenceMeanwhile}
	stopped := append(slices.Clone(down), evidenceClosed, evidenceRefused,
		Evidence{Name: CounterRequestsMeanwhile, Doc: "requests to your own producer while the broker was stopped"})
	return []FaultKind{
		{Name: FaultBrokerRestart, Server: "rabbitmq", Doc: "The broker is stopped gracefully.", Evidence: stopped},
		{Name: FaultBrokerKill, Server: "rabbitmq", Doc: "The broker is killed (SIGKILL).", Evidence: stopped},
		{Name: FaultBrokerFreeze, Server: "rabbitmq", Doc: "The broker's processes are frozen.", Evidence: down},
		{Name: FaultMemoryAlarm, Server: "rabbitmq", Doc: "RabbitMQ raises its memory alarm and blocks publishing connections.",
			Evidence: []Evidence{evidenceBlocked, evidencePublished, evidenceServiceSilent}},
		{Name: FaultDiskAlarm, Server: "rabbitmq", Doc: "RabbitMQ raises its disk alarm and blocks publishing connections.",
			Evidence: []Evidence{evidenceBlocked, evidencePublished, evidenceServiceSilent}},
		{Name: FaultCloseConnections, Keys: []string{"times", "side"}, Doc: "RabbitMQ closes the connections of one `side` or both; Kafka removes the workers from their group. `times` is the number of repetitions.",
			Evidence: []Evidence{evidenceReconnect, evidenceClosed, evidenceRounds}},
		{Name: FaultOffsetRewind, Keys: []string{"times"}, Doc: "The Kafka consumer group is reset to the start of the work topic. `times` is the number of repetitions.",
			Evidence: []Evidence{{Name: CounterDuplicatesAbsorbed, Doc: "deliveries that the inbox recognised as duplicates", Informative: true},
				{Name: CounterRecordsRewound, Doc: "committed records that the group has to consume again"}, evidenceRounds}},
	}
}

// minClusterSize is the smallest cluster that keeps a majority when one node is down.
const minClusterSize = 3

func clusterFaultKinds() []FaultKind {
	evidence := []Evidence{
		evidenceSilence, evidenceReconnect, evidenceRedelivered,
		{Name: CounterNodesMissing, Doc: "nodes that were missing from the cluster at the end"},
		{Name: CounterLeaderChanges, Doc: "1 if the work queue had a different leader at the end", Informative: true},
		evidencePublished, evidenceServiceSilent, evidenceMeanwhile, evidenceClosed,
	}
	return []FaultKind{
		{Name: FaultNodeKill, Server: "rabbitmq", MinNodes: minClusterSize, Evidence: evidence,
			Doc: "A node that is not the work queue's leader is killed."},
		{Name: FaultLeaderLoss, Server: "rabbitmq", MinNodes: minClusterSize, Evidence: evidence,
			Doc: "The work queue's leader node is killed."},
		{Name: FaultPartition, Server: "rabbitmq", MinNodes: minClusterSize, Keys: []string{"minority"}, Evidence: evidence,
			Doc: "One node (`minority`) is partitioned from the others: connections between them are refused. Clients still reach every node."},
	}
}

func topologyFaultKinds() []FaultKind {
	return []FaultKind{
		{Name: FaultBindingRemoved, Keys: []string{"binding"}, Doc: "A `binding` is removed, so new messages or retries are unroutable.",
			Evidence: []Evidence{{Name: CounterReturned, Doc: "messages from the producer that the broker returned"}, evidenceCopiesRefused, evidenceNotEnqueued, evidenceEnqueuedAnyway, evidencePublished}},
		{Name: FaultParkingUnavailable, Keys: []string{"by"}, Doc: "No message can be parked, because the parking queue is unbound or full (`by`).",
			Evidence: []Evidence{evidenceCopiesRefused, {Name: CounterDeadLettersHeld, Doc: "dead letters that the broker was still holding for the parking queue at the end"}, evidenceNotEnqueued, evidenceEnqueuedAnyway}},
		{Name: FaultPolicyRemoved, Doc: "The policies of the retry tiers are removed, so messages in the tiers are lost.",
			Evidence: []Evidence{{Name: CounterOverdueRetries, Doc: "messages that, at the end, had been in a retry tier for longer than its delay"}}},
	}
}

func networkFaultKinds() []FaultKind {
	return []FaultKind{
		{Name: FaultDelay, Keys: []string{"target", "delay"}, Doc: "Every response from `target` is delayed by `delay`.", Evidence: []Evidence{evidenceSlow, evidenceServicePackets}},
		{Name: FaultJitter, Keys: []string{"target", "delay"}, Doc: "Every response from `target` is delayed by a random time of up to twice `delay`.", Evidence: []Evidence{evidenceSlow, evidenceServicePackets}},
		{Name: FaultReset, Keys: []string{"target"}, Doc: "Connections to `target` are closed as soon as they carry data.",
			Evidence: []Evidence{evidenceSilence, evidenceReconnect, evidenceTransient, evidenceServicePackets, evidenceRefused}},
		{Name: FaultBandwidth, Keys: []string{"target", "bandwidth"}, Doc: "Each connection to `target` is limited to `bandwidth` in each direction.", Evidence: []Evidence{evidenceSlow, evidenceServicePackets}},
	}
}

func faultKindNames() []string {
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
