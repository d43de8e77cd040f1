package kafka

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"spillway/internal/broker/admin"
	"spillway/internal/broker/topology"
)

// maxNamed limits the names in an error.
const maxNamed = 5

var errNoGroup = errors.New("no consumer group reads the topic")

// Discover implements admin.Hosting.
func (ns *namespace) Discover(ctx context.Context) error {
	c, err := ns.client.open(ctx)
	if err != nil {
		return err
	}
	l := ns.driver.scope.layout
	if l.plan.Literal == nil {
		return c.checkIsolated(ctx, l)
	}
	subscribed, err := c.subscriptions(ctx)
	if err != nil {
		return err
	}
	topics := slices.Concat(slices.Collect(maps.Values(subscribed))...)
	if err := l.checkTopicsRead(topics); err != nil {
		return err
	}
	if !slices.Contains(topics, l.work().topic) {
		if l.plan.Literal.Uses("group") { // its offsets are there, so the profile decides when the service is ready
			return nil
		}
		return fmt.Errorf("%w %q", errNoGroup, l.work().topic)
	}
	if err := ns.createMissing(ctx, c); err != nil {
		return err
	}
	for group, topics := range subscribed {
		if err := c.startAtZero(ctx, l, group, topics); err != nil {
			return err
		}
	}
	return c.checkJoined(ctx, l.work())
}

// checkIsolated returns an admin.MismatchError if the service uses another group or other topics than
// the run's. It ignores errors, since the login need not be allowed to describe the groups of others.
func (c *adminConn) checkIsolated(ctx context.Context, l *layout) error {
	work := l.work()
	if own, _ := c.subscriptions(ctx, work.group); len(own[work.group]) > 0 {
		return l.checkTopicsRead(own[work.group])
	}
	all, _ := c.subscriptions(ctx)
	for _, group := range slices.Sorted(maps.Keys(all)) {
		if group != work.group && slices.Contains(all[group], work.topic) {
			return admin.MismatchError(fmt.Sprintf("the service reads its topic in the group %q", group))
		}
	}
	return nil
}

// checkTopicsRead returns an admin.MismatchError if the service reads topics, but none of the plan.
func (l *layout) checkTopicsRead(topics []string) error {
	if len(topics) == 0 || slices.ContainsFunc(topics, func(topic string) bool { return l.queueByTopic(topic) != nil }) {
		return nil
	}
	return admin.MismatchError(fmt.Sprintf("service.queue: the messages go to the topic %q, but the service reads %s",
		l.work().topic, topology.QuoteNames(slices.Compact(slices.Sorted(slices.Values(topics))), maxNamed)))
}

// subscriptions returns the topics that the members of the groups subscribe to, or of all groups if
// none is named. A classic group does not report them while it rebalances.
func (c *adminConn) subscriptions(ctx context.Context, groups ...string) (map[string][]string, error) {
	topics := map[string][]string{}
	classic, err := c.admin.DescribeGroups(ctx, groups...)
	for name, group := range classic {
		for _, m := range group.Members {
			if joined, ok := m.Join.AsConsumer(); ok {
				topics[name] = append(topics[name], joined.Topics...)
			}
		}
	}
	newer, _ := c.admin.DescribeConsumerGroups(ctx, groups...) // those of KIP-848; older clusters do not support this request
	for name, group := range newer {
		for _, m := range group.Members {
			topics[name] = slices.Concat(topics[name], m.SubscribedTopics, m.TargetAssignment.Topics())
		}
	}
	return topics, apiError("describe groups", err)
}

// startAtZero does for a group of the service what commitStart does for the run's. Without it, a
// service that is killed before its first commit would skip records, which in production it does not.
func (c *adminConn) startAtZero(ctx context.Context, l *layout, group string, topics []string) error {
	commits, err := c.admin.FetchOffsets(ctx, group)
	if err != nil {
		return apiError(fmt.Sprintf("fetch committed offsets of group %q", group), err)
	}
	var start kadm.Offsets
	for _, q := range l.queues {
		if !q.partitioned || !slices.Contains(topics, q.topic) {
			continue
		}
		partitions, err := c.bounds(ctx, q.topic)
		if err != nil {
			return err
		}
		for _, p := range partitions {
			if commit, has := commits.Lookup(q.topic, p.partition); !has || commit.At < 0 {
				start.AddOffset(q.topic, p.partition, 0, -1)
			}
		}
	}
	if len(start) == 0 {
		return nil
	}
	return apiError(fmt.Sprintf("commit initial offsets of group %q", group), c.resetOffsets(ctx, group, start))
}

