package admin

import "context"

// Lister is a Site that lists every queue of its scope, whoever declared it.
type Lister interface {
	// Layout returns the queues and routes as they are now. It reads metadata only, and asks no queue.
	Layout(ctx context.Context) (Layout, error)
	// Total returns the ready and unacked messages of a queue, also of an exclusive one. The error wraps ErrNotFound if there is no such queue.
	Total(ctx context.Context, queue string) (int, error)
}

// Layout is the queues of a scope, and the routes to them.
type Layout struct {
	Queues []Queue
	// Route returns the queues that a publish is certain to reach. Exchanges that route by anything but the key are left out.
	Route func(exchange, key string) []string
	// Delaying names the exchanges that hold messages themselves, where they cannot be read.
	Delaying []string
}

// Queue is one queue of a Layout.
type Queue struct {
	Name       string
	Stream     bool // it keeps messages after their ack
	Exclusive  bool // only its connection can read it, and it is deleted with that
	AutoDelete bool // it is deleted with its last consumer

	DeadLettersTo []string // the queues that its dead letters may reach
	// DeadLettersByKey means that each dead letter goes to the queue that its own routing key names.
	DeadLettersByKey bool
}
