// Package topology turns settings into a plan: the exchanges, queues, bindings and policies of the
// path under test. It does no I/O and imports no other package of this module; a driver applies the
// plan.
//
// Invariants of a plan from Build:
//
//   - Every queue is durable, and all have the same type.
//   - Each queue matches one policy, which is self-contained, since only one applies to a queue.
//   - No plan contains a dead-letter cycle that loses messages unless that was requested (see
//     ErrLosingCycle).
//
// A new retry strategy goes into strategy.go, workers.RetryBy and
// internal/profile/rules_strategy.go.
package topology

import (
	"slices"
	"time"
)

// Plan is the topology of a run. Build makes one for spillway's own workers; FromDefinitions,
// Declared, Existing, Hosted and their variants make one for a user's service. It is never changed
// afterwards.
type Plan struct {
	Exchanges  []Exchange `json:"exchanges"`
	Queues     []Queue    `json:"queues"` // in order: work, tiers by delay, parking, events, subscriber
	Bindings   []Binding  `json:"bindings"`
	Policies   []Policy   `json:"policies"`    // empty unless settings come from policies
	Orders     string     `json:"orders"`      // exchange that producers publish to
	Retry      string     `json:"retry"`       // exchange that workers publish retries to, with a TierQueue's RoutingKey
	DeadLetter string     `json:"dead_letter"` // exchange for parking, with ParkingKey
	Work       string     `json:"work"`        // queue that workers consume
	Parking    string     `json:"parking"`     // holds the messages that were given up on; has no consumers
	ParkingKey string     `json:"parking_key"`
	Tiers      []Tier     `json:"tiers"`
	// Shards are the work queues, if there is a list of them; see work.go. Work is then the first.
	Shards []string `json:"shards,omitempty"`
	// ClassQueues are the queues besides Work from which a user's service consumes the load, by the class in its routing
	// key. They are not in Queues.
	ClassQueues []string `json:"-"`
	// ReturnKeys has the routing key by which a retry returns to each of Shards, if they share the tiers. A copy is then
	// published with it, to the exchange that has the tier queue's name: Retry, a dot and TierQueue.RoutingKey.
	ReturnKeys []string `json:"return_keys,omitempty"`

	// Events and EventsQueue are "" in a plan without events.
	Events      string `json:"events,omitempty"`       // exchange for the workers' events, keyed by type
	EventsQueue string `json:"events_queue,omitempty"` // collects the events; has no consumers

	Subscriber  string   `json:"subscriber,omitempty"`  // another service's queue on Orders; "" if none
	Subscribers []string `json:"subscribers,omitempty"` // the queues of Settings.Subscribers, which are the last of Queues

	// Hosted means that the run creates the queues of a user's service from their names alone, as it
	// does on every broker but RabbitMQ. Tiers are then plain queues without a delay.
	Hosted bool `json:"hosted,omitempty"`
	// Literal is nil unless the plan is hosted on a broker that belongs to the service.
	Literal *Literal `json:"literal,omitempty"`

	// Definitions is the RabbitMQ export of a user's service, which the broker imports unchanged.
	// If nil, the plan itself is declared.
	Definitions []byte `json:"-"`
	// Omitted lists what was removed from Definitions because the broker does not support it, as
	// one phrase for users each.
	Omitted []string `json:"-"`
	// ParkingUnknown says why Parking is "" although the work queue may have a dead-letter queue.
	// It is "" if Parking is known, or if there is certainly none.
	ParkingUnknown string `json:"-"`
	// SelfDeclared means that the service declares its own queues. Parking and Tiers may then name
	// queues that do not exist yet and are not in Queues.
	SelfDeclared bool `json:"-"`
	// Transient means that the broker deletes the work queue with the service's connection or consumer, and
	// that the next one may have another name than Work. A message that finds no queue meanwhile is lost,
	// like one that was in the queue.
	Transient bool `json:"-"`
	// InUse means that other clients use the queues: none is created, changed or purged, and only
	// the parking queue is read.
	InUse bool `json:"-"`
	// Extra is what the run creates in addition to the user's queues; nil if nothing.
	Extra *Plan `json:"-"`
}

// Exchange is one durable exchange.
type Exchange struct {
	Name string `json:"name"`
	Kind string `json:"kind"` // "topic", "direct" or "fanout"
}

