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

// errNoResponse is returned for a broker that the cluster still lists, and that is down.
var errNoResponse = errors.New("the broker does not respond")

// respondWithin is how long a broker may take to show that it is up.
const respondWithin = 5 * time.Second

// Leader implements admin.Breakable, and returns a node id. Each partition has its own leader. Of these it is the group's coordinator, whose loss hurts
// most, or else the leader of the first partition. It waits for a failover that is under way.
func (s *site) Leader(ctx context.Context) (node string, err error) {
	err = s.onWork(ctx, func(c *questions, work *queue, partitions []kmsg.MetadataResponseTopicPartition) error {
		coordinator := c.admin.FindGroupCoordinators(ctx, work.group)[work.group]
		if coordinator.Err != nil {
			return coordinator.Err
		}
		leader := partitions[0].Leader
		for _, p := range partitions {
			if err := c.responds(ctx, p.Leader); err != nil {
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

func (c *questions) responds(ctx context.Context, node int32) error {
	ctx, cancel := context.WithTimeout(ctx, respondWithin)
	defer cancel()
	if _, err := c.Broker(int(node)).Request(ctx, kmsg.NewPtrApiVersionsRequest()); err != nil {
		return fmt.Errorf("node %d: %w: %w", node, errNoResponse, err)
	}
	return nil
}

// Missing implements admin.Breakable: the number of brokers with an offline replica of the work topic, after a failover that is under way.
func (s *site) Missing(ctx context.Context) int {
	if _, err := s.Leader(ctx); err != nil {
		return 0
	}
	var offline []int32
	_ = s.onWork(ctx, func(_ *questions, _ *queue, partitions []kmsg.MetadataResponseTopicPartition) error { // after an error none is known to be missing
		for _, p := range partitions {
			offline = append(offline, p.OfflineReplicas...)
		}
		return nil
	})
	slices.Sort(offline)
	return len(slices.Compact(offline))
}

// Whole implements admin.Breakable: all replicas of the work topic are in sync.
func (s *site) Whole(ctx context.Context) error {
	return s.onWork(ctx, func(_ *questions, work *queue, partitions []kmsg.MetadataResponseTopicPartition) error {
		for _, p := range partitions {
			if len(p.ISR) < len(p.Replicas) {
				return fmt.Errorf("partition %d of topic %q has %d of %d replicas in sync", p.Partition, work.topic, len(p.ISR), len(p.Replicas))
			}
		}
		return nil
	})
}

// onWork calls do with the partitions of the work topic in their order, when each has a leader.
func (s *site) onWork(ctx context.Context, do func(*questions, *queue, []kmsg.MetadataResponseTopicPartition) error) error {
	l, err := s.driver.scope.of(ctx, s.driver)
	if err != nil {
		return err
	}
	work := l.work()
	return s.client.ask(ctx, func(c *questions) error {
		found, err := topics(ctx, c.Client, work.topic)
		if err = errors.Join(err, topicErrors(found)); err == nil && (len(found) != 1 || len(found[0].Partitions) == 0) {
			err = kerr.UnknownTopicOrPartition
		}
		if err != nil {
			return apiError(fmt.Sprintf("look at topic %q", work.topic), err)
		}
		partitions := found[0].Partitions
		slices.SortFunc(partitions, func(a, b kmsg.MetadataResponseTopicPartition) int { return int(a.Partition - b.Partition) })
		return do(c, work, partitions)
	})
}
