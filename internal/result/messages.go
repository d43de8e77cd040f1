package result

import (
	"cmp"
	"slices"
	"strings"
)

// Messages accounts for every message of the run, warm-up included. Fields count distinct messages
// unless noted. An effect is what handling a message writes to the database, a tier is a retry
// queue with a fixed delay, and the audit reads the database and the queues after the run.
//
// These identities hold for the producer's publishes, counting each message by its last outcome:
//
//	offered   = shed + outbox_pending + confirmed + returned + nacked + unknown
//	publishes = offered - shed - outbox_pending + republished
//
// The final state of a message is the first that applies:
//
//	applied | refused | ignored > parked > given up | queued > expired > lost
//
// If effects are not checked, the order is parked > queued > settled, and applied and lost are
// unknown.
type Messages struct {
	Offered             int64            `json:"offered"`              // due to be sent
	Shed                int64            `json:"shed"`                 // due but not sent
	OutboxPending       int64            `json:"outbox_pending"`       // in the outbox, not yet sent
	Confirmed           int64            `json:"confirmed"`            // the broker took responsibility
	Returned            int64            `json:"returned"`             // no queue was bound
	Nacked              int64            `json:"nacked"`               // rejected by the broker
	Unknown             int64            `json:"unknown"`              // no confirm or nack; may have arrived
	Publishes           int64            `json:"publishes"`            // publishes by the producer, repeats included
	Republished         int64            `json:"republished"`          // publishes that repeated a message
	Delivered           int64            `json:"delivered"`            // deliveries to workers
	Redelivered         int64            `json:"redelivered"`          // deliveries flagged as redelivered
	Applied             int64            `json:"applied"`              // a first-time effect is in the database
	Refused             int64            `json:"refused"`              // a business refusal is in the database
	Ignored             int64            `json:"ignored"`              // superseded by a later event, or of an unknown type
	DuplicateDeliveries int64            `json:"duplicate_deliveries"` // deliveries that the inbox recognised as duplicates
	RetriesScheduled    int64            `json:"retries_scheduled"`    // retry copies confirmed in a tier, or requeues if topology.strategy makes no copy
	Parked              int64            `json:"parked"`
	ParkedValid         *int64           `json:"parked_valid"` // parked messages other than those that the profile made invalid on purpose; null in older results
	ParkedByReason      map[string]int64 `json:"parked_by_reason"`
	DroppedParked       *int64           `json:"dropped_parked"`      // of the parked, those that a limit of the work queue dead-lettered before their delivery; null if unknown
	GivenUp             *int64           `json:"given_up"`            // kept by the broker, which will not deliver them again; null in older results
	QueuedAtEnd         int64            `json:"queued_at_end"`       // in the work queue or a tier, to be delivered
	OnlyCounted         *int64           `json:"only_counted"`        // parked or queued, known by queue depth and not by id; null in older results
	Queues              []QueueAtEnd     `json:"queues"`              // where parked and queued messages are; null if the queues were not read
	Expired             int64            `json:"expired"`             // removed by the parking queue's TTL
	ExpiredValid        *int64           `json:"expired_valid"`       // as ParkedValid, among the expired
	Settled             int64            `json:"settled"`             // left the queues of a service whose effects are not checked
	Lost                int64            `json:"lost"`                // confirmed, but not found by the audit
	Dropped             *int64           `json:"dropped"`             // of the lost, those that a limit of the work queue dropped; null if unknown
	NotAudited          int64            `json:"not_audited"`         // not found by an incomplete audit; possibly lost
	DuplicateEffects    int64            `json:"duplicate_effects"`   // effects beyond the first of each message
	MissingEffects      int64            `json:"missing_effects"`     // recorded as handled in the inbox, but without an effect
	Overlaps            int64            `json:"overlaps"`            // in two states, such as applied and parked
	Unacked             *int64           `json:"unacked"`             // applied by a user's service, and back in the work queue after it stopped; null if spillway did not stop one
	NeverAcked          *int64           `json:"never_acked"`         // of the unacked, those that the service had and did not ack; null without proof
	InvalidApplied      *int64           `json:"invalid_applied"`     // deliberately invalid messages that took effect; null without load.bad, or if unknown
	WithoutEffect       *int64           `json:"without_effect"`      // of those applied, handled without an effect; null without service.done.effects
	OrderViolations     *int64           `json:"order_violations"`    // null when no event could overtake another
	RetriesPerMessage   map[string]int64 `json:"retries_per_message"` // messages by number of retries
	// These count deliveries by the value of a counter that the broker keeps on the message. They
	// are null if a retry publishes a copy.
	ByDeliveryCount map[string]int64 `json:"deliveries_by_delivery_count"` // by the number of earlier failed deliveries
	ByAcquiredCount map[string]int64 `json:"deliveries_by_acquired_count"` // by the number of earlier deliveries, failed or not (RabbitMQ 4.3)
}

