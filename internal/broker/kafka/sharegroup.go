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
	"spillway/internal/sys/notify"
)

// memberID returns a random UUID in base64, the only format that brokers accept.
func memberID() string {
	id := make([]byte, 16)
	_, _ = rand.Read(id) // never fails
	return base64.RawURLEncoding.EncodeToString(id)
}

const (
	// joinPoll is the heartbeat interval of a member that has no partition yet.
	joinPoll = 50 * time.Millisecond
	// electionTimeout is how long a partition may lack a leader, or a group a coordinator, as after
	// a broker starts.
	electionTimeout = 10 * time.Second
)

// leaveEpoch is the member epoch that leaves the group.
const leaveEpoch = -1

// heartbeatLoop keeps the consumer in its group and receives its assignments.
func (s *shareConsumer) heartbeatLoop() {
	lastSuccess, memberEpoch := time.Now(), int32(0)
	for pause := time.Duration(0); broker.Wait(s.heartbeatCtx, pause); {
		resp, err := s.heartbeat(s.heartbeatCtx, memberEpoch)
		switch {
		case s.heartbeatCtx.Err() != nil:
			return
		case err == nil:
			lastSuccess, memberEpoch, pause = time.Now(), resp.MemberEpoch, time.Duration(resp.HeartbeatIntervalMillis)*time.Millisecond
			if !s.assign(resp.Assignment) {
				pause = joinPoll
			}
		case notReady(err, memberEpoch > 0):
			pause = joinPoll
			if time.Since(lastSuccess) > electionTimeout {
				s.conn.end(groupError(err))
			}
		default:
			s.conn.end(groupError(err))
		}
	}
}

// notReady reports whether a group error is transient. A broker can be advertised as coordinator
// shortly before it has taken on the role.
func notReady(err error, joined bool) bool {
	isAdvertisedEarly := !joined && errors.Is(err, kerr.NotCoordinator)
	return electionPending(err) || errors.Is(err, kerr.CoordinatorLoadInProgress) || isAdvertisedEarly
}

// heartbeat sends a ShareGroupHeartbeat. A member epoch of 0 joins the group, and leaveEpoch leaves
// it.
func (s *shareConsumer) heartbeat(ctx context.Context, memberEpoch int32) (*kmsg.ShareGroupHeartbeatResponse, error) {
	ctx, cancel := context.WithTimeout(ctx, s.conn.driver.config.Heartbeat*3/2)
	defer cancel()
	request := kmsg.NewPtrShareGroupHeartbeatRequest()
	request.GroupID, request.MemberID, request.MemberEpoch = s.queue.group, s.memberID, memberEpoch
	if memberEpoch == 0 {
		request.SubscribedTopicNames = []string{s.queue.topic}
	}
	resp, err := request.RequestWith(ctx, s.conn.Client)
	if err != nil {
		return nil, err
	}
	return resp, kerr.ErrorForCode(resp.ErrorCode)
}

// assign applies an assignment unless it is nil, and reports whether the consumer has a partition.
func (s *shareConsumer) assign(assignment *kmsg.ShareGroupHeartbeatResponseAssignment) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if assignment != nil {
		s.assigned = nil
		for _, t := range assignment.TopicPartitions {
			if t.TopicID == s.topicID {
				s.assigned = append(s.assigned, t.Partitions...)
			}
		}
		notify.Send(s.wakeup)
	}
	if len(s.assigned) == 0 {
		return false
	}
	s.markJoined()
	return true
}

// leave releases all records, closes the sessions and leaves the group. Then it waits for the
// connection to end.
func (s *shareConsumer) leave(sessions []*shareSession) {
	s.mu.Lock()
	s.state.releaseAll()
	s.mu.Unlock()
	s.stopHeartbeat()
	s.background.Wait() // a heartbeat after leaving would come from an unknown member
	var problems error
	for _, session := range sessions {
		if session.epoch == 0 { // the session was never opened
			continue
		}
		s.mu.Lock()
		acks := s.state.takeAcks(func(partition int32) bool { return s.leaders[partition] == session.node })
		s.mu.Unlock()
		session.epoch = finalEpoch
		problems = errors.Join(problems, s.acknowledge(session, acks, false))
	}
	_, err := s.heartbeat(s.conn.ctx, leaveEpoch)
	if problems = errors.Join(problems, err); problems != nil {
		s.conn.end(problems)
		return
	}
	close(s.leftGroup)
	<-s.conn.ctx.Done()
}

// tolerate returns nil, after a short pause, for a retriable partition error that has lasted less
// than electionTimeout. Otherwise it returns err. A change of leader is not tolerated, because the
// consumer loads the leaders only when it opens.
func (s *shareConsumer) tolerate(err error) error {
	switch {
	case err == nil:
		s.failingSince = time.Time{}
		return nil
	case s.failingSince.IsZero():
		s.failingSince = time.Now()
	}
	if !kerr.IsRetriable(err) || errors.Is(err, kerr.NotLeaderForPartition) || time.Since(s.failingSince) > electionTimeout {
		return err
	}
	broker.Wait(s.conn.ctx, joinPoll)
	return nil
}
