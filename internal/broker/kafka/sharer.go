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
)

// sharer is one consuming epoch of a queue that has a share group: a member of that group. The client library has such members, too, but these settle all that
// has come before more can come, so that every message waits for the slowest beside it. This one is lent as many records as there is room for at the moment.
// What it has is in loans, which decide everything. Around them, run talks to the brokers, and belong keeps it in the group.
//
// Whatever goes wrong ends the epoch: the brokers then lend to others what it had.
type sharer struct {
	*epoch
	member  string          // its id in the group
	topic   [16]byte        // of the queue
	leaders map[int32]int32 // of each partition
	left    chan struct{}   // closed when the group has heard everything
	belongs context.Context // ends when the consumer leaves the group
	part    context.CancelFunc

	unread time.Time // since when a partition cannot be read; zero while all can; run's alone

	has      *loans  // guarded by mu
	assigned []int32 // guarded by mu
}

// openSharer returns when the consumer has a partition, or after some seconds.
func (d *Driver) openSharer(ctx context.Context, name string, l *layout, q *queue, o broker.ConsumerOptions) (broker.Consumer, error) {
	s := &sharer{
		epoch: d.newEpoch(l, q, o), member: memberID(), leaders: map[int32]int32{}, left: make(chan struct{}), has: newLoans(o.Prefetch, q.DeliveryLimit()),
	}
	s.belongs, s.part = context.WithCancel(s.conn.ctx)
	if err := s.conn.open(ctx, name, kgo.ConnIdleTimeout(2*d.config.Lease+time.Minute), kgo.WithHooks(fetchThrottle{d.seen})); err != nil { // with the connection all locks would end
		return nil, err
	}
	if err := s.find(ctx); err != nil { // whoever joins a group makes it, also for a topic that has gone
		s.conn.close()
		return nil, apiError(fmt.Sprintf("look for topic %q", q.topic), err)
	}
	l.enter(s)
	s.others.Go(s.belong)
	go s.run()
	s.awaitPartition(ctx)
	return s.opened(s)
}

// find asks for the topic, and who leads its partitions.
func (s *sharer) find(ctx context.Context) error {
	found, err := topics(ctx, s.conn.Client, s.queue.topic)
	for _, t := range found {
		err = errors.Join(err, kerr.ErrorForCode(t.ErrorCode))
		s.topic = t.TopicID
		for _, p := range t.Partitions {
			err = errors.Join(err, kerr.ErrorForCode(p.ErrorCode))
			s.leaders[p.Partition] = p.Leader
		}
	}
	return err
}

// shareWait is how long a broker may wait for records before it answers that there are none. Meanwhile it cannot be told anything.
const shareWait = 100 * time.Millisecond

// run speaks with the brokers in turn until the connection ends.
func (s *sharer) run() {
	var sessions []*session
	wait := time.Duration(0)
	for !s.conn.ended() {
		s.rest()
		sessions = s.meet(sessions)
		cancelled, closing, due := s.state()
		if cancelled {
			s.closeDeliveries()
		}
		if closing {
			s.leave(sessions)
			continue
		}
		s.handOver(due)
		came := 0
		for _, with := range sessions {
			all, err := s.talk(with, wait)
			if err != nil {
				s.conn.end(apiError(fmt.Sprintf("take from queue %q", s.queue.Name), err))
				break
			}
			s.handOver(all)
			came += len(all)
		}
		wait = 0
		if n := len(sessions); came == 0 && n > 0 { // else one broker would keep the others waiting
			wait = shareWait / time.Duration(n)
		}
	}
	s.over(s)
}

// ackPause keeps a consumer that cannot fetch from spinning on acks whose broker is unknown. It never delays a fetch.
const ackPause = 5 * time.Millisecond

// rest waits until there is something to tell the brokers, or room for more records.
func (s *sharer) rest() {
	s.mu.Lock()
	room := 0
	if !s.cancelled && len(s.assigned) > 0 {
		room = s.has.room()
	}
	ready, acks := s.closing || room > 0, len(s.has.settled) > 0
	s.mu.Unlock()
	switch {
	case ready:
	case acks:
		broker.Wait(s.conn.ctx, ackPause)
	default:
		select {
		case <-s.turn:
		case <-time.After(s.conn.driver.config.Lease / (2 * renewalsInLease)):
		case <-s.conn.ctx.Done():
		}
	}
}

