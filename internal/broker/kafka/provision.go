package kafka

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"spillway/internal/broker"
	"spillway/internal/broker/admin"
	"spillway/internal/broker/topology"
)

// propagationPoll is the interval between checks that a change has reached the brokers.
const propagationPoll = 20 * time.Millisecond

// Provision checks the plan and the permissions, and creates the run's topics. It implements
// admin.Broker.
func (b *Broker) Provision(ctx context.Context, runID string, plan *topology.Plan) (admin.Namespace, error) {
	if err := errors.Join(b.checkPlan(plan), b.topics.check(plan), admin.CheckRunID(runID)); err != nil {
		return nil, err
	}
	ns := b.namespace(admin.ScopeOf(runID))
	ns.driver.scope.layout = newLayout(ns.Scope(), plan)
	if plan.Literal != nil {
		if err := ns.deleteAll(ctx); err != nil {
			return nil, err
		}
	}
	if err := ns.preflight(ctx); err != nil {
		return nil, err
	}
	created, err := ns.create(ctx, b.topics)
	if err != nil {
		return nil, admin.Undo(ctx, err, func(ctx context.Context) error { return ns.delete(ctx, created) })
	}
	return ns, nil
}

// checkPlan rejects a plan that Kafka does not support, and marks the share group in it. Its errors
// wrap errors.ErrUnsupported and name the closest supported setting.
func (b *Broker) checkPlan(plan *topology.Plan) error {
	if b.topics.Share {
		if err := useShareGroup(plan); err != nil {
			return err
		}
	}
	for i := range plan.Queues {
		if delayType, _, _ := plan.Queues[i].DelayedRetry(); delayType != "" {
			return admin.Unsupported(Product, "topology.strategy "+topology.DelayedRetry, "it has no delayed delivery; use "+topology.TTLTiers)
		}
		if plan.Queues[i].MaxLength() > 0 {
			return admin.Unsupported(Product, "topology.max_length", "a full topic deletes its oldest records instead of rejecting new ones; use 0")
		}
	}
	return admin.RejectRabbitMQOnly(Product, plan)
}

// useShareGroup marks the work queue as read by a share group, and rejects settings that share
// groups do not support.
func useShareGroup(plan *topology.Plan) error {
	const product = Product + "'s share groups"
	for i := range plan.Queues {
		q := &plan.Queues[i]
		delayType, _, _ := q.DelayedRetry()
		switch {
		case delayType != "":
			return admin.Unsupported(product, "topology.strategy "+topology.DelayedRetry, noDelayHint)
		case q.SingleActive():
			return admin.Unsupported(product, "order.policy sharded", "several workers consume each partition concurrently; "+consumerGroupHint)
		case q.Name == plan.Work:
			q.Intended[keyGroup] = shareGroup
		}
	}
	if len(plan.TierQueues()) > 0 {
		return admin.Unsupported(product, "topology.strategy "+topology.TTLTiers, noDelayHint)
	}
	return nil
}

// noDelayHint explains why share groups do not support delayed retries.
const noDelayHint = "they cannot delay a delivery; use " + topology.Sleep + " or " + topology.Requeue + ", or " + consumerGroupHint

// check rejects topic settings that would lose messages or accept none.
func (t *Topics) check(plan *topology.Plan) error {
	if t.Replicas > 0 && t.MinReplicas > t.Replicas {
		return fmt.Errorf("kafka.min_replicas is %d but kafka.replicas is %d, so no message would ever be confirmed; want at most %d", t.MinReplicas, t.Replicas, t.Replicas)
	}
	for _, tier := range plan.TierQueues() {
		if t.Retention > 0 && t.Retention <= tier.Delay {
			return fmt.Errorf("kafka.retention is %v, so a retry with a delay of %v would be deleted before it is due; want a longer retention, or 0 for unlimited", t.Retention, tier.Delay)
		}
	}
	return nil
}

// createTimeout bounds the creation of the topics.
const createTimeout = 2 * time.Minute

