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
	// pollWait is how long the service waits for a message before it answers that there is none. It is short, since an orderly end waits for the answer:
	// nobody would get what is in it before its visibility time-out is over.
	pollWait = time.Second
	// maxPolls is how many requests for messages are under way side by side, where one brings all the ten that it may: else each would bring little.
	maxPolls = 4
)

// consumer is one consuming epoch. Its polls ask for as many messages as there is room for, and everything that is settled goes in batches.
type consumer struct {
	*epoch
	*unsettled
	layout  *layout
	autoAck bool
	lease   time.Duration // visibility time-out, after which the service gives a delivery to somebody else
	renews  bool          // it extends that for what it holds
	limits  bool          // it parks at the delivery limit, since the queue has no redrive policy

	deletes *batches[*message]
	parks   *batches[*message]
	changes *batches[change] // of visibility time-outs, in their order: one that renews must not follow the one that returns

	polls    sync.WaitGroup
	helpers  atomic.Int32            // polls beside the first
	handing  sync.Mutex              // held while tags are given and handed over, which they are in their order
	out      chan []*broker.Delivery // has room for as many batches as there can be unsettled deliveries
	noMore   chan struct{}           // closed with out
	changing sync.Mutex              // held while it is decided whose time-out changes
}

// OpenConsumer implements broker.Driver.
func (d *Driver) OpenConsumer(ctx context.Context, name string, o broker.ConsumerOptions) (broker.Consumer, error) {
	if err := o.Check(); err != nil {
		return nil, err
	}
	var q *queue
	var there state
	e, l, err := d.begin(ctx, name, func(ctx context.Context, c *client, l *layout) (err error) {
		if q, err = l.queue(o.Queue); err == nil {
			there, err = c.look(ctx, q)
		}
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("consume queue %q: %w", o.Queue, err)
	}
	c := &consumer{
		epoch: e, unsettled: newUnsettled(o.Prefetch, q), layout: l, autoAck: o.AutoAck, lease: there.lease,
		renews: !d.config.FixedVisibility, limits: !there.redrives,
		out: make(chan []*broker.Delivery, o.Prefetch), noMore: make(chan struct{}),
	}
	c.deletes, c.parks, c.changes = newBatches(maxSends, nil, c.delete), newBatches(1, (*message).size, c.park), newBatches(1, nil, c.change)
	q.consumers.Add(1)
	context.AfterFunc(c.ctx, c.stop)
	c.start()
	return c, nil
}

// start begins the consumer's goroutines, which end with the epoch.
func (c *consumer) start() {
	c.polls.Go(func() { c.poll(false) })
	var renewing sync.WaitGroup
	if c.renews {
		renewing.Go(c.renew)
	}
	go func() {
		c.polls.Wait()
		close(c.out)
		close(c.noMore)
		<-c.ctx.Done()
		renewing.Wait()
		c.parks.flush() // fails at once, and so do the others
		c.deletes.flush()
		c.changes.flush()
		c.abandon()
		c.queue.consumers.Add(-1)
		c.finish()
	}()
}

// poll asks for messages until no more are wanted. Each full answer brings a helper, which leaves when little comes: every request costs, also one for a
// single message.
func (c *consumer) poll(helps bool) {
	most := maxBatch
	if c.queue.SingleActive() { // of several the first could come back behind the others
		most = 1
	}
	wait := time.Duration(0) // only where nothing came: for each message that is sent meanwhile, ElasticMQ sorts the whole queue
	var failingSince time.Time
	for n := c.ask(most); n > 0; n = c.ask(most) {
		came, err := c.receive(n, wait)
		if !c.survives(err, &failingSince) {
			c.end(err)
			return
		}
		if wait = 0; came == 0 {
			wait = pollWait
		}
		switch {
		case came == maxBatch:
			c.help()
		case helps && came < maxBatch/2:
			return
		}
	}
}

// help begins another poll, unless there are enough.
func (c *consumer) help() {
	if c.helpers.Add(1) >= maxPolls {
		c.helpers.Add(-1)
		return
	}
	c.polls.Go(func() {
		defer c.helpers.Add(-1)
		c.poll(true)
	})
}

// survives reports whether the epoch goes on after a receive. A transient error leaves its deliveries valid, so it ends the epoch only when receives
// have failed for a whole lease.
func (c *consumer) survives(err error, failingSince *time.Time) bool {
	switch {
	case err == nil:
		*failingSince = time.Time{}
		return true
	case failingSince.IsZero():
		*failingSince = time.Now()
	}
	return isTransient(err) && time.Since(*failingSince) <= c.lease && broker.Wait(c.ctx, pause(1))
}

// receive hands over what comes of a request for n messages, and returns how many it is.
func (c *consumer) receive(n int, wait time.Duration) (came int, err error) {
	got, err := ask(c.ctx, c.client, wait, c.client.ReceiveMessage, &api.ReceiveMessageInput{
		QueueUrl: &c.queue.url, MaxNumberOfMessages: int32(n), WaitTimeSeconds: int32(wait / time.Second), MessageAttributeNames: []string{"All"},
		MessageSystemAttributeNames: []types.MessageSystemAttributeName{types.MessageSystemAttributeNameApproximateReceiveCount},
	})
	switch {
	case err == nil:
		c.forget(n - len(got.Messages))
		c.handOver(got.Messages)
		return len(got.Messages), nil
	case errors.Is(err, admin.ErrNotFound):
		err = fmt.Errorf("%w: its queue is gone", broker.ErrConsumerCancelled)
	case errors.Is(err, errOverLimit):
		c.client.retries.add(codeOverLimit, errOverLimit.Error())
	}
	c.forget(n)
	return 0, err
}

func (c *consumer) handOver(messages []types.Message) {
	c.handing.Lock()
	defer c.handing.Unlock()
	at := time.Now()
	batch := make([]*broker.Delivery, 0, len(messages))
	for i := range messages {
		if d := c.accept(&message{Message: &messages[i], since: at}); d != nil {
			batch = append(batch, d)
		}
	}
	if len(batch) == 0 {
		return
	}
	select {
	case c.out <- batch:
	case <-c.ctx.Done(): // only where deliveries are acked as they come can there be more than out has room for
	}
}

// accept makes a delivery of a message; nil for one that has come back too often.
func (c *consumer) accept(m *message) *broker.Delivery {
	if c.limits && c.queue.ReturnedTooOften(m.deliveries()-1) {
		c.forget(1)
		c.parks.add(m)
		return nil
	}
	d := deliveryOf(m.Message, m.deliveries(), m.since)
	if d.Tag = c.add(m); c.autoAck {
		c.deletes.add(c.take(d.Tag, false)...)
	}
	return d
}

// deliveries returns how often the message was given out. At Amazon that is no exact count.
func (m *message) deliveries() int {
	n, err := strconv.Atoi(m.Attributes[string(types.MessageSystemAttributeNameApproximateReceiveCount)])
	if err != nil {
		return 1
	}
	return max(1, n)
}

// Deliveries implements broker.Consumer.
func (c *consumer) Deliveries() <-chan []*broker.Delivery { return c.out }

// Cancel implements broker.Consumer. What the service has answered by then is still handed over.
func (c *consumer) Cancel() error {
	c.stop()
	return nil
}

// Close implements broker.Consumer. The service knows of no end of a consumer, so all that is unsettled is returned.
func (c *consumer) Close(ctx context.Context) error {
	return c.closeWhen(ctx, func() {
		c.stop()
		<-c.noMore
		c.returnAll()
		c.parks.flush() // which deletes or returns
		c.deletes.flush()
		c.changes.flush()
	})
}
