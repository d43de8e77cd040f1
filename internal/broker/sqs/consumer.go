package sqs

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	api "github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"

	"spillway/internal/broker"
	"spillway/internal/broker/admin"
)

const (
	// pollWait is the long-poll duration. It is short because a graceful close must wait for the
	// pending poll: the messages of an abandoned one would stay hidden until their visibility
	// timeout expires.
	pollWait = time.Second
	// maxPolls limits concurrent receives. An extra one starts only after a full batch, because
	// with few messages waiting, concurrent receives would each return a small batch.
	maxPolls = 4
)

// consumer is a broker.Consumer for the lifetime of one client. It receives as many messages as its
// prefetch allows, and settles them in batches.
type consumer struct {
	*session
	*unsettled
	layout        *layout
	autoAck       bool
	lease         time.Duration // visibility timeout, after which SQS redelivers a message
	minWait       time.Duration // see minWaitAt
	renews        bool          // extend the visibility timeout of held messages
	enforcesLimit bool          // park at the delivery limit, because the queue has no redrive policy

	deletes *batcher[*message]
	parks   *batcher[*message]
	changes *batcher[visibilityChange] // visibility changes, in order: a renewal must not follow a requeue

	polls        sync.WaitGroup
	extraPollers atomic.Int32            // pollers in addition to the first
	deliverMu    sync.Mutex              // held while tags are assigned and delivered, to keep them in order
	out          chan []*broker.Delivery // capacity is the prefetch: at worst one batch per unsettled delivery
	outClosed    chan struct{}           // closed with out
	changeMu     sync.Mutex              // held while visibility changes are chosen and queued
}

