// Package broker defines the driver-independent interfaces and types through which the producer and
// the workers use a message broker. The drivers are in subpackages, such as rabbit. The vocabulary
// is RabbitMQ's (exchange, channel, confirm, prefetch); the other drivers emulate it. To settle a
// publish is to report its Outcome, and to settle a delivery is to ack, nack or reject it.
//
// A Publisher or Consumer has one connection with one channel, and ends with it. Delivery tags and
// unsettled publishes belong to their connection, so a stale tag cannot be used and a lost confirm
// becomes Unknown. Callers reconnect (see Producer and the worker's session loop); drivers never
// do, because an ack held across a reconnect would settle a different message.
package broker

import (
	"context"
	"fmt"
	"sync"
	"time"

	"spillway/internal/envelope"
)

// Outcome is the result of one publish. The zero value is invalid, so that an unset field never
// reads as success.
type Outcome uint8

const (
	_ Outcome = iota
	// Confirmed: the broker took responsibility for the message.
	Confirmed
	// Returned: the message was mandatory and no queue was bound for it. RabbitMQ also confirms
	// such a message; Returned takes precedence.
	Returned
	// Nacked: the broker rejected the message (reject-publish, or an internal error).
	Nacked
	// Unknown: no confirm arrived, for example because the channel closed. The broker may have
	// received the message.
	Unknown
)

// Outcomes lists every outcome, in the order in which they are reported.
var Outcomes = [...]Outcome{Confirmed, Returned, Nacked, Unknown}

// String returns the name used in results and metric labels.
func (o Outcome) String() string {
	return [...]string{"none", "confirmed", "returned", "nacked", "unknown"}[o]
}

// Message is a message to publish. All messages are mandatory and, unless Verbatim is set,
// persistent. The driver does not retain Body after Publish returns.
type Message struct {
	Exchange      string // "" is the default exchange, whose routing keys are queue names
	RoutingKey    string
	Key           string // partition key: messages with the same key keep their order; "" for none
	MessageID     string
	CorrelationID string
	Type          string
	ContentType   string
	Timestamp     time.Time     // whole seconds on the wire
	Expiration    time.Duration // per-message TTL; 0 is none
	Priority      Priority      // replaces that of Baggage or Extras, if it is set
	Headers       envelope.Headers
	Baggage       string // Delivery.Baggage, if this message is a copy; "" for none
	Extras        *Own   // extra properties and headers of a user-defined message; nil for none
	Body          []byte
	// Verbatim publishes the properties and headers of a delivery as they arrived, in place of the
	// fields above. They come from Baggage and Native, which the caller copies from the Delivery.
	// Only Headers.RedrivenAt is added, unless the delivery has a header of that name.
	Verbatim bool
	Native   any // Delivery.Native
}

// Priority is RabbitMQ's message priority. The zero value is none, which is not level 0: a quorum queue ranks it as 4.
type Priority struct {
	Level uint8
	IsSet bool
}

// Own holds a user-defined message's own properties and headers, which spillway passes on without
// interpreting them.
type Own struct {
	ContentEncoding, ReplyTo, AppID string
	Priority                        uint8
	HasPriority                     bool // Priority is sent even if it is 0
	Headers                         []Header
}

// Header is one message header.
type Header struct {
	Key, Value string
	// Data is the value of a header that is not a string; Value then holds it as JSON. It is a
	// bool, an int64, a float64, Void, or a list ([]any) or table (map[string]any) of these,
	// strings and nil.
	Data any
}

// Void is the Data of a header that is present but has no value.
type Void struct{}

// Settlement reports the outcome of one publish.
type Settlement struct {
	Token   uint64 // as passed to Publish
	Outcome Outcome
	At      time.Time // when the confirm was read or the connection loss detected; has a monotonic clock reading
	Reason  string    // the broker's reply text for Returned, the cause for Unknown; otherwise ""
}

