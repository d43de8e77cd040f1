package kafka

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
)

// shareBacklogs returns the backlog of each partition of a queue that a share group (KIP-932)
// reads.
func (c *adminConn) shareBacklogs(ctx context.Context, q *queue) ([]backlog, error) {
	before, err := c.bounds(ctx, q.topic)
	if err != nil {
		return nil, err
	}
	ends := make(map[int32]int64, len(before))
	for _, b := range before {
		ends[b.partition] = b.to
	}
	offsets, err := c.shareOffsets(ctx, q.group)
	if err != nil {
		return nil, fmt.Errorf("describe offsets of share group %q: %w", q.group, err)
	}
	partitions, err := c.bounds(ctx, q.topic)
	for i := range partitions {
		if offset, has := offsets.Lookup(q.topic, partitions[i].partition); has {
			partitions[i].applyShareOffset(&offset, ends[partitions[i].partition])
		}
	}
	return partitions, err
}

// shareOffsets returns a share group's start offset and lag per partition, or nil if no member has
// ever joined.
func (c *adminConn) shareOffsets(ctx context.Context, group string) (offsets kadm.ShareOffsets, err error) {
	groups, err := c.admin.DescribeShareGroupOffsets(ctx, group)
	if err == nil {
		offsets, err = groups[group].Offsets, groups[group].Err
	}
	if partitionErr := offsets.Error(); err == nil && partitionErr != nil { // the coordinator passes on the partition leader's error, so treat it as a retriable leader problem
		err = fmt.Errorf("%w: %w", kerr.LeaderNotAvailable, partitionErr)
	}
	if errors.Is(err, kerr.GroupIDNotFound) {
		return nil, nil
	}
	return offsets, err
}

// applyShareOffset removes from the backlog what a share group has finished. The group reports its
// lag and a start offset. The start offset may be stale until the next acknowledgement, so a lag of
// 0 takes precedence: the partition is then finished up to endBefore, which was its end offset
// before the group was queried.
func (b *backlog) applyShareOffset(offset *kadm.ShareOffset, endBefore int64) {
	b.from = max(b.from, offset.StartOffset)
	switch {
	case offset.Lag == 0:
		b.from = max(b.from, endBefore)
	case offset.Lag > 0: // the lag is negative (unknown) until the first acknowledgement
		b.finishedCount = max(0, b.to-b.from-offset.Lag)
	}
}
