// Package profile parses and validates the description of an experiment: the load, the consumers,
// the topology, the faults and the expected outcome.
//
// Parse decodes YAML strictly, applies command-line overrides and defaults, and runs the validation
// rules. It returns all problems with their positions, which is why the package has its own
// decoder. A parsed profile is read-only.
//
// The yaml tags of the structs define the keys. The key table in fields.go holds each key's
// default, range, choices and documentation, and drives decoding, validation, the JSON Schema and
// docs/reference/profile.md. The package does not depend on servers or results.
package profile

import (
	"slices"
	"strings"
	"time"
)

// Profile describes one experiment. The defaults are in fields.go, and docs/reference/profile.md lists them.
type Profile struct {
	Name        string            `yaml:"name"`        // letters, digits, dashes and underscores; by default that of the file
	Description string            `yaml:"description"` // what the profile shows, in a paragraph
	Labels      map[string]string `yaml:"labels"`      // free text, copied to the result
	Seed        uint64            `yaml:"seed"`        // seed of all random choices; 0 derives one from the clock
	Broker      string            `yaml:"broker"`      // BrokerRabbitMQ, BrokerJetStream, BrokerKafka or BrokerSQS
	Adapted     []string          `yaml:"adapted"`     // what ParseAdapted and ForExternalDatabase have changed, and why
	Load        Load              `yaml:"load"`
	Publish     Publish           `yaml:"publish"`
	Request     Request           `yaml:"request"` // replaces the messages, if it has a URL
	Message     Message           `yaml:"message"` // Message, Service and Setup apply only to a user's service
	Service     UserService       `yaml:"service"`
	Setup       Setup             `yaml:"setup"`
	Workers     Workers           `yaml:"workers"`
	Effect      Effect            `yaml:"effect"`
	Inbox       Inbox             `yaml:"inbox"`
	Retry       Retry             `yaml:"retry"`
	Order       Order             `yaml:"order"`
	Topology    Topology          `yaml:"topology"`
	JetStream   JetStream         `yaml:"jetstream"`
	Kafka       Kafka             `yaml:"kafka"`
	SQS         SQS               `yaml:"sqs"`
	Network     Network           `yaml:"network"`
	Drain       Drain             `yaml:"drain"`
	Redrive     Redrive           `yaml:"redrive"`
	Faults      []Fault           `yaml:"faults"`
	Thresholds  []string          `yaml:"thresholds"` // with full paths, such as "messages.lost==0"; see ParseThreshold
	Expect      Expect            `yaml:"expect"`
	Sweep       Sweep             `yaml:"sweep"` // for the sweep subcommand; a run ignores it
	Plan        *Plan             `yaml:"plan"`  // for the plan subcommand; nil without the section

	// Origin is the user's file, if that has values that are masked when the profile is saved. It is saved as a comment.
	Origin string `yaml:"-"`
	// Adjusted lists the keys that Parse has changed to fit a choice or an override. It is no key, and is not stored.
	Adjusted []Adjustment `yaml:"-"`
	// Warnings name the valid values that probably mean something else, with their positions. They are not stored either.
	Warnings []string `yaml:"-"`
}

// NeedsDatabase reports whether a run of the profile has a database.
func (p *Profile) NeedsDatabase() bool {
	if p.ServiceAlreadyRunning() {
		return p.Service.Done.SQL != ""
	}
	if s := &p.Service; s.Configured() {
		atDatabase := func(f Fault) bool {
			return strings.HasPrefix(f.Kind, databaseFaultPrefix) || f.Target == TargetDatabase
		}
		runsSQL := s.Done.SQL != "" || len(p.Setup.Scripts()) > 0
		disturbsDatabase := p.Network.DatabaseDelay > 0 || slices.ContainsFunc(p.Faults, atDatabase)
		return s.UsesDatabase() || runsSQL || disturbsDatabase
	}
	return p.Inbox.Strategy != InboxNone
}

// ServiceAlreadyRunning reports whether the profile targets a service that is already running,
// whose queues and database are shared with others. The run creates and changes nothing there.
func (p *Profile) ServiceAlreadyRunning() bool {
	return p.Service.Configured() && len(p.Service.Command) == 0 && p.Topology.Isolation == "predeclared"
}