// Publisher publishes with confirms on one connection. Only one goroutine may call Publish; any may
// call Close and Abort.
type Publisher interface {
	// Publish writes one message. If it returns nil, exactly one Settlement with this token is
	// reported, which is Unknown if the connection ends first. If it returns an error, none is
	// reported and the connection has ended or is ending; the message may still have reached the
	// broker.
	//
	// Publish blocks while the broker does not read (a blocked connection). Abort unblocks it. So
	// does cancelling ctx, which ends the connection, because nothing can follow a partially
	// written message.
	Publish(ctx context.Context, token uint64, m *Message) error
	// Done is closed when the connection has ended and every settlement has been reported.
	Done() <-chan struct{}
	// Err returns why the connection ended. It is nil before Done is closed and after a graceful Close.
	Err() error
	// Close closes the connection gracefully, or by force when ctx expires. Unconfirmed publishes
	// settle as Unknown.
	Close(ctx context.Context) error
	// Abort closes the socket immediately. It never blocks.
	Abort()
}

// BufferedPublisher is a Publisher that can buffer messages, so that one system call writes
// several. It suits callers that publish in batches and know where a batch ends.
type BufferedPublisher interface {
	Publisher
	// EnableBuffering makes all publishes wait for Flush, or until the buffer fills. It must be
	// called before the first Publish.
	EnableBuffering()
	// Flush writes the buffered messages. The publishing goroutine must call it before it blocks on
	// anything.
	Flush()
	// Idle reports whether nothing waits for the socket, so that a Publish within the window does not
	// block. Messages may wait for Flush.
	Idle() bool
}

// Delivery is one message delivered to a worker. Tag is valid only on the consumer that delivered
// it.
type Delivery struct {
	Tag           uint64
	Redelivered   bool // informational; no decision depends on it
	DeliveryCount int  // earlier failed deliveries (x-delivery-count); 0 when absent
	AcquiredCount int  // earlier deliveries, nacked ones too (x-acquired-count, RabbitMQ 4.3)
	Exchange      string
	RoutingKey    string
	MessageID     string
	CorrelationID string
	Type          string
	ContentType   string
	Timestamp     time.Time
	Expiration    time.Duration
	Priority      Priority
	Headers       envelope.Headers
	Baggage       string // headers and properties that have no field here, in a driver-specific encoding
	Native        any    // the client library's own message, for what Baggage cannot hold; see Message.Verbatim
	Body          []byte
	ReceivedAt    time.Time // has a monotonic clock reading
}

// Redeliveries returns how many times the broker delivered this message before, however it was
// requeued. RabbitMQ before 4.3 counts a nack as a failed delivery and has no acquired count; later
// versions count a nack only as acquired.
func (d *Delivery) Redeliveries() int { return max(d.DeliveryCount, d.AcquiredCount) }

// ConsumerOptions configure a Consumer.
type ConsumerOptions struct {
	Queue    string
	Tag      string // consumer tag, unique in the run
	Prefetch int    // 1 to 65535; 0 is rejected, because a quorum queue treats it as 2,000
	AutoAck  bool   // the broker settles each delivery as it sends it, and ignores Prefetch
	Polled   bool   // the consumer takes messages only when Consumer.Poll asks for them
}

// EmptyPollPause is how long a polled consumer waits after an empty answer on RabbitMQ, which has no long poll.
const EmptyPollPause = 50 * time.Millisecond

// PullExpiry is how long the request of a polled consumer lasts at most on JetStream, before it is repeated. It is short,
// because the server keeps a request that has some messages open until it expires, if MaxAckPending withholds the others.
const PullExpiry = 50 * time.Millisecond

// Check returns an error if Prefetch is out of range.
func (o *ConsumerOptions) Check() error {
	if o.Prefetch < 1 || o.Prefetch > MaxPrefetch {
		return fmt.Errorf("%w: %d on queue %q, want 1 to %d", ErrBadPrefetch, o.Prefetch, o.Queue, MaxPrefetch)
	}
	return nil
}

