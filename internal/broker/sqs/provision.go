package sqs

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	api "github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"

	"spillway/internal/broker/admin"
	"spillway/internal/broker/topology"
)

const (
	// maxDelay is the SQS limit on a message's delay, and maxVisibility on a visibility timeout.
	maxDelay, maxVisibility = 15 * time.Minute, 12 * time.Hour
	// retention is the message retention period of every queue, the longest that SQS allows. It
	// counts from when the message was first sent.
	retention = 14 * 24 * time.Hour
)

// Provision implements admin.Broker. It creates the run's queues, waits until they can be used, and
// probes the permissions.
func (b *Broker) Provision(ctx context.Context, runID string, plan *topology.Plan) (admin.Namespace, error) {
	if err := errors.Join(checkPlan(plan), admin.CheckRunID(runID)); err != nil {
		return nil, err
	}
	ns := b.namespace(admin.ScopeOf(runID))
	if plan.Literal != nil {
		if err := ns.deleteQueues(ctx, ""); err != nil {
			return nil, err
		}
	}
	existing, err := b.client.list(ctx, ns.Scope()+separator)
	if err != nil {
		return nil, fmt.Errorf("list queues: %w", err)
	}
	if len(existing) > 0 { // CreateQueue would succeed for existing queues, as if it had created them
		return nil, fmt.Errorf("%w: queues with the prefix %q already exist; choose another run id", admin.ErrInUse, ns.Scope()+separator)
	}
	l := newLayout(ns.Scope(), "", plan)
	created, err := ns.createAll(ctx, l)
	if err == nil {
		err = ns.awaitQueues(ctx, created)
	}
	if err == nil {
		err = ns.probePermissions(ctx, l.planQueue)
	}
	if err == nil && plan.Hosted {
		ns.countsBefore, err = ns.countOthers(ctx, l)
	}
	if err != nil {
		return nil, admin.Undo(ctx, err, func(ctx context.Context) error {
			_ = ns.awaitQueues(ctx, created) // a queue cannot be deleted before it can be used
			return ns.Remove(ctx)
		})
	}
	return ns, nil
}

// checkPlan rejects plans that SQS cannot support. Its errors wrap errors.ErrUnsupported and name the
// nearest setting that works.
func checkPlan(plan *topology.Plan) error {
	if err := admin.RejectRabbitMQOnly(Product, plan); err != nil {
		return err
	}
	for i := range plan.Queues {
		q := &plan.Queues[i]
		_, shortest, longest := q.DelayedRetry()
		switch {
		case q.MaxLength() > 0:
			return admin.Unsupported(Product, "topology.max_length", "queues have no length limit; use 0")
		case q.Name == plan.Parking && q.TTL() > 0:
			return admin.Unsupported(Product, "topology.parking_retention", "the age of a message counts from when it was first sent, not parked; use 0")
		case !isValidDelay(shortest, maxVisibility) || !isValidDelay(longest, maxVisibility):
			return admin.Unsupported(Product, "topology.tiers", fmt.Sprintf("with strategy %s, delays must be whole seconds, up to %v; use such tiers and time_scale 1", topology.DelayedRetry, maxVisibility))
		}
	}
	for _, tier := range plan.TierQueues() {
		if !isValidDelay(tier.Delay, maxDelay) {
			return admin.Unsupported(Product, "topology.tiers", fmt.Sprintf("delays must be whole seconds, up to %v, but a tier has %v; use such tiers, with time_scale 1 and without jitter", maxDelay, tier.Delay))
		}
	}
	return nil
}

// isValidDelay reports whether a delay is in whole seconds and within the limit.
func isValidDelay(delay, longest time.Duration) bool {
	return delay%time.Second == 0 && delay <= longest
}

// createAll stores the plan, and creates the queues that it provides. It returns the queues that it
// created, even on error.
func (ns *namespace) createAll(ctx context.Context, l *layout) ([]*queue, error) {
	tags, err := planTags(l.plan)
	if err != nil {
		return nil, err
	}
	maps.Copy(tags, newLastSeenTag())
	if err := ns.create(ctx, l.planQueue, l.planQueue.attributes(ns.options.Lease), tags); err != nil {
		return nil, err
	}

	for _, q := range l.queues {
		q.url = strings.TrimSuffix(l.planQueue.url, l.planQueue.sqsName) + q.sqsName
	}
	ns.driver.scope.layout = l // from now on, Remove finds every queue, also one whose creation gets no response

	if literal := l.plan.Literal; literal != nil && literal.Provided == topology.ProvideNothing {
		return []*queue{l.planQueue}, nil
	}
	created, err := ns.createQueues(ctx, l, []string{l.planQueue.sqsName})
	return append(created, l.planQueue), err
}

// createQueues creates the queues that do not exist. It returns those that it created, even on error.
// The parking queue comes first, because a redrive policy refers to it.
func (ns *namespace) createQueues(ctx context.Context, l *layout, existing []string) (created []*queue, err error) {
	parking := l.queues[l.plan.Parking]
	queues := []*queue{parking}
	for _, planned := range l.plan.Queues {
		if q := l.queues[planned.Name]; !q.isTier() && q != parking {
			queues = append(queues, q)
		}
	}
	for _, q := range slices.DeleteFunc(queues, func(q *queue) bool { return slices.Contains(existing, q.sqsName) }) {
		attributes := q.attributes(ns.options.Lease)
		if limit := q.DeliveryLimit(); ns.options.RedrivePolicy && limit != topology.Unlimited && slices.Contains(l.plan.WorkQueues(), q.Name) {
			target, err := ns.redriveTarget(ctx, parking)
			if err != nil {
				return created, err
			}
			attributes[string(types.QueueAttributeNameRedrivePolicy)] = fmt.Sprintf(`{"deadLetterTargetArn":%q,"maxReceiveCount":"%d"}`, target, limit+1)
		}
		if err := ns.create(ctx, q, attributes, nil); err != nil {
			return created, err
		}
		created = append(created, q)
	}
	return created, nil
}

func (ns *namespace) create(ctx context.Context, q *queue, attributes, tags map[string]string) error {
	out, err := call(ctx, ns.client, 0, ns.client.CreateQueue, &api.CreateQueueInput{QueueName: &q.sqsName, Attributes: attributes, Tags: tags})
	if err != nil {
		return fmt.Errorf("create queue %q: %w", q.sqsName, err)
	}
	q.url = aws.ToString(out.QueueUrl)
	return nil
}

// redriveTarget returns the ARN of the parking queue.
func (ns *namespace) redriveTarget(ctx context.Context, parking *queue) (string, error) {
	if err := ns.awaitQueues(ctx, []*queue{parking}); err != nil {
		return "", err
	}
	current, err := ns.client.fetchAttributes(ctx, parking)
	if err == nil && current.arn == "" {
		err = admin.Unsupported("this server", "sqs.redrive_policy", "it reports no queue ARN; remove the setting")
	}
	return current.arn, err
}

// attributes returns the attributes for CreateQueue.
func (q *queue) attributes(lease time.Duration) map[string]string {
	seconds := func(d time.Duration) string { return strconv.FormatInt(int64(d/time.Second), 10) }
	values := map[string]string{
		string(types.QueueAttributeNameVisibilityTimeout):      seconds(lease),
		string(types.QueueAttributeNameMessageRetentionPeriod): seconds(retention),
	}
	if q.SingleActive() {
		values[string(types.QueueAttributeNameFifoQueue)] = "true"
	}
	return values
}
