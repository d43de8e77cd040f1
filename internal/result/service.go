package result

import "cmp"

// Values of UserService.Observed: through a proxy that reads the service's broker traffic, or only
// through queue depths and service.done.
const (
	ObservedWire    = "wire"
	ObservedOutside = "outside"
)

// UserService is what a user's own service used, and what it did on its broker connections.
type UserService struct {
	Observed string `json:"observed"`
	// LatencyEnd is what ends the latency of most messages: EndCommit or one of the others. It is "" if
	// none has a latency.
	LatencyEnd string    `json:"latency_end"`
	Commits    *Commits  `json:"commits"` // null if they were not read
	Effects    []Effects `json:"effects"` // those outside PostgreSQL; null if the run has no source for them

	// Outcomes is nil in drills, after an incomplete audit, and in results of earlier releases. It has events only if
	// EventsCounted is set.
	Outcomes      []Outcome `json:"outcomes,omitempty"`
	EventsCounted bool      `json:"events_counted,omitempty"`

	FollowUps *FollowUps       `json:"follow_ups,omitempty"` // nil unless a drill has compared the events of a consumer
	Shortened *ShortenedDelays `json:"shortened,omitempty"`  // nil without topology.time_scale
	Path      *MessagePath     `json:"path,omitempty"`       // nil if the service is the producer, and in results of earlier releases

	Exits []ServiceExit `json:"exits,omitempty"` // in their order; nil if there was none

	// These cover all processes of all instances. They are null if the processes could not be seen,
	// and in results of earlier releases. Only the peak includes start-ups.
	CPUSecondsPerMessage        *float64 `json:"cpu_seconds_per_message"`
	CPUCores                    *float64 `json:"cpu_cores"` // mean during the load
	MemoryPeakBytes             *float64 `json:"memory_peak_bytes"`
	MemoryGrowthBytesPerMessage *float64 `json:"memory_growth_bytes_per_message"` // 0 unless memory kept rising

	// Incomplete is the reason that some traffic was not parsed, or "". The fields below are null
	// if it is set, or if the service was observed from outside.
	Incomplete  string             `json:"incomplete"`
	Connections *int64             `json:"connections"`
	Consumers   []ServiceConsumer  `json:"consumers"`
	Publishes   []ServicePublishes `json:"publishes"`
	Attempts    *ServiceAttempts   `json:"attempts,omitempty"`
	// ChannelErrors counts the channels that the broker closed while they had unsettled deliveries, or for a wrong ack.
	ChannelErrors *int64 `json:"channel_errors,omitempty"`
	// EventIDs is nil unless a drill or a gate saw an event with an id published again.
	EventIDs *EventIDs `json:"event_ids,omitempty"`
	// DeliveriesWithoutID counts the deliveries from the queues of Consumers that had no id of the run, such as
	// retries that the service published without it. No other count has them.
	DeliveriesWithoutID int64 `json:"deliveries_without_id,omitempty"`
	// SharedWork means that several connections were seen to get messages in turn. It is not saved.
	SharedWork bool `json:"-"`
}

// MessagePath is the size of the load's messages, and the queues besides the work queue that they may reach.
type MessagePath struct {
	BodyBytes int      `json:"body_bytes"` // mean of the templates in message.body
	Retry     []string `json:"retry"`      // as the profile names them, or as they were declared when the load began
	Parking   string   `json:"parking"`    // the same; "" if there is none
	// DeadLetters means that the broker routes what the work queue gives up to another queue.
	DeadLetters bool `json:"dead_letters,omitempty"`

	Limits *QueueLimits `json:"limits,omitempty"` // of the work queue; nil except on RabbitMQ, and in results of earlier releases
	// RetryQueues has the retry queues at the end of the run, also those that the service declared during it.
	// Like ParkingLimits, it is nil except on RabbitMQ, and in results of earlier releases.
	RetryQueues   []RetryQueue `json:"retry_queues,omitempty"`
	ParkingLimits *QueueLimits `json:"parking_limits,omitempty"`
}

// EventIDs counts the events that a service published again, after a further delivery of their message. A subscriber can
// drop such a repeat only if it has kept its id.
type EventIDs struct {
	Kept    int64 `json:"kept"`
	Changed int64 `json:"changed"`
}

// RetryQueue is a queue in which messages wait for their next attempt.
type RetryQueue struct {
	Name   string      `json:"name"`
	Limits QueueLimits `json:"limits"` // with the TTL of production, also if the run has shortened it
	// DeclaredTTLSeconds is its x-message-ttl, which a policy may have lowered.
	DeclaredTTLSeconds float64 `json:"declared_ttl_seconds,omitempty"`
}

// QueueLimits are the limits that a queue's arguments and policies set. A limit that is not set is left out.
type QueueLimits struct {
	TTLSeconds             float64 `json:"ttl_seconds,omitempty"`
	ConsumerTimeoutSeconds float64 `json:"consumer_timeout_seconds,omitempty"`
	NoConsumerTimeout      bool    `json:"no_consumer_timeout,omitempty"` // not even the broker's, as for a classic queue since RabbitMQ 4.3
	MaxLength              *int64  `json:"max_length,omitempty"`
	MaxLengthBytes         *int64  `json:"max_length_bytes,omitempty"`
	DeliveryLimit          *int64  `json:"delivery_limit,omitempty"` // of a quorum queue; earlier releases took 20 as the default of RabbitMQ 3.x too
}

