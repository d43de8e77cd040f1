package kafka

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"spillway/internal/broker"
	"spillway/internal/sys/notify"
)

// shareConsumer is a member of a share group for the lifetime of one client. franz-go's share
// consumer settles a complete fetch before it starts the next, so every message waits for the
// slowest in its batch. shareConsumer instead acquires records whenever the prefetch limit allows.
// shareState holds its state and makes all decisions. Around that state, run talks to the brokers
// and heartbeatLoop keeps the membership.
//
// Any error ends the consumer, and the brokers redeliver its records to other members.
type shareConsumer struct {
	*consumerBase
	memberID      string
	topicID       [16]byte
	leaders       map[int32]int32 // node id of each partition's leader
	leftGroup     chan struct{}   // closed after leaving the group cleanly
	heartbeatCtx  context.Context // cancelled when the consumer leaves the group
	stopHeartbeat context.CancelFunc

	failingSince time.Time // start of the current partition errors, or zero; owned by run

	state    *shareState // guarded by mu
	assigned []int32     // guarded by mu
}

// openShareConsumer returns when the consumer has a partition, or after joinTimeout.
func (d *Driver) openShareConsumer(ctx context.Context, name string, l *layout, q *queue, o broker.ConsumerOptions) (broker.Consumer, error) {
	s := &shareConsumer{
		consumerBase: d.newConsumerBase(l, q, o), memberID: memberID(), leaders: map[int32]int32{}, leftGroup: make(chan struct{}), state: newShareState(o.Prefetch, q.DeliveryLimit()),
	}
	s.state.gate.IsPolled = o.Polled
	s.heartbeatCtx, s.stopHeartbeat = context.WithCancel(s.conn.ctx)
	if err := s.conn.open(ctx, name, kgo.ConnIdleTimeout(2*d.config.Lease+time.Minute), kgo.WithHooks(fetchThrottle{d.observed})); err != nil { // the connection must outlast idle periods, because closing it releases all record locks
		return nil, err
	}
	if err := awaitElection(ctx, s.loadMetadata); err != nil { // checked first, because joining would create the group even for a deleted topic
		s.conn.close()
		return nil, apiError(fmt.Sprintf("describe topic %q", q.topic), err)
	}
	l.addReader(s)
	s.background.Go(s.heartbeatLoop)
	go s.run()
	s.awaitAssignment(ctx)
	return s.opened(s)
}

// awaitElection repeats a request while it fails for lack of a leader, for up to electionTimeout.
func awaitElection(ctx context.Context, request func(context.Context) error) error {
	deadline := time.Now().Add(electionTimeout)
	for {
		if err := request(ctx); !electionPending(err) || time.Now().After(deadline) || !broker.Wait(ctx, retryPause) {
			return err
		}
	}
}

// loadMetadata fetches the topic id and the partition leaders.
func (s *shareConsumer) loadMetadata(ctx context.Context) error {
	found, err := topicMetadata(ctx, s.conn.Client, s.queue.topic)
	for _, t := range found {
		err = errors.Join(err, kerr.ErrorForCode(t.ErrorCode))
		s.topicID = t.TopicID
		for _, p := range t.Partitions {
			err = errors.Join(err, kerr.ErrorForCode(p.ErrorCode))
			s.leaders[p.Partition] = p.Leader
		}
	}
	return err
}

// shareMaxWait is the maximum wait of a ShareFetch. No acknowledgement can be sent meanwhile.
const shareMaxWait = 100 * time.Millisecond

// run polls the brokers round-robin until the connection ends.
func (s *shareConsumer) run() {
	var sessions []*shareSession
	wait := time.Duration(0)
	for !s.conn.ended() {
		s.awaitWork()
		sessions = s.addSessions(sessions)
		cancelled, closing, due := s.snapshot()
		if cancelled {
			s.closeDeliveries()
		}
		if closing {
			s.leave(sessions)
			continue
		}
		s.dispatch(due)
		acquired := 0
		for _, session := range sessions {
			records, err := s.roundTrip(session, wait)
			if err != nil {
				s.conn.end(apiError(fmt.Sprintf("consume from queue %q", s.queue.Name), err))
				break
			}
			s.dispatch(records)
			acquired += len(records)
		}
		wait = 0
		if n := len(sessions); acquired == 0 && n > 0 { // split the wait, so that one broker does not hold up the others
			wait = shareMaxWait / time.Duration(n)
		}
	}
	s.shutdown(s)
}

// ackPause is how long a consumer that cannot fetch waits before it sends pending acks. Without it,
// run would spin on an ack for whose broker it has no session. It never delays a fetch.
const ackPause = 5 * time.Millisecond

// awaitWork waits until there are acknowledgements to send, capacity for more records, or locks to
// renew.
func (s *shareConsumer) awaitWork() {
	s.mu.Lock()
	capacity := 0
	if !s.cancelled && len(s.assigned) > 0 {
		capacity = s.state.capacity()
	}
	ready, acks := s.closing || capacity > 0, len(s.state.settled) > 0
	s.mu.Unlock()
	switch {
	case ready:
	case acks:
		broker.Wait(s.conn.ctx, ackPause)
	default:
		select {
		case <-s.wakeup:
		case <-time.After(s.conn.driver.config.Lease / (2 * renewalsPerLease)):
		case <-s.conn.ctx.Done():
		}
	}
}

