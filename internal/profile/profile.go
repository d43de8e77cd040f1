// Package profile is the description of one experiment: what to offer, who works on it, through which topology, what
// breaks meanwhile, and what must hold at the end.
//
// A profile goes YAML -> strict decode -> settings from the command line -> defaults once -> rules, all in Parse, which
// returns every problem with its position. After Parse a profile is never changed. The structs here are the shape: their
// yaml tags are the keys, and the table in fields.go says the rest of each key: default, range, choices, documentation.
// Decoding, validation, defaults and the JSON Schema all work from that one table. The decoder is written here, since
// every problem is reported at once and with its position. The package knows no server and no results.
package profile

import "time"

// Profile is one experiment. See the fields for units, ranges and defaults.
type Profile struct {
	Name        string            `yaml:"name"`        // letters, digits, dashes; required
	Description string            `yaml:"description"` // what the profile shows, in a paragraph
	Labels      map[string]string `yaml:"labels"`      // free text, copied to the result
	Seed        uint64            `yaml:"seed"`        // seeds every draw; 0 (default) takes one from the clock and records it
	Broker      string            `yaml:"broker"`      // BrokerRabbitMQ (default), BrokerJetStream, BrokerKafka or BrokerSQS
	Adapted     []string          `yaml:"adapted"`     // what ParseAdapted has changed for the broker, and why
	Load        Load              `yaml:"load"`
	Publish     Publish           `yaml:"publish"`
	Message     Message           `yaml:"message"` // of a service of the user's own; the next two also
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
	FaultOrder  string            `yaml:"fault_order"` // of the faults in the result: FaultOrderProfile (default) or FaultOrderEnd
	Thresholds  []string          `yaml:"thresholds"`  // "latency_seconds.confirm.p99<50ms": a path into result.json, one of < <= > >= ==, a number or duration
	Expect      Expect            `yaml:"expect"`
	Sweep       Sweep             `yaml:"sweep"` // of the verb sweep; a run ignores it
}

// NeedsDatabase reports whether a run of the profile has a database.
func (p *Profile) NeedsDatabase() bool {
	if p.InUse() {
		return p.Service.Done.SQL != ""
	}
	return p.Inbox.Strategy != InboxNone
}

// InUse reports whether the profile is for a service that runs already, with queues and a database that others use, too. The run makes and changes nothing
// there.
func (p *Profile) InUse() bool {
	return p.Service.Given() && len(p.Service.Command) == 0 && p.Topology.Isolation == "predeclared"
}

// InboxNone is the strategy of runs without a database.
const InboxNone = "none"

// UserService is the service of the user's own that works in place of spillway's workers. The zero value is none.
type UserService struct {
	Command []string          `yaml:"command"` // the program and its arguments; none for a service that runs already
	Count   int               `yaml:"count"`   // processes; default 1
	Env     map[string]string `yaml:"env"`     // templates of variables, see internal/experiment/service
	Ready   string            `yaml:"ready"`   // "consumers" (default): the work queue has one; or an address that answers 2xx
	Queue   string            `yaml:"queue"`   // the work queue; required
	Retry   []string          `yaml:"retry"`   // queues in which messages wait for their next attempt; default: found by dead-lettering
	Parking string            `yaml:"parking"` // the queue of messages that were given up; default: found by dead-lettering
	Observe string            `yaml:"observe"` // "auto" (default), "wire" or "outside"
	Done    Done              `yaml:"done"`
}

// Values of service.observe.
const (
	ObserveAuto    = "auto"
	ObserveWire    = "wire"
	ObserveOutside = "outside"
)

// Given reports whether there is such a service.
func (s *UserService) Given() bool { return s.Queue != "" }

// Unchecked reports whether there is a service of which nobody tells what it has done.
func (s *UserService) Unchecked() bool { return s.Given() && !s.Done.Given() }

// Done says how a run learns what the service has done: by a query, by events, or not at all.
type Done struct {
	SQL      string    `yaml:"sql"`      // gives the id, and optionally the time, of each message that is done since $1
	Effects  string    `yaml:"effects"`  // gives id and number of effects; default: the rows of sql
	Key      string    `yaml:"key"`      // template of a business key that they give in place of the id, see envelope.Key
	Versions string    `yaml:"versions"` // gives each order and the version that the service has kept
	Event    DoneEvent `yaml:"event"`
}

