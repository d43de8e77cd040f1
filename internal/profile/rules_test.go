package profile

import (
	"reflect"
	"strings"
	"testing"
	"time"
)

func TestASweepIsCheckedWhereItIsWritten(t *testing.T) {
	t.Parallel()
	problems := problemsOf(t, `name: a
load: {rate: 100, duration: 20s}
sweep:
  vary:
    - key: workers.prefetch
      values: [8, 0, 8, x]
    - key: workers.prefetsch
      values: [1, 2]
    - {key: topology.tiers, values: ["[5s, 30s]", 5s]}
    - {key: load.rate, values: [100]}
    - {key: network.broker_delay, values: [1ms, 500us, 1m]}
  repeat: 0
`)
	want := []string{
		`p.yaml:6:19: sweep.vary.0.values.1: workers.prefetch: 0 is out of range; want 1 to 65535 messages`,
		`p.yaml:6:22: sweep.vary.0.values.2: "8" is listed twice`,
		`p.yaml:6:25: sweep.vary.0.values.3: workers.prefetch: "x" is not a count such as 1500, 500k or 2M`,
		`p.yaml:7:12: sweep.vary.1.key: workers.prefetsch: unknown key; did you mean "prefetch"?`,
		`p.yaml:9:51: sweep.vary.2.values.1: topology.tiers: is a single value; want a list`,
		`p.yaml:10:32: sweep.vary.3.values: has 1 for load.rate; want two or more values to compare`,
		`p.yaml:11:56: sweep.vary.4.values.2: network.broker_delay: 1m is out of range; want 0s to 10s`,
		`p.yaml:12:11: sweep.repeat: 0 is out of range; want 1 to 100 runs`,
	}
	if got := problems.Error(); got != strings.Join(want, "\n") {
		t.Errorf("got\n%s\nwant\n%s", got, strings.Join(want, "\n"))
	}
}

func TestASweepChangesNothingOfTheRun(t *testing.T) {
	t.Parallel()
	p := parseText(t, sound+"\nsweep: {vary: [{key: workers.prefetch, values: [1, 2]}]}\n")
	if p.Workers.Prefetch != 50 || p.Workers.Concurrency != 8 || len(p.Sweep.Vary) != 1 || p.Sweep.Repeat != 2 {
		t.Errorf("%+v, %+v", p.Workers, p.Sweep)
	}
}

func TestADistanceIsRefusedWhereItWouldNotBe(t *testing.T) {
	t.Parallel()
	refused(t, sound, map[string]string{
		"network: {broker_delay: 500us}":                          "is not a whole number of milliseconds",
		"network: {broker_delay: 2ms}\nworkers: {processes: 1}":   "is not supported with worker processes",
		"network: {database_delay: 2ms}\ninbox: {strategy: none}": "has no effect: inbox.strategy is none",
		"network: {broker_delay: 1m}":                             "is out of range",
	})
	if p := parseText(t, sound+"\nnetwork: {broker_delay: 2ms}\n"); p.Network.BrokerDelay != 2*time.Millisecond {
		t.Errorf("%+v", p.Network)
	}
}

func TestEventsAreRelayedWhereMessagesCanBeRefused(t *testing.T) {
	t.Parallel()
	const many = "name: a\nload: {rate: 100, duration: 20s, warmup: 5s, count_min: 2, count_max: 4}\n"
	const shaped = "name: a\nload: {rate: 100, duration: 25s, count_max: 4, shape: [{kind: steps, levels: [9, 1]}]}\n"
	for name, row := range map[string]struct {
		yaml string
		want bool
	}{
		"nothing can be refused of a stock that nobody exhausts": {sound, false},
		"a share of the messages is":                             {sound + "workers: {fail: {refused: 0.01}}\n", true},
		"a share of them is in a fault":                          {sound + "faults: [{kind: workers.fail, from: 1s, for: 1s, fail: {refused: 0.1}}]\n", true},
		"a fault of another kind refuses nothing":                {sound + "faults: [{kind: workers.fail, from: 1s, for: 1s, fail: {unknown: 1}}]\n", false},
		// 2,500 messages ask for at most 4 units each.
		"stock for every message of the warm-up and the load is enough": {many + "inbox: {initial_stock: 10000}\n", false},
		"one unit less is not":                            {many + "inbox: {initial_stock: 9999}\n", true},
		"a shape asks for as much as its peak":            {shaped + "inbox: {initial_stock: 89999}\n", true},
		"and for no more":                                 {shaped + "inbox: {initial_stock: 90000}\n", false},
		"a closed load that is short does not exhaust it": {"name: a\nload: {mode: closed, duration: 30s}\n", false},
		"one that is long may":                            {"name: a\nload: {mode: closed, duration: 300s}\n", true},
		"it may be asked for in any case":                 {sound + "inbox: {events: {relay: on}}\n", true},
		"and be turned off":                               {sound + "workers: {fail: {refused: 1}}\ninbox: {events: {relay: off}}\n", false},
		"without a database there are no events":          {sound + "workers: {fail: {refused: 1}}\ninbox: {strategy: none}\n", false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			if got := parseText(t, row.yaml).RelaysEvents(); got != row.want {
				t.Errorf("events are relayed: %v, want %v", got, row.want)
			}
		})
	}
}

