package workers

import (
	"context"
	"errors"
	"sync"
	"time"

	"spillway/internal/broker"
	"spillway/internal/envelope"
	"spillway/internal/event"
	"spillway/workers/retry"
)

// session is one epoch of a worker. run's goroutine owns the channel and every field; handlers get deliveries over jobs
// and answer over results. No more deliveries are out at once than the prefetch, for which jobs has room, so neither side
// ever waits to hand over: a delivery lies in jobs until a handler is free for it.
type session struct {
	service  *Service
	consumer broker.Consumer
	stopping <-chan struct{} // the worker's
	acks     acks
	jobs     chan *broker.Delivery
	results  *results
	early    chan early
	out      int                // deliveries that lie in jobs or are being handled
	waiting  []*broker.Delivery // those beyond: acked before they are handled, they are not bounded by the prefetch
	ending   bool               // after a stop: the last answer is awaited
}

func newSession(s *Service, c broker.Consumer, stopping <-chan struct{}) *session {
	return &session{
		service: s, consumer: c, stopping: stopping, jobs: make(chan *broker.Delivery, s.cfg.Prefetch), results: newResults(s.cfg.AckBatch),
		early: make(chan early),
	}
}

// closeTimeout bounds the orderly close of a channel; after it the socket is closed.
const closeTimeout = 2 * time.Second

// run serves the channel until it ends, or until a stop has been carried out. Before it returns all its handlers have.
func (s *session) run(ctx context.Context) {
	channel, end := context.WithCancel(ctx)
	defer end()
	var handlers sync.WaitGroup
	for range s.service.cfg.Concurrency {
		handlers.Go(func() { s.handle(ctx, channel) })
	}
	unwatch := context.AfterFunc(ctx, s.consumer.Abort) // a blocked socket must not outlive the hard stop
	defer unwatch()

	s.loop()

	end()
	close(s.jobs)
	handlers.Wait()
	s.releaseAll()
	closing, cancel := context.WithTimeout(context.WithoutCancel(ctx), closeTimeout)
	defer cancel()
	_ = s.consumer.Close(closing) // by force when the bound is over; unsettled deliveries go back either way
}

// handle is the life of one handler goroutine. Once the channel has ended, what still lies in jobs is not started.
func (s *session) handle(abort, channel context.Context) {
	for d := range s.jobs {
		how := s.service.attempt(abort, channel, d, s.beforeCommit(channel, d))
		s.results.add(handlerResult{d, how}, s.jobs)
	}
}

// beforeCommit returns what is to happen before the COMMIT of a delivery; nil for nothing.
func (s *session) beforeCommit(channel context.Context, d *broker.Delivery) func() {
	cfg := &s.service.cfg
	if cfg.Ack != AckBeforeCommit && cfg.AtPoint == nil {
		return nil
	}
	tag, seq := d.Tag, d.Headers.Seq // a batch may commit after its handler has given up, and d is recycled
	return func() {
		if cfg.Ack == AckBeforeCommit {
			s.ackNow(channel, tag, seq)
		}
		s.service.atPoint(BeforeCommit, seq)
	}
}

// loop is the owner's: it takes deliveries, hands them to handlers, gathers acks. It returns when the channel has ended
// or, after a stop, when nothing is unsettled any more.
func (s *session) loop() {
	ticker := time.Tick(s.service.cfg.AckInterval)
	deliveries, stopping := s.consumer.Deliveries(), s.stopping
	for {
		more := deliveries
		if len(s.waiting) > 0 { // let the broker keep them
			more = nil
		}
		select {
		case batch, open := <-more:
			if !open {
				deliveries = nil
			}
			s.take(batch)
		case <-s.results.due:
			s.settleAll()
		case wish := <-s.early:
			s.grant(wish)
		case <-ticker:
			s.settleAll()
			s.flush()
		case <-stopping:
			stopping, s.ending = nil, true
			s.fill()
			_ = s.consumer.Cancel() // an error ends the channel, which Done tells
		case <-s.consumer.Done():
			s.noteEnd()
			return
		}
		if stopping == nil && deliveries == nil && s.out+len(s.waiting) == 0 {
			s.flush()
			return
		}
	}
}

// take notes deliveries and hands them to the handlers.
func (s *session) take(batch []*broker.Delivery) {
	for _, d := range batch {
		s.note(d)
	}
	s.waiting = append(s.waiting, batch...)
	if n := len(batch); n > 0 && s.service.cfg.Ack == AckOnDelivery {
		s.ack(batch[n-1].Tag, true, n)
		s.flushAcks()
	}
	s.fill()
}

// fill hands over as many deliveries as may be out.
func (s *session) fill() {
	n := min(len(s.waiting), cap(s.jobs)-s.out)
	for _, d := range s.waiting[:n] {
		s.jobs <- d
	}
	s.out += n
	s.waiting = append(s.waiting[:0], s.waiting[n:]...)
	s.results.watch(len(s.waiting) > 0 || s.ending, s.jobs)
}

