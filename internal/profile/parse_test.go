package profile

import (
	"errors"
	"reflect"
	"strings"
	"testing"
	"time"

	"spillway/internal/envelope"
)

// sound is the shortest valid profile. Tests append to it.
const sound = "name: a\nload: {rate: 100, duration: 20s}\n"

// ordered has events that can be reordered, and sharded adds the sharded policy but no workers
// section.
const (
	ordered = "name: a\nload: {rate: 100, duration: 20s, aggregates: {versions: 3}}\n"
	sharded = ordered + "order: {policy: sharded}\ntopology: {strategy: sleep}\n"
)

// owned has a user's service. Tests append further message keys.
const owned = sound + "service: {queue: q, command: [x], done: {sql: s}}\nsetup: {definitions: d.json}\nmessage: {exchange: e, body: b.json, "

// spoilt is the same with a list of bad messages, which tests complete.
const spoilt = "name: a\nservice: {queue: q, command: [x], done: {sql: s}}\nsetup: {definitions: d.json}\nmessage: {exchange: e, body: b.json}\n" +
	"load: {rate: 100, duration: 20s, bad: ["

func parseText(t *testing.T, text string, sets ...Set) *Profile {
	t.Helper()
	p, err := Parse(Source{Name: "p.yaml", Data: []byte(text)}, sets)
	if err != nil {
		t.Fatalf("the profile has problems:\n%v", err)
	}
	return p
}

func problemsOf(t *testing.T, text string, sets ...Set) Problems {
	t.Helper()
	_, err := Parse(Source{Name: "p.yaml", Data: []byte(text)}, sets)
	var problems Problems
	if err != nil && !errors.As(err, &problems) {
		t.Fatalf("the error is a %T, want Problems", err)
	}
	return problems
}

// refused checks that each text, appended to beginning, is rejected with the expected words.
func refused(t *testing.T, beginning string, want map[string]string) {
	t.Helper()
	for text, words := range want {
		if got := problemsOf(t, beginning+text+"\n").Error(); !strings.Contains(got, words) {
			t.Errorf("%s: got\n%s\nwant it to hold\n%s", text, got, words)
		}
	}
}

func TestTheDefaultsAreThoseOfTheDocumentation(t *testing.T) {
	t.Parallel()
	zero := int64(0)
	want := &Profile{
		Name: "a", Broker: BrokerRabbitMQ,
		Load: Load{Mode: "open", Rate: 100, Duration: 20 * time.Second, Arrivals: "constant", Publishers: 1, ConfirmWindow: 256,
			ShedAfter: 30 * time.Second, Size: 512, SKUs: 1000, CountMin: 1, CountMax: 5, CatchUp: "bounded",
			Sizes:   Sizes{Distribution: "fixed", Min: 480, Max: 65536, Median: 1024, Sigma: 0.5},
			SKUDraw: SKUDraw{Distribution: "uniform", Exponent: 1}, Aggregates: Aggregates{Versions: 1, Open: 100}, Schemas: Schemas{V3Type: SchemaTypeSame}},
		Publish: Publish{Mode: "direct", Outbox: Outbox{Writers: 1, Gather: 64, Relays: 1, Lanes: 2, Batch: 512, Poll: 100 * time.Millisecond},
			Replay: Replay{After: 10 * time.Second}},
		Request: Request{Method: "POST", Timeout: 10 * time.Second},
		Message: Message{ID: "message_id"},
		Service: UserService{Dependency: Dependency{Key: "Idempotency-Key"}, Observe: ObserveAuto, LateEvents: LateEventsUnknown, Count: 1, Ready: ReadyConsumers, Done: Done{Event: DoneEvent{RoutingKey: "#", ID: "correlation_id"}}},
		Workers: Workers{Count: 2, Ack: AckAfterCommit, Heartbeat: 10 * time.Second, Prefetch: 50, Concurrency: 8, AckBatch: 16, AckInterval: 5 * time.Millisecond,
			HandlerTimeout: 10 * time.Second, RetryPublishTimeout: 5 * time.Second,
			Batch:    CallBatch{Linger: 50 * time.Millisecond, OnFailure: FailAll},
			Service:  ServiceTime{Distribution: "fixed", Sigma: 0.5},
			Breaker:  Breaker{FailureRatio: 0.5, Window: 5 * time.Second, MinSamples: 20, OpenFor: time.Second, HalfOpenProbes: 3},
			Adaptive: Adaptive{Target: 100 * time.Millisecond, Min: 1}, Scale: Scale{Depth: 100, Hold: 30 * time.Second}},
		Effect: Effect{Kind: EffectNone, Key: true, KeyFormat: KeyQuoted, Via: ViaHandler, Conflict: ConflictBusy, Service: Remote{Time: 5 * time.Millisecond}},
		Inbox: Inbox{Strategy: "transaction", Batch: Batch{Size: 256, Linger: 5 * time.Millisecond, Lanes: 2}, InitialStock: 1_000_000_000,
			Events:    Events{Relay: "auto", Relays: 1, Batch: 512},
			Retention: Retention{Policy: "none", Keep: 168 * time.Hour, Every: time.Minute, ReplayHorizon: 24 * time.Hour}},
		Retry: Retry{Attempts: 10, UnknownAttempts: 3, MaxAge: time.Hour, Tokens: Tokens{Floor: 10, Over: OverPark}},
		Order: Order{Policy: OrderNone, Wait: time.Minute, Waiters: 100, Shards: 2},
		Kafka: Kafka{Group: GroupConsumer, Replicas: 1, MinReplicas: 1, Commit: CommitNotes, Membership: MembershipAuto},
		Topology: Topology{Nodes: 1, QueueType: QueueQuorum, Strategy: StrategyTTLTiers, ReturnBy: ReturnByReject, DelayedRetryType: "all", Shards: 1, Isolation: "vhost", Declare: "policy", Management: "full", DeadLetterStrategy: "at-least-once",
			DeliveryLimit: 8, DeliveryLimitTo: "parking", ReturnVia: "queue", ParkVia: "publish",
			Tiers: []time.Duration{5 * time.Second, 30 * time.Second, 5 * time.Minute}, Jitter: true, TimeScale: 1},
		Drain:   Drain{Timeout: time.Minute},
		Redrive: Redrive{StopShare: 0.5},
		Expect:  Expect{Shed: &zero, Queued: &zero, ConfirmedShortage: &zero},
		Sweep:   Sweep{Repeat: 2},
	}
	if got := parseText(t, sound); !reflect.DeepEqual(got, want) {
		t.Errorf("got  %s\nwant %s", Marshal(got), Marshal(want))
	}
}