func TestWhatKafkaLacksIsRefusedWithTheNearestThatWorks(t *testing.T) {
	t.Parallel()
	const onKafka = sound + "broker: kafka\n"
	refused(t, onKafka, map[string]string{
		"topology: {strategy: message-ttl}":                             "want ttl-tiers",
		"topology: {strategy: delayed-retry}":                           "topology.strategy: Kafka cannot delay a redelivery; want ttl-tiers",
		"topology: {max_length: 5}":                                     "want 0",
		"topology: {subscriber: true}":                                  "cannot have a second subscriber; remove this key",
		"kafka: {replicas: 1, min_replicas: 2}":                         "want at most 1, or more kafka.replicas",
		"kafka: {retention: 5m}":                                        "would delete a retry before its delay of up to 6m ends; want more than that, or 0",
		"faults: [{kind: topology.binding-removed, from: 1s, for: 1s}]": "faults.0.kind: Kafka does not support topology.binding-removed; remove the fault, or run it on RabbitMQ",
		"faults: [{kind: topology.policy-removed, from: 1s, for: 1s}]":  "use topology.parking-unavailable",
		"workers: {processes: 1}\ntopology: {park_via: reject}\nfaults: [{kind: topology.parking-unavailable, from: 1s, for: 1s}]": "workers on Kafka park",
	})
	parseText(t, onKafka+"topology: {strategy: sleep}\nkafka: {replicas: 3, min_replicas: 2, retention: 1m}\nfaults: [{kind: broker.kill, from: 1s, for: 1s}]\n")
	const instead = "; want sleep or requeue, or kafka.group consumer"
	refused(t, onKafka+"kafka: {group: share}\n", map[string]string{
		"topology: {strategy: ttl-tiers}":                       "topology.strategy: a Kafka share group delivers every record immediately, so a retry cannot wait in a topic" + instead,
		"topology: {strategy: delayed-retry}":                   instead,
		"topology: {strategy: message-ttl}":                     instead,
		"topology: {strategy: sleep}\norder: {policy: sharded}": "order.policy: in a Kafka share group, several workers consume each partition concurrently; want kafka.group consumer",
	})
	parseText(t, onKafka+"topology: {strategy: requeue}\nkafka: {group: share}\n")
	if problems := problemsOf(t, sound+"kafka: {replicas: 3}\n"); !strings.Contains(problems.Error(), "kafka.replicas: has no effect: it applies only to Kafka") {
		t.Error(problems)
	}
}

func TestAKeyThatIsUnsoundIsNotRefusedAgainForItsBroker(t *testing.T) {
	t.Parallel()
	for _, text := range []string{
		"kafka: {replicas: 10}", "broker: sqs\ntopology: {tiers: [x, 7s]}", "broker: sqs\ntopology: {strategy: delayed-retry, tiers: []}",
	} {
		if problems := problemsOf(t, sound+text+"\n"); len(problems) != 1 {
			t.Errorf("%s: %v, want one problem", text, problems)
		}
	}
}

