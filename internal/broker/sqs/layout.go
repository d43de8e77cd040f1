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

// layout maps the queues of a plan to SQS queues.
type layout struct {
	plan   *topology.Plan
	queues map[string]*queue // by their name in the plan
	// planQueue has the plan in its tags. It is the parking queue, unless that needs another name.
	planQueue *queue
}

// queue is one queue of a plan.
type queue struct {
	topology.Queue

	sqsName string        // last element of url
	url     string        // identifies the queue in requests, which all go to the endpoint
	delay   time.Duration // delay of a retry tier
	target  *queue        // the queue that stores the messages: the work queue for a retry tier, otherwise this one

	consumers, held atomic.Int64 // this process's consumers, and their unsettled deliveries
}

const (
	// separator joins a scope and a queue name. No scope contains it.
	separator = "_"
	// parkingName is the fixed name of the queue that stores a run's plan.
	parkingName = "parking"
)

// newLayout returns the layout of a run. base is the prefix of the queue URLs.
func newLayout(scope, base string, plan *topology.Plan) *layout {
	l := &layout{plan: plan, queues: make(map[string]*queue, len(plan.Queues))}
	l.planQueue = &queue{sqsName: scope + separator + parkingName}
	for _, planned := range plan.Queues {
		q := &queue{Queue: planned, sqsName: strings.ReplaceAll(strings.TrimSuffix(planned.Name, topology.FIFOSuffix), ".", "-")}
		switch {
		case plan.Literal != nil:
		case planned.Name == plan.Parking:
			q.sqsName = scope + separator + parkingName
		default:
			q.sqsName = scope + separator + q.sqsName
		}
		if planned.SingleActive() {
			q.sqsName += topology.FIFOSuffix
		}
		if q.sqsName == l.planQueue.sqsName {
			l.planQueue = q
		}
		q.url, q.target = base+q.sqsName, q
		l.queues[planned.Name] = q
	}
	l.planQueue.url = base + l.planQueue.sqsName
	for _, tier := range plan.TierQueues() {
		q := l.queues[tier.Queue]
		q.delay, q.target = tier.Delay, l.queues[plan.Work]
	}
	return l
}

// scopedURLs returns the URLs of the queues with the run's prefix, or none for a nil layout. The queue with the
// plan is the last, since the others are found through it.
func (l *layout) scopedURLs() (urls []string) {
	if l == nil {
		return nil
	}

	for _, q := range l.queues {
		if l.plan.Literal == nil && !q.isTier() && q != l.planQueue {
			urls = append(urls, q.url)
		}
	}
	return append(urls, l.planQueue.url)
}

// route returns the queue that a message is routed to, or nil.
func (l *layout) route(exchange, key string) *queue {
	for _, name := range l.plan.Route(exchange, key) {
		if q := l.queues[name]; q != nil {
			return q
		}
	}
	return nil
}

// isTier reports whether q is a retry tier, which has no SQS queue of its own.
func (q *queue) isTier() bool { return q.target != q }

// scope is a driver's state for one run. Its name is the prefix of the run's queues.
type scope struct {
	name string

	mu          sync.Mutex // guards the fields below
	layout      *layout    // nil until loaded
	openClients int        // number of publishers and consumers open in this process
	stopTagging func()     // stops tagging the run as active; see retainScope
}

// loadLayout returns the run's layout, reading it from the server on first use.
func (s *scope) loadLayout(ctx context.Context, c *client) (*layout, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.layout != nil {
		return s.layout, nil
	}
	if s.name == "" {
		return nil, fmt.Errorf("%w: no run specified; on %s each run has its own queues", admin.ErrNotFound, Product)
	}
	parking := s.name + separator + parkingName
	found, err := call(ctx, c, 0, c.GetQueueUrl, &api.GetQueueUrlInput{QueueName: &parking})
	if err != nil {
		return nil, fmt.Errorf("look up queue %q: %w", parking, err)
	}
	url := aws.ToString(found.QueueUrl)
	tags, err := call(ctx, c, 0, c.ListQueueTags, &api.ListQueueTagsInput{QueueUrl: &url})
	if err != nil {
		return nil, fmt.Errorf("read the tags of queue %q: %w", parking, err)
	}
	plan, err := planFromTags(tags.Tags)
	if err != nil {
		return nil, fmt.Errorf("read the tags of queue %q: %w", parking, err)
	}
	s.layout = newLayout(s.name, strings.TrimSuffix(url, parking), plan)
	return s.layout, nil
}

// queue returns one of the run's queues, or an error that wraps admin.ErrNotFound.
func (s *scope) queue(ctx context.Context, c *client, name string) (*layout, *queue, error) {
	l, err := s.loadLayout(ctx, c)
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