func TestDurationsAreReadAsSecondsOrGoNotation(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]time.Duration{
		"30": 30 * time.Second, `"30"`: 30 * time.Second, "30s": 30 * time.Second, "1m30s": 90 * time.Second,
		"0.25": 250 * time.Millisecond, "250ms": 250 * time.Millisecond, "1e1": 10 * time.Second,
	} {
		got := parseText(t, "name: a\nload: {rate: 100, duration: "+text+"}\n").Load.Duration
		if got != want {
			t.Errorf("duration: %s is %v, want %v", text, got, want)
		}
	}
}

func TestADefaultGivesWayToTheKeyThatBoundsIt(t *testing.T) {
	t.Parallel()
	p := parseText(t, sound+"workers: {prefetch: 1}\nretry: {attempts: 2}\n", Set{Path: "load.count_min", Value: "9"})
	if p.Workers.Concurrency != 1 || p.Workers.AckBatch != 1 {
		t.Errorf("prefetch 1 leaves concurrency %d and ack_batch %d, want 1 and 1", p.Workers.Concurrency, p.Workers.AckBatch)
	}
	if p.Retry.UnknownAttempts != 2 {
		t.Errorf("attempts 2 leaves unknown_attempts %d, want 2", p.Retry.UnknownAttempts)
	}
	if p.Load.CountMax != 9 {
		t.Errorf("count_min 9 leaves count_max %d, want 9", p.Load.CountMax)
	}
}

func TestAnyLiftsAnExpectation(t *testing.T) {
	t.Parallel()
	p := parseText(t, sound+"expect: {shed: any, queued: 7, parked: 3, confirmed_shortage: any}\n")
	if p.Expect.Shed != nil || p.Expect.ConfirmedShortage != nil {
		t.Errorf("any gave %v and %v, want no check", p.Expect.Shed, p.Expect.ConfirmedShortage)
	}
	if p.Expect.Queued == nil || *p.Expect.Queued != 7 || p.Expect.Parked == nil || *p.Expect.Parked != 3 {
		t.Errorf("queued and parked are %v and %v, want 7 and 3", p.Expect.Queued, p.Expect.Parked)
	}
}

func TestAllProblemsAreReportedAtOnceInOrder(t *testing.T) {
	t.Parallel()
	got := problemsOf(t, `name: a
loadd: {}
load:
  rate: -1
  duration: 10s
  size: 10
workers: {prefetch: 20, ack_batch: 64}
faults:
  - {kind: postgres.stop, from: 8s, for: 5s}
`, Set{Path: "load.skus", Value: "many"}).Error()
	want := strings.Join([]string{
		`p.yaml:2:1: loadd: unknown key; did you mean "load"?`,
		`p.yaml:4:9: load.rate: -1 is out of range; want 0 to 10000000 messages/s`,
		`p.yaml:6:9: load.size: 10 is out of range; want 12 to 1048576 bytes`,
		`p.yaml:7:36: workers.ack_batch: 64 is above workers.prefetch, which is 20; lower it or raise workers.prefetch`,
		`p.yaml:9:42: faults.0.for: the fault ends 13s into the load, after the load's end at 10s`,
		`--set load.skus=many: load.skus: "many" is not a count such as 1500, 500k or 2M`,
	}, "\n")
	if got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}

// mistakes has one row per kind of mistake: the profile, and words that its error must contain.
func TestValuesAreTakenAsPeopleWriteThem(t *testing.T) {
	t.Parallel()
	const text = "name: a\nload: {rate: \"5\", duration: 1m 30 s, warmup: 90 s, size: 2 kB}\nworkers: {count: '3', breaker: {enabled: True}}\n"
	p := parseText(t, text)
	if l := p.Load; l.Rate != 5 || l.Duration != 90*time.Second || l.Warmup != l.Duration || l.Size != 2000 || p.Workers.Count != 3 || !p.Workers.Breaker.Enabled {
		t.Errorf("read as %+v and %+v", l, p.Workers)
	}
}