func TestWhatSQSLacksIsRefusedWithTheNearestThatWorks(t *testing.T) {
	t.Parallel()
	const onSQS = sound + "broker: sqs\n"
	refused(t, onSQS, map[string]string{
		"topology: {isolation: prefix}":                                 "where each run has its own queues",
		"topology: {strategy: message-ttl}":                             "want ttl-tiers",
		"topology: {max_length: 5}":                                     "topology.max_length: an Amazon SQS queue has no length limit; want 0",
		"topology: {parking_retention: 1h}":                             "not parked; want 0",
		"topology: {subscriber: true}":                                  "cannot have a second subscriber; remove this key",
		"topology: {time_scale: 0.02}":                                  "topology.time_scale: Amazon SQS delays a message by whole seconds, up to 15m, and a retry would wait 80ms; want topology.time_scale 0.2 and topology.jitter false",
		"topology: {tiers: [7s]}":                                       "topology.jitter: Amazon SQS delays a message by whole seconds, up to 15m, and a retry would wait 5.6s; want false",
		"topology: {tiers: [500ms, 2s], jitter: false}":                 "would wait 500ms; want topology.tiers of whole seconds",
		"topology: {tiers: [20m], jitter: false}":                       "topology.tiers: Amazon SQS delays a message by whole seconds, up to 15m, and a retry would wait 20m; want topology.tiers of whole seconds up to that",
		"topology: {strategy: delayed-retry, tiers: [5s, 6s, 12h]}":     "up to 11h, and a retry would wait 12h",
		"workers: {heartbeat: 3s}":                                      "workers.handler_timeout: Amazon SQS redelivers a message to another worker after its visibility timeout, three times workers.heartbeat; want at most 9s here",
		"faults: [{kind: topology.policy-removed, from: 1s, for: 1s}]":  "Amazon SQS does not support topology.policy-removed; remove the fault, or run it on RabbitMQ",
		"faults: [{kind: broker.kill, from: 1s, for: 1s}]":              "faults.0.kind: Amazon SQS does not support broker.kill; use broker.freeze",
		"faults: [{kind: topology.binding-removed, from: 1s, for: 1s}]": "Amazon SQS does not support topology.binding-removed; remove the fault, or run it on RabbitMQ",
		"faults: [{kind: broker.close-connections, from: 1s, for: 1s}]": "use network.reset",
	})
	const large = "name: a\nbroker: sqs\nload: {rate: 100, duration: 20s, size: 1048576}\n"
	if problems := problemsOf(t, large); !strings.Contains(problems.Error(), "load.size: an Amazon SQS message is limited to 1 MiB including headers; want at most 1000000 bytes") {
		t.Errorf("a body of 1 MiB: %v", problems)
	}
	for _, text := range []string{
		"", "topology: {time_scale: 0.2, jitter: false}", "topology: {strategy: sleep, tiers: [500ms]}", "topology: {strategy: delayed-retry, tiers: [1h, 2h]}",
	} {
		parseText(t, onSQS+text+"\nfaults: [{kind: broker.freeze, from: 1s, for: 1s}]\n")
	}
}

func TestWhatJetStreamLacksIsRefusedWithTheNearestThatWorks(t *testing.T) {
	t.Parallel()
	const onJetStream = sound + "broker: jetstream\n"
	refused(t, onJetStream, map[string]string{
		"topology: {queue_type: classic, dead_letter_strategy: at-most-once, delivery_limit: -1}": "topology.queue_type: has no effect: it applies only to RabbitMQ, and broker is jetstream",
		"topology: {isolation: prefix}":     "where each run has its own queues",
		"topology: {strategy: message-ttl}": "want ttl-tiers",
		"topology: {max_length: 5}":         "set topology.strategy to delayed-retry",
		"topology: {subscriber: true}":      "cannot have a second subscriber; remove this key",
		"workers: {processes: 1}\ntopology: {park_via: reject}\nfaults: [{kind: topology.parking-unavailable, from: 1s, for: 1s}]": "want publish, or workers.processes 0",
		"faults: [{kind: broker.memory-alarm, from: 1s, for: 1s}]":                                                                 "faults.0.kind: NATS JetStream does not support broker.memory-alarm; use broker.freeze",
		"faults: [{kind: broker.node-kill, from: 1s, for: 1s}]":                                                                    "set topology.nodes to 3",
		"topology: {nodes: 3}\nfaults: [{kind: broker.partition, from: 1s, for: 1s}]":                                              "use broker.freeze",
	})
	parseText(t, onJetStream+"topology: {max_length: 5, strategy: delayed-retry}\nfaults: [{kind: broker.kill, from: 1s, for: 1s}]\n")
	parseText(t, onJetStream+"topology: {nodes: 3}\nfaults: [{kind: broker.node-kill, from: 1s, for: 1s}, {kind: broker.leader-loss, from: 3s, for: 1s}]\n")
}

func TestOnlyRabbitMQSaysWhatAConfirmPromises(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]*bool{
		"": new(true),
		"topology: {queue_type: classic, dead_letter_strategy: at-most-once, delivery_limit: -1}\n": new(false),
		"topology: {isolation: predeclared, declare: none}\n":                                       nil,
		"broker: jetstream\n": nil,
		"broker: kafka\n":     nil,
	} {
		if got := parseText(t, sound+text).Synced(); !reflect.DeepEqual(got, want) {
			t.Errorf("%q: got %v, want %v", text, got, want)
		}
	}
}
