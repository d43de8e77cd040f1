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

var errTooMany = errors.New("the broker delivers more than the prefetch")

// consumer is one consuming epoch. Its channel is the fast one of its wire: deliveries are read and acks are written here;
// the library opens the channel, starts and cancels the consumer, and says when it is over.
type consumer struct {
	epoch
	channel *amqp.Channel
	tag     string

	incoming incoming // of the reading goroutine
	// out has room for as many batches as there can be deliveries without a settlement, so handing over never waits.
	mu      sync.Mutex
	out     chan []*broker.Delivery // closed under mu
	full    bool                    // out is closed; guarded by mu
	scratch []byte                  // of the owner, for acks

	// RabbitMQ 4.3 cancels the one consumer anew for each delivery that was unacked for too long. The library waits seconds to hand a
	// cancel over, and reads nothing meanwhile, so run takes them until the channel is closed.
	cancels chan string

	cancelled atomic.Bool // by us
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
	c, in, err := newConsumer(conn, o)
	if err != nil || !stop() {
		conn.abort()
		return nil, channelError(fmt.Sprintf("consume queue %q", o.Queue), errors.Join(err, context.Cause(ctx)))
	}
	go c.run(in)
	return c, nil
}

func newConsumer(conn *connection, o broker.ConsumerOptions) (*consumer, <-chan amqp.Delivery, error) {
	channel, err := conn.Channel()
	if err != nil {
		return nil, nil, err
	}
	if err := channel.Qos(o.Prefetch, 0, false); err != nil {
		return nil, nil, err
	}
	c := &consumer{
		epoch:   epoch{conn: conn, closes: channel.NotifyClose(make(chan *amqp.Error, 1)), done: make(chan struct{})},
		channel: channel,
		tag:     o.Tag,
		out:     make(chan []*broker.Delivery, room(&o)),
		cancels: channel.NotifyCancel(make(chan string, 1)),
	}
	c.number = conn.wire.handOver(c)
	in, err := channel.Consume(o.Queue, o.Tag, o.AutoAck, false, false, false, nil)
	return c, in, err
}

// autoAckRoom is how many batches of deliveries may lie in this process when the broker does not wait for acks: what a queue
// holds comes as fast as the socket takes it.
const autoAckRoom = 1 << 16

func room(o *broker.ConsumerOptions) int {
	if o.AutoAck {
		return autoAckRoom
	}
	return o.Prefetch
}

// take implements fastChannel.
func (c *consumer) take(f *frame.Frame) (bool, error) { return c.incoming.take(f) }

// read implements fastChannel: it hands over what one read of the socket gave.
func (c *consumer) read(at time.Time) {
	batch := c.incoming.batch(at)
	if batch == nil {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.full {
		return
	}
	select {
	case c.out <- batch:
	default: // more than the prefetch: whatever this is, it keeps no promise
		c.conn.wire.fail(errTooMany)
	}
}

// noMore closes out. What the broker sent before its cancel-ok was read before it.
func (c *consumer) noMore() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.full = true
	close(c.out)
}

// run waits until no more deliveries come, and then for the end of the epoch. The library's deliveries are none: it is told
// of no delivery, but knows when they are over.
func (c *consumer) run(in <-chan amqp.Delivery) {
	for range in {
		continue
	}
	// The library closes its deliveries in three cases: the broker cancelled (it has told cancels before), the channel
	// is gone (it is marked closed before), or our own Cancel was answered.
	select {
	case _, cancelled := <-c.cancels: // a closed cancels means that the channel is gone
		if cancelled {
			c.end(broker.ErrConsumerCancelled)
			c.awaitClose() //nolint:errcheck // it carries the end of a connection that was given up already; the owner closes it
			return
		}
		c.endWith(<-c.closes)
		return
	default:
	}
	if c.channel.IsClosed() {
		c.endWith(<-c.closes)
		return
	}
	c.noMore()
	c.err = c.endError(c.awaitClose())
	close(c.done)
	c.closeAfterChannel()
}

// awaitClose returns how the channel was closed, and takes the cancels that come until then.
func (c *consumer) awaitClose() *amqp.Error {
	for range c.cancels {
		continue
	}
	return <-c.closes
}

func (c *consumer) endWith(cause *amqp.Error) {
	c.end(c.endError(cause))
	c.closeAfterChannel()
}

func (c *consumer) end(err error) {
	c.err = err
	close(c.done)
	c.noMore()
}

// Deliveries implements broker.Consumer.
func (c *consumer) Deliveries() <-chan []*broker.Delivery { return c.out }

// Ack implements broker.Consumer.
func (c *consumer) Ack(tag uint64, multiple bool) error {
	return c.settle("ack", frame.AppendAck(c.scratch[:0], c.number, tag, multiple))
}

// Reject implements broker.Consumer.
func (c *consumer) Reject(tag uint64, requeue bool) error {
	return c.settle("reject", frame.AppendReject(c.scratch[:0], c.number, tag, requeue))
}

// Nack implements broker.Consumer.
func (c *consumer) Nack(tag uint64) error {
	return c.settle("nack", frame.AppendNack(c.scratch[:0], c.number, tag, false))
}

// NackAll implements broker.Consumer.
func (c *consumer) NackAll() error { // tag 0 with multiple is all that the channel holds
	return c.settle("nack", frame.AppendNack(c.scratch[:0], c.number, 0, true))
}

// settle writes a frame that was made in scratch. It waits while the broker does not read; Abort releases it. After a cancel by the broker
// nothing is sent: RabbitMQ 4.3 would take a late ack as a sign of life and send more to a consumer that nobody reads.
func (c *consumer) settle(what string, made []byte) error {
	c.scratch = made
	if c.ended() {
		return fmt.Errorf("%s: %w", what, broker.ErrClosed)
	}
	if err := c.conn.wire.send(context.Background(), made, false); err != nil {
		return fmt.Errorf("%s: %w: %w", what, broker.ErrClosed, err)
	}
	return nil
}

// Cancel implements broker.Consumer. A second call does nothing.
func (c *consumer) Cancel() error {
	if c.cancelled.Swap(true) || c.ended() {
		return nil
	}
	return channelError("cancel the consumer", c.channel.Cancel(c.tag, false))
}
