package kafka

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
)

// lentIn asks what lies in a queue that has a share group.
func (c *questions) lentIn(ctx context.Context, q *queue) ([]lying, error) {
	before, err := c.bounds(ctx, q.topic)
	if err != nil {
		return nil, err
	}
	ends := make(map[int32]int64, len(before))
	for _, one := range before {
		ends[one.number] = one.to
	}
	lent, err := c.lentBy(ctx, q.group)
	if err != nil {
		return nil, fmt.Errorf("ask how far share group %q is: %w", q.group, err)
	}
	all, err := c.bounds(ctx, q.topic)
	for i := range all {
		if told, has := lent.Lookup(q.topic, all[i].number); has {
			all[i].finish(&told, ends[all[i].number])
		}
	}
	return all, err
}

// lentBy asks a share group how far it is with each partition. One that nobody has joined yet knows nothing.
func (c *questions) lentBy(ctx context.Context, group string) (all kadm.ShareOffsets, err error) {
	groups, err := c.admin.DescribeShareGroupOffsets(ctx, group)
	if err == nil {
		all, err = groups[group].Offsets, groups[group].Err
	}
	if of := all.Error(); err == nil && of != nil { // the group has asked the partition's leader
		err = fmt.Errorf("%w: %w", kerr.LeaderNotAvailable, of)
	}
	if errors.Is(err, kerr.GroupIDNotFound) {
		return nil, nil
	}
	return all, err
}

// finish takes away what a share group has finished. It tells how many records are left, and where the first of them is, or was a moment ago: that moves on
// with the next record that is settled. So where none is left, the partition is finished up to where it ended before the group was asked.
func (l *lying) finish(told *kadm.ShareOffset, ended int64) {
	l.from = max(l.from, told.StartOffset)
	switch {
	case told.Lag == 0:
		l.from = max(l.from, ended)
	case told.Lag > 0: // it is negative before anything was settled
		l.done = max(0, l.to-l.from-told.Lag)
	}
}
