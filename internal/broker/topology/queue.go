package topology

import (
	"strings"
	"time"
)

// What is intended for a queue stands under RabbitMQ's names, in plans that were stored too. These methods say what it means, for brokers
// that have other names for it.

// DeadLetterTo returns the exchange that the queue's dead letters go to, and the key that they get; false for a queue that has none.
func (q *Queue) DeadLetterTo() (exchange, key string, has bool) {
	exchange, has = q.Intended[keyDeadLetterExchange].(string)
	key, _ = q.Intended[keyDeadLetterKey].(string)
	return exchange, key, has
}

// DeliveryLimit returns how often a message may return to the queue; Unlimited without a limit.
func (q *Queue) DeliveryLimit() int64 {
	limit, limited := q.number(keyDeliveryLimit)
	if !limited || limit < 0 {
		return Unlimited
	}
	return limit
}

// MaxLength returns how many messages the queue takes; 0 is no bound.
func (q *Queue) MaxLength() int64 {
	n, _ := q.number(keyMaxLength)
	return n
}

// TTL returns how long a message stays in the queue; 0 is for ever.
func (q *Queue) TTL() time.Duration { return q.milliseconds(keyMessageTTL) }

// SingleActive reports whether one consumer at a time has the queue.
func (q *Queue) SingleActive() bool { return q.Intended[keySingleActive] == true }

// DelayedRetry returns which returned messages the broker holds back, and for how long: the n-th time n times least, and at most most. The kind
// is "" where it holds back none.
func (q *Queue) DelayedRetry() (kind string, least, most time.Duration) {
	kind, _ = q.Intended[keyDelayedRetryType].(string)
	return kind, q.milliseconds(keyDelayedRetryMin), q.milliseconds(keyDelayedRetryMax)
}

// Backoff returns how long each delivery of a message may stay unacked before the next; nil with another strategy.
func (q *Queue) Backoff() (delays []time.Duration) {
	list, _ := q.Intended[keyBackoff].(string)
	for text := range strings.FieldsSeq(list) {
		delay, _ := time.ParseDuration(text) // putBackoff wrote it
		delays = append(delays, delay)
	}
	return delays
}

// ReturnedTooOften reports whether a message has come back more often than the queue allows.
func (q *Queue) ReturnedTooOften(returns int) bool {
	limit := q.DeliveryLimit()
	return limit != Unlimited && int64(returns) > limit
}

// Pause returns how long a message is held back that was given out so often, and is returned; 0 where none is.
func (q *Queue) Pause(deliveries int) time.Duration {
	_, least, most := q.DelayedRetry()
	return min(least*time.Duration(deliveries), most)
}

func (q *Queue) milliseconds(key string) time.Duration {
	n, _ := q.number(key)
	return time.Duration(n) * time.Millisecond
}

func (q *Queue) number(key string) (n int64, there bool) {
	switch v := q.Intended[key].(type) {
	case int64:
		return v, true
	case float64: // of a plan that was read from JSON
		return int64(v), true
	default:
		return 0, false
	}
}