var mistakes = []struct{ name, yaml, want string }{
	{"an id that travels nowhere", owned + "id: x-id}\n", `message.id: "x-id" is not a valid id location: want message_id, correlation_id, header:NAME or body:/path/to/field`},
	{"a header that holds the id", owned + "id: 'header:x-id', headers: {x-id: mine}}\n", "message.headers.x-id: conflicts with message.id, which writes the message id there"},
	{"a property that holds the id", owned + "id: correlation_id, properties: {correlation_id: mine}}\n", "message.properties.correlation_id: conflicts with message.id, which writes the message id there; remove this key"},
	{"a field of spillway's own", "name: a\nload: {rate: 1, duration: 1s, bad: [{kind: missing-field, share: 0.1, field: /sku}]}\n", "load.bad.0.field: applies only to your own service"},
	{"a missing field without a name", spoilt + "{kind: missing-field, share: 0.1}]}\n", "load.bad.0.kind: missing-field needs a field for a service of your own, such as field: /order/count"},
	{"a field that is none", spoilt + "{kind: unknown-schema, share: 0.1, field: version}]}\n", `load.bad.0.field: "version" is not a field path; want slash-separated names`},
	{"a field of a whole body", spoilt + "{kind: bad-json, share: 0.1, field: /sku}]}\n", "load.bad.0.field: does not apply to bad-json, only to missing-field, unknown-schema, out-of-range and nul-character"},
	{"a number without a name", spoilt + "{kind: out-of-range, share: 0.1}]}\n", "load.bad.0.kind: out-of-range needs a field for a service of your own, such as field: /order/count"},
	{"a message that nobody could find again", spoilt + "{kind: empty-id, share: 0.1}]}\n", "load.bad.0.kind: empty-id is not possible with message.id: message_id, because the run could not track a message without it"},
	{"the same field twice", spoilt + "{kind: missing-field, share: 0.1, field: /a}, {kind: missing-field, share: 0.1, field: /b}, {kind: missing-field, share: 0.1, field: /a}]}\n", `load.bad.2.kind: "missing-field" duplicates item 0`},
	{"an id of messages that nobody sends", sound + "message: {id: correlation_id}\n", "message.id: applies only to a service of your own, and service.queue is not set; remove it"},
	{"an empty file lacks what is required", "", "p.yaml:1:1: load.duration: is required"},
	{"a list is no profile", "- a\n", "p.yaml:1:1: is a list; want a mapping"},
	{"a replay has a file", "name: a\nload: {duration: 1s, shape: [{kind: replay}]}\n", "load.shape.0.file: is required for replay"},
	{"a replay is not drawn", "name: a\nload: {duration: 1s, arrivals: poisson, shape: [{kind: replay, file: a.csv}]}\n", "load.arrivals: poisson does not apply to a replay"},
	{"only a replay has a file", "name: a\nload: {rate: 1, duration: 1s, shape: [{kind: flat, file: a.csv}]}\n", "load.shape.0.file: does not apply to flat"},
	{"a part that is no replay needs a rate", "name: a\nload: {duration: 1s, shape: [{kind: replay, file: a.csv}, {kind: flat}]}\n", "load.rate: is required"},
	{"rate is required", "name: a\nload: {duration: 1s}\n", "load.rate: is required"},
	{"duration is required", "name: a\nload: {rate: 1}\n", "load.duration: is required"},
	{"rate 0 offers nothing", "name: a\nload: {rate: 0, duration: 1s}\n", "load.rate: is required, above 0, unless load.mode is closed, load.backlog is set or every part of load.shape is a replay"},
	{"infinity is no rate", "name: a\nload: {rate: .inf, duration: 1s}\n", `load.rate: ".inf" is not a rate`},
	{"not a number is no rate", "name: a\nload: {rate: NaN, duration: 1s}\n", `load.rate: "NaN" is not a rate`},
	{"too many labels", sound + "labels: {" + strings.Repeat("a: b, ", 101) + "}\n", "labels: has 101 entries; at most 100 are allowed"},
	{"numbers that no unit joins", "name: a\nload: {rate: 5, duration: 1 30s}\n", `load.duration: "1 30s" is not a duration`},
	{"a rate that never comes to a message", "name: a\nload: {rate: 0.1, duration: 1s}\n", "is less than one message"},
	{"more tiers than are kept", sound + "topology: {tiers: [1s, 2s, 3s, 4s, 5s, 6s, 7s, 8s, 9s, 10s, 11s, 12s, 13s, 14s, 15s, 16s, 17s]}\n", "topology.tiers: has 17 tiers; at most 16 are allowed"},
	{"a size that the distribution does not take", "name: a\nload: {rate: 100, duration: 20s, size: 600, sizes: {distribution: uniform}}\n", "load.size: has no effect"},
	{"more messages than numbers", "name: a\nload: {rate: 10000000, duration: 720h}\n", "exceeds the limit of 2^30 messages per run"},
	{"a missing value", sound + "seed:\n", "p.yaml:3:7: seed: is empty; want an integer"},
	{"a fraction where whole numbers count", sound + "workers: {count: 1.5}\n", `workers.count: "1.5" is not an integer`},
	{"a number that no integer holds", sound + "workers: {count: 99999999999999999999}\n", "workers.count: 99999999999999999999 is out of range"},
	{"prefetch 0 is 2,000 to the broker", sound + "workers: {prefetch: 0}\n", "workers.prefetch: 0 is out of range; want 1 to 65535"},
	{"prefetch beyond its two bytes", sound + "workers: {prefetch: 65536}\n", "workers.prefetch: 65536 is out of range"},
	{"concurrency above prefetch names both", sound + "workers: {prefetch: 4, concurrency: 5}\n", "workers.concurrency: 5 is above workers.prefetch, which is 4"},
	{"max below min names both", sound + "load2: 1\nworkers: {service: {distribution: uniform, min: 2s, max: 1s}}\n", "workers.service.max: 1s is below workers.service.min, which is 2s"},
	{"a confirm window of 0", "name: a\nload: {rate: 1, duration: 1s, confirm_window: 0}\n", "load.confirm_window: 0 is out of range; want 1 to 32768"},
	{"a confirm window that is costly to scan", "name: a\nload: {rate: 1, duration: 1s, confirm_window: 32769}\n", "load.confirm_window: 32769 is out of range"},
	{"a body larger than 1 MiB", "name: a\nload: {rate: 1, duration: 1s, size: 1048577}\n", "load.size: 1048577 is out of range"},
	{"a negative duration", sound + "drain: {timeout: -1s}\n", "drain.timeout: -1s is out of range"},
	{"a duration in words", sound + "drain: {timeout: soon}\n", `drain.timeout: "soon" is not a duration`},
	{"a duration that no clock holds", sound + "drain: {timeout: 1e300}\n", "drain.timeout: \"1e300\" is not a duration"},
	{"an enum value lists the choices", sound + "publish: {mode: pigeon}\n", `publish.mode: "pigeon" is not one of direct, outbox, db-first, publish-first`},
	{"a bool that is not true or false", sound + "workers: {breaker: {enabled: yes}}\n", `workers.breaker.enabled: "yes" is not true or false`},
	{"a tier of no length", sound + "topology: {tiers: [0s]}\n", "topology.tiers.0: 0s is out of range; want above 0s"},
	{"tiers that do not rise", sound + "topology: {tiers: [2s, 2s]}\n", "topology.tiers.1: 2s must be longer than the previous tier, 2s"},
	{"no tier at all", sound + "topology: {tiers: []}\n", "topology.tiers: is empty"},
	{"a tier below the broker's millisecond", sound + "topology: {tiers: [1s], time_scale: 0.001}\n", "topology.tiers.0: 1s becomes 800µs"},
	{"a time scale of 0", sound + "topology: {time_scale: 0}\n", "topology.time_scale: 0 is out of range; want above 0, at most 1"},
	{"a time scale above 1", sound + "topology: {time_scale: 1.5}\n", "topology.time_scale: 1.5 is out of range"},
	{"a delivery limit of 0", sound + "topology: {delivery_limit: 0}\n", "topology.delivery_limit: 0 would dead-letter a message"},
	{"a cycle that loses messages", sound + "topology: {delivery_limit_to: retry}\n", "topology.delivery_limit_to: retry creates a cycle that loses messages"},
	{"policies without the management API", sound + "topology: {management: read, isolation: prefix, declare: policy}\n", "topology.declare: policy needs the management API"},
	{"a cluster that cannot be counted", sound + "topology: {nodes: 3, management: none, isolation: prefix, declare: arguments}\n", "topology.nodes: the run needs the management API to count the nodes"},
	{"a node to kill where there is one", sound + "faults: [{kind: broker.leader-loss, from: 1s, for: 1s}]\n", "faults.0.kind: broker.leader-loss needs a cluster; set topology.nodes to 3 or more"},
	{"a plugin that hides messages", sound + "topology: {strategy: delayed-exchange}\n", "topology.strategy: delayed-exchange needs the plugin rabbitmq_delayed_message_exchange, which RabbitMQ 4.3 no longer runs"},
	{"a classic queue with at-least-once dead-lettering", sound + "topology: {queue_type: classic, dead_letter_strategy: at-least-once}\n", "topology.dead_letter_strategy: classic queues do not support at-least-once"},
	{"a classic queue with a delivery limit", sound + "topology: {queue_type: classic, delivery_limit: 8}\n", "topology.delivery_limit: classic queues have no delivery limit"},
	{"attempts that nobody counts", sound + "topology: {queue_type: classic, strategy: requeue}\n", "topology.strategy: requeue counts attempts by the broker's delivery count, which classic queues lack"},
	{"a classic queue in a cluster", sound + "topology: {queue_type: classic, nodes: 3}\n", "topology.nodes: a classic queue is not replicated"},
	{"workers beside a service of one's own", owned + "}\nworkers: {prefetch: 10}\n", "workers.prefetch: applies only to spillway's own workers; configure your service through service.env"},
	{"a redrive that comes after the run", owned + "}\nredrive: {rate: 10}\n", "redrive.rate: is not possible in a run of your own service; run with --keep, and use `spillway redrive` after it"},
	{"workers to kill where there are none", owned + "}\nfaults: [{kind: workers.freeze, from: 1s, for: 1s}]\n", "faults.0.kind: workers.freeze applies only to spillway's own workers; for your service, use service.kill"},
	{"a row of a table that is not there", owned + "}\nfaults: [{kind: postgres.row-lock, from: 1s, for: 1s}]\n", "faults.0.kind: postgres.row-lock locks a row in spillway's own tables"},
	{"a bounded service without a time", sound + "workers: {service: {slots: 4}}\n", "workers.service.slots: has no effect with a service time of 0"},
	{"a bounded service in several processes", sound + "workers: {processes: 2, service: {slots: 4, mean: 1ms}}\n", "workers.service.slots: cannot be shared between worker processes"},
	{"a limit above all handlers", sound + "workers: {count: 2, concurrency: 4, adaptive: {enabled: true, least: 5}}\n", "workers.adaptive.least: 5 is above the 4 handlers of a worker"},
	{"more workers in several processes", sound + "workers: {processes: 2, scale: {most: 4}}\n", "workers.scale.most: is not supported with worker processes"},
	{"a most below the least", sound + "workers: {count: 4, scale: {most: 2}}\n", "workers.scale.most: 2 is below the minimum, workers.count, which is 4"},
	{"a command that is none", sound + "effect: {kind: command}\n", "effect.command: is required for the kind command"},
	{"a command in several processes", sound + "effect: {kind: command, command: [cat]}\nworkers: {processes: 2}\n", "effect.kind: a command runs only for workers in spillway's own process"},
	{"a password in an address", sound + "effect: {kind: http, url: 'http://me:secret@127.0.0.1/'}\n", "effect.url: want an http or https URL without user and password"},
	{"an intent without a database", sound + "effect: {kind: http, via: intent}\ninbox: {strategy: none}\n", "effect.via: intent needs a database"},
	{"a service that is all of it", sound + "effect: {kind: http, service: {busy: 0.6, down: 0.6}}\n", "effect.service: the shares add up to 1.2"},
	{"a bad service that nobody calls", sound + "effect: {service: {busy: 0.6}}\n", "effect.service: has no effect: the built-in HTTP endpoint is not used"},
	{"a key of a command", sound + "effect: {kind: command, command: [cat], key: false}\n", "effect.key: has no effect: effect.kind is command"},
	{"a return of what is acked", sound + "topology: {strategy: requeue}\nworkers: {ack: auto}\n", "topology.strategy: requeue returns a failed message to its queue, but with workers.ack auto"},
	{"a way to return what is copied", sound + "topology: {return_by: nack}\n", "topology.return_by: has no effect: strategy ttl-tiers publishes a copy instead of returning the message"},
	{"a floor of no budget", sound + "retry: {tokens: {floor: 3}}\n", "retry.tokens.floor: has no effect"},
	{"a deferral to no tier", sound + "retry: {tokens: {ratio: 0.1, over: defer}}\ntopology: {strategy: sleep}\n", "retry.tokens.over: has no effect"},
	{"a sleep that the broker ends", sound + "topology: {strategy: sleep, tiers: [5s, 30s], consumer_timeout: 20s}\n", "topology.consumer_timeout: with strategy sleep a handler holds a message for up to 36s, but the broker cancels its consumer after 20s"},
	{"a sleep that the broker's own limit ends", sound + "topology: {strategy: sleep, tiers: [1h]}\n", "holds a message for up to 1h12m, but the broker cancels its consumer after 30m"},
	{"sleeps that the broker ends together", ordered + "order: {policy: sharded}\nretry: {attempts: 4}\ntopology: {strategy: sleep, tiers: [5s], jitter: false, consumer_timeout: 15s}\n", "holds a message for up to 15s"},
	{"shards of no tier", sound + "topology: {strategy: sleep, shards: 4}\n", "topology.shards: has no effect"},
	{"a fault of tiers that are not there", sound + "topology: {strategy: requeue}\nfaults: [{kind: topology.policy-removed, from: 1s, for: 1s}]\n", "faults.0.kind: topology.policy-removed acts on retry tiers"},
	{"a vhost without the management API", sound + "topology: {management: none, isolation: vhost}\n", "topology.isolation: vhost needs the management API"},
	{"a fresh vhost with nothing declared", sound + "topology: {declare: none}\n", "topology.declare: none leaves isolation vhost without queues"},
	{"predeclared queues that would be changed", sound + "topology: {isolation: predeclared, declare: policy}\n", "topology.declare: policy would change the existing queues that isolation predeclared uses"},
	{"a prefix with blanks", sound + "topology: {prefix: \"a b\"}\n", `topology.prefix: "a b" is invalid`},
	{"a fault of no known kind", sound + "faults: [{kind: postgres.stpo, from: 1s, for: 1s}]\n", `did you mean "postgres.stop"?`},
	{"a fault past the load's end", sound + "faults: [{kind: postgres.stop, from: 19s, for: 2s}]\n", "faults.0.for: the fault ends 21s into the load"},
	{"a fault without a length", sound + "faults: [{kind: postgres.stop, from: 1s}]\n", "faults.0.for: is required"},
	{"a fault of shares without shares", sound + "faults: [{kind: workers.fail, from: 1s, for: 1s}]\n", "faults.0.fail: workers.fail needs the fractions of calls that fail"},
	{"shares for a fault that has none", sound + "faults: [{kind: postgres.stop, from: 1s, for: 1s, fail: {refused: 1}}]\n", "faults.0.fail: does not apply to postgres.stop"},
	{"shares of a fault above 1", sound + "faults: [{kind: workers.fail, from: 1s, for: 1s, fail: {refused: 1, unknown: 0.5}}]\n", "faults.0.fail: the shares add up to 1.5"},
	{"two faults of a kind at once", sound + "faults: [{kind: postgres.stop, from: 1s, for: 5s}, {kind: postgres.stop, from: 5s, for: 1s}]\n", "faults.1.from: overlaps with item 0"},
	{"shares of failures above 1", sound + "workers: {fail: {transient: 0.6, permanent: 0.6}}\n", "workers.fail: the shares add up to 1.2"},
	{"a share above 1", sound + "workers: {fail: {transient: 1.5}}\n", "workers.fail.transient: 1.5 is out of range; want 0 to 1"},
	{"bad shares above 1", "name: a\nload: {rate: 1, duration: 1s, bad: [{kind: bad-json, share: 0.6}, {kind: empty-id, share: 0.6}]}\n", "load.bad: the shares add up to 1.2"},
	{"a bad kind twice", "name: a\nload: {rate: 1, duration: 1s, bad: [{kind: bad-json, share: 0.1}, {kind: bad-json, share: 0.1}]}\n", `load.bad.1.kind: "bad-json" duplicates item 0`},
	{"a rate that is missing beside a length that is", "name: a\nload: {}\n", "load.rate: is required"},
	{"a closed load with a shape", "name: a\nload: {mode: closed, duration: 1s, shape: [{kind: ramp}]}\n", "load.shape: does not apply to load.mode closed"},
	{"a closed load with random arrivals", "name: a\nload: {mode: closed, duration: 1s, arrivals: poisson}\n", "load.arrivals: poisson does not apply to load.mode closed"},
	{"a closed load by way of an outbox", "name: a\nload: {mode: closed, duration: 1s}\npublish: {mode: outbox}\n", "publish.mode: outbox has no confirm window to keep full"},
	{"an outbox without a database", sound + "inbox: {strategy: none}\npublish: {mode: outbox}\n", "publish.mode: outbox writes orders, but with inbox.strategy none"},
	{"a dual write without a database", sound + "inbox: {strategy: none}\npublish: {mode: db-first}\n", "publish.mode: db-first writes orders"},
	{"a database's fault without a database", sound + "inbox: {strategy: none}\nfaults: [{kind: postgres.stop, from: 1s, for: 1s}]\n", "faults.0.kind: postgres.stop needs a database"},
	{"uniform without an upper end", sound + "workers: {service: {distribution: uniform}}\n", "workers.service.max: is required for the distribution uniform"},
	{"uniform with a mean", sound + "workers: {service: {distribution: uniform, max: 2s, mean: 1s}}\n", "workers.service.mean: does not apply to the distribution uniform"},
	{"fixed with a range", sound + "workers: {service: {max: 2s}}\n", "workers.service: min and max do not apply to the distribution fixed"},
	{"exponential without a mean", sound + "workers: {service: {distribution: exponential}}\n", "workers.service.mean: is required for the distribution exponential"},
	{"a threshold without an operator", sound + "thresholds: [messages.lost]\n", "thresholds.0: \"messages.lost\" is not a threshold"},
	{"a key in the wrong section", sound + "prefetch: 5\n", `prefetch: unknown key here; did you mean "workers.prefetch"?`},
	{"a key like no other lists the known ones", sound + "drain: {xyzzy: 5}\n", "drain.xyzzy: unknown key; the keys of drain are timeout"},
	{"a key twice", sound + "seed: 1\nseed: 2\n", "p.yaml:4:1: seed: duplicate key; the first is at line 3"},
	{"a label twice", sound + "labels: {a: b, a: c}\n", "labels.a: duplicate key"},
	{"a label that is a list", sound + "labels: {a: [b]}\n", "labels.a: is a list; want a string"},
	{"a section that is a list", sound + "drain: [1]\n", "p.yaml:3:8: drain: is a list; want a mapping with the keys timeout"},
	{"a list that is a section", sound + "thresholds: {a: b}\n", "thresholds: is a mapping; want a list"},
	{"a name with a path in it", "name: ../x\nload: {rate: 1, duration: 1s}\n", `name: "../x" is invalid`},
	{"an expectation in words", sound + "expect: {shed: none}\n", `expect.shed: "none" is neither an integer nor "any"`},
	{"a negative expectation", sound + "expect: {queued: -1}\n", "expect.queued: -1 is out of range"},
	{"a negative seed", sound + "seed: -1\n", "seed: \"-1\" is not an integer"},
	{"an anchor", "name: &a a\n", "p.yaml:1:7: anchors and aliases are not supported"},
	{"a merge key", sound + "drain:\n  <<: x\n", "anchors and aliases are not supported"},
	{"a tag", "name: !!str a\n", "tags are not supported"},
	{"a directive", "%YAML 1.2\n---\nname: a\n", "directives are not supported"},
	{"a second document", sound + "---\nname: b\n", "p.yaml:3:1: a profile must be a single YAML document"},
	{"text that is no YAML", "name: [a\n", "is not valid YAML"},
	{"bytes that are no text", "name: a\nx: \xff\n", "p.yaml:2:4: is not valid UTF-8; save the file as UTF-8"},
	{"a file above 1 MiB", strings.Repeat("#", maxBytes+1), "is longer than the limit of 1048576 bytes"},
	{"brackets without end", strings.Repeat("[", 1000), "is nested too deep"},
	{"dashes without end", strings.Repeat("- ", 1000), "is nested too deep"},
	{"colons without end", strings.Repeat("a: ", 1000), "is nested too deep"},
	{"keys without end", strings.Repeat("a: b\n", maxKeys+1), "has too many keys or values for a profile"},
	{"items without end", "thresholds:\n" + strings.Repeat("- x\n", maxTokens/2), "has too many keys or values for a profile"},
	{"more problems than anybody reads", sound + strings.Repeat("x: y\n", 150), "and 50 more"},
	{"a relay of events without a database", sound + "inbox: {strategy: none, events: {relay: on}}\n", "inbox.events.relay: has no effect: inbox.strategy is none"},
	{"deaths of relays that do not run", sound + "inbox: {events: {kill_share: 0.1}}\n", "inbox.events.kill_share: has no effect: no relay runs: inbox.events.relay is auto, and the profile cannot cause refusals"},
	{"deaths of relays that are off", sound + "workers: {fail: {refused: 0.5}}\ninbox: {events: {relay: off, kill_share: 0.1}}\n", "inbox.events.relay is off, and the profile can cause refusals"},
	{"an inbox that forgets what parking keeps", sound + "inbox: {retention: {policy: delete}}\n", "inbox.retention.policy: delete purges the ids of messages that stay parked forever, so a redrive would apply them again; set topology.parking_retention"},
	{"an inbox that forgets too soon", sound + "topology: {parking_retention: 24h}\ninbox: {retention: {policy: delete, keep: 49h}}\n",
		"inbox.retention.keep: 49h must exceed 50h12m, the time during which a duplicate can arrive: 2 x (retry.max_age 1h + longest retry delay 6m), because a redrive restarts the budget, + topology.parking_retention 24h + replay_horizon 24h"},
	{"partitions without number", sound + "topology: {parking_retention: 24h}\ninbox: {retention: {policy: partitions, every: 1s}}\n",
		"inbox.retention.every: 1s creates 604800 partitions for a retention of 168h; at most 1000 are allowed, so set 10m6s or more"},
	{"a retention without an inbox", sound + "topology: {parking_retention: 24h}\ninbox: {strategy: none, retention: {policy: delete}}\n", "inbox.retention.policy: has no effect: inbox.strategy is none"},
	{"replays by a relay", sound + "publish: {mode: outbox, replay: {share: 0.1}}\n", "publish.replay.share: has no effect: publish.mode is outbox, and only direct supports replays"},
	{"an ack before a commit that is not to be seen", sound + "inbox: {strategy: batch}\nworkers: {ack: before-commit}\n", "workers.ack: before-commit needs inbox.strategy transaction; batch sends the effect and COMMIT together"},
	{"a kill without a process", sound + "faults: [{kind: workers.kill, from: 1s, for: 1s}]\n", "faults.0.kind: workers.kill acts on a worker process; set workers.processes to 1 or more"},
	{"a kill before a commit that is not to be seen", sound + "inbox: {strategy: statement}\nworkers: {processes: 1}\nfaults: [{kind: workers.kill, point: before-commit, from: 1s, for: 1s}]\n", "faults.0.point: before-commit needs inbox.strategy transaction"},
	{"a network that processes do not go through", sound + "workers: {processes: 1}\nfaults: [{kind: network.delay, from: 1s, for: 1s}]\n", "faults.0.kind: network.delay is not supported with worker processes"},
	{"more processes than workers", sound + "workers: {count: 2, processes: 3}\n", "workers.processes: 3 is above workers.count, which is 2"},
	{"a point of another fault", sound + "faults: [{kind: postgres.stop, point: after-retry, from: 1s, for: 1s}]\n", "faults.0.point: does not apply to postgres.stop"},
	{"an order in an inbox that does not watch it", ordered + "inbox: {strategy: statement}\n", "inbox.strategy: statement does not track event versions"},
	{"a policy for nothing", sound + "order: {policy: ignore-stale}\n", "order.policy: has no effect: load.aggregates.versions is 1"},
	{"a wait without tiers", ordered + "order: {policy: wait-for-gap}\ntopology: {strategy: sleep}\n", "order.policy: wait-for-gap holds early events in the retry tiers, and strategy sleep has none"},
	{"a wait of another policy", ordered + "order: {wait: 3s}\n", "order.wait: has no effect: order.policy is none"},
	{"shards that messages leave", ordered + "order: {policy: sharded}\ntopology: {strategy: ttl-tiers}\n", "topology.strategy: conflicts with order.policy sharded: with ttl-tiers, later messages overtake one that is retried"},
	{"shards that are handled at once", sharded + "workers: {count: 2, concurrency: 8}\n", "workers.concurrency: conflicts with order.policy sharded: 8 concurrent handlers"},
	{"shards without workers", sharded + "workers: {count: 1, concurrency: 1}\n", "workers.count: conflicts with order.policy sharded: 1 is fewer than the 2 shards"},
	{"shards filled by a relay", sharded + "workers: {concurrency: 1}\npublish: {mode: outbox}\n", "publish.mode: conflicts with order.policy sharded"},
	{"shards with handlers that die", sharded + "workers: {concurrency: 1, fail: {dies: 0.1}}\n", "workers.fail.dies: conflicts with order.policy sharded"},
	{"shards with a fault in which handlers die", sharded + "workers: {concurrency: 1}\nfaults: [{kind: workers.fail, from: 1s, for: 1s, fail: {dies: 0.1}}]\n", "faults.0.fail.dies: conflicts with order.policy sharded"},
	{"a third schema beside no second", "name: a\nload: {rate: 1, duration: 1s, schemas: {v3: 0.2, v3_type: own}}\n", "load.schemas.v2: 0 is below load.schemas.v3, which is 0.2"},
	{"events and schemas that repeat them", "name: a\nload: {rate: 1, duration: 1s, aggregates: {versions: 2}, schemas: {v2: 0.2, v3: 0.2, v3_type: own}}\n", "load.schemas.v3_type: own repeats events, and with them their versions"},
	{"indentation without end", strings.Repeat(" ", 300) + "a: b\n", "is indented too far"},
}

