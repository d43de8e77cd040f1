package kafka

import (
	"context"
	"crypto/rand"
	"encoding/base64"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"spillway/internal/broker"
)

// memberID returns a new id, in the only form that brokers take.
func memberID() string {
	id := make([]byte, 16)
	_, _ = rand.Read(id) // which never fails
	return base64.RawURLEncoding.EncodeToString(id)
}

const (
	// joinPause is how often a member asks that has no partition yet.
	joinPause = 50 * time.Millisecond
	// bearWith is how long a partition or a group may have no leader: a broker that is new, or has just come back, elects them first.
	bearWith = 10 * time.Second
)

// leaving is the number of the last word to the group.
const leaving = -1

// belong keeps the consumer in its group, which tells it the partitions that it is to have.
func (s *sharer) belong() {
	since, number := time.Now(), int32(0)
	for pause := time.Duration(0); broker.Wait(s.belongs, pause); {
		answer, err := s.beat(s.belongs, number)
		switch {
		case s.belongs.Err() != nil:
			return
		case err == nil:
			since, number, pause = time.Now(), answer.MemberEpoch, time.Duration(answer.HeartbeatIntervalMillis)*time.Millisecond
			if !s.assign(answer.Assignment) {
				pause = joinPause
			}
		case notReady(err, number > 0):
			if pause = joinPause; time.Since(since) > bearWith {
				s.conn.end(expelled(err))
			}
		default:
			s.conn.end(expelled(err))
		}
	}
}

// notReady reports whether an error of a group will pass: a broker is named as its coordinator a moment before it knows that itself.
func notReady(err error, joined bool) bool {
	return nobodyElected(err) || errors.Is(err, kerr.CoordinatorLoadInProgress) || !joined && errors.Is(err, kerr.NotCoordinator)
}

// beat says to the group that the consumer lives. The first time it joins, and the last time it leaves.
func (s *sharer) beat(ctx context.Context, number int32) (*kmsg.ShareGroupHeartbeatResponse, error) {
	ctx, cancel := context.WithTimeout(ctx, s.conn.driver.config.Heartbeat*3/2)
	defer cancel()
	request := kmsg.NewPtrShareGroupHeartbeatRequest()
	request.GroupID, request.MemberID, request.MemberEpoch = s.queue.group, s.member, number
	if number == 0 {
		request.SubscribedTopicNames = []string{s.queue.topic}
	}
	answer, err := request.RequestWith(ctx, s.conn.Client)
	if err != nil {
		return nil, err
	}
	return answer, kerr.ErrorForCode(answer.ErrorCode)
}

// assign notes partitions, if the group has told any, and reports whether the consumer has one.
func (s *sharer) assign(told *kmsg.ShareGroupHeartbeatResponseAssignment) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if told != nil {
		s.assigned = nil
		for _, t := range told.TopicPartitions {
			if t.TopicID == s.topic {
				s.assigned = append(s.assigned, t.Partitions...)
			}
		}
		wake(s.turn)
	}
	if len(s.assigned) == 0 {
		return false
	}
	s.hasPartition()
	return true
}

// leave gives everything back, and ends sessions and membership. Then it waits for the end of the connection.
func (s *sharer) leave(sessions []*session) {
	s.mu.Lock()
	s.has.releaseAll()
	s.mu.Unlock()
	s.part()
	s.others.Wait() // the group would take a later word for that of a stranger
	var problems error
	for _, with := range sessions {
		if with.number == 0 { // nothing was ever agreed
			continue
		}
		s.mu.Lock()
		said := s.has.tell(func(partition int32) bool { return s.leaders[partition] == with.node })
		s.mu.Unlock()
		with.number = last
		problems = errors.Join(problems, s.acknowledge(with, said, false))
	}
	_, err := s.beat(s.conn.ctx, leaving)
	if problems = errors.Join(problems, err); problems != nil {
		s.conn.end(problems)
		return
	}
	close(s.left)
	<-s.conn.ctx.Done()
}

// bear returns an error of a partition that has lasted, or will.
func (s *sharer) bear(err error) error {
	switch {
	case err == nil:
		s.unread = time.Time{}
		return nil
	case s.unread.IsZero():
		s.unread = time.Now()
	}
	if !kerr.IsRetriable(err) || errors.Is(err, kerr.NotLeaderForPartition) || time.Since(s.unread) > bearWith {
		return err
	}
	broker.Wait(s.conn.ctx, joinPause)
	return nil
}
