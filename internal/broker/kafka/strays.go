package kafka

import (
	"context"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"spillway/internal/broker/admin"
)

// maxStrays is how many of a partition's new records are searched on a shared cluster. A partition
// with so many that hold no missing id belongs to someone else.
const maxStrays = 10_000

// otherTopics lists the start or end offsets of all topics but Kafka's own, those of the plan, and
// those of other runs. It tolerates errors of single partitions, whose offsets are then -1.
func (ns *namespace) otherTopics(ctx context.Context, list func(*kadm.Client, context.Context, ...string) (kadm.ListedOffsets, error)) (offsets kadm.ListedOffsets, err error) {
	err = ns.client.retry(ctx, func(c *adminConn) error {
		topics, err := topicMetadata(ctx, c.Client)
		var names []string
		for _, topic := range topics {
			name := *topic.Topic
			ofOtherRun := strings.HasPrefix(name, admin.ScopePrefix) && !ns.hasPrefix(name)
			if !topic.IsInternal && !ofOtherRun && ns.driver.scope.layout.queueByTopic(name) == nil {
				names = append(names, name)
			}
		}
		if len(names) > 0 {
			offsets, err = list(c.admin, ctx, names...)
		}
		return apiError("list the offsets of other topics", err)
	})
	return offsets, err
}

func (ns *namespace) hasPrefix(topic string) bool {
	return strings.HasPrefix(topic, ns.Scope()+topicSeparator)
}

// searchTopics reads what other topics have received since the run was provisioned.
func (ns *namespace) searchTopics(ctx context.Context, strays *admin.Strays) error {
	starts, err := ns.otherTopics(ctx, (*kadm.Client).ListStartOffsets)
	if err != nil {
		return err
	}
	ends, err := ns.otherTopics(ctx, (*kadm.Client).ListEndOffsets)
	if err != nil {
		return err
	}
	if len(ends) > 0 && strays.JudgesOutput() {
		if err := ns.client.retry(ctx, func(c *adminConn) error { return c.eachConsumedTopic(ctx, strays.Consumed) }); err != nil {
			return err
		}
	}
	own := func(topic string) bool { return ns.endsBefore[topic] == nil }
	s := newScan(func(m *kgo.Record, _ *backlog) {
		strays.AddRecord(m.Topic, own(m.Topic), strayOf(m))
	})
	s.unreadable = func(topic string) {
		if own(topic) {
			strays.Suspect("topic " + topic)
		}
	}
	ends.Each(func(end kadm.ListedOffset) {
		if end.Err != nil {
			s.unreadable(end.Topic)
		}
		from := max(0, starts[end.Topic][end.Partition].Offset, ns.endsBefore[end.Topic][end.Partition].Offset)
		if ns.driver.scope.layout.plan.Literal == nil {
			end.Offset = min(end.Offset, from+maxStrays)
		}
		s.include(end.Topic, backlog{partition: end.Partition, from: from, to: end.Offset})
	})
	return s.run(ctx, ns.driver)
}

// strayOf joins the values of headers with one name.
func strayOf(m *kgo.Record) *admin.Record {
	r := &admin.Record{Key: m.Key, Value: m.Value, Headers: map[string][]byte{}}
	for _, h := range m.Headers {
		r.Headers[h.Key] = append(r.Headers[h.Key], h.Value...)
	}
	return r
}

// eachConsumedTopic calls each for the topics that a group subscribes to, or has committed an offset in. It
// leaves out the groups that the login may not describe, which are not the service's.
func (c *adminConn) eachConsumedTopic(ctx context.Context, each func(topic string)) error {
	listed, err := c.admin.ListGroups(ctx)
	if err != nil {
		return apiError("list groups", err)
	}
	for _, commits := range c.admin.FetchManyOffsets(ctx, listed.Groups()...) {
		for topic := range commits.Fetched {
			each(topic)
		}
	}
	subscribed, _ := c.subscriptions(ctx) // as in checkIsolated
	for _, topics := range subscribed {
		for _, topic := range topics {
			each(topic)
		}
	}
	return ctx.Err()
}

// SetOutputs implements admin.Searching.
func (ns *namespace) SetOutputs(outputs admin.Outputs) { ns.outputs = outputs }