// Given reports whether anybody tells what the service has done.
func (d *Done) Given() bool { return d.SQL != "" || d.Event.Exchange != "" }

// DoneEvent says which events of a service tell that a message was handled. Without an exchange there are none.
type DoneEvent struct {
	Exchange   string `yaml:"exchange"`
	RoutingKey string `yaml:"routing_key"` // of the binding; default "#", all of a topic exchange
	ID         string `yaml:"id"`          // where the id of that message stands, see envelope.IDPlace; default "correlation_id"
}

// Setup is what the service needs before it starts.
type Setup struct {
	Definitions string   `yaml:"definitions"` // a file in the broker's own format; without it the service declares its queues
	SQL         []string `yaml:"sql"`         // files and directories, in the order in which they are run
	Command     []string `yaml:"command"`     // a migration tool and its arguments; runs after SQL
}

// Workers is the service side.
type Workers struct {
	Count               int           `yaml:"count"`                 // workers, each with a connection of its own; default 2
	Processes           int           `yaml:"processes"`             // of their own, at most count; 0 (default) is none
	Ack                 string        `yaml:"ack"`                   // "after-commit" (default), "before-commit", "on-delivery" or "auto"
	Prefetch            int           `yaml:"prefetch"`              // unacked deliveries per worker, 1 to 65535; default 50
	Concurrency         int           `yaml:"concurrency"`           // handlers at once per worker, at most prefetch; default 8, or prefetch when lower
	PoolSize            int           `yaml:"pool_size"`             // database connections for the handlers of each worker process; 0 (default) is one for each handler
	AckBatch            int           `yaml:"ack_batch"`             // acks gathered before a flush, at most prefetch; default 16, or prefetch when lower
	AckInterval         time.Duration `yaml:"ack_interval"`          // a partial batch is flushed after this; default 5ms
	HandlerTimeout      time.Duration `yaml:"handler_timeout"`       // default 10s
	RetryPublishTimeout time.Duration `yaml:"retry_publish_timeout"` // for one publish to a tier or parking; default 5s
	Heartbeat           time.Duration `yaml:"heartbeat"`             // of the workers' connections, whole seconds; default 10s
	RateLimit           float64       `yaml:"rate_limit"`            // handler starts per second towards the database, all workers; 0 (default) is none
	Service             Service       `yaml:"service"`
	Fail                Fail          `yaml:"fail"`
	Breaker             Breaker       `yaml:"breaker"`
	Adaptive            Adaptive      `yaml:"adaptive"`
	Scale               Scale         `yaml:"scale"`
}

// Adaptive lets fewer handlers work at once when they get slow.
type Adaptive struct {
	Enabled bool          `yaml:"enabled"` // default false
	Target  time.Duration `yaml:"target"`  // a call that takes longer is too slow; default 100ms
	Min     int           `yaml:"least"`   // handlers that may always work; default 1
}

// Scale adds workers while the queue is deep, and knows nothing of what they call.
type Scale struct {
	Max   int           `yaml:"most"`  // workers; 0 (default) is workers.count, always
	Depth int           `yaml:"depth"` // ready messages that are worth a worker; default 100
	Hold  time.Duration `yaml:"hold"`  // one goes when fewer have been enough for this long; default 30s
}

// Service is simulated work before the transaction.
type Service struct {
	Distribution string        `yaml:"distribution"` // "fixed" (default), "uniform", "exponential" or "lognormal"
	Mean         time.Duration `yaml:"mean"`         // of fixed, exponential and lognormal; default 0
	Min          time.Duration `yaml:"min"`          // of uniform
	Max          time.Duration `yaml:"max"`          // of uniform
	Sigma        float64       `yaml:"sigma"`        // of lognormal: standard deviation of the logarithm; default 0.5
	Slots        int           `yaml:"slots"`        // calls worked on at once, for all workers; 0 (default) has no bound
}

// Fail says how often handlers fail by themselves; the shares add up to at most 1. Permanent, refused and dies are properties
// of a message, the same on every attempt; transient and unknown are drawn for each attempt at the others.
type Fail struct {
	Transient float64 `yaml:"transient"`
	Permanent float64 `yaml:"permanent"`
	Refused   float64 `yaml:"refused"` // a business refusal, which is a result
	Dies      float64 `yaml:"dies"`    // the handler ends without a result, each time: the broker's delivery limit is what ends it
	Unknown   float64 `yaml:"unknown"` // an error of no known class
}

