package kafka

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"spillway/internal/broker"
	"spillway/internal/broker/admin"
)

// namespace is the topics and groups of one run. It implements admin.Namespace.
type namespace struct {
	admin.Defaults // for what Kafka lacks: per-queue traffic counters, and delays on the broker (the consumers apply them)

	client *adminClient
	driver *Driver
	topics Topics

	endsBefore kadm.ListedOffsets // for a user's service: the end offsets of the other topics when the run began
	outputs    admin.Outputs
}

var _ admin.Namespace = (*namespace)(nil)

// Driver returns the driver for the run's queues; a heartbeat of 0 keeps the configured one. It
// implements admin.Namespace.
func (ns *namespace) Driver(heartbeat time.Duration) broker.Driver {
	d := *ns.driver
	d.config.Heartbeat = cmp.Or(heartbeat, d.config.Heartbeat)
	return &d
}

// Scope implements admin.Namespace. It returns the prefix of the topic and group names.
func (ns *namespace) Scope() string { return ns.driver.scope.name }

// Location describes the run's topics for users. It implements admin.Namespace.
func (ns *namespace) Location() string {
	return fmt.Sprintf("the topics with the prefix %q", ns.Scope())
}

// FetchThrottled returns the total delay that quotas have imposed on the consumers of this process.
func (ns *namespace) FetchThrottled() time.Duration {
	return time.Duration(ns.driver.observed.fetchThrottled.Load())
}

// Remove deletes the run's topics and groups. It implements admin.Namespace.
func (ns *namespace) Remove(ctx context.Context) error {
	return ns.deleteTopics(ctx, func(name string) bool { return name == ns.Scope() || ns.hasPrefix(name) })
}

// deleteTopics deletes the selected topics, except Kafka's own, and the groups of the same names.
func (ns *namespace) deleteTopics(ctx context.Context, selected func(name string) bool) error {
	topics, err := ns.client.listTopics(ctx)
	if err != nil {
		return err
	}
	var scoped []string
	for _, topic := range topics {
		if name := *topic.Topic; !topic.IsInternal && selected(name) {
			scoped = append(scoped, name)
		}
	}
	return ns.delete(ctx, scoped)
}

// delete deletes topics and the groups of the same names. A group with dead members remains until
// their sessions expire, but its offsets are deleted with the topics.
func (ns *namespace) delete(ctx context.Context, names []string) error {
	if len(names) == 0 {
		return nil
	}
	return ns.client.retry(ctx, func(c *adminConn) error { return c.delete(ctx, names) })
}

func (c *adminConn) delete(ctx context.Context, names []string) error {
	c.removeShareMembers(ctx, names...)
	if _, err := c.admin.DeleteGroups(ctx, names...); err != nil && !isDenied(err) { // without the ACL, Kafka expires the groups itself
		return apiError("delete groups", err)
	}
	_ = c.alterGroupConfigs(ctx, true, names...) // fails for consumer groups and on older clusters
	results, err := c.admin.DeleteTopics(ctx, names...)
	if err != nil {
		return apiError("delete topics", err)
	}
	var problems error
	for _, result := range results.Sorted() {
		if !errors.Is(result.Err, kerr.UnknownTopicOrPartition) {
			problems = errors.Join(problems, apiError(fmt.Sprintf("delete topic %q", result.Topic), result.Err))
		}
	}
	if problems != nil {
		return problems
	}
	c.PurgeTopicsFromClient(names...) // the names may be reused soon
	return awaitPropagation(ctx, func() error {
		if err := checkTopics(ctx, c.Client, names[0]); !errors.Is(err, kerr.UnknownTopicOrPartition) {
			return fmt.Errorf("topic %q still exists after deletion", names[0])
		}
		return nil
	})
}
