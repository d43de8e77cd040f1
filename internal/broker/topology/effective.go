package topology

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Stream is the type of a RabbitMQ stream, which only a user's service declares.
const Stream = "stream"

// Declaration is what a RabbitMQ queue was given. The broker does not heed all of it; see Effective.
type Declaration struct {
	Type         string            // Quorum, Classic or Stream
	Major, Minor int               // of the broker's version; 0 if it is unknown
	Arguments    map[string]string // by keys that start with "x-"
	// Policy is the queue's policy with its operator policy merged in, as the broker reports it in
	// effective_policy_definition.
	Policy map[string]string
}

// Effective is how a RabbitMQ queue behaves. A nil field is not set.
type Effective struct {
	MaxLength, MaxLengthBytes *Limit
	MessageTTL                *Limit // in milliseconds
	DropsHead                 bool   // at a length limit, it removes its oldest message instead of rejecting a publish
	// CountsProperties means that MaxLengthBytes counts properties and headers as well as bodies, as a
	// quorum queue does since 4.3 (maybe_enqueue in rabbit_fifo.erl).
	CountsProperties bool

	DeadLetterExchange, DeadLetterKey *string

	DeliveryLimit     *int64
	ConsumerTimeout   time.Duration // 0 if the queue has the broker's
	NoConsumerTimeout bool          // the broker has none for this type of queue

	Ignored []string // a sentence for each declared value that has no effect
}

// Limit is a number, and the argument or policy that sets it.
type Limit struct {
	Value   int64
	Setting string // such as "x-max-length 100"
}

// Number returns the value, or nil for a nil Limit.
func (l *Limit) Number() *int64 {
	if l == nil {
		return nil
	}
	return &l.Value
}

// Duration returns a value in milliseconds, or 0 for a nil Limit.
func (l *Limit) Duration() time.Duration {
	if l == nil {
		return 0
	}
	return time.Duration(l.Value) * time.Millisecond
}

// defaultDeliveryLimit is the limit of a quorum queue that sets none, since RabbitMQ 4.0. Earlier
// versions have no default (rabbitmq.com/docs/quorum-queues).
const defaultDeliveryLimit = 20

// Effective applies the broker's rules of precedence, and its defaults. They are those of process_args_policy in
// rabbit_amqqueue_process.erl, and of gather_policy_config in rabbit_quorum_queue.erl (3.10 to 4.3).
func (d *Declaration) Effective() Effective {
	e := Effective{
		MaxLength:          d.lowest(keyMaxLength),
		MaxLengthBytes:     d.lowest("max-length-bytes"),
		MessageTTL:         d.lowest(keyMessageTTL),
		DeadLetterExchange: d.argumentOrPolicy(keyDeadLetterExchange).value,
		DeadLetterKey:      d.argumentOrPolicy(keyDeadLetterKey).value,
		DeliveryLimit:      d.deliveryLimit(),
	}
	e.DropsHead, e.Ignored = d.dropsHead()
	isSince43 := slices.Compare([]int{d.Major, d.Minor}, []int{4, 3}) >= 0
	e.CountsProperties = d.Type == Quorum && isSince43

	strategy := d.argumentOrPolicy(keyDeadLetterStrategy)
	if d.Type == Quorum && strategy.is("at-least-once") && e.DropsHead {
		e.Ignored = append(e.Ignored, strategy.text+" needs the overflow reject-publish, so dead letters are sent at most once")
	}

	timeout := d.lowest(keyConsumerTimeout)
	e.NoConsumerTimeout = d.Type != Quorum && isSince43
	if !e.NoConsumerTimeout {
		e.ConsumerTimeout = timeout.Duration()
	} else if timeout != nil {
		e.Ignored = append(e.Ignored, timeout.Setting+" applies only to quorum queues since RabbitMQ 4.3")
	}
	return e
}

// dropsHead resolves the key overflow. It is the only one for which a policy can override an argument.
func (d *Declaration) dropsHead() (dropsHead bool, ignored []string) {
	if d.Type != Quorum {
		overflow := d.argumentOrPolicy(keyOverflow)
		return d.Type != Stream && !overflow.is("reject-publish") && !overflow.is("reject-publish-dlx"), nil
	}

	argument := d.argument(keyOverflow)
	overflow := cmp.Or(d.policy(keyOverflow), argument)
	if argument.value != nil && !overflow.is(*argument.value) {
		ignored = append(ignored, argument.text+" is overridden by "+overflow.text)
	}
	if overflow.is("reject-publish-dlx") {
		ignored = append(ignored, overflow.text+" is not supported by quorum queues, so a full queue drops its oldest message")
	}
	return !overflow.is("reject-publish"), ignored
}

// deliveryLimit returns the limit of a quorum queue. A negative value lifts the default. Before RabbitMQ
// 4.0 it acts as 0 (return_one in rabbit_fifo.erl, 3.13).
func (d *Declaration) deliveryLimit() *int64 {
	if d.Type != Quorum {
		return nil
	}

	isSet := d.argumentOrPolicy(keyDeliveryLimit).value != nil
	hasDefault := d.Major == 0 || d.Major >= 4
	if !isSet && hasDefault {
		return new(int64(defaultDeliveryLimit))
	}

	limit := d.lowest(keyDeliveryLimit).Number()
	if isSet && !hasDefault && limit == nil {
		return new(int64(0))
	}
	return limit
}

// lowest returns the lower of an argument and a policy, leaving out negative values.
func (d *Declaration) lowest(key string) (limit *Limit) {
	for _, s := range []setting{d.argument(key), d.policy(key)} {
		if s.value == nil {
			continue
		}
		n, err := strconv.ParseFloat(*s.value, 64) // a definitions file may have 6e+06
		isValid := err == nil && n >= 0
		if isValid && (limit == nil || int64(n) < limit.Value) {
			limit = &Limit{Value: int64(n), Setting: s.text}
		}
	}
	return limit
}

// setting is the value that one source gives a key. The zero value is not set.
type setting struct {
	value *string
	text  string // as users know it, with its value
}

func (s setting) is(value string) bool { return s.value != nil && *s.value == value }

func (d *Declaration) argumentOrPolicy(key string) setting {
	return cmp.Or(d.argument(key), d.policy(key))
}

func (d *Declaration) argument(key string) setting { return lookUp(d.Arguments, "x-"+key, "") }

func (d *Declaration) policy(key string) setting { return lookUp(d.Policy, key, "the policy's ") }

func lookUp(source map[string]string, key, owner string) setting {
	value, isSet := source[key]
	if !isSet {
		return setting{}
	}
	return setting{value: &value, text: owner + key + " " + value}
}

// IsStorageKey reports whether a policy key only says how a queue is stored or replicated, and not what happens to a message.
func IsStorageKey(key string) bool {
	return strings.HasPrefix(key, "ha-") || slices.Contains([]string{
		"queue-version", "queue-mode", "max-in-memory-length", "max-in-memory-bytes", "queue-leader-locator", "queue-master-locator",
		"quorum-initial-group-size", "quorum-target-group-size", "target-group-size", "initial-cluster-size", "member-placement-tag",
	}, key)
}

// asText converts the values of decoded JSON.
func asText(values map[string]any) map[string]string {
	texts := make(map[string]string, len(values))
	for key, value := range values {
		texts[key] = fmt.Sprint(value)
	}
	return texts
}
