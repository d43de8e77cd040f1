package kafka

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"spillway/internal/broker"
)

// consumer is one consuming epoch: a member of the group that has a queue. What it has is in holdings, which decide everything. Around them, poll brings
// records, run hands them over, tell commits, and the client library says which partitions come and go.
type consumer struct {
	*epoch
	committing chan struct{} // has a token while the group is told; an older commit must not come after a newer one
	steering   sync.Mutex    // held while the client is told what to fetch
	instance   *string       // its group.instance.id; nil for a dynamic member

	has        *holdings          // guarded by mu
	assignment map[string][]int32 // the last one, if it left no partition of the group without a member; nil otherwise; guarded by mu
}

// OpenConsumer implements broker.Driver. It returns when all partitions of the group are assigned and the consumer can fetch its own, or after joinWithin.
func (d *Driver) OpenConsumer(ctx context.Context, name string, o broker.ConsumerOptions) (broker.Consumer, error) {
	if err := o.Check(); err != nil {
		return nil, err
	}
	l, q, err := d.scope.queue(ctx, d, o.Queue)
	if err != nil {
		return nil, fmt.Errorf("consume: %w", err)
	}
	if q.lends {
		return d.openSharer(ctx, name, l, q, o)
	}
	c := &consumer{epoch: d.newEpoch(l, q, o), committing: make(chan struct{}, 1), has: newHoldings(o.Prefetch, q.DeliveryLimit())}
	if slices.Contains(l.workQueues(), q) {
		c.has.plain = d.config.PlainCommits
		if d.config.StaticMembers {
			c.instance = &name
		}
	}
	if err := c.conn.open(ctx, name, c.membership(d.config.Lease)...); err != nil {
		return nil, err
	}
	l.enter(c)
	c.others.Go(c.poll)
	c.others.Go(c.tell)
	c.awaitPartition(ctx)
	go c.run() // not before: a partition that moves would wait for deliveries that no worker has yet
	return c.opened(c)
}

// pollMost is how many records are taken from the client library at once.
const pollMost = 1000

// poll takes records from the client library, also while the worker has no room: of which partition the next one is to come is seen only with some of each at
// hand. steer bounds them.
func (c *consumer) poll() {
	for !c.conn.ended() {
		fetched := c.conn.PollRecords(c.conn.ctx, pollMost)
		fetched.EachError(func(topic string, _ int32, err error) {
			c.conn.end(apiError(fmt.Sprintf("fetch from topic %q", topic), err)) // the next epoch begins at what was committed
		})
		fetched.EachTopic(c.add)
		c.conn.AllowRebalance() // no partition comes or goes between what was polled and what is noted
		c.steer()
		wake(c.turn)
	}
}

// add notes what came of a topic.
func (c *consumer) add(t kgo.FetchTopic) {
	q, now := c.layout.reads(t.Topic), time.Now()
	for _, p := range t.Partitions {
		all := make([]*broker.Delivery, len(p.Records))
		for i, r := range p.Records {
			all[i] = c.layout.deliveryOf(q, r)
		}
		c.mu.Lock()
		if of := c.has.find(t.Topic, p.Partition); of != nil {
			for i, r := range p.Records {
				of.add(r.Offset, q.due(r, now), all[i])
			}
		}
		c.mu.Unlock()
	}
}

// due returns since when a record waits to be given out, or from when on it will: in a retry tier after its delay. Kafka cuts the time of a record to whole
// milliseconds.
func (q *queue) due(r *kgo.Record, now time.Time) time.Time {
	switch {
	case q.delay > 0:
		return r.Timestamp.Add(q.delay + time.Millisecond)
	case r.Timestamp.After(now): // by the clock of another machine
		return now
	default:
		return r.Timestamp
	}
}

// steer tells the client library of which partitions there is enough here.
func (c *consumer) steer() {
	c.steering.Lock()
	defer c.steering.Unlock()
	c.mu.Lock()
	pause, resume := c.has.steer()
	c.mu.Unlock()
	if len(pause) > 0 {
		c.conn.PauseFetchPartitions(pause)
	}
	if len(resume) > 0 {
		c.conn.ResumeFetchPartitions(resume)
	}
}

// run hands over what is due, until the consumer is cancelled, and waits for the end of the connection.
func (c *consumer) run() {
	due := time.NewTimer(0)
	defer due.Stop()
	for !c.conn.ended() {
		select {
		case <-c.turn:
		case <-due.C:
		case <-c.conn.ctx.Done():
			continue
		}
		if next, waits := c.handOver(); waits {
			due.Reset(time.Until(next))
		}
	}
	c.over(c)
}

// handOver gives out what is due, and returns when to look again; false when something else will tell.
func (c *consumer) handOver() (next time.Time, waits bool) {
	c.mu.Lock()
	if c.cancelled {
		c.mu.Unlock()
		c.closeDeliveries()
		return next, false
	}
	batch, tooOften := c.has.take(time.Now())
	next, waits = c.has.wakes()
	c.mu.Unlock()
	for _, at := range tooOften {
		c.park(at)
	}
	c.give(batch, c.Ack)
	c.steer()
	return next, waits
}

// Widen implements broker.Widener.
func (c *consumer) Widen(by int) {
	c.mu.Lock()
	c.has.prefetch += by
	c.mu.Unlock()
	wake(c.turn)
}

// Close implements broker.Consumer. What is unsettled is for who has the partitions next.
func (c *consumer) Close(ctx context.Context) error {
	return c.conn.closeAfter(ctx, "consumer", func(ctx context.Context) error {
		_ = c.Cancel()
		select {
		case <-c.noMore:
		case <-ctx.Done():
		}
		return c.finish(ctx)
	}, c.done)
}

func (c *consumer) stuck() (n int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, p := range c.has.partitions {
		n += int64(p.count(func(r *record) bool { return r.stuck }))
	}
	return n
}