func TestEveryKindOfMistakeIsNamed(t *testing.T) {
	t.Parallel()
	for _, c := range mistakes {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			if got := problemsOf(t, c.yaml).Error(); !strings.Contains(got, c.want) {
				t.Errorf("got\n%s\nwant it to hold\n%s", got, c.want)
			}
		})
	}
}

func TestSoundProfilesThatLookOdd(t *testing.T) {
	t.Parallel()
	for name, text := range map[string]string{
		"ten shares of a tenth add up to 1":   sound + "workers: {fail: {transient: 0.1, permanent: 0.2, refused: 0.3, unknown: 0.4}}\n",
		"an empty section takes its defaults": sound + "workers:\nlabels:\nfaults:\n",
		"a fault up to the very end":          sound + "faults: [{kind: postgres.stop, from: 5s, for: 15s}]\n",
		"two kinds of fault at once":          sound + "faults: [{kind: postgres.stop, from: 5s, for: 5s}, {kind: workers.fail, from: 5s, for: 5s, fail: {unknown: 1}}]\n",
		"the least size":                      "name: a\nload: {rate: 1, duration: 1s, size: 480}\n",
		"a document marker at the start":      "---\n" + sound,
		"a cluster that one does not own":     sound + "topology: {isolation: predeclared, declare: none, management: none}\n",
		"arguments and a prefix, no API":      sound + "topology: {isolation: prefix, declare: arguments, management: none}\n",
		"a delivery limit that is lifted":     sound + "topology: {delivery_limit: -1}\n",
		"a label that looks like a number":    sound + "labels: {build: 123}\n",
		"a service of one's own far away":     owned + "}\nnetwork: {database_delay: 5ms}\nfaults: [{kind: network.reset, from: 1s, for: 1s}]\n",
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			if got := problemsOf(t, text); len(got) > 0 {
				t.Errorf("problems:\n%v", got)
			}
		})
	}
}