func (s *session) note(d *broker.Delivery) {
	if own := s.service.cfg.Run; own != "" { // one that another run has numbered must not pass for one of ours
		d.Headers.Seq = envelope.Sequence(own, &d.Headers, d.MessageID)
	}
	at := s.service.cfg.Base.Offset(d.ReceivedAt)
	e := event.Delivered{Seq: d.Headers.Seq, Redelivered: d.Redelivered, At: at, ParkedFor: s.parkedFor(d)}
	if s.service.cfg.RetryBy != RetryByCopy { // nobody wrote the attempt into the message
		d.Headers.Retries = max(d.Headers.Retries, d.Returns())
		e.DeliveryCount, e.AcquiredCount = d.DeliveryCount, d.AcquiredCount
	}
	e.Attempt = d.Headers.Attempt()
	if h := &d.Headers; h.RetriedAt != 0 && !d.Redelivered {
		left := s.service.cfg.Base.FromMicros(h.RetriedAt) + time.Duration(h.RetryDelay)*time.Microsecond
		e.DelayError, e.HasDelayError = at-left, true
	}
	s.service.cfg.Observer.Delivered(e)
	switch s.service.cfg.Ack {
	case AckAfterCommit, AckBeforeCommit:
		s.acks.deliver(d.Tag)
	case AckOnDelivery:
		s.service.cfg.Observer.Risked(e.Seq, at)
	case AckAuto:
		s.service.cfg.Observer.Risked(e.Seq, at)
		s.service.cfg.Observer.Acked(1, at)
	}
}

// settleAll carries out what the handlers have answered, and gives them more.
func (s *session) settleAll() {
	for _, v := range s.results.take() {
		s.out--
		s.settle(v)
		v.on.Recycle()
	}
	s.results.expect(s.service.cfg.AckBatch - s.acks.finished)
	s.fill()
}

// settle carries out a handler's verdict.
func (s *session) settle(v handlerResult) {
	switch v.settlement {
	case ack:
		s.acks.finish(v.on.Tag)
		if s.acks.finished >= s.service.cfg.AckBatch {
			s.flushPrefix()
		}
	case reject:
		if s.acks.remove(v.on.Tag) {
			_ = s.consumer.Reject(v.on.Tag, false) // an error ends the channel, which Done tells
		}
	case requeue:
		if s.acks.remove(v.on.Tag) {
			_ = s.consumer.Reject(v.on.Tag, true) // the same
		}
		s.letGo(v.on)
	case again:
		if s.acks.remove(v.on.Tag) {
			s.giveAgain(v.on.Tag)
		}
		if why := s.parkedFor(v.on); why != "" { // it was told as a retry, which the broker will not give
			s.service.cfg.Observer.Parked(event.Parked{Seq: v.on.Headers.Seq, Reason: why, At: s.service.cfg.Base.Now(), ByBroker: true})
		}
	case release: // stays unacked until the channel ends
		s.letGo(v.on)
	}
}

// parkedFor returns why the broker parks a message when it is let go of. What was acked early is not the broker's any more, and what comes back by
// a nack is not counted.
func (s *session) parkedFor(d *broker.Delivery) string {
	cfg := &s.service.cfg
	if cfg.DeliveryLimit == 0 || d.DeliveryCount < cfg.DeliveryLimit || cfg.Ack != AckAfterCommit || cfg.RetryBy == RetryByNack {
		return ""
	}
	return string(retry.DeliveryLimit)
}

func (s *session) letGo(d *broker.Delivery) {
	base := s.service.cfg.Base
	event.LetGo(s.service.cfg.Observer, event.Released{
		Seq: d.Headers.Seq, Attempt: d.Headers.Attempt(), Delivered: base.Offset(d.ReceivedAt), At: base.Now(),
	}, s.parkedFor(d))
}

// giveAgain returns one delivery to its queue; an error ends the channel, which Done tells.
func (s *session) giveAgain(tag uint64) {
	if s.service.cfg.RetryBy == RetryByNack {
		_ = s.consumer.Nack(tag)
		return
	}
	_ = s.consumer.Reject(tag, true)
}

func (s *session) flushPrefix() {
	if tag, n := s.acks.prefix(); n > 0 {
		s.ack(tag, n > 1, n)
	}
}

// flush acks everything finished, the contiguous ones together.
func (s *session) flush() {
	if s.acks.finished == 0 {
		return
	}
	s.flushPrefix()
	for _, tag := range s.acks.remaining() {
		s.ack(tag, false, 1)
	}
	s.results.expect(s.service.cfg.AckBatch)
}

func (s *session) ack(tag uint64, multiple bool, n int) {
	if s.consumer.Ack(tag, multiple) == nil {
		s.service.cfg.Observer.Acked(n, s.service.cfg.Base.Now())
	}
}

func (s *session) noteEnd() {
	if errors.Is(s.consumer.Err(), broker.ErrConsumerCancelled) {
		s.service.cfg.Links.ConsumerCancelled(s.service.cfg.Base.Now())
	}
}

// releaseAll tells of the deliveries that return to the queue with the channel.
func (s *session) releaseAll() {
	for _, d := range s.waiting { // nobody will handle them
		s.letGo(d)
	}
	for _, v := range s.results.take() {
		if v.settlement == release {
			s.letGo(v.on)
		}
	}
}
