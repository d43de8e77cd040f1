package rabbit

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"spillway/internal/broker"
	"spillway/internal/broker/rabbit/frame"
)

var errPrefetchExceeded = errors.New("the broker delivered more messages than the prefetch allows")

// consumer is a broker.Consumer for the lifetime of one connection. Its channel uses the fastConn's
// fast path: this package reads deliveries and writes acks. The client library opens the channel,
// starts and cancels the consumer, and reports when it ends.
type consumer struct {
	session
	channel *amqp.Channel
	tag     string

	incoming incoming // owned by the reading goroutine

	mu sync.Mutex
	// deliveries has capacity for one batch per unsettled delivery, so a send never blocks. It is closed
	// under mu.
	deliveries       chan []*broker.Delivery
	deliveriesClosed bool   // guarded by mu
	scratch          []byte // buffer for acks, nacks and rejects; used by the goroutine that owns the consumer

	// brokerCancels receives the broker's basic.cancel. RabbitMQ 4.3 repeats it for each delivery
	// that exceeds the consumer timeout. The client library blocks for seconds on each one that is
	// not received, and reads nothing meanwhile, so run drains brokerCancels until the AMQP channel
	// closes.
	brokerCancels chan string

	cancelCalled atomic.Bool // makes a second Cancel do nothing
}

// OpenConsumer implements broker.Driver.
func (d *Driver) OpenConsumer(ctx context.Context, name string, o broker.ConsumerOptions) (broker.Consumer, error) {
	if err := o.Check(); err != nil {
		return nil, err
	}
	conn, err := d.dial(ctx, name)
	if err != nil {
		return nil, err
	}
	stop := context.AfterFunc(ctx, conn.abort)
	c, start, err := newConsumer(conn, o)
	if err != nil || !stop() {
		conn.abort()
		return nil, channelError(fmt.Sprintf("consume queue %q", o.Queue), errors.Join(err, context.Cause(ctx)))
	}
	start()
	return c, nil
}

// newConsumer returns a consumer, and the function that starts its goroutines.
func newConsumer(conn *connection, o broker.ConsumerOptions) (_ broker.Consumer, start func(), _ error) {
	if o.Polled {
		p, err := newPoller(conn, o)
		return p, p.start, err
	}

	channel, err := conn.Channel()
	if err != nil {
		return nil, nil, err
	}
	if err := channel.Qos(o.Prefetch, 0, false); err != nil {
		return nil, nil, err
	}
	c := &consumer{
		session:       session{conn: conn, channelClosed: channel.NotifyClose(make(chan *amqp.Error, 1)), done: make(chan struct{})},
		channel:       channel,
		tag:           o.Tag,
		deliveries:    make(chan []*broker.Delivery, bufferSize(&o)),
		brokerCancels: channel.NotifyCancel(make(chan string, 1)),
	}
	c.channelNumber = conn.socket.setFastChannel(c)
	libraryDeliveries, err := channel.Consume(o.Queue, o.Tag, o.AutoAck, false, false, false, nil)
	return c, func() { go c.run(libraryDeliveries) }, err
}

// autoAckBuffer is the number of delivery batches buffered with auto-ack, where the broker sends a
// queue's contents as fast as the socket allows.
const autoAckBuffer = 1 << 16

func bufferSize(o *broker.ConsumerOptions) int {
	if o.AutoAck {
		return autoAckBuffer
	}
	return o.Prefetch
}

// handleFrame implements fastChannel.
func (c *consumer) handleFrame(f *frame.Frame) (bool, error) { return c.incoming.handleFrame(f) }

// endOfRead implements fastChannel. It passes on the deliveries of one socket read as one batch.
func (c *consumer) endOfRead(readAt time.Time) {
	batch := c.incoming.takeBatch(readAt)
	if batch == nil {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.deliveriesClosed {
		return
	}
	select {
	case c.deliveries <- batch:
	default: // the broker exceeded the prefetch, a protocol violation
		c.conn.socket.fail(errPrefetchExceeded)
	}
}

// closeDeliveries closes the channel that Deliveries returns. Nothing is lost after a Cancel: the
// deliveries that precede the broker's cancel-ok have been read by then.
func (c *consumer) closeDeliveries() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.deliveriesClosed = true
	close(c.deliveries)
}

