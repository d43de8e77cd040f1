package result

// Stages splits the time from when a message was due to be sent until its effect was committed.
// Each stage is a mean in seconds over the same messages: those of the measured load that took
// effect. The stages that are not null add up to Total. A stage that cannot be seen is null, and
// its time is part of Unseen.
type Stages struct {
	Messages int64    `json:"messages"`
	Total    *float64 `json:"total"`

	BeforePublish *float64 `json:"before_publish"` // due to sent: confirm window, blocked connection, outbox
	Broker        *float64 `json:"broker"`         // sent to confirmed, or to delivered if that came first
	Ready         *float64 `json:"ready"`          // in the queue: from the end of the Broker stage, or of a retry delay, to the delivery
	Prefetch      *float64 `json:"prefetch"`       // delivered, waiting for a free handler
	Admission     *float64 `json:"admission"`      // waiting for the rate limit, the concurrency limit or the breaker
	Pool          *float64 `json:"pool"`           // waiting for a database connection, or for a batch to start
	Handler       *float64 `json:"handler"`        // the handler's own work, without pool and database
	Database      *float64 `json:"database"`       // statements and commit, with their round trips
	RetryDelay    *float64 `json:"retry_delay"`    // between a failed attempt and the end of its delay
	Unseen        *float64 `json:"unseen"`         // not attributable to a stage, such as time inside a user's service
}

// StagesOfAll returns the means over the finished and the unfinished messages, which is what a diagnosis needs, or nil.
func (r *Result) StagesOfAll() *Stages { return withUnfinished(r.Stages, r.UnfinishedStages) }

// StagesOfAll is Result.StagesOfAll for a class.
func (c *Class) StagesOfAll() *Stages { return withUnfinished(c.Stages, c.UnfinishedStages) }

func withUnfinished(finished, unfinished *Stages) *Stages {
	if unfinished == nil {
		return finished
	}
	return MeanStages([]*Stages{finished, unfinished})
}

// Stage is one row of Stages.
type Stage struct {
	Key     string // key in result.json
	Title   string
	Place   string // where a message is, in a sentence
	Seconds *float64
}

// List returns the stages in the order in which a message passes them.
func (s *Stages) List() []Stage {
	unseen := Stage{"unseen", "not attributed", "where it could not be observed", s.Unseen}
	switch {
	case s.Total == nil || s.Handler != nil:
	case s.Ready != nil:
		unseen.Title = "inside the service"
		unseen.Place = "in the service"
	default:
		unseen.Title = "queue and service"
		unseen.Place = "in the queues or the service"
	}
	return []Stage{
		{"before_publish", "producer, until sent", "in the producer", s.BeforePublish},
		{"broker", "broker", "in the broker", s.Broker},
		{"ready", "ready in the queue", "ready in the queue", s.Ready},
		{"prefetch", "prefetch buffer", "in a prefetch buffer", s.Prefetch},
		{"admission", "rate limit or breaker", "at the rate limit or breaker", s.Admission},
		{"pool", "connection pool", "waiting for a database connection", s.Pool},
		{"handler", "handler", "in the handler", s.Handler},
		{"database", "database", "in the database", s.Database},
		{"retry_delay", "retry delay", "in retry delays", s.RetryDelay},
		unseen,
	}
}

// MeanStages returns the stages of several sets of messages together. An entry may be nil.
func MeanStages(all []*Stages) *Stages {
	mean := &Stages{}
	for _, s := range all {
		if s == nil || s.Messages == 0 {
			continue
		}
		mean.Messages += s.Messages
		weight := float64(s.Messages) / float64(mean.Messages)
		sums := mean.fields()
		for i, field := range s.fields() {
			if *field != nil {
				before := OrZero(*sums[i])
				*sums[i] = new(before + weight*(**field-before))
			}
		}
	}
	return mean
}

func (s *Stages) fields() []**float64 {
	return []**float64{&s.Total, &s.BeforePublish, &s.Broker, &s.Ready, &s.Prefetch, &s.Admission, &s.Pool, &s.Handler, &s.Database, &s.RetryDelay, &s.Unseen}
}

