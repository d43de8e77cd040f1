// Package pairs tries every pair of features in every command, on real servers. It asks for no
// particular verdict: each command must end with an answer that every format can show, or refuse
// before any load. The package contains only tests.
//
// A new feature is a row of features. Which combinations are refused is learnt from spillway.
// topology.memory_limit is none, since it needs a broker of its own, and the trials share one.
package pairs

// A feature is a part of a profile, in YAML. The parts of a profile are merged in the order of the
// table, and lists item by item.
type feature struct {
	name     string
	needs    string // a feature without which it has no meaning
	isBroker bool   // a profile has exactly one, by default the first

	keys    string // for every profile
	workers string // only for the built-in workers
	service string // only for a user's service
}

// plain is what every profile starts with. It has just the 100 messages of a valid run, and slow
// consumers, so that overload takes little CPU time.
var plain = feature{
	keys: `{name: pairs, seed: 1, load: {rate: 30, warmup: 0s, duration: 4s}, expect: {busy_machine: true}}`,
	workers: `
workers: {count: 2, concurrency: 1, prefetch: 8, service: {mean: 40ms}}
topology: {tiers: [1s], jitter: false}`,
}

var features = []feature{
	{
		name: "rabbitmq", isBroker: true, keys: `broker: rabbitmq`,
		service: `
message: {routing_key: orders}
service: {env: {BROKER: rabbitmq, ADDRESS: "{{amqp}}", QUEUE: orders, PARKING: orders-parking}}
setup: {definitions: definitions.json}`,
	},
	{
		name: "jetstream", isBroker: true, keys: `broker: jetstream`,
		service: `
message: {routing_key: orders}
service: {env: {BROKER: jetstream, ADDRESS: "{{broker}}", QUEUE: "{{queue}}", PARKING: "{{parking}}", STREAM: "{{stream}}", GROUP: "{{consumer}}"}}`,
	},
	{
		name: "kafka", isBroker: true, keys: `broker: kafka`,
		service: `
service:
  env: {BROKER: kafka, ADDRESS: "{{bootstrap_servers}}", QUEUE: "{{queue}}", PARKING: "{{parking}}", GROUP: "{{group}}",
    LOGIN: "{{broker_user}}", PASSWORD: "{{broker_password}}"}`,
	},
	{
		name: "sqs", isBroker: true, keys: `broker: sqs`,
		service: `
service:
  env: {BROKER: sqs, ADDRESS: "{{broker}}", QUEUE: "{{queue}}", PARKING: "{{parking}}", REGION: "{{region}}",
    LOGIN: "{{access_key_id}}", PASSWORD: "{{secret_access_key}}"}`,
	},
	{
		name: userService, // the sound consumer of package matrix
		keys: `
message: {body: message.json}
service:
  command: [sh, start.sh]
  env: {BEHAVIOUR: sound, RECORD: /dev/null, DATABASE: "{{postgres}}"}
  queue: orders
  parking: orders-parking
  writes: {effects: [effects]}
setup: {sql: [schema.sql, slow.sql]}`,
	},
	{name: "classes", keys: `load: {classes: [{name: orders, share: 3}, {name: reports}]}`},
	{name: "priorities", needs: "classes", keys: `load: {classes: [{priority: 5}]}`},
	{
		name: "queues", needs: "classes",
		workers: `topology: {queues: [{name: orders, classes: [orders]}, {name: reports, workers: {count: 1}}]}`,
		service: `{message: {routing_key: "{{class}}"}, service: {also: {reports: [env, QUEUE=reports, consumer]}}}`,
	},
	{name: "batches", keys: `workers: {batch: {size: 4, linger: 10ms, per_message: 20ms}}`},
	{name: "rounds", keys: `workers: {poll: {size: 8}}`},
	{name: "backlog", keys: `load: {backlog: 20}`},
	{
		name:    "fault",
		workers: `faults: [{kind: workers.fail, from: 500ms, for: 1s, fail: {transient: 0.5}}]`,
		service: `faults: [{kind: service.kill, from: 500ms, for: 1s}]`,
	},
	{name: "slow-worker", needs: "fault", keys: `faults: [{}, {kind: workers.slow, workers: 1, factor: 2, from: 0s, for: 4s}]`},
	{name: "breaker", keys: `{workers: {breaker: {enabled: true, min_samples: 5}, adaptive: {enabled: true}}, retry: {tokens: {ratio: 1}}}`},
	{name: "connections", keys: `workers: {connections: 1}`},
	{name: "database-time", keys: `workers: {service: {database: 10ms}}`},
	{name: "class-limit", needs: "classes", keys: `load: {classes: [{}, {rate_limit: 5}]}`},
	{name: "hot-key", needs: "kafka", keys: `load: {hot_key_share: 0.5}`},
	{name: "scenarios", keys: `plan: {scenarios: [{name: day, spare: 1}, {name: surge, peak: 45/s, peak_for: 20s, slo: [age<1m]}]}`},
	{name: "processes", keys: `workers: {processes: 2}`},
	{name: "outbox", keys: `publish: {mode: outbox}`},
	{name: "compact", keys: `load: {size: 12}`},
	{name: "no-workers", keys: `workers: {count: 0}`},
	{name: "subscribers", keys: `topology: {subscribers: 2}`},
}

const userService = "service"