// InboxNone is the value of inbox.strategy for runs without a database.
const InboxNone = "none"

// Workers configures spillway's built-in consumers.
type Workers struct {
	Count               int           `yaml:"count"`        // number of workers, each with its own connection; see PublishesOnly
	Processes           int           `yaml:"processes"`    // child processes, at most count; 0 runs the workers in-process
	Ack                 string        `yaml:"ack"`          // when to ack: "after-commit", "before-commit", "on-delivery" or "auto"
	Prefetch            int           `yaml:"prefetch"`     // unacked deliveries per worker, 1 to 65535; with rounds, Poll.Size
	Concurrency         int           `yaml:"concurrency"`  // concurrent handlers per worker, at most prefetch
	Connections         int           `yaml:"connections"`  // each worker's own database pool, which replaces PoolSize; 0 is the shared pool
	PoolSize            int           `yaml:"pool_size"`    // database connections that the workers of a process share; 0 is one per handler
	AckBatch            int           `yaml:"ack_batch"`    // acks per flush, at most prefetch
	AckInterval         time.Duration `yaml:"ack_interval"` // maximum time before a partial batch is flushed
	HandlerTimeout      time.Duration `yaml:"handler_timeout"`
	RetryPublishTimeout time.Duration `yaml:"retry_publish_timeout"` // for one publish to a retry tier or the parking queue
	Heartbeat           time.Duration `yaml:"heartbeat"`             // heartbeat interval, in whole seconds
	RateLimit           float64       `yaml:"rate_limit"`            // handler calls per second, all workers; 0 is no limit
	Poll                Poll          `yaml:"poll"`
	Batch               CallBatch     `yaml:"batch"`
	Service             ServiceTime   `yaml:"service"`
	Fail                Fail          `yaml:"fail"`
	Breaker             Breaker       `yaml:"breaker"`
	Adaptive            Adaptive      `yaml:"adaptive"`
	Scale               Scale         `yaml:"scale"`
}

// Adaptive configures each worker's concurrency limit, which shrinks when handlers get slow.
type Adaptive struct {
	Enabled bool          `yaml:"enabled"`
	Target  time.Duration `yaml:"target"` // a call that takes longer is too slow
	Min     int           `yaml:"least"`  // minimum and initial number of concurrent handlers
}

// Scale configures autoscaling by queue depth alone, without regard to the workers' dependencies.
type Scale struct {
	Max   int           `yaml:"most"`  // maximum workers; 0 disables autoscaling
	Depth int           `yaml:"depth"` // target of ready messages per worker
	Hold  time.Duration `yaml:"hold"`  // scale-down delay
}

// Fail holds the fractions of simulated handler failures, which add up to at most 1. Permanent,
// Refused and Dies are properties of a message and repeat on every attempt. Transient and Unknown
// are sampled per attempt for the remaining messages.
type Fail struct {
	Transient float64 `yaml:"transient"`
	Permanent float64 `yaml:"permanent"`
	Refused   float64 `yaml:"refused"` // a business refusal, which is a valid outcome
	Dies      float64 `yaml:"dies"`    // the handler crashes every time, until the delivery limit
	Unknown   float64 `yaml:"unknown"` // an unclassified error

	Time time.Duration `yaml:"time"` // of a failed call; 0 is the service time
}

// Breaker configures the circuit breaker of each worker. While it is open, the worker handles no
// message, so no attempts are used up.
type Breaker struct {
	Enabled        bool          `yaml:"enabled"`
	FailureRatio   float64       `yaml:"failure_ratio"`    // opens at this share of transient failures, above 0 to 1
	Window         time.Duration `yaml:"window"`           // sliding window
	MinSamples     int           `yaml:"min_samples"`      // minimum calls in the window
	OpenFor        time.Duration `yaml:"open_for"`         // time until the breaker becomes half-open
	HalfOpenProbes int           `yaml:"half_open_probes"` // probe calls while half-open; all must succeed
}

