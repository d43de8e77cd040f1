package topology

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"
)

// Retry strategies: how a failed message returns to the work queue.
const (
	TTLTiers     = "ttl-tiers"     // a copy waits in a queue whose TTL is the delay; one queue per delay
	DelayedRetry = "delayed-retry" // the message is requeued, and the broker delays it (RabbitMQ 4.3.1 and later)
	Requeue      = "requeue"       // the message is requeued and redelivered immediately
	Sleep        = "sleep"         // the handler sleeps for the delay, then requeues the message
	MessageTTL   = "message-ttl"   // a copy with a per-message TTL waits in one queue shared by all delays
	Backoff      = "backoff"       // the message stays unacked until the broker redelivers it (JetStream's BackOff)
)

// Strategies returns every strategy, in the order in which they are reported.
func Strategies() []string {
	return []string{TTLTiers, DelayedRetry, Requeue, Sleep, MessageTTL, Backoff}
}

// Delayed retry types, which select the requeues that are delayed. A requeue is "failed" if it
// increments the delivery count, as a reject or a lost channel does. Otherwise, as after a nack, it
// is "returned" (RabbitMQ 4.3).
const (
	DelayAll      = "all"
	DelayFailed   = "failed"
	DelayReturned = "returned"
)

// Policy keys of delayed retry. The minimum and maximum are in milliseconds.
const (
	keyDelayedRetryType = "delayed-retry-type"
	keyDelayedRetryMin  = "delayed-retry-min"
	keyDelayedRetryMax  = "delayed-retry-max"
)

// requeueTier and delayedTier name the single placeholder tier of Requeue and DelayedRetry, which
// have no retry queues. sharedKey is the routing key of the queue that all delays share with
// MessageTTL.
const (
	requeueTier = "requeue"
	delayedTier = "delayed"
	sharedKey   = "all"
)

func (s *Settings) strategy() string { return cmp.Or(s.Strategy, TTLTiers) }

func (s *Settings) queueType() string { return cmp.Or(s.QueueType, Quorum) }

func (s *Settings) shards() int { return max(1, s.Shards) }

// tiers returns the retry tiers of the strategy.
func (b *builder) tiers() []Tier {
	s := &b.settings
	switch s.strategy() {
	case Requeue:
		return []Tier{{Name: requeueTier, Queues: []TierQueue{{}}}}
	case DelayedRetry:
		first, last := s.Tiers[0], s.Tiers[len(s.Tiers)-1]
		return []Tier{{Name: delayedTier, Nominal: first, Queues: []TierQueue{{Delay: s.delay(first, 1), MaxDelay: s.delay(last, 1)}}}}
	}
	tiers := make([]Tier, len(s.Tiers))
	for i, nominal := range s.Tiers {
		tiers[i] = Tier{Name: TierName(nominal), Nominal: nominal, Queues: b.tierQueues(nominal)}
	}
	return tiers
}

// tierQueues returns the queues of one tier: one for each jitter factor and shard.
func (b *builder) tierQueues(nominal time.Duration) []TierQueue {
	var queues []TierQueue
	factors := b.settings.factors()
	for i, factor := range factors {
		key := TierName(nominal)
		if len(factors) > 1 {
			key = fmt.Sprintf("%s.%d", key, i+1)
		}
		for shard := range b.settings.shards() {
			queues = append(queues, b.tierQueue(key, shard, b.settings.delay(nominal, factor)))
		}
	}
	return queues
}

func (b *builder) tierQueue(key string, shard int, delay time.Duration) TierQueue {
	switch {
	case b.settings.strategy() == Sleep, b.settings.strategy() == Backoff:
		return TierQueue{Delay: delay}
	case b.settings.strategy() == MessageTTL:
		key = sharedKey
	case b.settings.shards() > 1:
		key += "." + shardName(shard)
	}
	return TierQueue{Queue: b.name(retryExchange) + "." + key, RoutingKey: key, Delay: delay}
}

// keyBackoff holds the delays of a work queue with strategy Backoff, such as "1s 10s".
const keyBackoff = "backoff"

// putBackoff gives the work queue the delay of each tier.
func (b *builder) putBackoff(s map[string]any, p *Plan) {
	if b.settings.strategy() != Backoff {
		return
	}
	var delays []string
	for _, tier := range p.Tiers {
		delays = append(delays, tier.Queues[0].Delay.String())
	}
	s[keyBackoff] = strings.Join(delays, " ")
}

// putDelayedRetry makes the broker delay messages that are requeued to the work queue.
func (b *builder) putDelayedRetry(s map[string]any, p *Plan) {
	if b.settings.strategy() != DelayedRetry {
		return
	}
	q := p.Tiers[0].Queues[0]
	s[keyDelayedRetryType] = b.settings.DelayedRetryType
	s[keyDelayedRetryMin], s[keyDelayedRetryMax] = q.Delay.Milliseconds(), q.MaxDelay.Milliseconds()
}

// checkStrategy finds settings that conflict with the strategy or the queue type.
func (s *Settings) checkStrategy(found *problems) {
	if !slices.Contains(Strategies(), s.strategy()) {
		found.add("strategy is %q: want one of %s", s.Strategy, strings.Join(Strategies(), ", "))
	}
	if s.DeliveryLimitTo == ToRetry && s.strategy() != TTLTiers {
		found.add("delivery_limit_to is %q: strategy %s has no retry tier that would return the message", ToRetry, s.strategy())
	}
	if s.shards() > 1 && s.strategy() != TTLTiers {
		found.add("shards is %d: strategy %s has no tiers to split", s.Shards, s.strategy())
	}
	needsQuorum := s.strategy() == DelayedRetry || s.DeadLetterStrategy == AtLeastOnce || s.DeliveryLimit != Unlimited
	if s.QueueType == Classic && needsQuorum {
		found.add("queue_type is %q: a classic queue has no delayed retry and no delivery limit, and dead-letters %s", Classic, AtMostOnce)
	}
}
