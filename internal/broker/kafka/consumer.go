package kafka

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"spillway/internal/broker"
	"spillway/internal/sys/notify"
)

// consumer is a member of a consumer group for the lifetime of one client. groupState holds its
// state and makes all decisions. Around that state, poll fetches records, run delivers them,
// commitLoop commits offsets, and franz-go's callbacks assign and revoke partitions.
type consumer struct {
	*consumerBase
	committing chan struct{} // held during a commit, so that an older commit cannot overwrite a newer one; capacity 1
	pauseMu    sync.Mutex    // held while partitions are paused or resumed
	instanceID *string       // group.instance.id; nil for a dynamic member
	hasFetched atomic.Bool   // it has sent a fetch request

	state      *groupState        // guarded by mu
	assignment map[string][]int32 // partitions by topic; nil while a rebalance is incomplete (see onSynced); guarded by mu
}

// OpenConsumer implements broker.Driver. It returns when all partitions of the group are assigned
// and the consumer can fetch from its share of them, or after joinTimeout.
func (d *Driver) OpenConsumer(ctx context.Context, name string, o broker.ConsumerOptions) (broker.Consumer, error) {
	if err := o.Check(); err != nil {
		return nil, err
	}
	l, q, err := d.scope.queue(ctx, d, o.Queue)
	if err != nil {
		return nil, fmt.Errorf("consume: %w", err)
	}
	if q.shareGroup {
		return d.openShareConsumer(ctx, name, l, q, o)
	}
	c := &consumer{consumerBase: d.newConsumerBase(l, q, o), committing: make(chan struct{}, 1), state: newGroupState(o.Prefetch, q.DeliveryLimit())}
	c.state.gate.IsPolled = o.Polled
	if slices.Contains(l.workQueues(), q) {
		c.state.omitMetadata = d.config.PlainCommits
		if d.config.StaticMembers {
			c.instanceID = &name
		}
	}
	c.conn.retryDials = true // the member must stay in its group during a failover
	if err := c.conn.open(ctx, name, c.groupOptions(d.config.Lease)...); err != nil {
		return nil, err
	}
	l.addReader(c)
	c.background.Go(c.poll)
	c.background.Go(c.commitLoop)
	c.awaitAssignment(ctx)
	go c.run() // only after the assignment: until OpenConsumer returns, no worker settles deliveries, and a revocation would wait for them
	return c.opened(c)
}

// maxPollRecords limits the records returned by one poll.
const maxPollRecords = 1000

// poll fetches records until the connection ends. It goes on while the prefetch limit is reached,
// because choosing the partition that is due next requires buffered records from each.
// throttleFetches bounds the buffers.
func (c *consumer) poll() {
	for !c.conn.ended() {
		fetched := c.conn.PollRecords(c.conn.ctx, maxPollRecords)
		fetched.EachError(func(topic string, _ int32, err error) {
			c.conn.end(apiError(fmt.Sprintf("fetch from topic %q", topic), err)) // the next consumer starts at the committed offsets
		})
		fetched.EachTopic(c.add)
		c.conn.AllowRebalance() // rebalances were blocked until the records were buffered
		c.throttleFetches()
		notify.Send(c.wakeup)
	}
}

// add buffers the fetched records of a topic.
func (c *consumer) add(t kgo.FetchTopic) {
	q, now := c.layout.queueByTopic(t.Topic), time.Now()
	for _, p := range t.Partitions {
		deliveries := make([]*broker.Delivery, len(p.Records))
		for i, r := range p.Records {
			deliveries[i] = c.layout.deliveryOf(q, r)
		}
		c.mu.Lock()
		if part := c.state.find(t.Topic, p.Partition); part != nil {
			for i, r := range p.Records {
				part.add(r.Offset, q.due(r, now), deliveries[i])
			}
		}
		c.mu.Unlock()
	}
}

// due returns the time from which a record may be delivered. In a retry tier that is after the
// tier's delay, plus 1 ms because Kafka truncates timestamps to milliseconds.
func (q *queue) due(r *kgo.Record, now time.Time) time.Time {
	switch {
	case q.delay > 0:
		return r.Timestamp.Add(q.delay + time.Millisecond)
	case r.Timestamp.After(now): // clock skew between machines
		return now
	default:
		return r.Timestamp
	}
}

// throttleFetches pauses partitions whose buffers are full and resumes those that have drained.
func (c *consumer) throttleFetches() {
	c.pauseMu.Lock()
	defer c.pauseMu.Unlock()
	c.mu.Lock()
	pause, resume := c.state.throttleFetches()
	c.mu.Unlock()
	if len(pause) > 0 {
		c.conn.PauseFetchPartitions(pause)
	}
	if len(resume) > 0 {
		c.conn.ResumeFetchPartitions(resume)
	}
}

// run delivers due records until the consumer is cancelled, and returns when the connection ends.
func (c *consumer) run() {
	due := time.NewTimer(0)
	defer due.Stop()
	for !c.conn.ended() {
		select {
		case <-c.wakeup:
		case <-due.C:
		case <-c.conn.ctx.Done():
			continue
		}
		if next, pending := c.deliverDue(); pending {
			due.Reset(time.Until(next))
		}
	}
	c.shutdown(c)
}

// deliverDue delivers the records that are due. It returns the time at which the next one is due,
// or false if no timer is needed.
func (c *consumer) deliverDue() (next time.Time, pending bool) {
	c.mu.Lock()
	if c.cancelled {
		c.mu.Unlock()
		c.closeDeliveries()
		return next, false
	}
	batch, overLimit := c.state.takeDue(time.Now())
	next, pending = c.state.nextDue()
	c.mu.Unlock()
	for _, ref := range overLimit {
		c.park(ref)
	}
	c.deliver(batch, c.Ack)
	c.throttleFetches()
	return next, pending
}

// Poll implements broker.Consumer. As in other clients, it takes records that were fetched in the background.
func (c *consumer) Poll() {
	c.state.gate.Open()
	notify.Send(c.wakeup)
}

// RaisePrefetch allows more unsettled deliveries. It implements broker.PrefetchRaiser.
func (c *consumer) RaisePrefetch(by int) {
	c.mu.Lock()
	c.state.prefetch += by
	c.mu.Unlock()
	notify.Send(c.wakeup)
}

// Close implements broker.Consumer. Unsettled records are redelivered to the next owner of their
// partitions.
func (c *consumer) Close(ctx context.Context) error {
	return c.conn.closeAfter(ctx, "consumer", func(ctx context.Context) error {
		_ = c.Cancel()
		select {
		case <-c.outClosed:
		case <-ctx.Done():
		}
		return c.commitAndLeave(ctx)
	}, c.done)
}

func (c *consumer) stuck() (n int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, p := range c.state.partitions {
		n += int64(p.count(func(r *record) bool { return r.stuck }))
	}
	return n
}