// Utilization describes how busy each resource was during the measured load. Ratios are means over
// that time, from 0 to 1, and null where not measured. Unlike Stages, it includes the work on
// messages that never finished.
type Utilization struct {
	// Shares of the time of all handlers; the rest is idle.
	Handlers  *float64 `json:"handlers"`  // in an attempt, with pool and database
	Admission *float64 `json:"admission"` // holding a message that waits for the rate limit, the concurrency limit or the breaker
	// Shares of the busy time that Handlers measures.
	PoolWait *float64 `json:"pool_wait"`
	Database *float64 `json:"database"`
	Retries  *float64 `json:"retries"` // in attempts that failed, and in scheduling their retries

	// AttemptSeconds is the mean time of an attempt. Unlike Latencies.Service, it includes those that failed or timed out.
	AttemptSeconds *float64 `json:"attempt_seconds"`
	// WhileWaiting is null unless built-in handlers took messages that had waited.
	WhileWaiting *WhileWaiting `json:"while_waiting"`

	Prefetch      *float64 `json:"prefetch"`       // unacked deliveries at the consumers / the sum of their prefetch limits
	Pool          *float64 `json:"pool"`           // connections in use / pool size
	ConfirmWindow *float64 `json:"confirm_window"` // unconfirmed publishes / their limit
	Relay         *float64 `json:"relay"`          // share of the outbox relays' time spent claiming, publishing and marking rows

	BrokerBlocked *float64 `json:"broker_blocked"` // share of time in which an alarm or a quota blocked a publisher
	BrokerFlow    *float64 `json:"broker_flow"`    // share of samples in which the broker reported flow control

	// BrokerMemoryPeakBytes is the most that one node had in use, by RabbitMQ's management API. It is read only with
	// topology.queues, and for a threshold.
	BrokerMemoryPeakBytes *float64 `json:"broker_memory_peak_bytes"`

	// What the operating system says of the servers; null unless spillway started them, outside containers, and the run
	// had them to itself. The resident size is that of the largest node, from before the first message to the end of the drain.
	BrokerCPUCores             *float64 `json:"broker_cpu_cores"` // of all nodes
	BrokerCPUSecondsPerMessage *float64 `json:"broker_cpu_seconds_per_message"`
	DatabaseCPUCores           *float64 `json:"database_cpu_cores"`
	BrokerResidentStartBytes   *float64 `json:"broker_resident_start_bytes"`
	BrokerResidentPeakBytes    *float64 `json:"broker_resident_peak_bytes"`

	ReadyMean *float64 `json:"ready_mean"` // messages in the work queue that no consumer held

	// The deliveries of a user's service; null unless its acks were observed.
	UnackedMean       *float64 `json:"unacked_mean"`
	InProgressMean    *float64 `json:"in_progress_mean"`    // those in handlers, at least: from the order of the acks, and the busy sessions
	FastestAckSeconds *float64 `json:"fastest_ack_seconds"` // shortest time from a delivery to its ack, in the entire run
	AckBatchMean      *float64 `json:"ack_batch_mean"`      // deliveries that it acked together, in the entire run

	// DependencySlots is the share of service.dependency.slots that was busy, with failed calls too; nil
	// unless the stand-in has slots and a processing time.
	DependencySlots *float64 `json:"dependency_slots,omitempty"`

	// MainThread is the share of time in which the busiest main thread of a service's processes ran, or
	// waited for a CPU; null except on Linux.
	MainThread *float64 `json:"main_thread"`
	// SessionsAtPeak is the share of time in which as many database sessions were busy as at their
	// peak. It is near 1 if a pool, or the number of handlers, caps them.
	SessionsAtPeak *float64 `json:"sessions_at_peak"`

	DatabaseConnections      *float64 `json:"database_connections"`        // the most sessions of the consumers in a sample, also idle ones
	DatabaseRoundTripSeconds *float64 `json:"database_round_trip_seconds"` // median of a statement that does no work
	// DatabaseWaits are the sampled states of the handlers' sessions in pg_stat_activity, largest
	// first; null if they could not be read.
	DatabaseWaits []DatabaseWait `json:"database_waits"`
	// Unknown gives the reasons for unexpected nulls, such as a missing privilege.
	Unknown []string `json:"unknown"`
}

// WhileWaiting is what the handlers did while messages waited for them: a mean over the measured load, in which each
// moment counts by how long the messages that it handled had waited. The shares are those of Utilization.
type WhileWaiting struct {
	Handlers          float64 `json:"handlers"`
	Admission         float64 `json:"admission"`
	AttemptsPerSecond float64 `json:"attempts_per_second"`
}

// DatabaseWait is one wait event of PostgreSQL.
type DatabaseWait struct {
	Type     string  `json:"type"`     // wait_event_type, such as Lock or Client; "CPU" for an active session without a wait event
	Event    string  `json:"event"`    // wait_event, such as transactionid
	Sessions float64 `json:"sessions"` // mean number of sessions in this state; idle sessions outside a transaction are not counted
}

// ServerUsage is what the servers that spillway started have used in an interval. A field is nil if it was not read.
type ServerUsage struct {
	BrokerCores, DatabaseCores *float64
	BrokerResident             *float64 // bytes, of the largest node
}
