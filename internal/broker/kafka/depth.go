package kafka

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"spillway/internal/broker/admin"
)

// backlog is the unfinished part of a partition: the offsets [from, to), except those that meta
// marks as finished.
type backlog struct {
	partition     int32
	from, to      int64
	meta          commitMeta
	finishedCount int64 // finished records in the range; a share group reports only their number
}

// size returns the number of unfinished records.
func (b *backlog) size() int64 { return max(0, b.to-b.from-b.meta.countFinished()-b.finishedCount) }

func electionPending(err error) bool {
	return errors.Is(err, kerr.CoordinatorNotAvailable) || errors.Is(err, kerr.LeaderNotAvailable)
}

// backlogs returns the backlog of each partition of a queue. A record of a retry topic is finished by
// any of its groups, and one of another topic by all.
func (c *adminConn) backlogs(ctx context.Context, q *queue) ([]backlog, error) {
	if q.shareGroup {
		return c.shareBacklogs(ctx, q)
	}
	groups, err := c.groupsOf(ctx, q)
	if err != nil {
		return nil, err
	}
	var committed []kadm.OffsetResponses
	for _, group := range groups {
		commits, err := c.admin.FetchOffsets(ctx, group)
		if err != nil {
			return nil, apiError(fmt.Sprintf("fetch committed offsets of group %q", group), err)
		}
		committed = append(committed, commits)
	}
	partitions, err := c.bounds(ctx, q.topic)
	for i, all := range partitions {
		for n, commits := range committed {
			b := all
			if position, has := commits.Lookup(q.topic, b.partition); has && position.At >= b.from {
				b.from, b.meta = position.At, parseCommitMeta(position.At, position.Metadata)
			}
			if ahead := b.from > partitions[i].from; n == 0 || ahead == (q.retryGroup != "") {
				partitions[i] = b
			}
		}
	}
	return partitions, err
}

// bounds returns the start and end offset of each partition of a topic. Call it after fetching the
// group's offsets, so that records produced in between are not missed.
func (c *adminConn) bounds(ctx context.Context, topic string) (partitions []backlog, err error) {
	starts, err := offsetsOf(ctx, c.admin.ListStartOffsets, topic)
	if err != nil {
		return nil, apiError(fmt.Sprintf("list start offsets of topic %q", topic), err)
	}
	ends, err := offsetsOf(ctx, c.admin.ListEndOffsets, topic)
	if err != nil {
		return nil, apiError(fmt.Sprintf("list end offsets of topic %q", topic), err)
	}
	for number, end := range ends[topic] {
		partitions = append(partitions, backlog{partition: number, from: starts[topic][number].Offset, to: end.Offset})
	}
	return partitions, nil
}

// offsetsOf calls list for a topic, and also fails on an error of any partition.
func offsetsOf(ctx context.Context, list func(context.Context, ...string) (kadm.ListedOffsets, error), topic string) (offsets kadm.ListedOffsets, err error) {
	if offsets, err = list(ctx, topic); err == nil {
		err = offsets.Error()
	}
	return offsets, err
}

// backlogs is adminConn.backlogs with retries.
func (a *adminClient) backlogs(ctx context.Context, q *queue) (partitions []backlog, err error) {
	err = a.retry(ctx, func(c *adminConn) error {
		partitions, err = c.backlogs(ctx, q)
		return err
	})
	return partitions, err
}

// Depth implements admin.Namespace. Only a consumer knows which records it holds, so every unfinished
// record that this process does not hold counts as ready, including those of a dead consumer.
func (ns *namespace) Depth(ctx context.Context, name string) (admin.Depth, error) {
	l, q, err := ns.driver.scope.queue(ctx, ns.driver, name)
	if err != nil {
		return admin.Depth{}, err
	}
	partitions, err := ns.client.backlogs(ctx, q)
	if err != nil {
		return admin.Depth{}, err
	}
	depth := admin.Depth{Consumers: l.countReaders(q)}
	for _, b := range partitions {
		ready := b.size()
		l.eachReader(func(r reader) {
			if r.source().group == q.group {
				ready = r.ready(q.topic, &b, ready)
			}
		})
		depth.Ready += int(ready)
	}
	if depth.Consumers == 0 && q.delay == 0 { // there may be consumers in other processes
		if c, err := ns.client.open(ctx); err == nil {
			if groups, err := c.groupsOf(ctx, q); err == nil { // best effort: the next call tries again
				depth.Consumers, _ = c.countMembers(ctx, groups[0])
			}
		}
	}
	return depth, nil
}

// ready implements reader. For the partitions assigned to the consumer, its state is more current
// than the committed offsets.
func (c *consumer) ready(topic string, b *backlog, unfinished int64) int64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	p := c.state.find(topic, b.partition)
	if p == nil || p.nextOffset == noOffset {
		return unfinished
	}
	return max(0, b.to-p.nextOffset) + int64(p.count(func(r *record) bool { return r.state == waiting }))
}

// ready subtracts the records that this consumer has acquired. It implements reader.
func (s *shareConsumer) ready(_ string, b *backlog, unfinished int64) int64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return max(0, unfinished-s.state.held(b.partition))
}

// CheckRead implements admin.Namespace.
func (ns *namespace) CheckRead(ctx context.Context, name string) error {
	_, q, err := ns.driver.scope.queue(ctx, ns.driver, name)
	if err != nil {
		return err
	}

	limit := ""
	if q.shareGroup {
		limit = "the share.delivery.count.limit of its share group"
	}
	return admin.CheckUnlimited(&q.Queue, limit)
}