// Breaker is the circuit breaker in front of the handlers, one for all workers. While it is open no message is taken:
// attempts are not burnt.
type Breaker struct {
	Enabled        bool          `yaml:"enabled"`          // default false
	FailureRatio   float64       `yaml:"failure_ratio"`    // opens at this share of transient failures, above 0 to 1; default 0.5
	Window         time.Duration `yaml:"window"`           // over this long; default 5s
	MinSamples     int           `yaml:"min_samples"`      // and at least so many; default 20
	OpenFor        time.Duration `yaml:"open_for"`         // then half-open; default 1s
	HalfOpenProbes int           `yaml:"half_open_probes"` // handlers let through while half-open; all must succeed to close; default 3
}

// Effect is what handlers do outside the database, before they commit there.
type Effect struct {
	Kind      string   `yaml:"kind"`       // "none" (default), "http" or "command"
	Command   []string `yaml:"command"`    // of command: the program and its arguments
	URL       string   `yaml:"url"`        // of http: where to post; "" (default) is a service of our own
	Key       bool     `yaml:"key"`        // of http: whether calls carry an idempotency key; default true
	KeyFormat string   `yaml:"key_format"` // of http with a key: KeyQuoted (default) or KeyBare
	Conflict  string   `yaml:"conflict"`   // of http with a key: what the answer 409 says; "busy" (default) or "refused"
	Via       string   `yaml:"via"`        // of http: "handler" (default), or "intent": noted with the claim, and called by a relay
	Service   Remote   `yaml:"service"`    // of http without a url: how bad our own is
}

// Remote is a service of our own on the other side of a call. The shares are of the calls.
type Remote struct {
	Time    time.Duration `yaml:"time"`    // of each call; default 5ms
	Busy    float64       `yaml:"busy"`    // answered 429, nothing done; default 0
	Down    float64       `yaml:"down"`    // answered 503, nothing done; default 0
	Unclear float64       `yaml:"unclear"` // done, and answered 500; default 0
}

// Inbox is the idempotent inbox.
type Inbox struct {
	Strategy     string    `yaml:"strategy"`      // "transaction" (default), "statement", "batch" or "none"
	Batch        Batch     `yaml:"batch"`         // of batch
	InitialStock int64     `yaml:"initial_stock"` // units of each SKU at the start; default 1000000000
	Events       Events    `yaml:"events"`        // of refusals
	Retention    Retention `yaml:"retention"`     // of claims
}

// Retention says how long the inbox knows a message. What it has forgotten is applied again when it comes again.
type Retention struct {
	Policy        string        `yaml:"policy"`         // "none" (default: kept for ever), "delete" or "partitions"
	Keep          time.Duration `yaml:"keep"`           // from the instant a message was due; default 168h
	Every         time.Duration `yaml:"every"`          // between purges, and the width of a partition; default 1m
	ReplayHorizon time.Duration `yaml:"replay_horizon"` // how long after it was due somebody may publish a message again; default 24h
}

// Events says how the outgoing events of refusals, which the inbox writes to its outbox, reach the broker.
type Events struct {
	Relay     string  `yaml:"relay"`      // "auto" (default: where the profile can refuse), "on" or "off"
	Relays    int     `yaml:"relays"`     // each with a connection to the broker; default 1
	Batch     int     `yaml:"batch"`      // most rows of a claim; default 512
	KillShare float64 `yaml:"kill_share"` // share of a relay's steps at which it dies; default 0
}

// Batch says how the inbox gathers deliveries into one commit. Handlers wait for their batch, so it is only as large as the
// number of handlers (workers.count x workers.concurrency) lets it be.
type Batch struct {
	Size   int           `yaml:"size"`   // messages in one commit, at most; default 256
	Linger time.Duration `yaml:"linger"` // a batch waits this long to fill; default 5ms
	Lanes  int           `yaml:"lanes"`  // batches under way at once, each on a connection of its own; default 2
}

// Retry is the budget of a message.
type Retry struct {
	Attempts        int           `yaml:"attempts"`         // attempts of a transient failure before parking, 1 to 1000; default 10
	UnknownAttempts int           `yaml:"unknown_attempts"` // attempts of an unknown error, at most attempts; default 3, or attempts when lower
	MaxAge          time.Duration `yaml:"max_age"`          // from occurred_at (or a redrive); default 1h
	Tokens          Tokens        `yaml:"tokens"`           // budget of all messages together
}

