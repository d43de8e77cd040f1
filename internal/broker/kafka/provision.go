package kafka

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"spillway/internal/broker"
	"spillway/internal/broker/admin"
	"spillway/internal/broker/topology"
)

// knownPoll is the pause between two looks whether the brokers know of a change.
const knownPoll = 20 * time.Millisecond

// Provision implements admin.Broker.
func (b *Broker) Provision(ctx context.Context, runID string, plan *topology.Plan) (admin.Site, error) {
	if err := errors.Join(b.check(plan), b.topics.check(plan), admin.CheckRunID(runID)); err != nil {
		return nil, err
	}
	s := b.site(admin.ScopeOf(runID))
	s.driver.scope.layout = newLayout(s.Scope(), plan)
	if err := s.preflight(ctx); err != nil {
		return nil, err
	}
	made, err := s.make(ctx, b.topics)
	if err != nil {
		return nil, admin.Undo(ctx, err, func(ctx context.Context) error { return s.delete(ctx, made) })
	}
	return s, nil
}

// check refuses what Kafka cannot have, and notes in the plan which groups there are. Its errors wrap errors.ErrUnsupported and name the nearest setting
// that works.
func (b *Broker) check(plan *topology.Plan) error {
	if b.topics.Share {
		if err := lend(plan); err != nil {
			return err
		}
	}
	for i := range plan.Queues {
		if held, _, _ := plan.Queues[i].DelayedRetry(); held != "" {
			return admin.Refuse(Product, "topology.strategy "+topology.DelayedRetry, "it holds nothing back; use "+topology.TTLTiers)
		}
		if plan.Queues[i].MaxLength() > 0 {
			return admin.Refuse(Product, "topology.max_length", "a topic that is full removes its oldest messages, and refuses none; use 0")
		}
	}
	return admin.RefuseRabbitMQs(Product, plan)
}

// lend has the workers be a share group.
func lend(plan *topology.Plan) error {
	const who = Product + "'s share groups"
	for i := range plan.Queues {
		q := &plan.Queues[i]
		held, _, _ := q.DelayedRetry()
		switch {
		case held != "":
			return admin.Refuse(who, "topology.strategy "+topology.DelayedRetry, allAtOnce)
		case q.SingleActive():
			return admin.Refuse(who, "order.policy sharded", "several workers at a time have each partition; "+instead)
		case q.Name == plan.Work:
			q.Intended[keyGroup] = shareGroup
		}
	}
	if len(plan.TierQueues()) > 0 {
		return admin.Refuse(who, "topology.strategy "+topology.TTLTiers, allAtOnce)
	}
	return nil
}

// allAtOnce is why no retry waits in a share group.
const allAtOnce = "they give out at once whatever there is; use " + topology.Sleep + " or " + topology.Requeue + ", or " + instead

// check refuses topics that would lose messages, or take none.
func (t *Topics) check(plan *topology.Plan) error {
	if t.Replicas > 0 && t.MinReplicas > t.Replicas {
		return fmt.Errorf("kafka.min_replicas is %d: of %d replicas (kafka.replicas) no message would ever be confirmed; want at most %d", t.MinReplicas, t.Replicas, t.Replicas)
	}
	for _, tier := range plan.TierQueues() {
		if t.Retention > 0 && t.Retention <= tier.Delay {
			return fmt.Errorf("kafka.retention is %v: a retry that waits for %v would be removed before; want more, or 0 for ever", t.Retention, tier.Delay)
		}
	}
	return nil
}

// makeWithin bounds the creation of the topics.
const makeWithin = 2 * time.Minute

// make makes the topics, and returns the names of those that are its own, also with an error.
func (s *site) make(ctx context.Context, how Topics) (made []string, err error) {
	ctx, cancel := context.WithTimeout(ctx, max(makeWithin, s.driver.config.DialTimeout))
	defer cancel()
	c, err := s.client.open(ctx)
	if err != nil {
		return nil, err
	}
	request := kmsg.NewPtrCreateTopicsRequest()
	request.Topics = s.requests(how)
	answer, err := request.RequestWith(ctx, c.Client)
	if err != nil {
		return topicsIn(request), apiError("make the topics", err) // it may have been done
	}
	var problems []error
	for _, t := range answer.Topics {
		if t.ErrorCode == 0 {
			made = append(made, t.Topic)
		}
		if err := how.refusal(&t); err != nil {
			problems = append(problems, err)
		}
	}
	if len(problems) > 0 {
		return made, problems[0] // the others say the same
	}
	if err := untilKnown(ctx, func() error { return existEverywhere(ctx, c.Client, made...) }); err != nil {
		return made, apiError("wait for the topics", err)
	}
	if how.Share {
		if err := c.makeShareGroup(ctx, s.driver.scope.layout.work().group); err != nil {
			return made, err
		}
	}
	if err := s.writePlan(ctx); err != nil || !s.driver.scope.layout.plan.Hosted {
		return made, err
	}
	return made, s.commitStart(ctx)
}

