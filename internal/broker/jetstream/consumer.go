package jetstream

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strconv"
	"sync"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"spillway/internal/broker"
)

// consumer is one consuming epoch. It asks the server for as many messages as it has room for, each time that some are settled. run owns what
// comes; settling is done by the caller's goroutine.
type consumer struct {
	epoch
	*unsettled
	layout   *layout
	autoAck  bool
	backoff  bool          // the server's BackOff delays retries
	lease    time.Duration // after which the server gives a delivery to somebody else
	maxBatch int           // messages of one pull request; the server's max_request_batch may limit it

	inbox   string // messages are asked for to come here
	next    string // subject that takes such a request
	pin     string // by which the server knows who has a queue of which one consumer at a time has all; of run
	in      chan *nats.Msg
	sub     *nats.Subscription
	lead    lead                    // of run
	drained chan struct{}           // closed when the server has stopped sending
	out     chan []*broker.Delivery // has room for as many batches as there can be unsettled deliveries: twice the prefetch, see led
	noMore  chan struct{}           // closed with out
	room    chan struct{}           // one token: something was settled

	advisories *advisories // nil unless the server enforces the delivery limit

	asking    sync.Mutex // held while the server is asked, and by Cancel
	cancelled bool       // guarded by asking
}

// statusRoom is for what the server says beside messages.
const statusRoom = 16

// OpenConsumer implements broker.Driver.
func (d *Driver) OpenConsumer(ctx context.Context, name string, o broker.ConsumerOptions) (broker.Consumer, error) {
	if err := o.Check(); err != nil {
		return nil, err
	}
	conn, err := d.connect(ctx, name)
	if err != nil {
		return nil, err
	}
	stop := context.AfterFunc(ctx, conn.abort)
	c, err := d.consume(ctx, conn, o)
	if err != nil || !stop() {
		conn.abort()
		return nil, fmt.Errorf("consume queue %q: %w", o.Queue, errors.Join(err, context.Cause(ctx)))
	}
	c.ask()
	c.queue.consumers.Add(1)
	go c.run()
	return c, nil
}

func (d *Driver) consume(ctx context.Context, conn *connection, o broker.ConsumerOptions) (*consumer, error) {
	l, q, err := d.scope.queue(ctx, conn, o.Queue)
	if err != nil {
		return nil, err
	}
	api, err := jetstream.New(conn.Conn)
	if err != nil {
		return nil, err
	}
	there, err := q.look(ctx, conn, api)
	if err != nil {
		return nil, err
	}
	c := &consumer{
		epoch: epoch{conn: conn, done: make(chan struct{})}, unsettled: newUnsettled(o.Prefetch, q), layout: l, autoAck: o.AutoAck,
		lease: there.Config.AckWait, inbox: nats.NewInbox(), next: q.pullSubject(),
		in: make(chan *nats.Msg, 2*o.Prefetch+statusRoom), drained: make(chan struct{}), out: make(chan []*broker.Delivery, 2*o.Prefetch), noMore: make(chan struct{}),
		room: make(chan struct{}, 1), maxBatch: cmp.Or(there.Config.MaxRequestBatch, o.Prefetch), backoff: len(there.Config.BackOff) > 0,
	}
	c.lead.by = leaderOf(there.Cluster)
	if there.Config.MaxDeliver > 0 {
		if err := c.subscribeToAdvisories(ctx, api); err != nil {
			return nil, err
		}
	}
	if c.sub, err = conn.ChanSubscribe(c.inbox, c.in); err != nil {
		return nil, err
	}
	var once sync.Once // the client library tells of the end of a subscription, and of its connection
	c.sub.SetClosedHandler(func(string) { once.Do(func() { close(c.drained) }) })
	return c, nil
}

// ask asks the server for as many messages as there is room for. A connection that fails is noticed by run.
func (c *consumer) ask() {
	c.asking.Lock()
	defer c.asking.Unlock()
	if c.cancelled {
		return
	}
	for wanted := c.unsettled.ask(); wanted > 0; wanted -= c.maxBatch {
		n := min(wanted, c.maxBatch)
		request := fmt.Appendf(nil, `{"batch":%d}`, n)
		if c.queue.SingleActive() {
			request = fmt.Appendf(nil, `{"batch":%d,"group":%q,"id":%q}`, n, singleGroup, c.pin)
		}
		_ = c.conn.PublishRequest(c.next, c.inbox, request)
	}
}

// run hands over what comes, and renews leases in time, until the connection or the server's consumer has ended.
func (c *consumer) run() {
	renewal, watch := time.Tick(c.lease/3), c.conn.everyInCluster(leadWatch)
	drained := c.drained
	for {
		select {
		case m := <-c.in:
			if err := c.handOver(m); err != nil {
				c.end(err)
				<-c.conn.closed // by the owner
				c.abandon()
				return
			}
		case <-c.room:
			c.ask()
		case <-renewal:
			for _, m := range c.held() {
				_ = c.conn.Publish(m.Reply, ackProgress)
			}
		case <-watch:
			c.askForLead()
		case <-drained: // all that was sent is in c.in
			drained = nil
			c.rest()
		case <-c.conn.closed:
			c.abandon()
			c.end(c.endError())
			return
		}
	}
}