// Tokens bounds what retries add to the load, over all messages and the last ten seconds.
type Tokens struct {
	Ratio float64 `yaml:"ratio"` // retries for each first attempt, 0 to 10; 0 (default) is no such budget
	Floor float64 `yaml:"floor"` // retries per second beside them; default 10
	Over  string  `yaml:"over"`  // what becomes of a retry beyond: "park" (default) or "defer", to the last tier
}

// Order is what becomes of events about one order that come to workers in another order than they happened in.
type Order struct {
	Policy  string        `yaml:"policy"`  // "none" (default), "ignore-stale", "wait-for-gap" or "sharded"
	Wait    time.Duration `yaml:"wait"`    // of wait-for-gap: the longest wait for a missing version; default 1m
	Waiters int           `yaml:"waiters"` // of wait-for-gap: how far an event may be ahead of its order; default 100
	Shards  int           `yaml:"shards"`  // of sharded: work queues; default 2
}

// Topology is the exchanges and queues under test.
type Topology struct {
	Nodes              int             `yaml:"nodes"`                // that the broker's cluster has at least, 1 (default) to 5; servers of our own have so many
	Isolation          string          `yaml:"isolation"`            // "vhost" (default), "prefix" or "predeclared"
	Declare            string          `yaml:"declare"`              // "policy" (default), "arguments" or "none"
	Management         string          `yaml:"management"`           // "full" (default), "read" or "none"
	Prefix             string          `yaml:"prefix"`               // names start with it; default "" (or the run id with isolation prefix)
	QueueType          string          `yaml:"queue_type"`           // "quorum" (default) or "classic"
	Subscriber         bool            `yaml:"subscriber"`           // whether another service has a queue at the orders exchange; default false
	Strategy           string          `yaml:"strategy"`             // "ttl-tiers" (default), "delayed-retry", "requeue", "sleep" or "message-ttl"
	ReturnBy           string          `yaml:"return_by"`            // of delayed-retry, requeue and sleep: "reject" (default) or "nack"
	DelayedRetryType   string          `yaml:"delayed_retry_type"`   // of delayed-retry: "all" (default), "failed" or "returned"
	Shards             int             `yaml:"shards"`               // of ttl-tiers: queues of the same delay, 1 (default) to 16
	DeadLetterStrategy string          `yaml:"dead_letter_strategy"` // "at-least-once" (default) or "at-most-once"
	DeliveryLimit      int             `yaml:"delivery_limit"`       // of the work queue, 1 to 1000, or -1 for none; default 8
	DeliveryLimitTo    string          `yaml:"delivery_limit_to"`    // "parking" (default) or "retry", a cycle that loses messages: refused unless expect.lost allows it
	ConsumerTimeout    time.Duration   `yaml:"consumer_timeout"`     // after which an unacked delivery costs its consumer; 0 (default) is the broker's own
	MaxLength          int             `yaml:"max_length"`           // of the work queue; 0 (default) is none
	ReturnVia          string          `yaml:"return_via"`           // "queue" (default) or "exchange"
	ParkVia            string          `yaml:"park_via"`             // "publish" (default) or "reject"
	ParkingRetention   time.Duration   `yaml:"parking_retention"`    // message TTL of parking; 0 (default) keeps for ever
	Tiers              []time.Duration `yaml:"tiers"`                // nominal delays, rising; default 5s, 30s, 5m
	Jitter             bool            `yaml:"jitter"`               // split each tier into sub-tiers at 0.8, 1.0 and 1.2 of its delay; default true
	TimeScale          float64         `yaml:"time_scale"`           // every tier delay is multiplied by it, above 0 to 1; default 1
}

// Kafka is how the topics are made, where the broker is that.
type Kafka struct {
	Group       string        `yaml:"group"`        // that the workers are: GroupConsumer (default) or GroupShare
	Partitions  int           `yaml:"partitions"`   // of the work queue and of each retry tier; 0 (default) is as many as workers
	Replicas    int           `yaml:"replicas"`     // brokers that have each message; 0 (default) is the cluster's default
	MinReplicas int           `yaml:"min_replicas"` // of these, that must have it before it is confirmed; 0 (default) is the cluster's default
	Retention   time.Duration `yaml:"retention"`    // after which messages are removed, read or not; 0 (default) is never
	Commit      string        `yaml:"commit"`       // CommitNotes (default) or CommitPlain
	Membership  string        `yaml:"membership"`   // MembershipAuto (default), MembershipDynamic or MembershipStatic
}

