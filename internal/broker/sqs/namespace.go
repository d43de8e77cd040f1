package sqs

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	api "github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"

	"spillway/internal/broker"
	"spillway/internal/broker/admin"
)

// namespace is the queues of one run. It implements admin.Namespace.
type namespace struct {
	admin.Defaults // mostly unsupported operations: SQS has neither connections nor routing

	client    *client
	driver    *Driver
	options   Options
	quiescent atomic.Bool // set by MarkQuiescent: no retry is waiting for its delay

	countsBefore map[string]int // for a user's service: the counts of the other queues when the run began
	outputs      admin.Outputs
}

var _ admin.Namespace = (*namespace)(nil)

// Driver implements admin.Namespace.
func (ns *namespace) Driver(heartbeat time.Duration) broker.Driver {
	d := *ns.driver
	d.config.Heartbeat = cmp.Or(heartbeat, d.config.Heartbeat)
	return &d
}

// Scope implements admin.Namespace. It returns the prefix of the queue names.
func (ns *namespace) Scope() string { return ns.driver.scope.name }

// Location implements admin.Namespace.
func (ns *namespace) Location() string {
	return fmt.Sprintf("the queues with the prefix %q", ns.Scope()+separator)
}

// queueAttributes holds what GetQueueAttributes reports about a queue. At Amazon the counts are
// approximate.
type queueAttributes struct {
	ready, hidden, delayed int           // message counts; hidden ones are in flight or requeued with a delay, delayed ones were sent with a delay
	lease                  time.Duration // visibility timeout
	retention              time.Duration // 0 if the server reports none, as ElasticMQ
	redrivePolicy          string        // JSON; if set, SQS itself moves messages to another queue at the delivery limit
	arn                    string
}

func (a *queueAttributes) total() int { return a.ready + a.hidden + a.delayed }

// fetchAttributes fetches the attributes of a queue.
func (c *client) fetchAttributes(ctx context.Context, q *queue) (current queueAttributes, err error) {
	out, err := call(ctx, c, 0, c.GetQueueAttributes, &api.GetQueueAttributesInput{QueueUrl: &q.url, AttributeNames: []types.QueueAttributeName{
		types.QueueAttributeNameApproximateNumberOfMessages, types.QueueAttributeNameApproximateNumberOfMessagesNotVisible,
		types.QueueAttributeNameApproximateNumberOfMessagesDelayed, types.QueueAttributeNameVisibilityTimeout,
		types.QueueAttributeNameRedrivePolicy, types.QueueAttributeNameQueueArn, types.QueueAttributeNameMessageRetentionPeriod,
	}})
	if err != nil {
		return queueAttributes{}, fmt.Errorf("get the attributes of queue %q: %w", q.sqsName, err)
	}
	number := func(name types.QueueAttributeName) int {
		n, parseErr := strconv.Atoi(out.Attributes[string(name)])
		if parseErr != nil {
			err = fmt.Errorf("get the attributes of queue %q: %s is %q, not a number", q.sqsName, name, out.Attributes[string(name)])
		}
		return n
	}
	current = queueAttributes{
		ready:         number(types.QueueAttributeNameApproximateNumberOfMessages),
		hidden:        number(types.QueueAttributeNameApproximateNumberOfMessagesNotVisible),
		delayed:       number(types.QueueAttributeNameApproximateNumberOfMessagesDelayed),
		lease:         time.Duration(number(types.QueueAttributeNameVisibilityTimeout)) * time.Second,
		redrivePolicy: out.Attributes[string(types.QueueAttributeNameRedrivePolicy)],
		arn:           out.Attributes[string(types.QueueAttributeNameQueueArn)],
	}
	if seconds, err := strconv.Atoi(out.Attributes[string(types.QueueAttributeNameMessageRetentionPeriod)]); err == nil {
		current.retention = time.Duration(seconds) * time.Second
	}
	return current, err
}