// meet returns a session with every broker that leads a partition of this consumer, or has.
func (s *sharer) meet(sessions []*session) []*session {
	s.mu.Lock()
	defer s.mu.Unlock()
	known := map[int32]bool{}
	for _, with := range sessions {
		known[with.node] = true
	}
	for _, partition := range s.assigned {
		if node := s.leaders[partition]; !known[node] {
			known[node] = true
			sessions = append(sessions, &session{node: node, reads: map[int32]bool{}, renewed: time.Now()})
		}
	}
	return sessions
}

// state returns how far the consumer is with its end, and what the worker is to be given again.
func (s *sharer) state() (cancelled, closing bool, due []*loan) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.cancelled {
		due = s.has.waiting(time.Now())
	}
	return s.cancelled, s.closing, due
}

// handOver gives the worker what has come.
func (s *sharer) handOver(came []*loan) {
	if len(came) == 0 {
		return
	}
	s.mu.Lock()
	batch, copies := s.has.take(came, time.Now())
	s.mu.Unlock()
	for _, l := range copies {
		s.copyAway(l)
	}
	s.give(batch, s.Ack)
}

// Ack implements broker.Consumer. The broker hears of it within milliseconds, or when it has waited for new records.
func (s *sharer) Ack(tag uint64, multiple bool) error {
	return s.settle("ack", tag, multiple, func(l *loan) { s.has.settle(l, accept) })
}

// Nack implements broker.Consumer. Whoever has room gets the message at once, and the broker counts it.
func (s *sharer) Nack(tag uint64) error { return s.settle("nack", tag, false, s.release) }

// NackAll implements broker.Consumer.
func (s *sharer) NackAll() error { return s.settle("nack", ^uint64(0), true, s.release) }

func (s *sharer) release(l *loan) { s.has.settle(l, release) }

// Reject implements broker.Consumer. Without requeue the message is finished when the parking queue has a copy, and comes again where that takes none.
func (s *sharer) Reject(tag uint64, requeue bool) error {
	if requeue {
		return s.Nack(tag)
	}
	var all []*loan
	err := s.settle("reject", tag, false, func(l *loan) {
		l.parks = true
		all = append(all, l)
	})
	for _, l := range all {
		s.copyAway(l)
	}
	return err
}

func (s *sharer) settle(what string, tag uint64, multiple bool, with func(*loan)) error {
	return settle(s.epoch, &s.has.open, what, tag, multiple, with)
}

// copyAway copies a message to the parking queue, or to the end of its own, where its count of deliveries begins anew. It is settled when the copy is there.
func (s *sharer) copyAway(l *loan) {
	var r *kgo.Record
	how := accept
	if l.parks {
		how = reject
		r = recordOf(s.layout.queues[s.layout.plan.Parking].topic, parked(l.message, s.layout.plan.ParkingKey))
	} else {
		r = recordOf(s.queue.topic, copyOf(l.message, l.message.RoutingKey))
		r.Headers = append(r.Headers, kgo.RecordHeader{Key: headerReturns, Value: []byte(strconv.Itoa(l.returns))})
	}
	s.conn.Produce(s.conn.ctx, r, func(_ *kgo.Record, err error) {
		s.mu.Lock()
		if err == nil {
			s.has.settle(l, how)
		} else {
			s.has.keep(l, time.Now().Add(parkPause))
		}
		s.mu.Unlock()
		wake(s.turn)
	})
}

// Close implements broker.Consumer. What is unsettled goes back.
func (s *sharer) Close(ctx context.Context) error {
	return s.conn.closeAfter(ctx, "consumer", func(ctx context.Context) error {
		_ = s.Cancel()
		if err := s.conn.Flush(ctx); err != nil { // of copies
			return err
		}
		s.mu.Lock()
		s.closing = true
		s.mu.Unlock()
		wake(s.turn)
		select {
		case <-s.left:
			return nil
		case <-ctx.Done():
			return ctx.Err()
		}
	}, s.done)
}

func (s *sharer) stuck() int64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.has.stuckOnes()
}
