package topology

import (
	"errors"
	"fmt"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Values of the enumerated settings.
const (
	// For Settings.DeadLetterStrategy.
	AtLeastOnce = "at-least-once"
	AtMostOnce  = "at-most-once"

	// For Settings.DeliveryLimitTo.
	ToParking = "parking"
	ToRetry   = "retry"

	// For Settings.ReturnVia.
	ViaQueue    = "queue"
	ViaExchange = "exchange"

	// For Settings.ParkVia.
	ViaPublish = "publish"
	ViaReject  = "reject"

	// For Settings.QueueType.
	Quorum  = "quorum"
	Classic = "classic"

	// For the profile key topology.isolation: how a run keeps its queues apart from others.
	IsolationVhost       = "vhost"
	IsolationPrefix      = "prefix"
	IsolationPredeclared = "predeclared"

	// For Settings.Declare.
	DeclarePolicy    = "policy"
	DeclareArguments = "arguments"
	DeclareNone      = "none"

	// For the profile key topology.management: how much of the management API a run may use.
	ManagementFull = "full"
	ManagementRead = "read"
	ManagementNone = "none"
)

// Unlimited disables the delivery limit.
const Unlimited = -1

// ErrBadSettings is wrapped by every error of Build except ErrLosingCycle.
var ErrBadSettings = errors.New("invalid topology settings")

// Settings is the input of Build. The zero value is invalid: the profile supplies the defaults.
type Settings struct {
	// Prefix starts every exchange and queue name, joined by a dot; "" is none. It may contain
	// letters, digits and "._:-".
	Prefix string
	// QueueType is Quorum or Classic; "" is Quorum. A classic queue has no delivery limit and
	// dead-letters at most once.
	QueueType string
	// Subscriber binds a queue of another service to the orders exchange, to show which messages
	// that service would receive.
	Subscriber bool
	// Subscribers is the number of further queues that are bound like that one.
	Subscribers int
	// Strategy is how a failed message is retried: TTLTiers, DelayedRetry, Requeue, Sleep,
	// MessageTTL or Backoff; "" is TTLTiers.
	Strategy string
	// DelayedRetryType selects which requeues DelayedRetry delays: DelayAll, DelayFailed or
	// DelayReturned.
	DelayedRetryType string
	// Shards is the number of queues that share each retry delay with TTLTiers; 0 means 1. It is
	// unrelated to WorkShards.
	Shards int
	// WorkShards partitions the work queue by order id, so that the events of an order stay in one
	// queue with a single active consumer; 0 disables sharding.
	WorkShards int
	// WorkQueues names several work queues, each with a few words that are joined by dots. It excludes WorkShards.
	WorkQueues []string
	// DeadLetterStrategy is how the broker moves dead letters: AtLeastOnce or AtMostOnce.
	DeadLetterStrategy string
	// DeliveryLimit is how many times a message may be requeued to the work queue before it is
	// dead-lettered; it is delivered once more than that. Unlimited disables the limit.
	DeliveryLimit int
	// DeliveryLimitTo is where the work queue's dead letters go: ToParking or ToRetry. Build
	// rejects ToRetry unless the limit is disabled or LosingCycle is set.
	DeliveryLimitTo string
	// LosingCycle allows a dead-letter cycle that loses messages, to demonstrate the loss.
	LosingCycle bool
	// ConsumerTimeout is how long a delivery from the work queue may stay unacked before its
	// consumer is cancelled; 0 is the broker's default.
	ConsumerTimeout time.Duration
	// MaxLength limits the work queue, in messages; 0 is unlimited. Further publishes are nacked.
	MaxLength int
	// MaxPriority is the highest priority of a message. Only a classic work queue has to be told.
	MaxPriority int
	// ReturnVia is how an expired retry returns: ViaQueue (default exchange, to the work queue
	// alone) or ViaExchange (through the orders exchange, to every queue that is bound to its key).
	ReturnVia string
	// ParkVia is how a worker parks a message: ViaPublish or ViaReject. Both lead to the same
	// queue.
	ParkVia string
	// ParkingRetention is the message TTL of the parking queue; 0 is none.
	ParkingRetention time.Duration
	// Tiers are the nominal delays: at least one, strictly increasing.
	Tiers []time.Duration
	// Jitter splits each tier into three queues at 0.8, 1.0 and 1.2 of its delay.
	Jitter bool
	// TimeScale multiplies every tier delay; above 0, at most 1.
	TimeScale float64
	// Declare is where the queue settings come from: DeclarePolicy, DeclareArguments or DeclareNone
	// (the queues already exist).
	Declare string
	// Events adds an exchange and a queue for the workers' outgoing events. It is set only when
	// outbox relays publish those events, so that a predeclared topology need not have the two
	// otherwise.
	Events bool
	// BrokerMajor is RabbitMQ's major version; 0 means 4. Versions before 4 have no default
	// delivery limit and reject a negative one, so a limit of Unlimited is omitted for them.
	BrokerMajor int
}

// jitterFactors are the delays of the three queues of a jittered tier, relative to the tier's
// delay.
var jitterFactors = [...]float64{0.8, 1.0, 1.2}

// maxTTL is the largest message-ttl that RabbitMQ accepts (3.10 to 4.3): it must fit an Erlang
// timer, 2^32 - 1 ms.
const maxTTL = (1<<32 - 1) * time.Millisecond

var prefixPattern = regexp.MustCompile(`^[A-Za-z0-9._:-]{0,64}$`)

// problems collects validation errors.
type problems []error

func (p *problems) add(format string, args ...any) {
	*p = append(*p, fmt.Errorf("%w: "+format, append([]any{ErrBadSettings}, args...)...))
}

// problems returns all validation errors of the settings.
func (s *Settings) problems() (found problems) {
	if !prefixPattern.MatchString(s.Prefix) {
		found.add("prefix %q: want at most 64 letters, digits and any of \"._:-\"", s.Prefix)
	}
	for _, c := range s.choices() {
		if !slices.Contains(c.allowed, c.value) {
			found.add("%s is %q: want %s", c.name, c.value, c.allowedText())
		}
	}
	if s.DeliveryLimit < Unlimited {
		found.add("delivery_limit is %d: want -1 (no limit) or more", s.DeliveryLimit)
	}
	if s.WorkShards < 0 || (s.WorkShards > 0 && s.strategy() != Sleep) {
		found.add("work_shards is %d: want 0 or more, and strategy %s, in which no message leaves its queue", s.WorkShards, Sleep)
	}
	if len(s.WorkQueues) > 0 && (s.WorkShards > 0 || s.DeliveryLimitTo == ToRetry) {
		found.add("work_queues is set: want no work_shards, and delivery_limit_to %s", ToParking)
	}
	if s.MaxLength < 0 {
		found.add("max_length is %d: want 0 (unlimited) or more", s.MaxLength)
	}
	if r := s.ParkingRetention; r != 0 && (r < time.Millisecond || r > maxTTL) {
		found.add("parking_retention is %v: want 0 (unlimited), or from 1ms to %v", r, maxTTL)
	}
	s.checkStrategy(&found)
	s.checkTiers(&found)
	return found
}

func (s *Settings) checkTiers(found *problems) {
	if !(s.TimeScale > 0 && s.TimeScale <= 1) { // also rejects NaN
		found.add("time_scale is %v: want above 0, at most 1", s.TimeScale)
		return
	}
	if len(s.Tiers) == 0 {
		found.add("tiers is empty: want at least one delay")
	}
	for i, nominal := range s.Tiers {
		if nominal <= 0 {
			found.add("tiers[%d] is %v: want above 0", i, nominal)
			continue
		}
		if i > 0 && nominal <= s.Tiers[i-1] {
			found.add("tiers[%d] is %v, not above tiers[%d], %v: want increasing delays", i, nominal, i-1, s.Tiers[i-1])
		}
		factors := s.factors() // ascending
		if scaled := float64(nominal) * s.TimeScale * factors[0]; scaled < float64(time.Millisecond) {
			found.add("tiers[%d], %v, is %v after time_scale %v and jitter: want at least 1ms", i, nominal, time.Duration(scaled), s.TimeScale)
		}
		if s.delay(nominal, factors[len(factors)-1]) > maxTTL {
			found.add("tiers[%d] is %v: want at most %v after time scale and jitter", i, nominal, maxTTL)
		}
	}
}

// choice is an enumerated setting.
type choice struct {
	name, value string
	allowed     []string
}

func (c choice) allowedText() string {
	quoted := make([]string, len(c.allowed))
	for i, value := range c.allowed {
		quoted[i] = strconv.Quote(value)
	}
	last := len(quoted) - 1
	return strings.Join(quoted[:last], ", ") + " or " + quoted[last]
}

func (s *Settings) choices() []choice {
	all := []choice{
		{"dead_letter_strategy", s.DeadLetterStrategy, []string{AtLeastOnce, AtMostOnce}},
		{"delivery_limit_to", s.DeliveryLimitTo, []string{ToParking, ToRetry}},
		{"return_via", s.ReturnVia, []string{ViaQueue, ViaExchange}},
		{"park_via", s.ParkVia, []string{ViaPublish, ViaReject}},
		{"declare", s.Declare, []string{DeclarePolicy, DeclareArguments, DeclareNone}},
		{"queue_type", s.queueType(), []string{Quorum, Classic}},
	}
	if s.strategy() == DelayedRetry {
		all = append(all, choice{"delayed_retry_type", s.DelayedRetryType, []string{DelayAll, DelayFailed, DelayReturned}})
	}
	return all
}

// factors returns the multipliers of a tier's delay, one per queue: jitterFactors, or only 1
// without jitter.
func (s *Settings) factors() []float64 {
	if s.Jitter {
		return jitterFactors[:]
	}
	return []float64{1}
}

// delay returns the TTL of a tier queue, rounded to whole milliseconds, the unit of message-ttl.
func (s *Settings) delay(nominal time.Duration, factor float64) time.Duration {
	ms := math.Round(float64(nominal) * s.TimeScale * factor / float64(time.Millisecond))
	if ms >= float64(math.MaxInt64/int64(time.Millisecond)) {
		return math.MaxInt64
	}
	return time.Duration(ms) * time.Millisecond
}