// Effect is the side effect that a handler has outside the database before it commits.
type Effect struct {
	Kind      string   `yaml:"kind"`       // "none", "http" or "command"
	Command   []string `yaml:"command"`    // for command: the program and its arguments
	URL       string   `yaml:"url"`        // for http; "" is the built-in endpoint
	Key       bool     `yaml:"key"`        // for http: send an idempotency key
	KeyFormat string   `yaml:"key_format"` // for http with a key: KeyQuoted or KeyBare
	Conflict  string   `yaml:"conflict"`   // for http with a key: meaning of 409, "busy" or "refused"
	Via       string   `yaml:"via"`        // for http: who sends it, "handler", or "intent": a relay, from a committed row
	Service   Remote   `yaml:"service"`    // for http without a URL: the built-in endpoint
}

// Remote configures the built-in HTTP endpoint, which simulates a remote service. Busy, Down and
// Unclear are fractions of its requests.
type Remote struct {
	Time    time.Duration `yaml:"time"`    // processing time
	Busy    float64       `yaml:"busy"`    // get 429 and have no effect
	Down    float64       `yaml:"down"`    // get 503 and have no effect
	Unclear float64       `yaml:"unclear"` // get 500 although they had an effect
}

// Inbox configures the idempotent inbox, which deduplicates messages in PostgreSQL.
type Inbox struct {
	Strategy     string    `yaml:"strategy"`      // "transaction", "statement", "batch" or "none"
	Batch        Batch     `yaml:"batch"`         // for the batch strategy
	InitialStock int64     `yaml:"initial_stock"` // units of each SKU at the start
	Events       Events    `yaml:"events"`        // outgoing events for business refusals
	Retention    Retention `yaml:"retention"`     // purging of old message ids
}

// Retention sets how long the inbox keeps message ids. A duplicate that arrives later is applied
// again.
type Retention struct {
	Policy        string        `yaml:"policy"`         // "none" (kept forever), "delete" or "partitions"
	Keep          time.Duration `yaml:"keep"`           // retention period, from a message's scheduled time
	Every         time.Duration `yaml:"every"`          // purge interval and partition width
	ReplayHorizon time.Duration `yaml:"replay_horizon"` // how long a message may still be republished
}

// Events configures the relays that publish an event for each business refusal. The inbox writes
// these events to an outbox table, in the transaction of the refusal.
type Events struct {
	Relay     string  `yaml:"relay"`      // whether relays run: "auto" (if refusals are possible), "on" or "off"
	Relays    int     `yaml:"relays"`     // number of relays, each with its own broker connection
	Batch     int     `yaml:"batch"`      // maximum rows that a relay claims in one batch
	KillShare float64 `yaml:"kill_share"` // probability of a crash per relay step
}

// Batch configures how the inbox groups deliveries into one commit. Each handler waits for its
// batch, so the number of handlers (workers.count x workers.concurrency) limits the batch size.
type Batch struct {
	Size   int           `yaml:"size"`   // maximum messages per commit
	Linger time.Duration `yaml:"linger"` // a batch waits this long to fill
	Lanes  int           `yaml:"lanes"`  // concurrent batches, each on its own connection
}

// Retry is the retry budget of each message.
type Retry struct {
	Attempts        int           `yaml:"attempts"`         // maximum attempts for a transient failure, 1 to 1000
	UnknownAttempts int           `yaml:"unknown_attempts"` // maximum attempts for an unclassified error, at most attempts
	MaxAge          time.Duration `yaml:"max_age"`          // an older message is parked; counted from its occurred_at field or its redrive
	Tokens          Tokens        `yaml:"tokens"`           // budget shared by all messages of a worker
}

// Tokens is the retry budget of each worker. It limits the retries of the last ten
// seconds, so that simultaneous failures do not multiply the load.
type Tokens struct {
	Ratio float64 `yaml:"ratio"` // retries allowed per first attempt, 0 to 10; 0 disables the budget
	Floor float64 `yaml:"floor"` // retries per second allowed in addition to Ratio
	Over  string  `yaml:"over"`  // for retries over the budget: "park", or "defer" to the last tier
}

// Order configures how workers handle events that arrive out of sequence. All events of one
// customer order form a sequence; see Aggregates.
type Order struct {
	Policy  string        `yaml:"policy"`  // "none", "ignore-stale", "wait-for-gap" or "sharded"
	Wait    time.Duration `yaml:"wait"`    // for wait-for-gap: maximum wait for a missing version
	Waiters int           `yaml:"waiters"` // for wait-for-gap: maximum number of missing versions
	Shards  int           `yaml:"shards"`  // for sharded: number of work queues
}