// OpenConsumer implements broker.Driver.
func (d *Driver) OpenConsumer(ctx context.Context, name string, o broker.ConsumerOptions) (broker.Consumer, error) {
	if err := o.Check(); err != nil {
		return nil, err
	}
	var q *queue
	var current queueAttributes
	s, l, err := d.openSession(ctx, name, func(ctx context.Context, c *client, l *layout) (err error) {
		if q, err = l.queue(o.Queue); err == nil {
			current, err = c.fetchAttributes(ctx, q)
		}
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("consume queue %q: %w", o.Queue, err)
	}
	c := &consumer{
		session: s, unsettled: newUnsettled(o.Prefetch, q), layout: l, autoAck: o.AutoAck, lease: current.lease, minWait: minWaitAt(d.endpoint.host),
		renews: !d.config.FixedVisibility, enforcesLimit: current.redrivePolicy == "",
		out: make(chan []*broker.Delivery, o.Prefetch), outClosed: make(chan struct{}),
	}
	c.deletes, c.parks, c.changes = newBatcher(maxConcurrentBatches, nil, c.delete), newBatcher(1, (*message).size, c.park), newBatcher(1, nil, c.sendVisibilityChanges)
	c.gate.IsPolled = o.Polled
	q.consumers.Add(1)
	context.AfterFunc(c.ctx, c.stop)
	c.start()
	return c, nil
}

// start starts the consumer's goroutines, which exit when the session ends.
func (c *consumer) start() {
	c.polls.Go(func() { c.poll(false) })
	var renewing sync.WaitGroup
	if c.renews {
		renewing.Go(c.renew)
	}
	go func() {
		c.polls.Wait()
		close(c.out)
		close(c.outClosed)
		<-c.ctx.Done()
		renewing.Wait()
		c.parks.flush() // the session has ended, so the requests of these three flushes fail immediately
		c.deletes.flush()
		c.changes.flush()
		c.abandon()
		c.queue.consumers.Add(-1)
		c.finish()
	}()
}

// minWaitAt returns the wait of a poll that follows no empty response. At Amazon, a short poll asks only some servers, so it
// returns few messages of a short queue (API Reference, ReceiveMessage). ElasticMQ returns all, but sorts the whole queue on
// every send while a long poll is pending.
func minWaitAt(host string) time.Duration {
	if isAmazon(host) {
		return pollWait
	}
	return 0
}

// poll receives until the consumer stops. Each full response starts an extra poller, which exits
// when a response is less than half full: a request costs the same for one message as for ten.
func (c *consumer) poll(extra bool) {
	limit := maxBatch
	if c.queue.SingleActive() { // in a larger batch, the first message could be redelivered after the others
		limit = 1
	}
	wait := c.minWait
	var failingSince time.Time
	for n := c.reserve(limit); n > 0; n = c.reserve(limit) {
		received, err := c.receive(n, wait)
		if !c.survives(err, &failingSince) {
			c.end(err)
			return
		}
		wait = c.minWait
		if received == 0 {
			wait = pollWait
		}
		switch {
		case received == maxBatch && !c.gate.IsPolled:
			c.addPoller()
		case extra && received < maxBatch/2:
			return
		}
	}
}

// addPoller starts an extra poller, unless maxPolls are running.
func (c *consumer) addPoller() {
	if c.extraPollers.Add(1) >= maxPolls {
		c.extraPollers.Add(-1)
		return
	}
	c.polls.Go(func() {
		defer c.extraPollers.Add(-1)
		c.poll(true)
	})
}

// survives reports whether the session continues after a receive. A transient error leaves the
// deliveries valid, so it ends the session only when receives have failed for a full visibility
// timeout.
func (c *consumer) survives(err error, failingSince *time.Time) bool {
	switch {
	case err == nil:
		*failingSince = time.Time{}
		return true
	case failingSince.IsZero():
		*failingSince = time.Now()
	}
	return isTransient(err) && time.Since(*failingSince) <= c.lease && broker.Wait(c.ctx, retryDelay(1))
}

// receive requests up to n messages, delivers them, and returns their number.
func (c *consumer) receive(n int, wait time.Duration) (received int, err error) {
	got, err := call(c.ctx, c.client, wait, c.client.ReceiveMessage, &api.ReceiveMessageInput{
		QueueUrl: &c.queue.url, MaxNumberOfMessages: int32(n), WaitTimeSeconds: int32(wait / time.Second), MessageAttributeNames: []string{"All"},
		MessageSystemAttributeNames: []types.MessageSystemAttributeName{types.MessageSystemAttributeNameApproximateReceiveCount},
	})
	switch {
	case err == nil:
		c.unreserve(n - len(got.Messages))
		c.deliver(got.Messages)
		return len(got.Messages), nil
	case errors.Is(err, admin.ErrNotFound):
		err = fmt.Errorf("%w: its queue was deleted", broker.ErrConsumerCancelled)
	case errors.Is(err, errOverLimit):
		c.client.retries.add(codeOverLimit, errOverLimit.Error())
	}
	c.unreserve(n)
	return 0, err
}

func (c *consumer) deliver(messages []types.Message) {
	c.deliverMu.Lock()
	defer c.deliverMu.Unlock()
	at := time.Now()
	batch := make([]*broker.Delivery, 0, len(messages))
	for i := range messages {
		if d := c.accept(&message{Message: &messages[i], hiddenSince: at}); d != nil {
			batch = append(batch, d)
		}
	}
	if len(batch) == 0 {
		return
	}
	c.gate.Pass(batch)
	select {
	case c.out <- batch:
	case <-c.ctx.Done(): // out fills up only with auto-ack, where the prefetch does not limit it
	}
}

// accept converts a message to a delivery. If the message exceeds the delivery limit, accept parks
// it instead and returns nil.
func (c *consumer) accept(m *message) *broker.Delivery {
	if c.enforcesLimit && c.queue.ExceedsDeliveryLimit(m.receiveCount()-1) {
		c.unreserve(1)
		c.parks.add(m)
		return nil
	}
	d := deliveryOf(m.Message, m.receiveCount(), m.hiddenSince)
	d.Tag = c.add(m)
	if c.autoAck {
		c.deletes.add(c.remove(d.Tag, false)...)
	}
	return d
}

// receiveCount returns the message's receive count, which is approximate at Amazon.
func (m *message) receiveCount() int {
	n, err := strconv.Atoi(m.Attributes[string(types.MessageSystemAttributeNameApproximateReceiveCount)])
	if err != nil {
		return 1
	}
	return max(1, n)
}

// Deliveries implements broker.Consumer.
func (c *consumer) Deliveries() <-chan []*broker.Delivery { return c.out }

// Cancel implements broker.Consumer. Messages already received are still delivered.
func (c *consumer) Cancel() error {
	c.stop()
	return nil
}

// Close implements broker.Consumer. SQS does not notice that a consumer has gone, so Close requeues
// all unsettled messages itself.
func (c *consumer) Close(ctx context.Context) error {
	return c.closeAfter(ctx, func() {
		c.stop()
		<-c.outClosed
		c.requeueAll()
		c.parks.flush() // first, because parking adds deletes and visibility changes
		c.deletes.flush()
		c.changes.flush()
	})
}
