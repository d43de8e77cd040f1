package sqs

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	api "github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"

	"spillway/internal/broker"
	"spillway/internal/broker/admin"
)

// site is what one run has at a service. It implements admin.Site.
type site struct {
	admin.Lacks // there are no connections, and nothing comes between a message and its queue

	client  *client
	driver  *Driver
	options Options
	still   atomic.Bool // no retry waits for its delay
}

var _ admin.Site = (*site)(nil)

// Driver implements admin.Site.
func (s *site) Driver(heartbeat time.Duration) broker.Driver {
	return s.driver.WithHeartbeat(heartbeat)
}

// Scope implements admin.Site: what the names of queues begin with.
func (s *site) Scope() string { return s.driver.scope.name }

// Where implements admin.Site.
func (s *site) Where() string {
	return fmt.Sprintf("the queues whose names begin with %q", s.Scope()+separator)
}

// state is what a service tells of a queue. At Amazon the numbers are approximate.
type state struct {
	ready, hidden, delayed int           // messages: hidden are given out, or returned with a delay
	lease                  time.Duration // visibility time-out
	redrives               bool          // it has a redrive policy
	arn                    string
}

// look asks for the state of a queue.
func (c *client) look(ctx context.Context, q *queue) (there state, err error) {
	out, err := ask(ctx, c, 0, c.GetQueueAttributes, &api.GetQueueAttributesInput{QueueUrl: &q.url, AttributeNames: []types.QueueAttributeName{
		types.QueueAttributeNameApproximateNumberOfMessages, types.QueueAttributeNameApproximateNumberOfMessagesNotVisible,
		types.QueueAttributeNameApproximateNumberOfMessagesDelayed, types.QueueAttributeNameVisibilityTimeout,
		types.QueueAttributeNameRedrivePolicy, types.QueueAttributeNameQueueArn,
	}})
	if err != nil {
		return state{}, fmt.Errorf("look at queue %q: %w", q.called, err)
	}
	number := func(name types.QueueAttributeName) int {
		n, failed := strconv.Atoi(out.Attributes[string(name)])
		if failed != nil {
			err = fmt.Errorf("look at queue %q: its %s is %q", q.called, name, out.Attributes[string(name)])
		}
		return n
	}
	there = state{
		ready:    number(types.QueueAttributeNameApproximateNumberOfMessages),
		hidden:   number(types.QueueAttributeNameApproximateNumberOfMessagesNotVisible),
		delayed:  number(types.QueueAttributeNameApproximateNumberOfMessagesDelayed),
		lease:    time.Duration(number(types.QueueAttributeNameVisibilityTimeout)) * time.Second,
		redrives: out.Attributes[string(types.QueueAttributeNameRedrivePolicy)] != "",
		arn:      out.Attributes[string(types.QueueAttributeNameQueueArn)],
	}
	return there, err
}

// Depth implements admin.Site. Nobody can tell what a dead consumer had from what a living one has, so all is ready that is not held in this process.
// Of the retry tiers the first has what waits in all of them.
func (s *site) Depth(ctx context.Context, name string) (admin.Depth, error) {
	l, q, err := s.driver.scope.queue(ctx, s.client, name)
	if err != nil {
		return admin.Depth{}, err
	}
	if q.isTier() && name != l.plan.TierQueues()[0].Queue {
		return admin.Depth{}, nil
	}
	there, err := s.client.look(ctx, q.to)
	switch {
	case err != nil:
		return admin.Depth{}, err
	case q.isTier():
		return admin.Depth{Ready: there.delayed}, nil
	default:
		return admin.Depth{Ready: there.ready + max(0, there.hidden-int(q.held.Load())), Consumers: int(q.consumers.Load())}, nil
	}
}

// Unbind implements admin.Breakable, and cannot.
func (s *site) Unbind(admin.Target) admin.Disruption {
	return s.Impossible("keep messages from a queue")
}

// FillParking implements admin.Breakable, and cannot: a queue has no limit.
func (s *site) FillParking() admin.Disruption { return s.Impossible("fill a queue") }

// Stuck implements admin.Breakable: nothing keeps a message from where it is to go.
func (*site) Stuck(context.Context) int64 { return 0 }

// Whole implements admin.Breakable.
func (s *site) Whole(ctx context.Context) error {
	_, err := s.client.list(ctx, s.Scope()+separator)
	return err
}

// Remove implements admin.Site. It goes on after an error and joins what went wrong.
func (s *site) Remove(ctx context.Context) error {
	if !strings.HasPrefix(s.Scope(), admin.ScopePrefix) { // all that begins so goes
		return fmt.Errorf("%q is not the scope of a run: %w", s.Scope(), admin.ErrNotFound)
	}
	urls, problems := s.client.list(ctx, s.Scope()+separator)
	for _, url := range urls {
		_, err := ask(ctx, s.client, 0, s.client.DeleteQueue, &api.DeleteQueueInput{QueueUrl: &url})
		if err != nil && !errors.Is(err, admin.ErrNotFound) {
			problems = errors.Join(problems, fmt.Errorf("delete queue %q: %w", url, err))
		}
	}
	return problems
}
