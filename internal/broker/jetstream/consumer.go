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
	"spillway/internal/sys/notify"
)

// consumer is a broker.Consumer for the lifetime of one connection. Whenever deliveries are
// settled, it sends pull requests up to the prefetch limit. run handles incoming messages; settling
// happens on the caller's goroutine.
type consumer struct {
	session
	*unsettled
	layout        *layout
	autoAck       bool
	serverBackoff bool          // the JetStream consumer has a BackOff list, so the server delays retries
	lease         time.Duration // AckWait
	maxBatch      int           // messages per pull request; the server's max_request_batch may limit it

	inbox       string // reply subject of the pull requests
	pullSubject string // subject of the pull requests
	pinID       string // id that the server gave this client on pinning it as the queue's single active consumer, or ""; owned by run
	in          chan *nats.Msg
	sub         *nats.Subscription
	leader      leaderState             // owned by run
	drained     chan struct{}           // closed when the subscription is drained
	out         chan []*broker.Delivery // capacity for all unsettled deliveries: twice the prefetch, see onInfo
	outClosed   chan struct{}           // closed with out
	wakeup      chan struct{}           // wakes run after a settlement; capacity 1

	round round // unused unless the consumer is polled

	advisories *advisories // nil unless the server enforces the delivery limit

	pullMu    sync.Mutex // held during a pull request, and by Cancel
	cancelled bool       // guarded by pullMu
}

// statusBuffer is extra channel capacity for status messages.
const statusBuffer = 16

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
	c.pull()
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
	info, err := q.consumerInfo(ctx, conn, api)
	if err != nil {
		return nil, err
	}
	c := &consumer{
		session: session{conn: conn, done: make(chan struct{})}, unsettled: newUnsettled(o.Prefetch, q), layout: l, autoAck: o.AutoAck,
		lease: info.Config.AckWait, inbox: nats.NewInbox(), pullSubject: q.pullSubject(),
		in: make(chan *nats.Msg, 2*o.Prefetch+statusBuffer), drained: make(chan struct{}), out: make(chan []*broker.Delivery, 2*o.Prefetch), outClosed: make(chan struct{}),
		wakeup: make(chan struct{}, 1), maxBatch: cmp.Or(info.Config.MaxRequestBatch, o.Prefetch), serverBackoff: len(info.Config.BackOff) > 0,
	}
	c.leader.name = leaderOf(info.Cluster)
	if o.Polled { // one request brings a whole round
		c.round.gate.IsPolled = true
		c.prefetch = min(c.prefetch, c.maxBatch)
	}
	if info.Config.MaxDeliver > 0 {
		if err := c.subscribeToAdvisories(ctx, api); err != nil {
			return nil, err
		}
	}
	if c.sub, err = conn.ChanSubscribe(c.inbox, c.in); err != nil {
		return nil, err
	}
	var once sync.Once // nats.go calls the handler when the subscription closes, and again with the connection
	c.sub.SetClosedHandler(func(string) { once.Do(func() { close(c.drained) }) })
	return c, nil
}

// pull requests messages up to the prefetch limit. It ignores errors, because run notices a failed
// connection.
func (c *consumer) pull() {
	c.pullMu.Lock()
	defer c.pullMu.Unlock()
	if c.cancelled {
		return
	}
	if c.round.gate.IsPolled {
		c.pullRound()
		return
	}
	for wanted := c.unsettled.reserve(); wanted > 0; wanted -= c.maxBatch {
		n := min(wanted, c.maxBatch)
		request := fmt.Appendf(nil, `{"batch":%d}`, n)
		if c.queue.SingleActive() {
			request = fmt.Appendf(nil, `{"batch":%d,"group":%q,"id":%q}`, n, workerGroup, c.pinID)
		}
		_ = c.conn.PublishRequest(c.pullSubject, c.inbox, request)
	}
}

// run delivers incoming messages and sends in-progress acks, until the connection ends or the
// JetStream consumer is deleted.
func (c *consumer) run() {
	renewal, leaderTick := time.Tick(c.lease/3), c.conn.tickIfClustered(leaderPollInterval)
	drained := c.drained
	for {
		select {
		case m := <-c.in:
			if err := c.deliver(m); err != nil {
				c.end(err)
				<-c.conn.closed // the consumer's owner closes the connection
				c.abandon()
				return
			}
		case <-c.wakeup:
			c.pull()
		case <-renewal:
			for _, m := range c.held() {
				_ = c.conn.Publish(m.Reply, ackProgress)
			}
		case <-leaderTick:
			c.requestInfo()
		case <-drained: // everything the server sent is in c.in
			drained = nil
			c.deliverRemaining()
		case <-c.conn.closed:
			c.abandon()
			c.end(c.endError())
			return
		}
	}
}

// deliverRemaining delivers the messages that arrived before the drain completed, and closes the
// deliveries channel. If the connection has ended, run handles that instead.
func (c *consumer) deliverRemaining() {
	if c.conn.IsClosed() {
		return
	}
	for len(c.in) > 0 {
		_ = c.deliver(<-c.in) // a deleted consumer is irrelevant after Cancel
	}
	c.send(c.round.take())
	c.closeDeliveries()
}