// Topology describes the exchanges and queues under test. A retry tier is a queue in which failed
// messages wait for their next attempt; the parking queue keeps those that are given up on.
type Topology struct {
	Nodes              int             `yaml:"nodes"`                // minimum cluster size, 1 to 5
	Isolation          string          `yaml:"isolation"`            // how runs are kept apart: "vhost", "prefix" or "predeclared" (existing queues)
	Declare            string          `yaml:"declare"`              // how queue settings are applied: "policy", "arguments" or "none"
	Management         string          `yaml:"management"`           // access to RabbitMQ's management API: "full", "read" or "none"
	Prefix             string          `yaml:"prefix"`               // name prefix
	QueueType          string          `yaml:"queue_type"`           // "quorum" or "classic"
	Queues             []Queue         `yaml:"queues"`               // the work queues; empty for one
	Subscriber         bool            `yaml:"subscriber"`           // bind a second queue to the orders exchange, as another subscriber would
	Subscribers        int             `yaml:"subscribers"`          // further queues that each get every message, and account for it
	Strategy           string          `yaml:"strategy"`             // how a failed message is retried; see StrategyTTLTiers and the constants beside it
	ReturnBy           string          `yaml:"return_by"`            // for delayed-retry, requeue and sleep: "reject" or "nack"
	DelayedRetryType   string          `yaml:"delayed_retry_type"`   // for delayed-retry: which requeued messages wait, "all", "failed" or "returned"
	Shards             int             `yaml:"shards"`               // for ttl-tiers: queues per delay, 1 to 16
	DeadLetterStrategy string          `yaml:"dead_letter_strategy"` // "at-least-once" or "at-most-once"
	DeliveryLimit      int             `yaml:"delivery_limit"`       // maximum requeues of one message, 1 to 1000, or -1 for no limit
	DeliveryLimitTo    string          `yaml:"delivery_limit_to"`    // destination at the limit: "parking", or "retry", which loses messages
	ConsumerTimeout    time.Duration   `yaml:"consumer_timeout"`     // maximum time unacked; 0 uses the broker's setting
	MaxLength          int             `yaml:"max_length"`           // length limit of the work queue; 0 is no limit
	MemoryLimit        int64           `yaml:"memory_limit"`         // the broker's memory watermark in bytes; 0 leaves it
	ReturnVia          string          `yaml:"return_via"`           // route from a tier to the work queue: "queue" (direct) or "exchange" (shared)
	ParkVia            string          `yaml:"park_via"`             // "publish": the worker publishes a copy; "reject": the broker dead-letters
	ParkingRetention   time.Duration   `yaml:"parking_retention"`    // message TTL of the parking queue; 0 keeps forever
	Tiers              []time.Duration `yaml:"tiers"`                // delay of each tier before Jitter and TimeScale, increasing
	Jitter             bool            `yaml:"jitter"`               // split each tier into sub-tiers at 0.8, 1.0 and 1.2 of its delay
	TimeScale          float64         `yaml:"time_scale"`           // factor for every tier's delay, above 0 to 1
}

// Kafka configures topics and consumers when the broker is Kafka.
type Kafka struct {
	Group       string        `yaml:"group"`        // GroupConsumer or GroupShare
	Partitions  int           `yaml:"partitions"`   // per work queue and retry tier; 0 is one per worker, or 1 for a share group
	Replicas    int           `yaml:"replicas"`     // replication factor; 0 is the cluster's default
	MinReplicas int           `yaml:"min_replicas"` // min.insync.replicas; 0 is the cluster's default
	Retention   time.Duration `yaml:"retention"`    // 0 keeps messages forever
	Commit      string        `yaml:"commit"`       // CommitNotes or CommitPlain
	Membership  string        `yaml:"membership"`   // MembershipAuto, MembershipDynamic or MembershipStatic
}

// JetStream configures streams and consumers when the broker is NATS JetStream.
type JetStream struct {
	MaxBytes      int64 `yaml:"max_bytes"`       // size limit per stream; 0 is no limit, unless the account requires one
	MaxAckPending int   `yaml:"max_ack_pending"` // limit on the work queue's unacked messages; 0 is no limit
	MaxDeliver    bool  `yaml:"max_deliver"`     // the server enforces topology.delivery_limit
}