// Consumer consumes on one connection with one channel. One goroutine owns it; any may call Abort
// and Cancel.
type Consumer interface {
	// Deliveries returns the deliveries in order, in batches as they were read from the socket. The
	// receiver owns them and may recycle them.
	//
	// The channel is closed when no more will arrive: after Cancel, once those in transit have been
	// sent on it; after the broker cancels the consumer; or when the connection ends. Err
	// distinguishes these cases.
	Deliveries() <-chan []*Delivery
	// Poll asks a polled consumer for one batch: the messages that are available, at least one and at most the prefetch.
	// Call it once all earlier deliveries are settled. It does not block, and other consumers ignore it.
	Poll()
	// Ack settles one delivery or, with multiple, all unsettled deliveries up to tag. Use multiple
	// only for a contiguous range of finished tags: the broker closes the channel on an unknown
	// tag.
	Ack(tag uint64, multiple bool) error
	// Reject requeues one delivery, which increments its delivery count, or dead-letters it if
	// requeue is false.
	Reject(tag uint64, requeue bool) error
	// Nack requeues one delivery without incrementing its delivery count. Before RabbitMQ 4.3 it
	// counts as a reject.
	Nack(tag uint64) error
	// NackAll nacks every unsettled delivery, including those not yet received from Deliveries.
	NackAll() error
	// Cancel asks the broker to stop delivering. Unsettled deliveries stay valid.
	Cancel() error
	// Done is closed when the consumer has ended: the connection or channel closed, or the broker
	// cancelled the consumer (ErrConsumerCancelled). Unsettled deliveries are requeued once the
	// consumer is closed.
	Done() <-chan struct{}
	Err() error
	// Close closes the connection gracefully, or by force when ctx expires. Unsettled deliveries are
	// requeued.
	Close(ctx context.Context) error
	Abort()
}

// PrefetchRaiser is a Consumer whose prefetch can be raised while it is open. That is needed on a
// broker that assigns a queue to one consumer at a time, where opening a second consumer does not
// yield more deliveries.
type PrefetchRaiser interface {
	// RaisePrefetch increases the prefetch by the given number of messages.
	RaisePrefetch(by int)
}

// Flow observes the broker's backpressure on a publishing connection. Implementations must not
// block.
type Flow interface {
	// Blocked is called with true when the broker blocks the connection (connection.blocked), and
	// with false when it unblocks it or the blocked connection ends.
	Blocked(blocked bool, reason string, at time.Time)
}

const (
	// MaxWindow is the maximum number of unsettled publishes per publisher.
	MaxWindow = 65535
	// MaxPrefetch is the largest prefetch that AMQP can carry.
	MaxPrefetch = 65535
)

// CheckWindow returns an error if a publish window is out of range.
func CheckWindow(window int) error {
	if window < 1 || window > MaxWindow {
		return fmt.Errorf("invalid publish window %d: want 1 to %d", window, MaxWindow)
	}
	return nil
}

// Driver opens publishers and consumers on one broker. It is safe for concurrent use.
type Driver interface {
	// OpenPublisher opens a publisher on a new connection, which the broker lists under name.
	// window limits the unsettled publishes and is at most MaxWindow.
	//
	// settled receives the settlements in order, in batches as they were read from the socket. It
	// is never called concurrently, must not block and must not retain the slice.
	OpenPublisher(ctx context.Context, name string, window int, settled func([]Settlement), flow Flow) (Publisher, error)
	// OpenConsumer opens a new connection and starts consuming.
	OpenConsumer(ctx context.Context, name string, o ConsumerOptions) (Consumer, error)
}

// AckFlusher is a Consumer that sends its acks in the background: Kafka commits offsets
// periodically, and SQS deletes messages in batches.
type AckFlusher interface {
	// FlushAcks sends all earlier acks and waits for the broker's response, or for the driver's
	// timeout. It is safe for concurrent use.
	FlushAcks() error
}

// deliveryPool avoids one allocation per message.
var deliveryPool = sync.Pool{New: func() any { return new(Delivery) }}

// NewDelivery returns an empty delivery, for a driver to fill.
func NewDelivery() *Delivery { return deliveryPool.Get().(*Delivery) }

// Recycle returns d to the pool behind NewDelivery. The owner may call it once and must not use d
// afterwards. The body and strings that d referred to stay valid.
func (d *Delivery) Recycle() {
	*d = Delivery{}
	deliveryPool.Put(d)
}
