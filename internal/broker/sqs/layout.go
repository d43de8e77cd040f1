package sqs

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	api "github.com/aws/aws-sdk-go-v2/service/sqs"

	"spillway/internal/broker/admin"
	"spillway/internal/broker/topology"
)

// layout is where the queues of a plan are.
type layout struct {
	plan   *topology.Plan
	queues map[string]*queue // by name
}

// queue is one queue of a plan.
type queue struct {
	topology.Queue

	called string        // at the service; the end of its URL
	url    string        // which says which queue is meant, and is never dialled
	delay  time.Duration // of a retry tier
	to     *queue        // where its messages lie: a retry tier's in the work queue, all others' in itself

	consumers, held atomic.Int64 // of this process: consumers, and deliveries that they have not settled
}

const (
	// separator stands between a scope and the name of a queue. No scope has it.
	separator = "_"
	// parkingName is what the parking queue of each run is called, in which its plan is found.
	parkingName = "parking"
	// fifoSuffix ends the name of each queue that keeps the order.
	fifoSuffix = ".fifo"
)

// newLayout returns the layout of a run. Base starts the URL of each queue.
func newLayout(scope, base string, plan *topology.Plan) *layout {
	l := &layout{plan: plan, queues: make(map[string]*queue, len(plan.Queues))}
	for _, one := range plan.Queues {
		q := &queue{Queue: one, called: scope + separator + strings.ReplaceAll(one.Name, ".", "-")}
		if one.Name == plan.Parking {
			q.called = scope + separator + parkingName
		}
		if one.SingleActive() {
			q.called += fifoSuffix
		}
		q.url, q.to = base+q.called, q
		l.queues[one.Name] = q
	}
	for _, tier := range plan.TierQueues() {
		q := l.queues[tier.Queue]
		q.delay, q.to = tier.Delay, l.queues[plan.Work]
	}
	return l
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

// isTier reports whether the queue is none at the service.
func (q *queue) isTier() bool { return q.to != q }

// scope is what a driver knows of one run.
type scope struct {
	name string

	mu     sync.Mutex // guards the fields below
	layout *layout    // nil until it is known
	epochs int        // that are open in this process
	rest   func()     // ends what shows that there are any
}

// of returns the run's layout, and reads it from the service where it is not known yet.
func (s *scope) of(ctx context.Context, c *client) (*layout, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.layout != nil {
		return s.layout, nil
	}
	if s.name == "" {
		return nil, fmt.Errorf("%w: no run was named; on %s each has queues of its own", admin.ErrNotFound, Product)
	}
	parking := s.name + separator + parkingName
	found, err := ask(ctx, c, 0, c.GetQueueUrl, &api.GetQueueUrlInput{QueueName: &parking})
	if err != nil {
		return nil, fmt.Errorf("look for queue %q: %w", parking, err)
	}
	url := aws.ToString(found.QueueUrl)
	tags, err := ask(ctx, c, 0, c.ListQueueTags, &api.ListQueueTagsInput{QueueUrl: &url})
	if err != nil {
		return nil, fmt.Errorf("read the tags of queue %q: %w", parking, err)
	}
	plan, err := planIn(tags.Tags)
	if err != nil {
		return nil, fmt.Errorf("read the tags of queue %q: %w", parking, err)
	}
	s.layout = newLayout(s.name, strings.TrimSuffix(url, parking), plan)
	return s.layout, nil
}

// queue returns one of the run's queues. The error wraps admin.ErrNotFound where there is none.
func (s *scope) queue(ctx context.Context, c *client, name string) (*layout, *queue, error) {
	l, err := s.of(ctx, c)
	if err != nil {
		return nil, nil, err
	}
	q, err := l.queue(name)
	return l, q, err
}

func (l *layout) queue(name string) (*queue, error) {
	q := l.queues[name]
	if q == nil {
		return nil, fmt.Errorf("queue %q: %w", name, admin.ErrNotFound)
	}
	return q, nil
}