// Order describes how the workers handled events of one customer order that arrived out of
// sequence, and what order.policy cost.
type Order struct {
	Policy    string `json:"policy"`
	WentBack  int64  `json:"went_back"` // state changes to an equal or lower version
	Skipped   int64  `json:"skipped"`   // state changes that skipped versions
	Overtaken int64  `json:"overtaken"` // messages ignored because a later one came first, excluding republished ones

	Waits            int64   `json:"waits"`              // times an event was deferred until its predecessors arrived
	Waiters          int64   `json:"waiters"`            // distinct events that were deferred
	WaitersMax       int64   `json:"waiters_max"`        // maximum number of events deferred at once
	WaitedSeconds    float64 `json:"waited_seconds"`     // sum over all events
	WaitedSecondsMax float64 `json:"waited_seconds_max"` // longest wait of a single event
	Blocks           int64   `json:"blocks"`             // times a retry blocked a shard, one of several work queues
	BlockedSeconds   float64 `json:"blocked_seconds"`    // sum over all shards
}

// maxQueuesNamed limits the number of queues named in one sentence.
const maxQueuesNamed = 3

// WhereParked names the queues of the parked messages: "8 in orders.error". It is "" if they are
// not known.
func (m *Messages) WhereParked() string { return m.where(true) }

// WhereQueued names the work and retry queues that hold messages: "544 in delayed (retry), 57 in
// orders (work)". It is "" if they are not known.
func (m *Messages) WhereQueued() string { return m.where(false) }

func (m *Messages) where(parked bool) string {
	queues := slices.DeleteFunc(slices.Clone(m.Queues), func(q QueueAtEnd) bool { return (q.Role == RoleParking) != parked })
	slices.SortStableFunc(queues, func(a, b QueueAtEnd) int { return cmp.Compare(b.Messages, a.Messages) })
	var parts []string
	for _, q := range queues[:min(len(queues), maxQueuesNamed)] {
		part := CountText(q.Messages) + " in " + Plain(q.Name)
		if !parked {
			part += " (" + Plain(q.Role) + ")"
		}
		parts = append(parts, part)
	}
	if more := len(queues) - maxQueuesNamed; more > 0 {
		parts = append(parts, "and "+Plural(more, "more queue"))
	}
	return strings.Join(parts, ", ")
}

// ValidEverParked returns the number of valid messages that were parked, including those that a redrive has
// recovered. Unlike Messages.ParkedByReason, it counts the copies of a message once.
func (r *Result) ValidEverParked() int64 {
	m := &r.Messages
	return OrZero(m.ParkedValid) + OrZero(m.ExpiredValid) + r.UnparkedByRedrive()
}

// UnparkedByRedrive returns the number of messages that a redrive moved, and that were not parked again
// by the end of the run. They were applied, or are still queued.
func (r *Result) UnparkedByRedrive() int64 {
	if r.Redrive == nil {
		return 0
	}
	return max(0, r.Redrive.Parked-r.Redrive.Duplicates-r.Messages.Parked)
}

// CountsValid reports whether messages were offered and no finding disputes their counts.
func (r *Result) CountsValid() bool {
	return r.Messages.Offered > 0 && !r.HasFinding(CodeAccount)
}
