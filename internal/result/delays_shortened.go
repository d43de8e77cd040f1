package result

import (
	"cmp"
	"slices"
	"time"
)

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

// RetryTTLs returns the TTL of each retry queue, in production and in the run, by increasing TTL. It
// returns nil unless those TTLs are the delays: if a queue has none, or retries carry an expiration.
func (s *UserService) RetryTTLs() (queues []ShortenedQueue) {
	if slices.ContainsFunc(s.Publishes, func(p ServicePublishes) bool { return p.Expiring }) {
		return nil
	}
	if s.Shortened != nil && s.Shortened.Expirations > 0 {
		return nil
	}
	if s.Shortened != nil {
		queues = slices.Clone(s.Shortened.Queues)
	}
	for _, listed := range cmp.Or(s.Path, &MessagePath{}).RetryQueues {
		ttl := listed.Limits.TTLSeconds
		if ttl == 0 {
			return nil
		}
		if !slices.ContainsFunc(queues, func(q ShortenedQueue) bool { return q.Name == listed.Name }) {
			queues = append(queues, ShortenedQueue{Name: listed.Name, ProductionTTLSeconds: ttl, TTLSeconds: ttl})
		}
	}
	slices.SortFunc(queues, func(a, b ShortenedQueue) int { return cmp.Compare(a.TTLSeconds, b.TTLSeconds) })
	return queues
}
