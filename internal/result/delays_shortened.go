package result

import "time"

// ShortenedDelays is what topology.time_scale has changed of the retry delays of a user's service.
type ShortenedDelays struct {
	Queues      []ShortenedQueue `json:"queues"`      // by increasing TTL
	Expirations int64            `json:"expirations"` // publishes whose expiration was rewritten
	// Incomplete is why the run's times do not stand for production times, or "" if they do.
	Incomplete string `json:"incomplete"`

	Work WorkTimers `json:"-"`
}

// DefaultConsumerTimeout is how long RabbitMQ lets a consumer hold a delivery, unless the queue has a timeout of its own.
const DefaultConsumerTimeout = 30 * time.Minute

// WorkTimers are the timers of a service's work queue, which are never shortened. 0 is none of its own.
type WorkTimers struct {
	TTL, ConsumerTimeout time.Duration
	NoConsumerTimeout    bool          // the queue does not have the broker's either
	LongestHold          time.Duration // of a delivery by the service
}

// ShortenedQueue is a delay queue whose TTL was lowered.
type ShortenedQueue struct {
	Name                 string  `json:"name"`
	ProductionTTLSeconds float64 `json:"production_ttl_seconds"`
	TTLSeconds           float64 `json:"ttl_seconds"`
}