// create creates the topics. It returns the names of those it may have created, even on error.
func (ns *namespace) create(ctx context.Context, settings Topics) (created []string, err error) {
	ctx, cancel := context.WithTimeout(ctx, max(createTimeout, ns.driver.config.DialTimeout))
	defer cancel()
	c, err := ns.client.open(ctx)
	if err != nil {
		return nil, err
	}
	if created, err = c.createTopics(ctx, ns.topicRequests(settings), &settings); err != nil {
		return created, err
	}
	if settings.Share {
		if err := c.configureShareGroup(ctx, ns.driver.scope.layout.work().group); err != nil {
			return created, err
		}
	}
	if err := ns.writePlan(ctx); err != nil || !ns.driver.scope.layout.plan.Hosted {
		return created, err
	}
	ns.endsBefore, _ = ns.otherTopics(ctx, (*kadm.Client).ListEndOffsets) // without them, all topics count as new, which fails no service
	return created, ns.commitStart(ctx)
}

type topicRequest = kmsg.CreateTopicsRequestTopic

// createTopics creates topics, and waits until they can be used. It returns what create does.
func (c *adminConn) createTopics(ctx context.Context, topics []topicRequest, settings *Topics) (created []string, err error) {
	request := kmsg.NewPtrCreateTopicsRequest()
	request.Topics = topics
	resp, err := createOnceUnfenced(ctx, c.Client, request)
	if err != nil {
		return topicsIn(request), apiError("create topics", err) // the request may have taken effect
	}
	var problems []error
	for _, t := range resp.Topics {
		if t.ErrorCode == 0 {
			created = append(created, t.Topic)
		}
		if err := settings.createError(&t); err != nil {
			problems = append(problems, err)
		}
	}
	if len(problems) > 0 {
		return created, problems[0] // the others have the same cause
	}
	return created, apiError("wait for new topics", awaitPropagation(ctx, func() error { return checkTopicsOnAllBrokers(ctx, c.Client, created...) }))
}

// createOnceUnfenced repeats a request while no broker can take its topics, for up to retryTimeout. The controller
// fences a broker that misses its heartbeats, as on a stalled machine, and unfences it at the next one.
func createOnceUnfenced(ctx context.Context, client kmsg.Requestor, request *kmsg.CreateTopicsRequest) (*kmsg.CreateTopicsResponse, error) {
	deadline := time.Now().Add(retryTimeout)
	for {
		resp, err := request.RequestWith(ctx, client)
		isFenced := err == nil && allFenced(resp)
		if !isFenced || time.Now().After(deadline) || !broker.Wait(ctx, retryPause) {
			return resp, err
		}
	}
}

// allFenced reports whether every topic was refused for lack of a broker. Kafka gives that the code of an invalid
// replication factor, so only the text tells (StripedReplicaPlacer, ReplicationControlManager).
func allFenced(resp *kmsg.CreateTopicsResponse) bool {
	for _, t := range resp.Topics {
		if t.ErrorMessage == nil || !strings.Contains(*t.ErrorMessage, "All brokers are currently fenced") {
			return false
		}
	}
	return len(resp.Topics) > 0
}

// createError returns an error if a topic was not created or is unusable.
func (t *Topics) createError(result *kmsg.CreateTopicsResponseTopic) error {
	codeErr, detail := kerr.ErrorForCode(result.ErrorCode), ""
	if result.ErrorMessage != nil {
		detail = " (" + *result.ErrorMessage + ")"
	}
	what := fmt.Sprintf("create topic %q", result.Topic)
	switch {
	case codeErr == nil && result.ReplicationFactor > 0 && t.MinReplicas > int(result.ReplicationFactor):
		return fmt.Errorf("%w: kafka.min_replicas is %d, but the cluster's default replication factor is %d; set kafka.replicas, or lower kafka.min_replicas",
			broker.ErrUnavailable, t.MinReplicas, result.ReplicationFactor)
	case codeErr == nil:
		return nil
	case errors.Is(codeErr, kerr.TopicAlreadyExists):
		return fmt.Errorf("%w: topic %q already exists; choose another run id", admin.ErrInUse, result.Topic)
	case errors.Is(codeErr, kerr.InvalidReplicationFactor):
		return fmt.Errorf("%s: %w: %w%s; set kafka.replicas to a number that the cluster accepts", what, broker.ErrUnavailable, codeErr, detail)
	case isDenied(codeErr):
		return fmt.Errorf("%w%s (%s)", apiError(what, codeErr), detail, topicACLHint)
	default:
		return fmt.Errorf("%w%s", apiError(what, codeErr), detail)
	}
}