func TestTheLeastSizeIsTheEnvelopes(t *testing.T) {
	t.Parallel()
	if got := tableRow("load.size").Range.Low; got != envelope.MinCompactSize {
		t.Errorf("the least size is %v, want %v", got, envelope.MinCompactSize)
	}
}

func TestFurtherChecksReportAtTheirKey(t *testing.T) {
	t.Parallel()
	check := func(p *Profile, report func(path, message string)) {
		report("thresholds.0", "names no measure: "+p.Thresholds[0])
	}
	_, err := Parse(Source{Name: "p.yaml", Data: []byte(sound + "thresholds: [a.b<1]\n")}, nil, check)
	const want = "p.yaml:3:14: thresholds.0: names no measure: a.b<1"
	if err == nil || err.Error() != want {
		t.Errorf("got %v, want %s", err, want)
	}
}

func TestAProblemCannotDrawOnATerminal(t *testing.T) {
	t.Parallel()
	got := problemsOf(t, sound+"\"a\\e[31m\": 1\n", Set{Path: "load.arrivals", Value: "\x1b[2J"}).Error()
	if strings.ContainsAny(got, "\x1b") {
		t.Errorf("an escape came through: %q", got)
	}
}

func TestAClosedLoadNeedsNoRateAndIsReadBack(t *testing.T) {
	t.Parallel()
	p := parseText(t, "name: a\nload: {mode: closed, duration: 20s}\ninbox: {strategy: none}\n")
	again := parseText(t, string(Marshal(p)))
	if !again.Load.Closed() || again.Load.Rate != 0 || again.NeedsDatabase() {
		t.Errorf("read back as mode %q at rate %v, strategy %q", again.Load.Mode, again.Load.Rate, again.Inbox.Strategy)
	}
}
