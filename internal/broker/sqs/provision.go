package sqs

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	api "github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"

	"spillway/internal/broker/admin"
	"spillway/internal/broker/topology"
)

const (
	// longestDelay is that of one message, and longestHold that of a visibility time-out.
	longestDelay, longestHold = 15 * time.Minute, 12 * time.Hour
	// retention is how long a message may be there in all, the longest that can be had. It counts from when the message was first sent.
	retention = 14 * 24 * time.Hour
)

// Provision implements admin.Broker.
func (b *Broker) Provision(ctx context.Context, runID string, plan *topology.Plan) (admin.Site, error) {
	if err := errors.Join(check(plan), admin.CheckRunID(runID)); err != nil {
		return nil, err
	}
	s := b.site(admin.ScopeOf(runID))
	there, err := b.client.list(ctx, s.Scope()+separator)
	if err != nil {
		return nil, fmt.Errorf("list the queues: %w", err)
	}
	if len(there) > 0 { // the service would give us these, too, as if it had made them
		return nil, fmt.Errorf("%w: there are queues whose names begin with %q: choose another run id", admin.ErrOccupied, s.Scope()+separator)
	}
	l := newLayout(s.Scope(), "", plan)
	created, err := s.make(ctx, l)
	if err == nil {
		err = s.awaitQueues(ctx, created)
	}
	if err == nil {
		err = s.probeRights(ctx, l.queues[plan.Parking])
	}
	if err != nil {
		return nil, admin.Undo(ctx, err, func(ctx context.Context) error {
			_ = s.awaitQueues(ctx, created) // a queue cannot be deleted before it can be used
			return s.Remove(ctx)
		})
	}
	s.driver.scope.layout = l
	return s, nil
}

// check refuses what SQS cannot have. Its errors wrap errors.ErrUnsupported and name the nearest setting that works.
func check(plan *topology.Plan) error {
	if err := admin.RefuseRabbitMQs(Product, plan); err != nil {
		return err
	}
	for i := range plan.Queues {
		q := &plan.Queues[i]
		_, least, most := q.DelayedRetry()
		switch {
		case q.MaxLength() > 0:
			return admin.Refuse(Product, "topology.max_length", "a queue has no limit; use 0")
		case q.Name == plan.Parking && q.TTL() > 0:
			return admin.Refuse(Product, "topology.parking_retention", "the age of a message counts from when it was first sent, not parked; use 0")
		case !delays(least, longestHold) || !delays(most, longestHold):
			return admin.Refuse(Product, "topology.tiers", fmt.Sprintf("with strategy %s it delays by whole seconds, up to %v; use such tiers, and time_scale 1", topology.DelayedRetry, longestHold))
		}
	}
	for _, tier := range plan.TierQueues() {
		if !delays(tier.Delay, longestDelay) {
			return admin.Refuse(Product, "topology.tiers", fmt.Sprintf("it delays by whole seconds, up to %v, and not by %v; use such tiers, with time_scale 1 and without jitter", longestDelay, tier.Delay))
		}
	}
	return nil
}

// delays reports whether the service can delay by so long.
func delays(by, longest time.Duration) bool { return by%time.Second == 0 && by <= longest }

// make makes the queues, and returns those that exist, also with an error. The parking queue is first: it has the plan, and a redrive policy names it.
func (s *site) make(ctx context.Context, l *layout) (created []*queue, err error) {
	tags, err := planTags(l.plan)
	if err != nil {
		return nil, err
	}
	maps.Copy(tags, seenNow())
	parking := l.queues[l.plan.Parking]
	if err := s.create(ctx, parking, parking.attributes(s.options.Lease), tags); err != nil {
		return nil, err
	}
	created = append(created, parking)
	target, err := s.redriveTarget(ctx, parking)
	if err != nil {
		return created, err
	}
	for _, one := range l.plan.Queues {
		q := l.queues[one.Name]
		if q.isTier() || q == parking {
			continue
		}
		attributes := q.attributes(s.options.Lease)
		if limit := q.DeliveryLimit(); target != "" && limit != topology.Unlimited && slices.Contains(l.plan.WorkQueues(), q.Name) {
			attributes[string(types.QueueAttributeNameRedrivePolicy)] = fmt.Sprintf(`{"deadLetterTargetArn":%q,"maxReceiveCount":"%d"}`, target, limit+1)
		}
		if err := s.create(ctx, q, attributes, nil); err != nil {
			return created, err
		}
		created = append(created, q)
	}
	return created, nil
}

func (s *site) create(ctx context.Context, q *queue, attributes, tags map[string]string) error {
	made, err := ask(ctx, s.client, 0, s.client.CreateQueue, &api.CreateQueueInput{QueueName: &q.called, Attributes: attributes, Tags: tags})
	if err != nil {
		return fmt.Errorf("make queue %q: %w", q.called, err)
	}
	q.url = aws.ToString(made.QueueUrl)
	return nil
}

// redriveTarget returns the ARN of the parking queue; "" for a run without a redrive policy.
func (s *site) redriveTarget(ctx context.Context, parking *queue) (string, error) {
	if !s.options.RedrivePolicy {
		return "", nil
	}
	if err := s.awaitQueues(ctx, []*queue{parking}); err != nil {
		return "", err
	}
	there, err := s.client.look(ctx, parking)
	if err == nil && there.arn == "" {
		err = admin.Refuse("this server", "sqs.redrive_policy", "it gives a queue no ARN; leave it out")
	}
	return there.arn, err
}

// attributes are what a queue is made with.
func (q *queue) attributes(lease time.Duration) map[string]string {
	seconds := func(d time.Duration) string { return strconv.FormatInt(int64(d/time.Second), 10) }
	all := map[string]string{
		string(types.QueueAttributeNameVisibilityTimeout):      seconds(lease),
		string(types.QueueAttributeNameMessageRetentionPeriod): seconds(retention),
	}
	if q.SingleActive() {
		all[string(types.QueueAttributeNameFifoQueue)] = "true"
	}
	return all
}