func (c *consumer) closeDeliveries() {
	close(c.out)
	close(c.outClosed)
}

// end signals the end of the session. Deliveries stay unsettled until the connection is closed.
func (c *consumer) end(err error) {
	c.err = err
	c.queue.consumers.Add(-1)
	close(c.done)
	select {
	case <-c.outClosed:
	default:
		c.closeDeliveries()
	}
}

// deliver sends the message first, and all messages queued behind it, to the worker as one batch.
// It returns an error if the JetStream consumer is gone.
func (c *consumer) deliver(first *nats.Msg) (err error) {
	at := time.Now()
	var batch []*broker.Delivery
	for m := first; ; m = <-c.in {
		if m.Subject == c.inbox { // a status or info reply, not a stored message
			err = c.onStatus(m)
		} else if d := c.accept(m, at); d != nil {
			batch = append(batch, d)
		}
		if err != nil || len(c.in) == 0 {
			break
		}
	}
	if c.round.gate.IsPolled {
		batch = c.gather(batch)
	}
	c.send(batch)
	return err
}

func (c *consumer) send(batch []*broker.Delivery) {
	if len(batch) == 0 {
		return
	}
	select {
	case c.out <- batch:
	case <-c.conn.closed: // out fills up only with auto-ack, where the prefetch does not limit it
	}
}

// serverShutdown is the status description that a server sends shortly before it stops.
const serverShutdown = "Server Shutdown"

// onStatus handles a status message, such as "Consumer Deleted", or an info reply.
func (c *consumer) onStatus(m *nats.Msg) error {
	status, description := m.Header.Get(headerStatus), m.Header.Get(headerDescription)
	switch {
	case status == "": // reply to requestInfo
		return c.onInfo(m.Data)
	case description == leadershipChange:
		c.leader.name = ""
		c.requestInfo()
		return nil
	case description == serverShutdown, status == statusNoResponders && c.conn.clustered():
		c.leader.name = "" // not fatal: the status may concern another server of the cluster, and a new leader will follow
		return nil
	case c.round.gate.IsPolled && (status == statusNoMessages || status == statusTimeout):
		c.endRequest(description)
		return nil
	case status == statusWrongPin: // another client is pinned, or none is
		unfilled, err := strconv.Atoi(m.Header.Get(headerPending))
		if err != nil {
			unfilled = 1
		}
		c.pinID = ""
		c.unreserve(unfilled)
		notify.Send(c.wakeup)
		return nil
	default:
		return fmt.Errorf("%w: %s %s", broker.ErrConsumerCancelled, status, description)
	}
}

// accept converts a message to a delivery. If the message exceeds the delivery limit, accept parks
// it instead and returns nil.
func (c *consumer) accept(m *nats.Msg, at time.Time) *broker.Delivery {
	deliveryCount := numDelivered(m)
	if c.queue.ExceedsDeliveryLimit(deliveryCount - 1) {
		c.unreserve(1)
		c.park(m)
		notify.Send(c.wakeup)
		return nil
	}
	if pin := m.Header.Get(headerPin); pin != "" {
		c.pinID = pin
	}
	d := deliveryOf(c.queue, m, deliveryCount, at)
	d.Tag = c.add(m)
	if c.autoAck {
		_ = c.Ack(d.Tag, false) // fails only if the connection has ended
	}
	return d
}

// Deliveries implements broker.Consumer.
func (c *consumer) Deliveries() <-chan []*broker.Delivery { return c.out }

// Cancel implements broker.Consumer. A second call does nothing.
func (c *consumer) Cancel() error {
	c.pullMu.Lock()
	defer c.pullMu.Unlock()
	if c.cancelled || c.ended() {
		return nil
	}
	c.cancelled = true
	if err := c.sub.Drain(); err != nil && !errors.Is(err, nats.ErrConnectionClosed) {
		return fmt.Errorf("cancel consumer: %w", err)
	}
	return nil
}

// Close implements broker.Consumer. The server does not redeliver when a client disconnects, so
// Close NAKs each unsettled message.
func (c *consumer) Close(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, c.conn.closeTimeout)
	defer cancel()
	stop := context.AfterFunc(ctx, c.conn.abort)
	defer stop()
	_ = c.Cancel() // otherwise the NAKed messages would come straight back
	select {
	case <-c.outClosed:
	case <-ctx.Done():
	}
	_ = c.nakAll() // fails only if the connection has ended
	c.advisories.drain(ctx, c.conn)
	if c.queue.SingleActive() { // otherwise the next client would wait for PinnedTTL
		_, _ = c.conn.RequestWithContext(ctx, jetstream.DefaultAPIPrefix+"CONSUMER.UNPIN."+c.queue.stream+"."+c.queue.consumer, fmt.Appendf(nil, `{"group":%q}`, workerGroup))
	}
	if last := c.lastReplySubject(); last != "" { // an ack without effect, whose reply confirms that all earlier acks were processed
		_, _ = c.conn.RequestWithContext(ctx, last, ackProgress)
	}
	c.closing.Store(true)
	err := c.conn.close(ctx)
	<-c.done
	return err
}