// addSessions adds a session for each leader of an assigned partition that has none.
func (s *shareConsumer) addSessions(sessions []*shareSession) []*shareSession {
	s.mu.Lock()
	defer s.mu.Unlock()
	hasSession := map[int32]bool{}
	for _, session := range sessions {
		hasSession[session.node] = true
	}
	for _, partition := range s.assigned {
		if node := s.leaders[partition]; !hasSession[node] {
			hasSession[node] = true
			sessions = append(sessions, &shareSession{node: node, partitions: map[int32]bool{}, renewed: time.Now()})
		}
	}
	return sessions
}

// snapshot returns the shutdown flags, and takes the records that are due for redelivery after a
// failed copy (see shareState.retryLater).
func (s *shareConsumer) snapshot() (cancelled, closing bool, due []*acquiredRecord) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.cancelled {
		due = s.state.takeDue(time.Now())
	}
	return s.cancelled, s.closing, due
}

// dispatch delivers acquired records to the worker, and republishes those that have been delivered
// too often (see shareState.accept).
func (s *shareConsumer) dispatch(acquired []*acquiredRecord) {
	if len(acquired) == 0 {
		return
	}
	s.mu.Lock()
	batch, copies := s.state.accept(acquired, time.Now())
	s.mu.Unlock()
	for _, rec := range copies {
		s.republish(rec)
	}
	s.state.gate.Pass(batch)
	s.deliver(batch, s.Ack)
}

// Poll implements broker.Consumer.
func (s *shareConsumer) Poll() {
	s.state.gate.Open()
	notify.Send(s.wakeup)
}

// Ack implements broker.Consumer. The acknowledgement is sent within milliseconds, or after the
// fetch in progress.
func (s *shareConsumer) Ack(tag uint64, multiple bool) error {
	return s.settle("ack", tag, multiple, func(rec *acquiredRecord) { s.state.settle(rec, ackAccept) })
}

// Nack implements broker.Consumer. It releases the record for immediate redelivery to any member,
// which increases its delivery count.
func (s *shareConsumer) Nack(tag uint64) error { return s.settle("nack", tag, false, s.release) }

// NackAll releases every unsettled record, as Nack does. It implements broker.Consumer.
func (s *shareConsumer) NackAll() error { return s.settle("nack", ^uint64(0), true, s.release) }

func (s *shareConsumer) release(rec *acquiredRecord) { s.state.settle(rec, ackRelease) }

// Reject implements broker.Consumer. Without requeue, the message is finished once it has been
// copied to the parking queue, and redelivered if that fails.
func (s *shareConsumer) Reject(tag uint64, requeue bool) error {
	if requeue {
		return s.Nack(tag)
	}
	var toPark []*acquiredRecord
	err := s.settle("reject", tag, false, func(rec *acquiredRecord) {
		rec.toParking = true
		toPark = append(toPark, rec)
	})
	for _, rec := range toPark {
		s.republish(rec)
	}
	return err
}

func (s *shareConsumer) settle(operation string, tag uint64, multiple bool, apply func(*acquiredRecord)) error {
	return settle(s.consumerBase, &s.state.open, operation, tag, multiple, apply)
}

// republish copies a message to the parking queue, or to the end of its own topic to reset the
// broker's delivery count. The original is settled when the copy is confirmed.
func (s *shareConsumer) republish(rec *acquiredRecord) {
	var r *kgo.Record
	ack := ackAccept
	if rec.toParking {
		ack = ackReject
		r = recordOf(s.layout.queues[s.layout.plan.Parking].topic, parkedCopyOf(rec.message, s.layout.plan.ParkingKey))
	} else {
		r = recordOf(s.queue.topic, copyOf(rec.message, rec.message.RoutingKey))
		r.Headers = append(r.Headers, kgo.RecordHeader{Key: headerRedeliveries, Value: []byte(strconv.Itoa(rec.redeliveries))})
	}
	s.conn.Produce(s.conn.ctx, r, func(_ *kgo.Record, err error) {
		s.mu.Lock()
		if err == nil {
			s.state.settle(rec, ack)
		} else {
			s.state.retryLater(rec, time.Now().Add(parkRetryDelay))
		}
		s.mu.Unlock()
		notify.Send(s.wakeup)
	})
}

// Close implements broker.Consumer. Unsettled records are released.
func (s *shareConsumer) Close(ctx context.Context) error {
	return s.conn.closeAfter(ctx, "consumer", func(ctx context.Context) error {
		_ = s.Cancel()
		if err := s.conn.Flush(ctx); err != nil { // waits until republished copies are confirmed
			return err
		}
		s.mu.Lock()
		s.closing = true
		s.mu.Unlock()
		notify.Send(s.wakeup)
		select {
		case <-s.leftGroup:
			return nil
		case <-ctx.Done():
			return ctx.Err()
		}
	}, s.done)
}

func (s *shareConsumer) stuck() int64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.state.countStuck()
}