// checkJoined returns an error until the groups of a queue have rejoined after startAtZero.
func (c *adminConn) checkJoined(ctx context.Context, q *queue) error {
	groups, err := c.groupsOf(ctx, q)
	if err != nil {
		return err
	}
	subscribed, err := c.subscriptions(ctx, groups...)
	for _, group := range groups {
		if err == nil && len(subscribed[group]) == 0 {
			return fmt.Errorf("the group %q has no member", group)
		}
	}
	return err
}

// groupsOf returns the groups whose commits finish a queue's records. With a literal plan, those of the
// service are known by their commits. The run's own group has a protocol once a member has joined it.
func (c *adminConn) groupsOf(ctx context.Context, q *queue) ([]string, error) {
	if !q.anyGroup {
		return q.groups(), nil
	}
	listed, err := c.admin.ListGroups(ctx)
	if err != nil {
		return nil, apiError("list groups", err)
	}
	var groups []string
	for group, commits := range c.admin.FetchManyOffsets(ctx, listed.Groups()...) {
		if commits.Err != nil && !errors.Is(commits.Err, kerr.GroupIDNotFound) {
			return nil, apiError(fmt.Sprintf("fetch committed offsets of group %q", group), commits.Err)
		}
		if len(commits.Fetched[q.topic]) > 0 && !slices.Contains(q.groups(), group) {
			groups = append(groups, group)
		}
	}
	if q.retryGroup != "" {
		return append(q.groups(), groups...), nil
	}
	if len(groups) == 0 || listed[q.group].ProtocolType != "" {
		return q.groups(), nil
	}
	return groups, nil
}

// createMissing creates the topics of the plan that neither the run nor the service has created.
func (ns *namespace) createMissing(ctx context.Context, c *adminConn) error {
	topics, err := topicMetadata(ctx, c.Client)
	if err != nil {
		return apiError("list topics", err)
	}
	missing := ns.topicRequests(ns.topics)
	for _, topic := range topics {
		missing = slices.DeleteFunc(missing, func(t topicRequest) bool { return t.Topic == *topic.Topic })
	}
	if len(missing) > 0 {
		_, err = c.createTopics(ctx, missing, &ns.topics)
	}
	return err
}

// Provide implements admin.Hosting. Provision has provided all, so it only takes that away.
func (ns *namespace) Provide(ctx context.Context, _ topology.Provided) error {
	var topics []string
	for _, q := range ns.driver.scope.layout.queues {
		topics = append(topics, q.topic)
	}
	return errors.Join(ns.deleteAllGroups(ctx), ns.delete(ctx, topics))
}

// deleteAll deletes every group and topic of a cluster that belongs to the service.
func (ns *namespace) deleteAll(ctx context.Context) error {
	return errors.Join(ns.deleteAllGroups(ctx), ns.deleteTopics(ctx, func(string) bool { return true }))
}

// deleteAllGroups first removes the members: a dead one would hold its partitions for its session timeout.
func (ns *namespace) deleteAllGroups(ctx context.Context) error {
	return ns.client.retry(ctx, func(c *adminConn) error {
		listed, err := c.admin.ListGroups(ctx)
		if err != nil || len(listed) == 0 {
			return apiError("list groups", err)
		}
		c.removeShareMembers(ctx, listed.Groups()...)
		for group := range listed {
			if _, err := c.removeMembers(ctx, group, nil); err != nil {
				return err
			}
		}
		results, err := c.admin.DeleteGroups(ctx, listed.Groups()...)
		for _, result := range results.Sorted() {
			if err == nil && result.Err != nil && !errors.Is(result.Err, kerr.GroupIDNotFound) {
				err = fmt.Errorf("group %q: %w", result.Group, result.Err)
			}
		}
		return apiError("delete groups", err)
	})
}