// run waits for the deliveries to stop and then for the session to end. The library's delivery
// channel stays empty, because deliveries take the fast path, but is closed when they stop.
func (c *consumer) run(libraryDeliveries <-chan amqp.Delivery) {
	for range libraryDeliveries {
		continue
	}
	// The library closes its delivery channel for three reasons: the broker cancelled the consumer
	// (the library sends on brokerCancels first), the AMQP channel closed (the library marks it
	// closed first), or the broker confirmed our Cancel.
	select {
	case _, cancelled := <-c.brokerCancels: // false if brokerCancels was closed, which happens with the AMQP channel
		if cancelled {
			c.end(broker.ErrConsumerCancelled)
			c.awaitClose() //nolint:errcheck // it carries the end of a connection that was given up already; the owner closes it
			return
		}
		c.endWith(<-c.channelClosed)
		return
	default:
	}
	if c.channel.IsClosed() {
		c.endWith(<-c.channelClosed)
		return
	}
	c.closeDeliveries()
	c.err = c.endError(c.awaitClose())
	close(c.done)
	c.closeAfterChannel()
}

// awaitClose drains brokerCancels until the AMQP channel closes, and returns the cause.
func (c *consumer) awaitClose() *amqp.Error {
	for range c.brokerCancels {
		continue
	}
	return <-c.channelClosed
}

func (c *consumer) endWith(cause *amqp.Error) {
	c.end(c.endError(cause))
	c.closeAfterChannel()
}

func (c *consumer) end(err error) {
	c.err = err
	close(c.done)
	c.closeDeliveries()
}

// Deliveries implements broker.Consumer.
func (c *consumer) Deliveries() <-chan []*broker.Delivery { return c.deliveries }

// Poll implements broker.Consumer. A polled consumer is a poller.
func (*consumer) Poll() {}

// Ack implements broker.Consumer.
func (c *consumer) Ack(tag uint64, multiple bool) error {
	return c.settle("ack", frame.AppendAck(c.scratch[:0], c.channelNumber, tag, multiple))
}

// Reject implements broker.Consumer.
func (c *consumer) Reject(tag uint64, requeue bool) error {
	return c.settle("reject", frame.AppendReject(c.scratch[:0], c.channelNumber, tag, requeue))
}

// Nack implements broker.Consumer.
func (c *consumer) Nack(tag uint64) error {
	return c.settle("nack", frame.AppendNack(c.scratch[:0], c.channelNumber, tag, false))
}

// NackAll implements broker.Consumer.
func (c *consumer) NackAll() error { // tag 0 with multiple means all unacked messages
	return c.settle("nack", frame.AppendNack(c.scratch[:0], c.channelNumber, 0, true))
}

// settle writes a frame that was built in scratch. It blocks while the broker does not read; Abort
// unblocks it. Nothing is sent after the broker cancelled the consumer: RabbitMQ 4.3 would treat a
// late ack as a sign of life and resume deliveries that are no longer read.
func (c *consumer) settle(what string, encoded []byte) error {
	c.scratch = encoded
	if c.ended() {
		return fmt.Errorf("%s: %w", what, broker.ErrClosed)
	}
	if err := c.conn.socket.send(context.Background(), encoded, false); err != nil {
		return fmt.Errorf("%s: %w: %w", what, broker.ErrClosed, err)
	}
	return nil
}

// Cancel implements broker.Consumer. A second call does nothing.
func (c *consumer) Cancel() error {
	if c.cancelCalled.Swap(true) || c.ended() {
		return nil
	}
	return channelError("cancel the consumer", c.channel.Cancel(c.tag, false))
}
