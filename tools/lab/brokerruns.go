package main

import (
	"errors"
	"fmt"
	"slices"

	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/tools/lab/runs"
)

// scenario is one experiment of the broker study. Each measures one figure, chosen in advance.
type scenario struct {
	name          string // names the scenario's directories; -only matches it
	file          string // file name of its profile, below brokerProfiles
	changes       []string
	native        map[string][]string // by broker: the overrides that select that broker's native mechanism
	onlyBroker    string              // the one broker that the scenario applies to; "" for all
	event         string              // what happens, for the table row
	label         string              // name of the figure, for the table row
	figure        figure
	measuresSpeed bool // the scenario measures speed, so emulators are omitted
}

// plainCommit makes Kafka's workers commit only an offset, as an ordinary consumer does.
const plainCommit = "kafka.commit=plain"

// Overrides, by broker, that select the broker's own mechanism for a delivery limit, a retry delay
// and an acknowledgement. brokers.tmpl has a table of them.
var (
	nativeLimit = map[string][]string{
		profile.BrokerJetStream: {"jetstream.max_deliver=true"},
		profile.BrokerKafka:     {plainCommit},
		profile.BrokerSQS:       {"sqs.redrive_policy=true"},
	}
	nativeDelay = map[string][]string{
		profile.BrokerJetStream: {"topology.strategy=backoff"},
		profile.BrokerKafka:     {plainCommit},
		profile.BrokerSQS:       {"topology.strategy=delayed-retry"},
	}
	nativeAck = map[string][]string{profile.BrokerKafka: {plainCommit}}
)

const brokerProfiles = "profiles/study-brokers/"

// figure is a number to compare: how to read it from a run's result, and how to format it.
type figure struct {
	read func(*result.Result) (x float64, known bool)
	text func(x float64) string
	sign float64 // 1 if lower is better, -1 if higher is, 0 if neither
}

const (
	lowerIsBetter  = 1
	higherIsBetter = -1
	neither        = 0
)

// figureAt returns the figure at a path of result.json.
func figureAt(path string, sign float64) figure {
	return figure{
		func(r *result.Result) (float64, bool) {
			x, known, err := r.Lookup(path)
			return x, known && err == nil
		},
		func(x float64) string { return result.ValueText(path, x) }, sign,
	}
}

// Figures of the study.
var (
	maxSojourn          = figureAt("latency_seconds.sojourn.max", lowerIsBetter)
	delayError          = figureAt("latency_seconds.delay_error.p99", lowerIsBetter)
	lostMessages        = figureAt("messages.lost", lowerIsBetter)
	medianSojourn       = figureAt("latency_seconds.sojourn.p50", lowerIsBetter)
	duplicateDeliveries = figureAt("messages.duplicate_deliveries", lowerIsBetter)

	// outOfOrder is the share of changes that reverted an order to an earlier version.
	outOfOrder = figure{
		func(r *result.Result) (float64, bool) {
			if r.Order == nil || r.Messages.Applied == 0 {
				return 0, false
			}
			return float64(r.Order.WentBack) / float64(r.Messages.Applied), true
		},
		percent, lowerIsBetter,
	}
	// deliveriesUntilParked is the number of deliveries per parked message. It is valid only for a run that
	// redelivers no other messages.
	deliveriesUntilParked = figure{
		func(r *result.Result) (float64, bool) {
			if r.Messages.Parked == 0 {
				return 0, false
			}
			return 1 + float64(r.Messages.Redelivered)/float64(r.Messages.Parked), true
		},
		func(x float64) string { return result.NumberText(x) + " deliveries" }, neither,
	}
)

