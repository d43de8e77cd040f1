package kafka

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// errNoResponse is returned for a broker that is down but still listed in the cluster metadata.
var errNoResponse = errors.New("broker does not respond")

// pingTimeout bounds the check that a broker is up.
const pingTimeout = 5 * time.Second

// Leader implements admin.Breakable and returns a node id. Each partition has its own leader.
// Leader prefers the one that is also the group coordinator, whose loss hurts most, and otherwise
// returns the leader of the first partition. It waits for a failover in progress.
func (ns *namespace) Leader(ctx context.Context) (node string, err error) {
	err = ns.withWorkTopic(ctx, func(c *adminConn, work *queue, partitions []kmsg.MetadataResponseTopicPartition) error {
		coordinator := c.admin.FindGroupCoordinators(ctx, work.group)[work.group]
		if coordinator.Err != nil {
			return coordinator.Err
		}
		leader := partitions[0].Leader
		for _, p := range partitions {
			if err := c.ping(ctx, p.Leader); err != nil {
				return err
			}
			if p.Leader == coordinator.NodeID {
				leader = p.Leader
			}
		}
		node = strconv.Itoa(int(leader))
		return nil
	})
	return node, err
}

func (c *adminConn) ping(ctx context.Context, node int32) error {
	ctx, cancel := context.WithTimeout(ctx, pingTimeout)
	defer cancel()
	if _, err := c.Broker(int(node)).Request(ctx, kmsg.NewPtrApiVersionsRequest()); err != nil {
		return fmt.Errorf("node %d: %w: %w", node, errNoResponse, err)
	}
	return nil
}

// NodesDown implements admin.Breakable. It waits for a failover in progress, then counts the brokers
// with an offline replica of the work topic.
func (ns *namespace) NodesDown(ctx context.Context) int {
	if _, err := ns.Leader(ctx); err != nil {
		return 0
	}
	var offline []int32
	_ = ns.withWorkTopic(ctx, func(_ *adminConn, _ *queue, partitions []kmsg.MetadataResponseTopicPartition) error { // an error counts as no offline replicas
		for _, p := range partitions {
			offline = append(offline, p.OfflineReplicas...)
		}
		return nil
	})
	slices.Sort(offline)
	return len(slices.Compact(offline))
}

// CheckHealth implements admin.Breakable. It returns nil if all replicas of the work topic are in sync.
func (ns *namespace) CheckHealth(ctx context.Context) error {
	return ns.withWorkTopic(ctx, func(_ *adminConn, work *queue, partitions []kmsg.MetadataResponseTopicPartition) error {
		for _, p := range partitions {
			if len(p.ISR) < len(p.Replicas) {
				return fmt.Errorf("partition %d of topic %q has %d of %d replicas in sync", p.Partition, work.topic, len(p.ISR), len(p.Replicas))
			}
		}
		return nil
	})
}

// withWorkTopic calls do with the sorted partitions of the work topic, once each has a leader.
func (ns *namespace) withWorkTopic(ctx context.Context, do func(*adminConn, *queue, []kmsg.MetadataResponseTopicPartition) error) error {
	l, err := ns.driver.scope.load(ctx, ns.driver)
	if err != nil {
		return err
	}
	work := l.work()
	return ns.client.retry(ctx, func(c *adminConn) error {
		found, err := topicMetadata(ctx, c.Client, work.topic)
		if err = errors.Join(err, topicErrors(found)); err == nil && (len(found) != 1 || len(found[0].Partitions) == 0) {
			err = kerr.UnknownTopicOrPartition
		}
		if err != nil {
			return apiError(fmt.Sprintf("describe topic %q", work.topic), err)
		}
		partitions := found[0].Partitions
		slices.SortFunc(partitions, func(a, b kmsg.MetadataResponseTopicPartition) int { return int(a.Partition - b.Partition) })
		return do(c, work, partitions)
	})
}