// Queue is one durable queue.
type Queue struct {
	Name string `json:"name"`
	// Arguments are passed to queue.declare: the queue type and, with DeclareArguments, the
	// settings prefixed with "x-". Changing them requires deleting the queue. Values are string,
	// int64 or bool.
	Arguments map[string]any `json:"arguments"`
	// Intended holds the settings that must be in effect, by policy or by argument, under their
	// policy keys. Values are string, int64 or bool. Before load starts, the broker's effective
	// settings are checked for missing and extra keys.
	Intended map[string]any `json:"intended"`
}

// Binding routes messages with a key from an exchange to a queue.
type Binding struct {
	Exchange string `json:"exchange"`
	Queue    string `json:"queue"`
	Key      string `json:"key"`
}

// Policy is the policy of one queue, or of all of Settings.WorkQueues.
type Policy struct {
	Name       string         `json:"name"`
	Pattern    string         `json:"pattern"` // anchored and quoted
	ApplyTo    string         `json:"apply_to"`
	Priority   int            `json:"priority"`
	Definition map[string]any `json:"definition"` // values are string or int64
}

// Tier is one retry delay. It usually has one queue; Settings.Jitter splits that into three of
// similar delay, and Settings.Shards multiplies the number again.
type Tier struct {
	Name    string        `json:"name"` // the delay as configured, before time scale and jitter: "5s", "30s", "5m"
	Nominal time.Duration `json:"nominal"`
	Queues  []TierQueue   `json:"queues"`
}

// TierQueue is one queue of a tier. Delay is its TTL as the broker applies it: after time scale and
// jitter, in whole milliseconds.
type TierQueue struct {
	Queue      string        `json:"queue"` // "" if the message waits in the work queue or its handler
	RoutingKey string        `json:"routing_key"`
	Delay      time.Duration `json:"delay"`
	MaxDelay   time.Duration `json:"most,omitempty"` // set only with DelayedRetry: attempt n waits min(n*Delay, MaxDelay); stored plans have the key "most"
}

// TierQueues returns the queues of all tiers, each once.
func (p *Plan) TierQueues() []TierQueue {
	var queues []TierQueue
	for _, t := range p.Tiers {
		for _, q := range t.Queues {
			if q.Queue != "" && !slices.ContainsFunc(queues, func(added TierQueue) bool { return added.Queue == q.Queue }) {
				queues = append(queues, q)
			}
		}
	}
	return queues
}

// HasQuorumTier reports whether retries wait in a queue that is declared as a quorum queue.
func (p *Plan) HasQuorumTier() bool {
	return slices.ContainsFunc(p.TierQueues(), func(tier TierQueue) bool {
		return slices.ContainsFunc(p.Queues, func(q Queue) bool { return q.Name == tier.Queue && q.Arguments[argumentQueueType] == Quorum })
	})
}

// Type returns the queue's type, Quorum or Classic.
func (q *Queue) Type() string { return q.Arguments[argumentQueueType].(string) }

// QueueNames returns the names of the queues whose messages the run accounts for: the work queues,
// the tier queues, the parking queue and the events queue. It excludes the subscribers' queues.
func (p *Plan) QueueNames() []string {
	names := make([]string, 0, len(p.Queues))
	for _, q := range p.Queues[:len(p.Queues)-len(p.Subscribers)] {
		if q.Name != p.Subscriber {
			names = append(names, q.Name)
		}
	}
	return names
}

// TierNames returns the nominal names of the tiers.
func (p *Plan) TierNames() []string {
	names := make([]string, len(p.Tiers))
	for i, t := range p.Tiers {
		names[i] = t.Name
	}
	return names
}

// MaxRedeliveryDelay returns the longest time for which the broker delays a redelivery from the work
// queue, or 0 without delayed retry. A delayed message is not counted as ready.
func (p *Plan) MaxRedeliveryDelay() (longest time.Duration) {
	for _, t := range p.Tiers {
		for _, q := range t.Queues {
			longest = max(longest, q.MaxDelay)
		}
	}
	return longest
}

// ShortestTierDelay returns the smallest positive delay of any tier queue, or 0 if none has a delay.
func (p *Plan) ShortestTierDelay() time.Duration {
	var shortest time.Duration
	for _, t := range p.Tiers {
		for _, q := range t.Queues {
			if shortest == 0 || (q.Delay < shortest && q.Delay > 0) {
				shortest = q.Delay
			}
		}
	}
	return shortest
}