// awaitPropagation polls check until it succeeds or ctx ends. Brokers learn of the controller's
// changes asynchronously.
func awaitPropagation(ctx context.Context, check func() error) error {
	return broker.Retry(ctx, propagationPoll, func(context.Context) error { return check() })
}

func topicsIn(request *kmsg.CreateTopicsRequest) (names []string) {
	for _, t := range request.Topics {
		names = append(names, t.Topic)
	}
	return names
}

// topicRequests returns the topics to create: one for the plan and one per queue.
func (ns *namespace) topicRequests(settings Topics) []topicRequest {
	topics := []topicRequest{settings.topic(ns.Scope(), 1, 0)}
	l := ns.driver.scope.layout
	for _, planned := range l.plan.Queues {
		q, partitions, retention := l.queues[planned.Name], 1, settings.Retention
		if q.partitioned {
			partitions = settings.Partitions
		}
		if q.delay == 0 && q.TTL() != 0 {
			retention = q.TTL()
		}
		topics = append(topics, settings.topic(q.topic, partitions, retention))
	}
	return topics
}

// topic returns the request for one topic. A retention of 0 means unlimited. Only the replication
// settings may be left to the cluster default (-1).
func (t *Topics) topic(name string, partitions int, retention time.Duration) topicRequest {
	topic := kmsg.NewCreateTopicsRequestTopic()
	topic.Topic, topic.NumPartitions, topic.ReplicationFactor = name, int32(partitions), int16(cmp.Or(t.Replicas, -1))
	retentionMillis := int64(-1)
	if retention != 0 {
		retentionMillis = retention.Milliseconds()
	}
	settings := map[string]string{
		"cleanup.policy": "delete", "retention.ms": strconv.FormatInt(retentionMillis, 10), "retention.bytes": "-1", settingMaxMessage: strconv.Itoa(MaxMessage),
	}
	if t.MinReplicas > 0 {
		settings["min.insync.replicas"] = strconv.Itoa(t.MinReplicas)
	}
	for _, name := range slices.Sorted(maps.Keys(settings)) {
		config, value := kmsg.NewCreateTopicsRequestTopicConfig(), settings[name]
		config.Name, config.Value = name, &value
		topic.Configs = append(topic.Configs, config)
	}
	return topic
}

// settingMaxMessage is the topic config for the maximum size of a record batch.
const settingMaxMessage = "max.message.bytes"

// planRetries bounds franz-go's retries when it writes the plan. By default, it would retry an
// error such as NOT_ENOUGH_REPLICAS forever.
const planRetries = 10

// writePlan stores the plan in the scope's topic for other processes. It also verifies that the
// cluster accepts writes.
func (ns *namespace) writePlan(ctx context.Context) error {
	text, err := admin.WritePlan(ns.driver.scope.layout.plan)
	if err != nil {
		return err
	}
	c, err := ns.driver.connect(ctx, "spillway-plan", kgo.RecordRetries(planRetries), kgo.UnknownTopicRetries(planRetries))
	if err != nil {
		return err
	}
	defer c.close()
	defer context.AfterFunc(ctx, func() { c.end(errAborted) })() // once the record is sent, ProduceSync ignores ctx; only ending the connection stops it
	for {
		err := c.ProduceSync(ctx, &kgo.Record{Topic: ns.Scope(), Value: text}).FirstErr()
		starting := isTransient(err) && !errors.Is(err, kerr.NotEnoughReplicas) // a busy broker takes seconds to open a new partition
		if !starting || !broker.Wait(ctx, retryPause) {
			return apiError(fmt.Sprintf("write to topic %q", ns.Scope()), err)
		}
	}
}
