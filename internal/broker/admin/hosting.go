package admin

import (
	"context"
	"errors"
	"net/url"
	"time"

	"spillway/internal/broker/topology"
)

// Hosting is a Namespace that can host the queues of a user's service, as planned by
// topology.Hosted.
type Hosting interface {
	Addressable
	// ClientNames returns what the service's client needs to find the queues, such as their names
	// or URLs. The keys are the service.env placeholders that profile.ServicePlaceholders lists.
	ClientNames() map[string]string
	// Discover looks for a starting service, and returns an error while the load must wait for it. With
	// a literal plan, it follows the group, consumer or queue that the service has made, and creates
	// the queues that it has not. It must not be called once the load has started.
	Discover(ctx context.Context) error
	// Provide replaces the queues of a literal plan, before the service is started again.
	Provide(ctx context.Context, what topology.Provided) error
}

// MismatchError is the error of Hosting.Discover for a service that does something else than the plan
// expects, so that waiting for it is unlikely to help.
type MismatchError string

func (e MismatchError) Error() string { return string(e) }

// Counting is a Hosting namespace that can count the deliveries to a user's service, without their ids.
type Counting interface {
	// CountDeliveries starts to count, before the service starts. It returns nil if the broker has no
	// such count for this service. If that needs a proxy, it points address at one; a nil address rules
	// that out.
	CountDeliveries(address *url.URL) (Counter, error)
}

// Counter counts the deliveries from a work queue. It is not safe for concurrent use.
type Counter interface {
	// Read returns the counts so far. published returns how many messages the run has sent.
	Read(ctx context.Context, published func() int64) (Deliveries, error)
	Close()
}

// Polled is a Counter that also sees a service's requests for messages. These methods are safe for concurrent use.
type Polled interface {
	// Polls describes the requests for the work queue so far.
	Polls() Polls
	// AwaitOpenPolls returns when the requests that are open now, for any queue, have ended, or when ctx is done.
	AwaitOpenPolls(ctx context.Context)
}

// Polls are a service's requests for messages.
type Polls struct {
	Count int64
	Last  time.Time // when the last one began, or now if one is open
}

// Deliveries are lower bounds while messages move, and exact when none does.
type Deliveries struct{ First, Repeated int64 }

// ErrMiscounted is wrapped by the error of a Counter that has missed deliveries.
var ErrMiscounted = errors.New("deliveries were missed")

// Grouped is a Hosting namespace whose consumers are members of a group. One that exits without leaving
// it keeps its partitions until its session times out.
type Grouped interface {
	// RemoveMembers empties the groups of a service whose processes have all exited.
	RemoveMembers(ctx context.Context) error
}

// Timed is a Hosting namespace whose broker may withhold messages from a user's service until a
// timer expires. A service cannot be blamed for messages that it was not given.
type Timed interface {
	// Progress returns the current state of a queue. The error wraps ErrNotFound if the queue does
	// not exist.
	Progress(ctx context.Context, queue string) (Progress, error)
}

// Pulled is a Timed namespace whose broker keeps no trace of a request for messages that does not wait.
type Pulled interface {
	// SeesPull listens for a moment, and reports whether a client has asked the queue for messages.
	SeesPull(ctx context.Context, queue string) bool
}

// Terminating is a Hosting namespace whose broker reports the messages that a service gives up for good, instead of
// acking them.
type Terminating interface {
	// WatchTerminations follows some of the messages that the namespace's driver publishes from now on. watch selects
	// them by id, and numbers them. Both functions are safe for concurrent use.
	WatchTerminations(watch func(messageID string) (seq int64, isWatched bool)) (wasTerminated func(seq int64) bool)
}

// Admitting is a Hosting namespace whose broker lists its clients.
type Admitting interface {
	// HasAdmitted reports whether a client that logged in during the last period is still connected. It leaves out
	// spillway's own.
	HasAdmitted(ctx context.Context, period time.Duration) (bool, error)
}

// Progress is what a broker reports about the delivery of a queue's messages.
type Progress struct {
	Timer string // what Hold or Paused waits for, for users, such as "the ack wait"

	// Hold is the longest time for which the broker keeps an unacked delivery before it delivers it
	// again, as configured now, or 0 if there is no such timer. No broker reports the delay that a
	// service sets for a single delivery, which may be longer.
	Hold time.Duration

	Hidden int // messages that wait for that timer, or for a delay that the service has set

	Moves int64 // changes when a consumer takes or settles a message; always 0 if the broker does not count that

	// Paused means that the broker withholds messages for a reason of its own: a Kafka group
	// rebalances, or waits for the session timeout of a dead member. A dead member is noticed only
	// once another one joins or leaves.
	Paused bool

	Commits   bool            // the broker has committed offsets instead of acks
	Committed map[int32]int64 // with Commits: the committed offset of each partition
}