// JetStream is how streams and consumers are made, where the broker is that.
type JetStream struct {
	MaxBytes      int64 `yaml:"max_bytes"`       // of each stream; 0 (default) is no limit, unless the account requires one
	MaxAckPending int   `yaml:"max_ack_pending"` // of the work queue; 0 (default) is no limit
	MaxDeliver    bool  `yaml:"max_deliver"`     // the server enforces topology.delivery_limit; default false
}

// Network is how far away the servers are, over the whole run.
type Network struct {
	BrokerDelay   time.Duration `yaml:"broker_delay"`   // added to each round trip; 0 (default) adds none
	DatabaseDelay time.Duration `yaml:"database_delay"` // the same
}

// Drain is the end of the load: how long the backlog may take.
type Drain struct {
	Timeout time.Duration `yaml:"timeout"` // default 60s
}

// Redrive is a phase after the drain: what lies in parking goes back to the work queue.
type Redrive struct {
	Rate      float64 `yaml:"rate"`       // messages per second; 0 (default) is no such phase
	StopShare float64 `yaml:"stop_share"` // ends it when more of what was moved is parked again; default 0.5, 0 never
}

// Fault is one failure on purpose. From is counted from the start of the measured load.
type Fault struct {
	Kind  string        `yaml:"kind"` // see FaultKinds
	From  time.Duration `yaml:"from"`
	For   time.Duration `yaml:"for"`
	Fail  Fail          `yaml:"fail"`  // of workers.fail: the shares inside the window
	Times int           `yaml:"times"` // of broker.close-connections, workers.kill and service.kill: how often, evenly over the window; default 1
	Side  string        `yaml:"side"`  // of broker.close-connections: "producer", "workers" or "both" (default)
	Point string        `yaml:"point"` // of workers.kill: "before-commit", "after-commit" (default) or "after-retry"

	Leave     int           `yaml:"leave"`     // of postgres.pool-squeeze: connections that are left; default 1
	Binding   string        `yaml:"binding"`   // of topology.binding-removed: "orders" (default) or "retry"
	By        string        `yaml:"by"`        // of topology.parking-unavailable: "binding" (default) or "length"
	Minority  string        `yaml:"minority"`  // of broker.partition: the node that is cut off, "leader" (default) or "follower"
	Target    string        `yaml:"target"`    // of network.*: "broker" (default) or "database"
	Delay     time.Duration `yaml:"delay"`     // of network.delay and network.jitter; default 100ms
	Bandwidth int64         `yaml:"bandwidth"` // of network.bandwidth: bytes per second of each connection; default 65536
}

// Expect is what the profile declares about the account. The guarantees fail a run beyond these; the rest are
// expectations whose breach is a failed threshold. A nil pointer is "do not check".
type Expect struct {
	Lost              int64  `yaml:"lost"`               // default 0
	DuplicateEffects  int64  `yaml:"duplicate_effects"`  // default 0
	MissingEffects    int64  `yaml:"missing_effects"`    // default 0
	Shed              *int64 `yaml:"shed"`               // at most; default 0; "any" lifts it
	Queued            *int64 `yaml:"queued"`             // at most, at the end; default 0; "any" lifts it
	Parked            *int64 `yaml:"parked"`             // exactly; default: not checked
	WithoutEffect     *int64 `yaml:"without_effect"`     // at most; default: not checked
	ConfirmedShortage *int64 `yaml:"confirmed_shortage"` // offered - confirmed at most; default 0; "any" lifts it
	OrderViolations   *int64 `yaml:"order_violations"`   // at most; default: none where the order policy promises so, else not checked
	BusyMachine       bool   `yaml:"busy_machine"`       // whether findings on a machine that gave no time only warn; default false
}

// Sweep says which settings are tried against each other.
type Sweep struct {
	Vary   []Axis `yaml:"vary"`
	Repeat int    `yaml:"repeat"` // runs of each combination; default 2
}

// Axis is one key of a profile and the values that it takes in turn.
type Axis struct {
	Key    string   `yaml:"key" json:"key"`       // dotted, as for --set
	Values []string `yaml:"values" json:"values"` // two or more, as for --set
}
