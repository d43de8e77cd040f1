package profile

import (
	"cmp"
	"fmt"
	"slices"
	"time"
)

// Poll configures workers that take their messages in rounds.
type Poll struct {
	Size        int           `yaml:"size"`         // 0 disables rounds
	MaxInterval time.Duration `yaml:"max_interval"` // 0 is no limit
}

// Keys that limit the messages of a worker.
const (
	PrefetchKey = "workers.prefetch"
	PollSizeKey = "workers.poll.size"
)

// sqsMaxReceive is the highest MaxNumberOfMessages of ReceiveMessage.
const sqsMaxReceive = 10

// Polls reports whether the workers take their messages in rounds.
func (w *Workers) Polls() bool { return w.Poll.Size > 0 }

// PrefetchKey returns the key that decides Workers.Prefetch.
func (w *Workers) PrefetchKey() string {
	if w.Polls() {
		return PollSizeKey
	}
	return PrefetchKey
}

// MaxPrefetch returns the highest value of the key that Workers.PrefetchKey names.
func (p *Profile) MaxPrefetch() int {
	if p.Workers.Polls() && p.Broker == BrokerSQS {
		return sqsMaxReceive
	}
	return int(tableRow(p.Workers.PrefetchKey()).Range.High)
}

// HoldLimit returns for how long a built-in worker may leave a delivery unacked before the broker delivers it again, and
// the name of that limit. It is 0 if there is none, since the workers renew their lease.
func (p *Profile) HoldLimit() (limit time.Duration, name string) {
	switch {
	case p.Broker == BrokerRabbitMQ:
		return cmp.Or(p.Topology.ConsumerTimeout, defaultConsumerTimeout), "the consumer timeout"
	case p.SQS.FixedVisibility:
		return LeaseOf(p.Workers.Heartbeat), "the visibility timeout"
	default:
		return p.Workers.Poll.MaxInterval, "workers.poll.max_interval"
	}
}

// TimeoutFor returns a timeout, in whole seconds, within which a call of that length stays well.
func TimeoutFor(call time.Duration) time.Duration {
	return (2*call + time.Second).Truncate(time.Second)
}

// SetForLongCall returns the key=value setting with which a call of that length stays well within HoldLimit.
func (p *Profile) SetForLongCall(call time.Duration) string {
	limit := TimeoutFor(call)
	switch {
	case p.Broker == BrokerRabbitMQ:
		return "topology.consumer_timeout=" + limit.String()
	case p.SQS.FixedVisibility: // an extension needs a handler's timeout within the visibility timeout, which this call exceeds
		return "workers.heartbeat=" + ceilSecond(limit/LeaseOf(1)).String()
	default:
		return "workers.poll.max_interval=" + limit.String()
	}
}

// followPoll makes the size of a round the prefetch, unless the user has given that too. A saved profile states
// every key, so a stated prefetch gives way if it is the default, or if the size is overridden.
func (d *decoder) followPoll(p *Profile) {
	w := &p.Workers
	differsFromRound := w.Polls() && w.Prefetch != w.Poll.Size
	if !differsFromRound || d.overridden(PrefetchKey) || p.Service.Configured() {
		return
	}

	from := fmt.Sprint(w.Prefetch)
	if isDefault := from == tableRow(PrefetchKey).Default; !isDefault {
		if !d.overridden(PollSizeKey) {
			return
		}
		size := fmt.Sprint(w.Poll.Size)
		p.Adjusted = append(p.Adjusted, Adjustment{Path: PrefetchKey, From: from, To: size, Cause: PollSizeKey, CauseValue: size})
	}
	w.Prefetch = w.Poll.Size
}

// checkPoll checks workers.poll.
func checkPoll(v *validator) {
	if v.Service.Configured() { // checkBuiltinOnlyKeys refuses it
		return
	}

	w := &v.Workers
	hasInterval := w.Poll.MaxInterval > 0
	switch {
	case hasInterval && !v.IsConsumerGroup():
		v.report("workers.poll.max_interval", "only a Kafka consumer group removes a worker that polls too late; want 0, or broker kafka with kafka.group consumer")
	case hasInterval && !w.Polls():
		v.report("workers.poll.max_interval", "%s%s is 0", noEffect, PollSizeKey)
	}
	if !w.Polls() {
		return
	}

	itemHasPrefetch := slices.ContainsFunc(v.Topology.Queues, func(q Queue) bool { return q.Workers.Prefetch != nil })
	v.reject("conflicts with workers.poll: ", []rejection{
		{PrefetchKey, w.Prefetch != w.Poll.Size, "the size of a round replaces the prefetch; remove one of the two"},
		{queuesKey, itemHasPrefetch, "the size of a round replaces the prefetch of every item; remove one of the two"},
		{"workers.batch.size", w.Batch.Size > 0, "a batch would linger for messages that only the next round brings; " +
			"for one call per poll, keep the batch, with a concurrency of 1 and its size as the prefetch"},
		{"order.policy", v.Sharded(), "a shard has a single active consumer, which subscribes and does not poll; remove one of the two"},
	})
	if v.Broker == BrokerSQS && w.Poll.Size > sqsMaxReceive {
		v.report(PollSizeKey, "Amazon SQS returns at most %d messages for one request; want at most %d, and more workers", sqsMaxReceive, sqsMaxReceive)
	}
}
