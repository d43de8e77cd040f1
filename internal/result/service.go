package result

// Values of UserService.Observed: through a proxy that reads the service's broker traffic, or only
// through queue depths and service.done.
const (
	ObservedWire    = "wire"
	ObservedOutside = "outside"
)

// UserService is what a user's own service did on its broker connections.
type UserService struct {
	Observed string `json:"observed"`
	// Incomplete is the reason that some traffic was not parsed, or "". The fields below are null
	// if it is set, or if the service was observed from outside.
	Incomplete  string             `json:"incomplete"`
	Connections *int64             `json:"connections"`
	Consumers   []ServiceConsumer  `json:"consumers" result:"nullable"`
	Publishes   []ServicePublishes `json:"publishes" result:"nullable"`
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
}

// ServicePublishes counts what a service published to one route with the id of one of the run's
// messages: retries, parked copies and events.
type ServicePublishes struct {
	Exchange   string `json:"exchange"`
	RoutingKey string `json:"routing_key"`
	Published  int64  `json:"published"`
	Confirmed  *int64 `json:"confirmed"` // null without publisher confirms
	Nacked     *int64 `json:"nacked"`    // null without publisher confirms
	Returned   *int64 `json:"returned"`  // null without the mandatory flag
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