// MaxMessages returns how many ready messages with a body of that size the queue takes, at least 1.
// It returns 0 if the queue has no limit, and for nil limits.
func (l *QueueLimits) MaxMessages(bodyBytes int) (messages float64) {
	if l == nil {
		return 0
	}
	if l.MaxLength != nil {
		messages = max(1, float64(*l.MaxLength))
	}
	if l.MaxLengthBytes != nil {
		fitting := max(1, float64(*l.MaxLengthBytes/int64(max(1, bodyBytes))))
		messages = min(fitting, cmp.Or(messages, fitting))
	}
	return messages
}

// Values of UserService.LatencyEnd.
const (
	EndCommit = "commit"
	EndAck    = "ack"
	EndRow    = "row"    // the time column of service.done.sql, which may be the start of the transaction
	EndEvent  = "event"  // the arrival of the event of service.done.event
	EndEffect = "effect" // the arrival of the first call or mail at a stand-in
)

// Commits is what a run has read of the commits of a user's service.
type Commits struct {
	Count       int64    `json:"count"`           // those that changed a row
	Tables      []string `json:"tables"`          // the tables that they changed, except for ignored ones
	Compared    bool     `json:"compared"`        // a drill has compared all writes with those of a reference run
	NotCompared string   `json:"not_compared"`    // why a drill could not; "" in other runs
	Draft       string   `json:"draft,omitempty"` // a proposal for service.writes, from the steady load of drills without it
	// Equal is nil unless the final rows equal those of a reference run.
	Equal *EqualRows `json:"equal,omitempty"`
	// Schema has all tables, also unchanged ones. It is nil except in the pairs of gate --base.
	Schema []TableSchema `json:"schema,omitempty"`
}

// TableSchema is a table of a service.
type TableSchema struct {
	Name    string   `json:"name"`
	Columns []string `json:"columns,omitempty"`
}

// ChannelErrors returns UserService.ChannelErrors, or nil without a service.
func (r *Result) ChannelErrors() *int64 {
	if r.Service == nil {
		return nil
	}
	return r.Service.ChannelErrors
}

// OmittedLateEvents is the entry of EqualRows.Omitted for the events that service.late_events allows to be skipped.
const OmittedLateEvents = "the effects of late events"

// EqualRows has the limits of a comparison that found no difference.
type EqualRows struct {
	// Counters are the listed effects that count messages, if no commit names a message. Only they can show a loss.
	Counters             []string `json:"counters,omitempty"`
	Omitted              []string `json:"omitted"`                // what was not compared, such as a serial key
	TimeToleranceSeconds float64  `json:"time_tolerance_seconds"` // for times that move with the run; 0 without any
}

// Commits returns what the run has read of its service's commits, or nil.
func (r *Result) Commits() *Commits {
	if r.Service == nil {
		return nil
	}
	return r.Service.Commits
}

// AcksEarly reports whether messages left the queue before the service had worked on them.
func (r *Result) AcksEarly() bool {
	return r.HasFinding(CodeAutoAck) || r.HasFinding(CodeAckBeforeCommit)
}

// Handled returns the messages per second that the consumers finished, with or without an effect, or nil. A service that
// acks early takes them as fast as they come, so only its effects count, if they were seen.
func (r *Result) Handled() *float64 {
	if r.AcksEarly() && OrZero(r.Rates.Applied) > 0 {
		return r.Rates.Applied
	}
	return cmp.Or(r.Rates.Settled, r.Rates.Applied)
}

// ServiceConsumer counts the run's messages that a service consumed from one queue.
type ServiceConsumer struct {
	Queue      string `json:"queue"`
	Prefetch   int    `json:"prefetch"` // the first prefetch limit seen; 0 is unlimited
	AutoAck    bool   `json:"auto_ack"`
	Deliveries int64  `json:"deliveries"`
	Acked      int64  `json:"acked"`
	Requeued   int64  `json:"requeued"` // requeued by a nack or a reject
	Rejected   int64  `json:"rejected"` // nacked or rejected without requeue
	Released   int64  `json:"released"` // unacked when their channel closed
	Polled     bool   `json:"polled"`   // the last delivery was by basic.get, which has no prefetch

	// These are nil unless the service has service.also, or {{class}} in its routing key.
	Classes   []string `json:"classes,omitempty"`   // those whose messages were first delivered from this queue
	Processes []string `json:"processes,omitempty"` // those seen to consume it, named as in faults[].process
}

// ServicePublishes counts what a service published to one route with the id of one of the run's
// messages: retries, parked copies and events.
type ServicePublishes struct {
	Exchange   string `json:"exchange"`
	RoutingKey string `json:"routing_key"`
	Published  int64  `json:"published"`
	Confirmed  *int64 `json:"confirmed"`          // null without publisher confirms
	Nacked     *int64 `json:"nacked"`             // null without publisher confirms
	Returned   *int64 `json:"returned"`           // null without the mandatory flag
	Expiring   bool   `json:"expiring,omitempty"` // some had an expiration of their own
}

// Roles of a queue.
const (
	RoleWork    = "work"    // has consumers
	RoleRetry   = "retry"   // its messages return later
	RoleParking = "parking" // its messages stay
)

// QueueAtEnd is a queue in which the audit found messages of the run.
type QueueAtEnd struct {
	Name     string `json:"name"`
	Role     string `json:"role"`
	Messages int64  `json:"messages"`
}

// ResourcePaths returns the paths of what a service's processes used, in display order.
func ResourcePaths() []string {
	return []string{"service.cpu_seconds_per_message", "service.cpu_cores", "service.memory_peak_bytes", "service.memory_growth_bytes_per_message"}
}
