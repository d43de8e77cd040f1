package admin

import (
	"context"
	"time"

	"spillway/internal/envelope"
)

// Lister is a Namespace that lists every queue of its scope, including those that the run did not
// declare.
type Lister interface {
	// Layout returns the current queues and routes. It reads only metadata and queries no queue.
	Layout(ctx context.Context) (Layout, error)
	// Total returns the number of ready and unacked messages in a queue, even in one that is
	// exclusive to another connection. The error wraps ErrNotFound if there is no such queue.
	Total(ctx context.Context, queue string) (int, error)
}

// Owner is a Namespace that can look for a user's service outside its scope.
type Owner interface {
	// OtherScopes returns the other scopes of a broker that belongs to the service, and none on a
	// shared broker.
	OtherScopes(ctx context.Context) ([]string, error)
	// ConsumersElsewhere returns the scope of each consumer of a queue with this name in another scope,
	// by an id of the consumer. It lags by seconds.
	ConsumersElsewhere(ctx context.Context, queue string) (map[string]string, error)
}

// Layout is the queues of a scope, and the routes to them.
type Layout struct {
	Queues []Queue
	// Route returns the queues that a publish is certain to reach. Exchanges that route by anything
	// but the key are left out.
	Route func(exchange, key string) []string
	// MayRoute is Route with the queues behind those other exchanges.
	MayRoute func(exchange, key string) []string
	// DelayedExchanges names the delayed-message exchanges, which hold messages that cannot be read.
	DelayedExchanges []string
}

// Queue is one queue of a Layout.
type Queue struct {
	Name       string
	Stream     bool // keeps messages after they are acked
	Exclusive  bool // accessible only to its connection, and deleted with it
	AutoDelete bool // deleted when its last consumer leaves

	DeadLettersTo []string // the queues that its dead letters may reach
	// DeadLettersByKey means that each dead letter goes to the queue that its own routing key names.
	DeadLettersByKey bool

	TTL           time.Duration // of its messages; 0 without one
	DeclaredTTL   time.Duration // its x-message-ttl, which a policy may have lowered to TTL; 0 without one
	DeadLetters   bool          // it has a dead-letter exchange
	DeadLetterKey *string       // nil if a dead letter keeps its routing key

	ConsumerTimeout   time.Duration // 0 if the queue has the broker's
	NoConsumerTimeout bool          // the broker has none for this type of queue
	DeliveryLimit     *int64        // of a quorum queue; nil without one
	MaxLength         *int64        // of the ready messages; nil without a limit
	MaxLengthBytes    *int64        // of their bodies; nil without a limit

	DeadLetterExchange        string // "" for none, or the default exchange
	DeadLetterExchangeMissing bool

	Ignored []string // a sentence for each of its declared values that has no effect
}

// Identifier is a Namespace that can read queues whose messages a user's service has made.
type Identifier interface {
	// IdentifyBy makes Read and Peek take each Stored.MessageID from id, which must be safe for concurrent
	// use. Call it before either.
	IdentifyBy(id func(*envelope.Content) string)
}
