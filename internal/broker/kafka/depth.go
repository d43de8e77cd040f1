package kafka

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"spillway/internal/broker/admin"
)

// lying is what a partition has that is not finished: the records from one offset up to another, without those of the note.
type lying struct {
	number   int32
	from, to int64
	left     note
	done     int64 // of them that are finished, too; a share group tells their number, and not which they are
}

// size returns how many records it is.
func (l *lying) size() int64 { return max(0, l.to-l.from-l.left.finished()-l.done) }

func nobodyElected(err error) bool {
	return errors.Is(err, kerr.CoordinatorNotAvailable) || errors.Is(err, kerr.LeaderNotAvailable)
}

// lyingIn asks what lies in a queue.
func (c *questions) lyingIn(ctx context.Context, q *queue) ([]lying, error) {
	if q.lends {
		return c.lentIn(ctx, q)
	}
	var committed []kadm.OffsetResponses
	for _, group := range q.groups() {
		commits, err := c.admin.FetchOffsets(ctx, group)
		if err != nil {
			return nil, apiError(fmt.Sprintf("ask for the commits of group %q", group), err)
		}
		committed = append(committed, commits)
	}
	all, err := c.bounds(ctx, q.topic)
	for i := range all {
		for _, commits := range committed {
			if done, has := commits.Lookup(q.topic, all[i].number); has && done.At >= all[i].from {
				all[i].from, all[i].left = done.At, readNote(done.At, done.Metadata)
			}
		}
	}
	return all, err
}

// bounds asks for the first and the last offset of each partition of a topic. Who asks after the groups misses nothing that moves meanwhile.
func (c *questions) bounds(ctx context.Context, topic string) (all []lying, err error) {
	starts, err := offsetsOf(ctx, c.admin.ListStartOffsets, topic)
	if err != nil {
		return nil, apiError(fmt.Sprintf("ask for the start of topic %q", topic), err)
	}
	ends, err := offsetsOf(ctx, c.admin.ListEndOffsets, topic)
	if err != nil {
		return nil, apiError(fmt.Sprintf("ask for the end of topic %q", topic), err)
	}
	for number, end := range ends[topic] {
		all = append(all, lying{number: number, from: starts[topic][number].Offset, to: end.Offset})
	}
	return all, nil
}

// offsetsOf asks for an offset of each partition of a topic.
func offsetsOf(ctx context.Context, list func(context.Context, ...string) (kadm.ListedOffsets, error), topic string) (all kadm.ListedOffsets, err error) {
	if all, err = list(ctx, topic); err == nil {
		err = all.Error()
	}
	return all, err
}

// lyingIn is that of a connection, with retries.
func (a *client) lyingIn(ctx context.Context, q *queue) (all []lying, err error) {
	err = a.ask(ctx, func(c *questions) error {
		all, err = c.lyingIn(ctx, q)
		return err
	})
	return all, err
}

// Depth implements admin.Site. Nobody but its consumer knows what is held, so all is ready that this process does not hold: what a dead consumer had, for
// one.
func (s *site) Depth(ctx context.Context, name string) (admin.Depth, error) {
	l, q, err := s.driver.scope.queue(ctx, s.driver, name)
	if err != nil {
		return admin.Depth{}, err
	}
	all, err := s.client.lyingIn(ctx, q)
	if err != nil {
		return admin.Depth{}, err
	}
	depth := admin.Depth{Consumers: l.readersOf(q)}
	for _, one := range all {
		ready := one.size()
		l.each(func(r reader) {
			if r.of().group == q.group {
				ready = r.ready(q.topic, &one, ready)
			}
		})
		depth.Ready += int(ready)
	}
	if depth.Consumers == 0 && q.delay == 0 { // there may be some in other processes
		if c, err := s.client.open(ctx); err == nil {
			depth.Consumers, _ = c.members(ctx, q.group) // the next one may be answered
		}
	}
	return depth, nil
}

// ready implements reader. Of partitions that the consumer has, it knows more than the group.
func (c *consumer) ready(topic string, of *lying, unfinished int64) int64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	p := c.has.find(topic, of.number)
	if p == nil || p.next == unread {
		return unfinished
	}
	return max(0, of.to-p.next) + int64(p.count(func(r *record) bool { return r.state == waiting }))
}

// ready implements reader.
func (s *sharer) ready(_ string, of *lying, unfinished int64) int64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return max(0, unfinished-s.has.held(of.number))
}