// Depth implements admin.Namespace. SQS does not tell the messages of a dead consumer from those of
// a live one, so every message that this process does not hold counts as ready. SQS has one count
// of delayed messages, so the first retry tier reports those of all tiers.
func (ns *namespace) Depth(ctx context.Context, name string) (admin.Depth, error) {
	l, q, err := ns.driver.scope.queue(ctx, ns.client, name)
	if err != nil {
		return admin.Depth{}, err
	}
	if q.isTier() && name != l.plan.TierQueues()[0].Queue {
		return admin.Depth{}, nil
	}
	current, err := ns.client.fetchAttributes(ctx, q.target)
	switch {
	case err != nil:
		return admin.Depth{}, err
	case q.isTier():
		return admin.Depth{Ready: current.delayed}, nil
	case l.plan.Hosted: // a service may retry by sending a delayed copy, and has no tier that would report it
		return admin.Depth{Ready: current.total(), Consumers: int(q.consumers.Load())}, nil
	default:
		return admin.Depth{Ready: current.ready + max(0, current.hidden-int(q.held.Load())), Consumers: int(q.consumers.Load())}, nil
	}
}

// CheckRead implements admin.Namespace.
func (ns *namespace) CheckRead(ctx context.Context, name string) error {
	_, q, err := ns.driver.scope.queue(ctx, ns.client, name)
	if err != nil {
		return err
	}
	current, err := ns.client.fetchAttributes(ctx, q.target)
	if err != nil {
		return fmt.Errorf("queue %q %w: its redrive policy is unknown without sqs:GetQueueAttributes: %w", name, broker.ErrUnsafeRead, err)
	}

	limit := ""
	if current.redrivePolicy != "" {
		limit = "its redrive policy " + current.redrivePolicy
	}
	return admin.CheckUnlimited(&q.target.Queue, limit)
}

// Unbind implements admin.Breakable. It is unsupported.
func (ns *namespace) Unbind(admin.Target) admin.Disruption {
	return ns.UnsupportedDisruption("unbind a queue")
}

// FillParking implements admin.Breakable. It is unsupported: queues have no length limit.
func (ns *namespace) FillParking() admin.Disruption { return ns.UnsupportedDisruption("fill a queue") }

// Stuck implements admin.Breakable. Messages cannot get stuck between queues.
func (*namespace) Stuck(context.Context) int64 { return 0 }

// CheckHealth implements admin.Breakable. It checks only that the server responds.
func (ns *namespace) CheckHealth(ctx context.Context) error {
	_, err := ns.client.list(ctx, ns.Scope()+separator)
	return err
}

// Remove implements admin.Namespace. It continues after an error and joins all errors.
func (ns *namespace) Remove(ctx context.Context) error {
	if !strings.HasPrefix(ns.Scope(), admin.ScopePrefix) { // a guard, since every queue with the prefix would be deleted
		return fmt.Errorf("%q is not the scope of a run: %w", ns.Scope(), admin.ErrNotFound)
	}

	// Amazon may take a minute to list a new queue, so the plan names them too.
	l, err := ns.driver.scope.loadLayout(ctx, ns.client)
	if errors.Is(err, admin.ErrNotFound) || errors.Is(err, admin.ErrNoPlan) {
		err = nil
	}
	return errors.Join(err, ns.deleteQueues(ctx, ns.Scope()+separator, l.scopedURLs()...))
}

// deleteQueues deletes the listed queues whose names have the prefix, and then the known ones.
func (ns *namespace) deleteQueues(ctx context.Context, prefix string, known ...string) error {
	listed, problems := ns.client.list(ctx, prefix)
	others := slices.DeleteFunc(listed, func(url string) bool { return slices.Contains(known, url) })

	for _, url := range append(others, known...) {
		_, err := call(ctx, ns.client, 0, ns.client.DeleteQueue, &api.DeleteQueueInput{QueueUrl: &url})
		if err != nil && !errors.Is(err, admin.ErrNotFound) {
			problems = errors.Join(problems, fmt.Errorf("delete queue %q: %w", url, err))
		}
	}
	return problems
}