// rest hands over what came before the server stopped sending, and closes the deliveries. Where the connection has ended, its end follows.
func (c *consumer) rest() {
	if c.conn.IsClosed() {
		return
	}
	for len(c.in) > 0 {
		_ = c.handOver(<-c.in) // that the server's consumer has ended is no matter now
	}
	c.closeDeliveries()
}

func (c *consumer) closeDeliveries() {
	close(c.out)
	close(c.noMore)
}

// end tells the owner that the epoch is over. What is unsettled stays so until its connection is closed.
func (c *consumer) end(err error) {
	c.err = err
	c.queue.consumers.Add(-1)
	close(c.done)
	select {
	case <-c.noMore:
	default:
		c.closeDeliveries()
	}
}

// handOver takes a message with those that have come behind it. An error is the end of the server's consumer.
func (c *consumer) handOver(first *nats.Msg) (err error) {
	at := time.Now()
	var batch []*broker.Delivery
	for m := first; ; m = <-c.in {
		if m.Subject == c.inbox { // not that of a queue, so the server speaks
			err = c.told(m)
		} else if d := c.accept(m, at); d != nil {
			batch = append(batch, d)
		}
		if err != nil || len(c.in) == 0 {
			break
		}
	}
	if len(batch) > 0 {
		select {
		case c.out <- batch:
		case <-c.conn.closed: // only where deliveries are acked as they come can there be more than out has room for
		}
	}
	return err
}

// shutdown is what a server says that ends in order. Connections to it end a moment later.
const shutdown = "Server Shutdown"

// told takes what the server says in place of messages: that it takes no more requests, since the consumer was deleted, for one.
func (c *consumer) told(m *nats.Msg) error {
	status, why := m.Header.Get(headerStatus), m.Header.Get(headerDescription)
	switch {
	case status == "": // what was asked about the consumer itself
		return c.led(m.Data)
	case why == leadershipChange:
		c.lead.by = ""
		c.askForLead()
		return nil
	case why == shutdown, status == statusNoResponders && c.conn.clustered():
		c.lead.by = "" // the server that ends need not be ours, and another one will lead
		return nil
	case status == statusWrongPin: // another one has the queue, or nobody has
		missed, err := strconv.Atoi(m.Header.Get(headerPending))
		if err != nil {
			missed = 1
		}
		c.pin = ""
		c.forget(missed)
		c.wake()
		return nil
	default:
		return fmt.Errorf("%w: %s %s", broker.ErrConsumerCancelled, status, why)
	}
}

// accept makes a delivery of a message; nil for one that has come back too often.
func (c *consumer) accept(m *nats.Msg, at time.Time) *broker.Delivery {
	deliveries := deliveriesOf(m)
	if c.queue.ReturnedTooOften(deliveries - 1) {
		c.forget(1)
		c.park(m)
		c.wake()
		return nil
	}
	if pin := m.Header.Get(headerPin); pin != "" {
		c.pin = pin
	}
	d := deliveryOf(c.queue, m, deliveries, at)
	if d.Tag = c.add(m); c.autoAck {
		_ = c.Ack(d.Tag, false) // an error is the end of the connection
	}
	return d
}

// wake lets run ask for more.
func (c *consumer) wake() {
	select {
	case c.room <- struct{}{}:
	default: // a token is there already
	}
}

// Deliveries implements broker.Consumer.
func (c *consumer) Deliveries() <-chan []*broker.Delivery { return c.out }

// Cancel implements broker.Consumer. A second call does nothing.
func (c *consumer) Cancel() error {
	c.asking.Lock()
	defer c.asking.Unlock()
	if c.cancelled || c.ended() {
		return nil
	}
	c.cancelled = true
	if err := c.sub.Drain(); err != nil && !errors.Is(err, nats.ErrConnectionClosed) {
		return fmt.Errorf("cancel the consumer: %w", err)
	}
	return nil
}

// Close implements broker.Consumer. The server knows of no end of a consumer, so all that is unsettled is returned one by one.
func (c *consumer) Close(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, c.conn.bound)
	defer cancel()
	stop := context.AfterFunc(ctx, c.conn.abort)
	defer stop()
	_ = c.Cancel() // else they would come again at once
	select {
	case <-c.noMore:
	case <-ctx.Done():
	}
	_ = c.returnAll() // an error is the end of the connection
	c.advisories.drain(ctx, c.conn)
	if c.queue.SingleActive() { // else the next one would have to wait
		_, _ = c.conn.RequestWithContext(ctx, jetstream.DefaultAPIPrefix+"CONSUMER.UNPIN."+c.queue.stream+"."+c.queue.consumer, fmt.Appendf(nil, `{"group":%q}`, singleGroup))
	}
	if last := c.answeredAt(); last != "" { // the answer comes when the server has taken every ack before it
		_, _ = c.conn.RequestWithContext(ctx, last, ackProgress)
	}
	c.closing.Store(true)
	err := c.conn.close(ctx)
	<-c.done
	return err
}