// refusal returns why a topic was not created, or is of no use; nil otherwise.
func (t *Topics) refusal(made *kmsg.CreateTopicsResponseTopic) error {
	refused, why := kerr.ErrorForCode(made.ErrorCode), ""
	if made.ErrorMessage != nil {
		why = " (" + *made.ErrorMessage + ")"
	}
	what := fmt.Sprintf("make topic %q", made.Topic)
	switch {
	case refused == nil && made.ReplicationFactor > 0 && t.MinReplicas > int(made.ReplicationFactor):
		return fmt.Errorf("%w: kafka.min_replicas is %d, and the cluster's default replication factor is %d; set kafka.replicas, or fewer kafka.min_replicas",
			broker.ErrUnavailable, t.MinReplicas, made.ReplicationFactor)
	case refused == nil:
		return nil
	case errors.Is(refused, kerr.TopicAlreadyExists):
		return fmt.Errorf("%w: topic %q exists already: choose another run id", admin.ErrOccupied, made.Topic)
	case errors.Is(refused, kerr.InvalidReplicationFactor):
		return fmt.Errorf("%s: %w: %w%s; set kafka.replicas to a number that the cluster accepts", what, broker.ErrUnavailable, refused, why)
	case denied(refused):
		return fmt.Errorf("%w%s (%s)", apiError(what, refused), why, grantTopics)
	default:
		return fmt.Errorf("%w%s", apiError(what, refused), why)
	}
}

// untilKnown waits until a broker has heard what the controller has done.
func untilKnown(ctx context.Context, look func() error) error {
	for {
		if err := look(); err == nil || !broker.Wait(ctx, knownPoll) {
			return err
		}
	}
}

func topicsIn(request *kmsg.CreateTopicsRequest) (names []string) {
	for _, t := range request.Topics {
		names = append(names, t.Topic)
	}
	return names
}

// requests returns the topics to make: one for the plan, and one for each queue.
func (s *site) requests(how Topics) []kmsg.CreateTopicsRequestTopic {
	all := []kmsg.CreateTopicsRequestTopic{how.topic(s.Scope(), 1, 0)}
	l := s.driver.scope.layout
	for _, one := range l.plan.Queues {
		q, partitions, retention := l.queues[one.Name], 1, how.Retention
		if q.shared {
			partitions = how.Partitions
		}
		if q.delay == 0 && q.TTL() != 0 {
			retention = q.TTL()
		}
		all = append(all, how.topic(q.topic, partitions, retention))
	}
	return all
}

// topic returns a topic that keeps messages for a time; 0 is for ever. Only its replication may be the cluster's default, which is -1.
func (t *Topics) topic(name string, partitions int, retention time.Duration) kmsg.CreateTopicsRequestTopic {
	topic := kmsg.NewCreateTopicsRequestTopic()
	topic.Topic, topic.NumPartitions, topic.ReplicationFactor = name, int32(partitions), int16(cmp.Or(t.Replicas, -1))
	keep := int64(-1)
	if retention != 0 {
		keep = retention.Milliseconds()
	}
	settings := map[string]string{
		"cleanup.policy": "delete", "retention.ms": strconv.FormatInt(keep, 10), "retention.bytes": "-1", settingMaxMessage: strconv.Itoa(MaxMessage),
	}
	if t.MinReplicas > 0 {
		settings["min.insync.replicas"] = strconv.Itoa(t.MinReplicas)
	}
	for _, name := range slices.Sorted(maps.Keys(settings)) {
		one, value := kmsg.NewCreateTopicsRequestTopicConfig(), settings[name]
		one.Name, one.Value = name, &value
		topic.Configs = append(topic.Configs, one)
	}
	return topic
}

// settingMaxMessage is the setting of a topic for the largest batch that it takes.
const settingMaxMessage = "max.message.bytes"

// planRetries bounds the retries of franz-go, which by default never returns an error such as NOT_ENOUGH_REPLICAS.
const planRetries = 10

// writePlan leaves the plan to whoever knows the scope. It also shows that the cluster accepts writes.
func (s *site) writePlan(ctx context.Context) error {
	text, err := admin.WritePlan(s.driver.scope.layout.plan)
	if err != nil {
		return err
	}
	c, err := s.driver.connect(ctx, "spillway-plan", kgo.RecordRetries(planRetries), kgo.UnknownTopicRetries(planRetries))
	if err != nil {
		return err
	}
	defer c.close()
	defer context.AfterFunc(ctx, func() { c.end(errAborted) })() // a record that was sent outlives its context
	for {
		err := c.ProduceSync(ctx, &kgo.Record{Topic: s.Scope(), Value: text}).FirstErr()
		starting := transient(err) && !errors.Is(err, kerr.NotEnoughReplicas) // a busy broker takes seconds to open a new partition
		if !starting || !broker.Wait(ctx, retryPause) {
			return apiError(fmt.Sprintf("write to topic %q", s.Scope()), err)
		}
	}
}
