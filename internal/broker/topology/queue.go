package topology

import (
	"strings"
	"time"
)

// Queue.Intended uses RabbitMQ's policy keys on every broker, also in the plans that drivers store
// on a broker. The drivers of the other brokers read it through these accessors.

// DeadLetterTo returns the queue's dead-letter exchange and routing key, and whether it has such an
// exchange.
func (q *Queue) DeadLetterTo() (exchange, key string, has bool) {
	exchange, has = q.Intended[keyDeadLetterExchange].(string)
	key, _ = q.Intended[keyDeadLetterKey].(string)
	return exchange, key, has
}

// DeliveryLimit returns how many times a message may be requeued, or Unlimited.
func (q *Queue) DeliveryLimit() int64 {
	limit, limited := q.number(keyDeliveryLimit)
	if !limited || limit < 0 {
		return Unlimited
	}
	return limit
}

// MaxLength returns the queue's capacity in messages; 0 is unlimited.
func (q *Queue) MaxLength() int64 {
	n, _ := q.number(keyMaxLength)
	return n
}

// TTL returns the queue's message TTL; 0 is none.
func (q *Queue) TTL() time.Duration { return q.milliseconds(keyMessageTTL) }

// SingleActive reports whether the queue has a single active consumer.
func (q *Queue) SingleActive() bool { return q.Intended[keySingleActive] == true }

// DelayedRetry returns which requeued messages the broker delays: DelayAll, DelayFailed,
// DelayReturned, or "" for none. The n-th delay is min(n*minDelay, maxDelay).
func (q *Queue) DelayedRetry() (kind string, minDelay, maxDelay time.Duration) {
	kind, _ = q.Intended[keyDelayedRetryType].(string)
	return kind, q.milliseconds(keyDelayedRetryMin), q.milliseconds(keyDelayedRetryMax)
}

// Backoff returns how long the first, second and later deliveries may stay unacked before the
// broker redelivers the message. It returns nil unless the strategy is Backoff.
func (q *Queue) Backoff() (delays []time.Duration) {
	list, _ := q.Intended[keyBackoff].(string)
	for text := range strings.FieldsSeq(list) {
		delay, _ := time.ParseDuration(text) // written by putBackoff
		delays = append(delays, delay)
	}
	return delays
}

// ExceedsDeliveryLimit reports whether a message was requeued more often than the queue allows.
func (q *Queue) ExceedsDeliveryLimit(requeues int) bool {
	limit := q.DeliveryLimit()
	return limit != Unlimited && int64(requeues) > limit
}

// RedeliveryDelay returns how long a requeued message is delayed after that many deliveries, or 0
// without delayed retry.
func (q *Queue) RedeliveryDelay(deliveries int) time.Duration {
	_, minDelay, maxDelay := q.DelayedRetry()
	return min(minDelay*time.Duration(deliveries), maxDelay)
}

func (q *Queue) milliseconds(key string) time.Duration {
	n, _ := q.number(key)
	return time.Duration(n) * time.Millisecond
}

func (q *Queue) number(key string) (n int64, ok bool) {
	switch v := q.Intended[key].(type) {
	case int64:
		return v, true
	case float64: // in a plan decoded from JSON
		return int64(v), true
	default:
		return 0, false
	}
}