// Network is the latency that is added for the entire run.
type Network struct {
	BrokerDelay   time.Duration `yaml:"broker_delay"`   // added to each round trip; 0 adds none
	DatabaseDelay time.Duration `yaml:"database_delay"` // like BrokerDelay, for the database
}

// Drain configures the phase after the load, in which the backlog is worked off.
type Drain struct {
	Timeout time.Duration `yaml:"timeout"`
}

// Redrive configures the phase after the drain, in which parked messages return to the work queue.
type Redrive struct {
	Rate      float64 `yaml:"rate"`       // messages per second; 0 disables the redrive
	StopShare float64 `yaml:"stop_share"` // stop when more than this fraction is parked again; 0 never stops
}

// Fault is one injected failure. It starts From after the start of the measured load, and its
// window lasts For.
type Fault struct {
	Kind    string        `yaml:"kind"` // see FaultKinds
	From    time.Duration `yaml:"from"`
	For     time.Duration `yaml:"for"`
	Fail    Fail          `yaml:"fail"`    // for workers.fail: the fractions during the fault
	Class   string        `yaml:"class"`   // for workers.fail and workers.slow: the message class that it hits; "" for all
	Workers int           `yaml:"workers"` // for workers.fail and workers.slow: it hits the first so many workers; 0 for all
	Factor  float64       `yaml:"factor"`  // for workers.slow: multiplies the service time, in place of Delay; 0 for none
	Times   int           `yaml:"times"`   // repetitions, spread evenly over the window
	Side    string        `yaml:"side"`    // for broker.close-connections: whose are closed, "producer", "workers" or "both"
	Point   string        `yaml:"point"`   // for workers.kill and service.lost-ack: when in a delivery it strikes
	Process string        `yaml:"process"` // for service.kill, .freeze and .stop: ProcessMain, ProcessAll or a name in service.also

	Leave     int           `yaml:"leave"`     // for postgres.pool-squeeze: remaining connections
	Binding   string        `yaml:"binding"`   // for topology.binding-removed: "orders" or "retry"
	By        string        `yaml:"by"`        // for topology.parking-unavailable: "binding" or "length"
	Minority  string        `yaml:"minority"`  // for broker.partition: the node to isolate, "leader" or "follower"
	Target    string        `yaml:"target"`    // for network.*: "broker" or "database"
	Delay     time.Duration `yaml:"delay"`     // for network.delay, network.jitter and workers.slow
	Bandwidth int64         `yaml:"bandwidth"` // for network.bandwidth: bytes/s per connection
}

// Expect is the expected outcome of the audit. Exceeding Lost, DuplicateEffects or MissingEffects
// breaks a guarantee; the other counts are checked as thresholds. A nil pointer stands for "any".
type Expect struct {
	Lost              int64  `yaml:"lost"`
	DuplicateEffects  int64  `yaml:"duplicate_effects"`
	MissingEffects    int64  `yaml:"missing_effects"`
	Shed              *int64 `yaml:"shed"`               // maximum messages that the load generator drops unsent
	Queued            *int64 `yaml:"queued"`             // maximum messages still queued at the end
	Parked            *int64 `yaml:"parked"`             // exact number of parked messages
	WithoutEffect     *int64 `yaml:"without_effect"`     // maximum messages that a user's service handled without an effect
	ConfirmedShortage *int64 `yaml:"confirmed_shortage"` // maximum messages that were offered but not confirmed
	OrderViolations   *int64 `yaml:"order_violations"`   // maximum; nil allows none if the policy guarantees order
	BusyMachine       bool   `yaml:"busy_machine"`       // findings about a busy machine are only warnings
}

// Sweep is the parameter grid of the sweep subcommand.
type Sweep struct {
	Vary   []Axis `yaml:"vary"`
	Repeat int    `yaml:"repeat"` // runs of each combination
}

// Axis is one profile key and the values that a sweep tries for it.
type Axis struct {
	Key    string   `yaml:"key" json:"key"`       // dotted, as for --set
	Values []string `yaml:"values" json:"values"` // two or more, as for --set
}
