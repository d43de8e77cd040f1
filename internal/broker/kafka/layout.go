package kafka

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"spillway/internal/broker/admin"
	"spillway/internal/broker/topology"
)

// layout is where the queues of a plan are.
type layout struct {
	plan   *topology.Plan
	queues map[string]*queue // by name

	mu      sync.Mutex
	readers map[reader]struct{} // of this process; guarded by mu
}

// reader is a consumer.
type reader interface {
	of() *queue
	// ready returns how many records of a partition wait for somebody, where so many are not finished.
	ready(topic string, of *lying, unfinished int64) int64
	stuck() int64 // messages that it could not park
}

// queue is one queue of a plan.
type queue struct {
	topology.Queue

	topic    string
	group    string        // that reads it
	ownGroup string        // of a retry topic of a user's service: a second group that may read it; else ""
	exchange string        // that leads to it; "" for none
	delay    time.Duration // of a retry tier
	shared   bool          // several consumers at a time have it, each some of its partitions
	lends    bool          // it has a share group: each consumer is lent single records
}

func newLayout(scope string, plan *topology.Plan) *layout {
	l := &layout{plan: plan, queues: make(map[string]*queue, len(plan.Queues)), readers: map[reader]struct{}{}}
	for _, q := range plan.Queues {
		topic := scope + topicSeparator + q.Name
		l.queues[q.Name] = &queue{Queue: q, topic: topic, group: topic}
	}
	work := l.work()
	work.shared, work.lends = !work.SingleActive(), work.Intended[keyGroup] == shareGroup
	for _, tier := range plan.TierQueues() {
		q := l.queues[tier.Queue]
		q.delay, q.group, q.shared = tier.Delay, work.group, work.shared
	}
	for _, b := range plan.Bindings {
		l.queues[b.Queue].exchange = b.Exchange
	}
	if plan.Hosted {
		l.host()
	}
	return l
}

// What a plan says of a queue that has a share group, for everybody who reads it.
const (
	keyGroup   = "kafka-group"
	shareGroup = "share"
)

// topicSeparator stands between a scope and the name of a queue. No scope has it.
const topicSeparator = "."

// topics returns what a consumer of a queue reads: the queue, and what comes back to it from the retry tiers.
func (l *layout) topics(of *queue) (all []string) {
	for _, q := range l.queues {
		if q.group == of.group {
			all = append(all, q.topic)
		}
	}
	return all
}

// reads returns the queue with a topic.
func (l *layout) reads(topic string) *queue {
	for _, q := range l.queues {
		if q.topic == topic {
			return q
		}
	}
	return nil
}

// route returns the queue that a message reaches; nil for none.
func (l *layout) route(exchange, key string) *queue {
	for _, name := range l.plan.Route(exchange, key) {
		if q := l.queues[name]; q != nil {
			return q
		}
	}
	return nil
}

// origin returns how a message was routed to its queue. What comes from a retry tier came straight to the work queue, as dead letters of RabbitMQ do.
func (l *layout) origin(q *queue, key string) (exchange, routingKey string) {
	switch {
	case q.delay > 0:
		return "", l.plan.Work
	case key == q.Name:
		return "", key
	default:
		return q.exchange, key
	}
}

func (l *layout) work() *queue { return l.queues[l.plan.Work] }

// workQueues returns the work queue, or its shards.
func (l *layout) workQueues() (all []*queue) {
	for _, name := range l.plan.WorkQueues() {
		all = append(all, l.queues[name])
	}
	return all
}

// readersOf returns how many consumers of this process a queue has.
func (l *layout) readersOf(q *queue) (n int) {
	l.each(func(r reader) {
		if r.of() == q {
			n++
		}
	})
	return n
}

// enter notes a consumer, and leave forgets it.
func (l *layout) enter(r reader) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.readers[r] = struct{}{}
}

func (l *layout) leave(r reader) {
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.readers, r)
}

// each calls do for every consumer of this process.
func (l *layout) each(do func(reader)) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for r := range l.readers {
		do(r)
	}
}

// scope is what a driver knows of one run.
type scope struct {
	name string

	mu     sync.Mutex
	layout *layout // nil until it is known; guarded by mu
}

// of returns the run's layout, and reads it from the broker where it is not known yet.
func (s *scope) of(ctx context.Context, d *Driver) (*layout, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.layout != nil {
		return s.layout, nil
	}
	if s.name == "" {
		return nil, fmt.Errorf("%w: no run was named; on %s each has topics of its own", admin.ErrNotFound, Product)
	}
	ctx, cancel := context.WithTimeout(ctx, d.config.DialTimeout) // a topic without a plan would be read for ever
	defer cancel()
	c, err := d.connect(ctx, "spillway-plan", kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{s.name: {0: kgo.NewOffset().AtStart()}}))
	if err != nil {
		return nil, err
	}
	defer c.close()
	if err := exist(ctx, c.Client, s.name); err != nil {
		return nil, apiError(fmt.Sprintf("look for topic %q", s.name), err)
	}
	var plan *topology.Plan
	fetched := c.PollRecords(ctx, 1)
	err = fetched.Err()
	for _, r := range fetched.Records() {
		plan, err = admin.ReadPlan(r.Value)
	}
	if err != nil {
		return nil, fmt.Errorf("read the plan in topic %q: %w", s.name, err)
	}
	s.layout = newLayout(s.name, plan)
	return s.layout, nil
}

// queue returns one of the run's queues. The error wraps admin.ErrNotFound where there is none.
func (s *scope) queue(ctx context.Context, d *Driver, name string) (*layout, *queue, error) {
	l, err := s.of(ctx, d)
	if err != nil {
		return nil, nil, err
	}
	q := l.queues[name]
	if q == nil {
		return nil, nil, fmt.Errorf("queue %q of %s: %w", name, s.name, admin.ErrNotFound)
	}
	return l, q, nil
}
