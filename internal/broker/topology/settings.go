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

// Values of the settings that are chosen from a list.
const (
	AtLeastOnce = "at-least-once"
	AtMostOnce  = "at-most-once"

	ToParking = "parking"
	ToRetry   = "retry"

	ViaQueue    = "queue"
	ViaExchange = "exchange"

	ViaPublish = "publish"
	ViaReject  = "reject"

	Quorum  = "quorum"
	Classic = "classic"

	IsolationVhost       = "vhost"
	IsolationPrefix      = "prefix"
	IsolationPredeclared = "predeclared"

	DeclarePolicy    = "policy"
	DeclareArguments = "arguments"
	DeclareNone      = "none"

	ManagementFull = "full"
	ManagementRead = "read"
	ManagementNone = "none"
)

// Unlimited as a delivery limit lifts it.
const Unlimited = -1

// ErrBadSettings is wrapped by every problem that Build finds but the losing cycle.
var ErrBadSettings = errors.New("the topology settings are wrong")

// Settings is what a plan is made from. The zero value is not valid: defaults are the profile's business.
type Settings struct {
	// Prefix starts every exchange and queue name, joined by a dot; "" is none. Letters, digits, and "._:-".
	Prefix string
	// QueueType is Quorum or Classic; "" is Quorum. A classic queue has no delivery limit and dead-letters at most once.
	QueueType string
	// Subscriber adds a queue of another service to the orders exchange.
	Subscriber bool
	// Strategy is how a failed message comes back: TTLTiers, DelayedRetry, Requeue, Sleep, MessageTTL or Backoff; "" is TTLTiers.
	Strategy string
	// DelayedRetryType is of DelayedRetry, which returns it delays: DelayAll, DelayFailed or DelayReturned.
	DelayedRetryType string
	// Shards splits each queue of a tier into so many of the same delay; 0 is 1. Of TTLTiers.
	Shards int
	// WorkShards splits the work queue by order, so that the events of each order stay in one queue, with one active consumer; 0 leaves it whole.
	WorkShards int
	// DeadLetterStrategy is how the broker moves dead letters: AtLeastOnce or AtMostOnce.
	DeadLetterStrategy string
	// DeliveryLimit is how often a message may return to the work queue before it is dead-lettered; it is delivered
	// once more than that. Unlimited lifts it.
	DeliveryLimit int
	// DeliveryLimitTo is where the work queue's dead letters go: ToParking, or ToRetry, which Build refuses unless the
	// limit is lifted, or LosingCycle is set.
	DeliveryLimitTo string
	// LosingCycle allows a dead-letter cycle that loses messages, for who wants to see it.
	LosingCycle bool
	// ConsumerTimeout is how long a delivery from the work queue may stay unacked before its consumer is cancelled; 0 leaves it to
	// the broker.
	ConsumerTimeout time.Duration
	// MaxLength bounds the work queue, in messages; 0 is no bound. Beyond it publishes are nacked.
	MaxLength int
	// ReturnVia is how an expired retry returns: ViaQueue (default exchange, to the work queue alone) or ViaExchange
	// (through the orders exchange, to every queue that is bound to its key).
	ReturnVia string
	// ParkVia is how a worker parks: ViaPublish or ViaReject. Both ways end in the same queue.
	ParkVia string
	// ParkingRetention is the TTL of the parking lot; 0 keeps for ever.
	ParkingRetention time.Duration
	// Tiers are the nominal delays, strictly rising, at least one.
	Tiers []time.Duration
	// Jitter splits each tier into three queues at 0.8, 1.0 and 1.2 of its delay.
	Jitter bool
	// TimeScale multiplies every tier delay; above 0, at most 1.
	TimeScale float64
	// Declare says where the queues' settings come from: DeclarePolicy, DeclareArguments or DeclareNone (they exist
	// already).
	Declare string
	// Events adds an exchange and a queue for the workers' outgoing events. It is set only when relays publish these, so that a
	// predeclared topology can do without.
	Events bool
	// BrokerMajor is the broker's major version; 0 is read as 4. Brokers below 4 have no default delivery limit and
	// refuse a negative one, so the key is left out for them.
	BrokerMajor int
}

// jitterFactors are the sub-tiers of a jittered tier, relative to its delay.
var jitterFactors = [...]float64{0.8, 1.0, 1.2}

// longestTTL is the largest message-ttl that RabbitMQ takes (3.10 to 4.3): it must fit an Erlang timer, 2^32 - 1 ms.
const longestTTL = (1<<32 - 1) * time.Millisecond

var prefixPattern = regexp.MustCompile(`^[A-Za-z0-9._:-]{0,64}$`)

// problems gathers what is wrong with settings, each as an error of its own.
type problems []error

func (p *problems) add(format string, args ...any) {
	*p = append(*p, fmt.Errorf("%w: "+format, append([]any{ErrBadSettings}, args...)...))
}

// problems returns everything that is wrong with the settings.
func (s *Settings) problems() (found problems) {
	if !prefixPattern.MatchString(s.Prefix) {
		found.add("prefix %q: want at most 64 letters, digits and any of \"._:-\"", s.Prefix)
	}
	for _, c := range s.choices() {
		if !slices.Contains(c.from, c.value) {
			found.add("%s is %q: want %s", c.name, c.value, c.wanted())
		}
	}
	if s.DeliveryLimit < Unlimited {
		found.add("delivery_limit is %d: want -1 (no limit) or more", s.DeliveryLimit)
	}
	if s.WorkShards < 0 || s.WorkShards > 0 && s.strategy() != Sleep {
		found.add("work_shards is %d: want 0 or more, and strategy %s, in which no message leaves its queue", s.WorkShards, Sleep)
	}
	if s.MaxLength < 0 {
		found.add("max_length is %d: want 0 (no bound) or more", s.MaxLength)
	}
	if r := s.ParkingRetention; r != 0 && (r < time.Millisecond || r > longestTTL) {
		found.add("parking_retention is %v: want 0 (for ever), or from 1ms to %v", r, longestTTL)
	}
	s.checkStrategy(&found)
	s.checkTiers(&found)
	return found
}

func (s *Settings) checkTiers(found *problems) {
	if !(s.TimeScale > 0 && s.TimeScale <= 1) { // written so that NaN is refused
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
			found.add("tiers[%d] is %v, not above tiers[%d], %v: want rising delays", i, nominal, i-1, s.Tiers[i-1])
		}
		factors := s.factors() // from the shortest to the longest
		if scaled := float64(nominal) * s.TimeScale * factors[0]; scaled < float64(time.Millisecond) {
			found.add("tiers[%d], %v, is %v after time_scale %v and jitter: want at least 1ms", i, nominal, time.Duration(scaled), s.TimeScale)
		}
		if s.delay(nominal, factors[len(factors)-1]) > longestTTL {
			found.add("tiers[%d] is %v: want at most %v after time scale and jitter", i, nominal, longestTTL)
		}
	}
}

// choice is a setting that is chosen from a list.
type choice struct {
	name, value string
	from        []string
}

func (c choice) wanted() string {
	quoted := make([]string, len(c.from))
	for i, one := range c.from {
		quoted[i] = strconv.Quote(one)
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

// factors returns the sub-tiers' factors: one without jitter.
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
