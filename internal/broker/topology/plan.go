// Package topology turns settings into a plan: the exchanges, queues, bindings and policies of the path under test. It is
// pure, talks to no broker, and imports no other package of this module; a driver carries the plan out.
//
// Invariants: every queue is durable and of one type; every policy names exactly one queue and is complete in itself, since
// only one policy applies to a queue; and no plan contains a dead-letter cycle that loses messages unless it was asked for (see
// ErrLosingCycle).
package topology

import (
	"hash/fnv"
	"slices"
	"time"
)

// Plan is a topology to declare. It is built by Build and never changed.
type Plan struct {
	Exchanges  []Exchange `json:"exchanges"`
	Queues     []Queue    `json:"queues"` // the work queue, then the tiers in rising order, then parking, then events, then the subscriber's
	Bindings   []Binding  `json:"bindings"`
	Policies   []Policy   `json:"policies"`    // empty unless settings come from policies
	Orders     string     `json:"orders"`      // exchange that producers publish to
	Retry      string     `json:"retry"`       // exchange that workers publish retries to, with a TierQueue's RoutingKey
	DeadLetter string     `json:"dead_letter"` // exchange that parks, with ParkingKey
	Work       string     `json:"work"`        // queue that workers consume
	Parking    string     `json:"parking"`     // queue that nobody consumes
	ParkingKey string     `json:"parking_key"`
	Tiers      []Tier     `json:"tiers"`
	// Shards are the queues that stand for the work queue where it is split by order; Work is the first of them then.
	Shards []string `json:"shards,omitempty"`

	// Of a plan with events; "" without.
	Events      string `json:"events,omitempty"`       // exchange that the workers' outgoing events go to, by their type as key
	EventsQueue string `json:"events_queue,omitempty"` // queue that gathers them; nobody consumes it

	Subscriber string `json:"subscriber,omitempty"` // queue of another service at the orders exchange; "" without

	// Hosted says that a user's service consumes the queues, on a broker without exchanges. Tiers are then plain queues without a delay.
	Hosted bool `json:"hosted,omitempty"`

	// Definitions are those of somebody else's service, for the broker to take as they are; nil where the plan itself is to be declared.
	Definitions []byte `json:"-"`
	// Omitted says what was left out of Definitions, one phrase each.
	Omitted []string `json:"-"`
	// ParkingUnknown says why the queue of dead letters is not known, where there may be one; else it is "".
	ParkingUnknown string `json:"-"`
	// SelfDeclared says that the service declares its own queues. Parking and Tiers may then name queues that do not exist yet, and are not in Queues.
	SelfDeclared bool `json:"-"`
	// InUse says that others use the queues: none is made, changed or emptied, and only parking is looked into.
	InUse bool `json:"-"`
	// Beside is what a run makes of its own beside somebody else's queues; nil for nothing.
	Beside *Plan `json:"-"`
}

// Exchange is one durable exchange.
type Exchange struct {
	Name string `json:"name"`
	Kind string `json:"kind"` // "topic" or "direct"
}

// Queue is one durable queue.
type Queue struct {
	Name string `json:"name"`
	// Arguments are given at the declaration: the queue type, and with DeclareArguments the settings too, prefixed
	// with "x-". They cannot change later without deleting the queue. Values are string, int64 or bool.
	Arguments map[string]any `json:"arguments"`
	// Intended is what must be in effect, by policy or by argument, under the policy's key names. Values are string or
	// int64, or bool. The broker's effective settings are compared with it, both ways, before load starts.
	Intended map[string]any `json:"intended"`
}

// Binding routes messages with a key from an exchange to a queue.
type Binding struct {
	Exchange string `json:"exchange"`
	Queue    string `json:"queue"`
	Key      string `json:"key"`
}

// Policy is one policy for one queue.
type Policy struct {
	Name       string         `json:"name"`
	Pattern    string         `json:"pattern"` // anchored and quoted: it matches one queue name and no other
	ApplyTo    string         `json:"apply_to"`
	Priority   int            `json:"priority"`
	Definition map[string]any `json:"definition"` // values are string or int64
}

// Tier is one retry delay. Without jitter it has one queue, with jitter three of neighbouring delays, and each of them as often as
// there are shards.
type Tier struct {
	Name    string        `json:"name"` // the nominal delay: "5s", "30s", "5m"
	Nominal time.Duration `json:"nominal"`
	Queues  []TierQueue   `json:"queues"`
}

// TierQueue is one queue of a tier. Delay is its TTL as the broker applies it: after time scale and jitter, in whole
// milliseconds.
type TierQueue struct {
	Queue      string        `json:"queue"` // "" where the message stays in the work queue, or in its handler's hands
	RoutingKey string        `json:"routing_key"`
	Delay      time.Duration `json:"delay"`
	Max        time.Duration `json:"most,omitempty"` // with it, attempt n waits n times the delay, at most this long
}

// WorkQueues returns the queues that workers consume.
func (p *Plan) WorkQueues() []string {
	if len(p.Shards) > 0 {
		return p.Shards
	}
	return []string{p.Work}
}

// TierQueues returns the queues of all tiers, each once.
func (p *Plan) TierQueues() []TierQueue {
	var all []TierQueue
	for _, t := range p.Tiers {
		for _, q := range t.Queues {
			if q.Queue != "" && !slices.ContainsFunc(all, func(known TierQueue) bool { return known.Queue == q.Queue }) {
				all = append(all, q)
			}
		}
	}
	return all
}

// Type returns the queue's type, Quorum or Classic.
func (q *Queue) Type() string { return q.Arguments[argumentQueueType].(string) }

// QueueNames returns the names of the queues whose messages are accounted for: the work queue, the tiers, parking, and events
// where the plan has them. What a subscriber has is its own.
func (p *Plan) QueueNames() []string {
	names := make([]string, 0, len(p.Queues))
	for _, q := range p.Queues {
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

// LongestDelayed returns the longest that the broker keeps a message in the work queue before it gives it out again, where no count of ready
// messages shows it; 0 where it has no delay of its own.
func (p *Plan) LongestDelayed() (longest time.Duration) {
	for _, t := range p.Tiers {
		for _, q := range t.Queues {
			longest = max(longest, q.Max)
		}
	}
	return longest
}

// ShortestTier returns the smallest delay of any tier queue; 0 when there is no tier.
func (p *Plan) ShortestTier() time.Duration {
	var shortest time.Duration
	for _, t := range p.Tiers {
		for _, q := range t.Queues {
			if shortest == 0 || q.Delay < shortest && q.Delay > 0 {
				shortest = q.Delay
			}
		}
	}
	return shortest
}

// Key returns the routing key of an event about an order: its type, and where the work queue is split the order's shard.
func (p *Plan) Key(event, order string) string {
	if len(p.Shards) == 0 {
		return event
	}
	hash := fnv.New32a()
	_, _ = hash.Write([]byte(order)) // it never fails
	return event + "." + shardName(int(hash.Sum32()%uint32(len(p.Shards))))
}