// Scenarios that are the rows of the table in docs/reference/brokers.md.
var (
	poisonMessage = scenario{
		name: "failing-message", file: "failing-message", native: nativeLimit, figure: deliveriesUntilParked,
		event: "Poison message", label: "parked after",
	}
	retrying = scenario{
		name: "retries", file: "retries", native: nativeDelay, figure: figureAt("latency_seconds.sojourn.p99", lowerIsBetter),
		event: "Retry after 2 s", label: "latency p99",
	}
	workerKilled = scenario{
		name: "killed-worker", file: "killed-worker", native: nativeAck, figure: maxSojourn,
		event: "Worker killed", label: "maximum latency",
	}
	inOrder = scenario{
		name: "order", file: "order", native: nativeAck, figure: outOfOrder,
		event: "Four workers, ten events per order", label: "out of order",
	}
	brokerKilled = scenario{
		name: "killed-broker", file: "killed-broker", native: nativeAck, figure: maxSojourn,
		event: "Broker killed, restarted after 1 s", label: "maximum latency",
	}
	databaseDown = scenario{
		name: "stopped-database", file: "stopped-database", native: nativeDelay, figure: maxSojourn, measuresSpeed: true,
		event: "Database down for 3 s", label: "maximum latency",
	}
	steadyLoad = scenario{
		name: "steady-load", file: "steady-load", native: nativeAck, figure: figureAt("latency_seconds.sojourn.p99", lowerIsBetter), measuresSpeed: true,
		event: "Steady load", label: "latency p99",
	}
	fullSpeed = scenario{
		name: "full-speed", file: "full-speed", native: nativeAck, figure: figureAt("rates.confirmed_per_second", higherIsBetter), measuresSpeed: true,
		event: "One publisher at full speed", label: "confirmed msg/s",
	}
)

// Scenarios that show a mistake or its fix; see knownMistakes. Most are another scenario with some
// overrides.
var (
	autoAck          = workerKilled.with("automatic-acks", "workers.ack=auto", "expect.lost=500") // every offered message may be lost
	orderWithRetries = inOrder.with("order-retries", "workers.fail.transient=0.1")
	orderWithShards  = orderWithRetries.with("order-shards", "order.policy=sharded", "order.shards=4", "topology.strategy=sleep", "topology.tiers=[20ms]")
	ownTTL           = databaseDown.with("own-ttl", "topology.strategy=message-ttl").onlyOn(profile.BrokerRabbitMQ)

	fewPending     = retrying.with("max-ack-pending", "jetstream.max_ack_pending=50").onlyOn(profile.BrokerJetStream)
	longVisibility = scenario{name: "slow-handler", file: "slow-handler", onlyBroker: profile.BrokerSQS, figure: duplicateDeliveries}
	lowVisibility  = longVisibility.with("short-visibility", "workers.heartbeat=2s")
)

func (s scenario) onlyOn(broker string) scenario {
	s.onlyBroker = broker
	return s
}

func (s scenario) with(name string, changes ...string) scenario {
	s.name = name
	s.changes = append(slices.Clone(s.changes), changes...)
	return s
}

func tableScenarios() []*scenario {
	return []*scenario{&poisonMessage, &retrying, &workerKilled, &inOrder, &brokerKilled, &databaseDown, &steadyLoad, &fullSpeed}
}

func scenarios() []*scenario {
	return append(tableScenarios(), &autoAck, &orderWithRetries, &orderWithShards, &ownTTL, &fewPending, &longVisibility, &lowVisibility)
}

// profileFor returns the profile for a broker, or why the broker cannot run it.
func (s *scenario) profileFor(b brokerKind) (p *profile.Profile, skipReason string, err error) {
	if s.onlyBroker != "" && s.onlyBroker != b.key {
		return nil, "it applies only to " + s.onlyBroker, nil
	}
	if s.measuresSpeed && b.emulator != "" {
		return nil, fmt.Sprintf("%s emulates %s; its speed and ordering differ from the service's, so speed is left out", b.emulator, b.name), nil
	}
	p, err = runs.Profile(brokerProfiles+s.file+".yaml", slices.Concat(s.native[b.key], s.changes, []string{"broker=" + b.key})...)
	if _, refused := errors.AsType[profile.Problems](err); refused {
		return nil, fmt.Sprintf("spillway does not support the scenario %q on %s", s.event, b.name), nil
	}
	return p, "", err
}

// command returns the command line of the scenario.
func (s *scenario) command(b brokerKind) string {
	line := "spillway run " + brokerProfiles + s.file + ".yaml --broker " + b.key
	for _, change := range slices.Concat(s.native[b.key], s.changes) {
		line += " --set " + profile.ShellWord(change)
	}
	return line
}
