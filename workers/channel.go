package workers

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"time"

	"spillway/internal/broker"
	"spillway/internal/broker/ackbatch"
	"spillway/internal/envelope"
	"spillway/internal/event"
	"spillway/workers/retry"
)

// session is the lifetime of one channel of a worker. "Channel" is meant as in AMQP: one open
// broker.Consumer. The goroutine that calls run (the session goroutine) owns the channel and every
// field. Handlers receive deliveries from jobs and report to results. At most Prefetch deliveries
// are dispatched at once, which is the capacity of jobs, so neither side ever blocks on a handover.
//
// A handler takes one message, or a batch that the collector has gathered (collector.go). A result is settled when its
// handler ends, unless the worker polls in rounds (rounds.go): all are then settled when the last one ends.
type session struct {
	pool         *Pool
	consumer     broker.Consumer
	stopping     <-chan struct{} // closed when the worker is to stop
	acks         acks
	jobs         chan *broker.Delivery
	collector    *collector // replaces jobs; nil unless handlers take batches
	throttle     *throttle  // comes before jobs; nil unless a class has a rate limit
	results      *results
	earlyAcks    chan earlyAck
	dispatched   int                // deliveries that wait in the throttle or in jobs, or are being handled
	undispatched []*broker.Delivery // received, but with no room in jobs; this happens with early acks, since the broker's prefetch limit counts only unacked deliveries
	ending       bool               // the worker is stopping, and waits for the last result

	roundIsOverdue <-chan time.Time // nil outside a round, and without Poll.MaxInterval
}

func newSession(s *Pool, c broker.Consumer, stopping <-chan struct{}) *session {
	return &session{
		pool: s, consumer: c, stopping: stopping, jobs: make(chan *broker.Delivery, s.cfg.Prefetch), results: newResults(s.cfg.AckBatch),
		earlyAcks: make(chan earlyAck), throttle: newThrottle(s),
	}
}

// closeTimeout limits the graceful close of a channel; after that, the socket is closed.
const closeTimeout = 2 * time.Second

// run serves the channel until it ends or a graceful stop completes. It waits for all of its
// handlers before it returns. Cancelling ctx is a hard stop.
func (s *session) run(ctx context.Context) {
	channelCtx, cancelChannel := context.WithCancel(ctx)
	defer cancelChannel()
	var handlers sync.WaitGroup
	runHandler := s.runHandler
	if s.pool.cfg.Batch.Size > 0 {
		s.collector = newCollector(s.pool)
		runHandler = s.runBatchHandler
	}
	for range s.pool.cfg.Concurrency {
		handlers.Go(func() { runHandler(ctx, channelCtx) })
	}
	unwatch := context.AfterFunc(ctx, s.consumer.Abort) // a blocked socket must not outlive the hard stop
	defer unwatch()

	s.poll()
	s.loop()

	cancelChannel()
	close(s.jobs)
	s.undispatched = append(s.undispatched, s.throttle.takeAll()...)
	if s.collector != nil {
		s.undispatched = append(s.undispatched, s.collector.close()...)
	}
	handlers.Wait()
	s.reportAllReleased()
	closeCtx, cancel := context.WithTimeout(context.WithoutCancel(ctx), closeTimeout)
	defer cancel()
	_ = s.consumer.Close(closeCtx) // forced after the timeout; unsettled deliveries are requeued either way
}

// runHandler is the loop of one handler goroutine. Once the channel has ended, deliveries that are
// still in jobs are not started.
func (s *session) runHandler(hardStopCtx, channelCtx context.Context) {
	for d := range s.jobs {
		settleAs := s.pool.attempt(hardStopCtx, channelCtx, d, s.beforeCommit(channelCtx, d))
		s.results.add(handlerResult{d, settleAs}, s.jobs)
	}
}

// beforeCommit returns the callback to run before a delivery's COMMIT, or nil.
func (s *session) beforeCommit(channelCtx context.Context, d *broker.Delivery) func() {
	cfg := &s.pool.cfg
	if cfg.Ack != AckBeforeCommit && cfg.AtPoint == nil {
		return nil
	}

	tag, seq := d.Tag, d.Headers.Seq // a batch may commit after its handler has timed out and d has been recycled
	return func() {
		if cfg.Ack == AckBeforeCommit {
			s.requestEarlyAck(channelCtx, tag, seq)
		}
		s.pool.callKillHook(BeforeCommit, seq)
	}
}

// loop receives deliveries, dispatches them to handlers and batches acks. It returns when the
// channel has ended or, after a stop, when every delivery is settled.
func (s *session) loop() {
	ticker := newAckTicker(s.pool.cfg.AckInterval)
	defer ticker.Stop()

	deliveries := s.consumer.Deliveries()
	stopping := s.stopping
	lingered, callEnded := s.collector.events()
	mayDispatch := cmp.Or(lingered, s.throttle.due()) // a session has at most one of the two
	for {
		incoming := deliveries
		if len(s.undispatched) > 0 { // backpressure: leave further deliveries with the broker
			incoming = nil
		}

		select {
		case batch, open := <-incoming:
			if !open {
				deliveries = nil
			}
			s.receive(batch)
		case <-s.results.wakeup:
			s.settleAll()
		case <-mayDispatch:
			s.dispatch()
		case <-callEnded:
			s.endBatchCall()
		case req := <-s.earlyAcks:
			s.serveEarlyAck(req)
		case <-ticker.C:
			ticker.isArmed = false
			s.settleAll()
			s.ackAllFinished()
		case <-stopping:
			stopping = nil
			s.ending = true
			s.dispatch()
			_ = s.consumer.Cancel() // an error ends the channel, which Done reports
		case <-s.roundIsOverdue:
			s.pool.cfg.Links.ConsumerCancelled(s.pool.cfg.Base.Now())
			return
		case <-s.consumer.Done():
			s.reportEnd()
			return
		}

		if deliveries == nil && s.hasFinishedStopping() {
			s.ackAllFinished()
			return
		}

		s.armIfUnsettled(ticker)
	}
}

func (s *session) hasFinishedStopping() bool {
	return s.ending && s.dispatched+len(s.undispatched) == 0
}

// endBatchCall frees the handler of a batch whose call has ended, and settles its messages.
func (s *session) endBatchCall() {
	s.collector.free++
	s.settleAll()
	if ackbatch.IsDue(s.acks.finished, s.pool.cfg.AckBatch, true) {
		s.ackAllFinished()
	}
}

// armIfUnsettled keeps the ticker running while a delivery is with a handler or awaits its ack.
func (s *session) armIfUnsettled(ticker *ackTicker) {
	if s.dispatched+s.acks.finished > 0 && !s.pool.cfg.Poll.Enabled {
		ticker.arm()
	}
}

// receive records deliveries and dispatches them to the handlers.
func (s *session) receive(batch []*broker.Delivery) {
	for _, d := range batch {
		s.recordDelivery(d)
	}
	s.undispatched = append(s.undispatched, batch...)
	if n := len(batch); n > 0 && s.pool.cfg.Ack == AckOnDelivery {
		s.ack(batch[n-1].Tag, true, n)
		s.awaitAcksSent()
	}
	s.dispatch()
}

// dispatch moves as many waiting deliveries to jobs as the prefetch allows.
func (s *session) dispatch() {
	n := min(len(s.undispatched), cap(s.jobs)-s.dispatched)
	switch {
	case s.collector != nil:
		s.collector.add(s.undispatched[:n])
		s.collector.dispatch(s.ending)
	case s.throttle != nil:
		s.throttle.pass(s.undispatched[:n], s.jobs)
		s.releaseThrottledOnStop()
	default:
		for _, d := range s.undispatched[:n] {
			s.jobs <- d
		}
	}

	s.dispatched += n
	s.undispatched = append(s.undispatched[:0], s.undispatched[n:]...)
	s.results.wakeWhenIdle(len(s.undispatched) > 0 || s.ending, s.jobs)
	s.watchRound()
}

// releaseThrottledOnStop leaves the deliveries that wait for their turn to the broker, since a stop must not take as long
// as they would. After an early ack, the broker no longer has them.
func (s *session) releaseThrottledOnStop() {
	if ack := s.pool.cfg.Ack; !s.ending || ack == AckOnDelivery || ack == AckAuto {
		return
	}
	for _, d := range s.throttle.takeAll() {
		s.results.add(handlerResult{d, release}, s.jobs)
	}
}

// recordDelivery reports a delivery to the observer, and tracks it for a later ack. With AckOnDelivery and
// AckAuto, it reports the message as at risk of loss (Risked) instead of tracking it, because the
// broker forgets the message before it is handled.
func (s *session) recordDelivery(d *broker.Delivery) {
	if runID := s.pool.cfg.Run; runID != "" { // a message of another run gets no sequence number, so that it is not mistaken for one of ours
		d.Headers.Seq = envelope.Sequence(runID, &d.Headers, d.MessageID)
	}

	receivedAt := s.pool.cfg.Base.Offset(d.ReceivedAt)
	e := event.Delivered{Seq: d.Headers.Seq, Redelivered: d.Redelivered, At: receivedAt, ParkedFor: s.brokerParkReason(d)}
	if s.pool.cfg.RetryBy != RetryByCopy { // the broker requeues the original, so the attempt number comes from its count, not from the headers
		d.Headers.Retries = max(d.Headers.Retries, d.Redeliveries())
		e.DeliveryCount = d.DeliveryCount
		e.AcquiredCount = d.AcquiredCount
	}

	e.Attempt = d.Headers.Attempt()
	if h := &d.Headers; h.RetriedAt != 0 && !d.Redelivered {
		retryDue := s.pool.cfg.Base.FromMicros(h.RetriedAt) + time.Duration(h.RetryDelay)*time.Microsecond
		e.DelayError = receivedAt - retryDue
		e.HasDelayError = true
	}

	s.pool.cfg.Observer.Delivered(e)
	switch s.pool.cfg.Ack {
	case AckAfterCommit, AckBeforeCommit:
		s.acks.deliver(d.Tag)
	case AckOnDelivery:
		s.pool.cfg.Observer.Risked(e.Seq, receivedAt)
	case AckAuto:
		s.pool.cfg.Observer.Risked(e.Seq, receivedAt)
		s.pool.cfg.Observer.Acked(1, receivedAt)
	}
}

// settleAll settles the deliveries that handlers have finished, and dispatches more.
func (s *session) settleAll() {
	if s.isInRound() {
		return
	}

	for _, result := range s.results.drain() {
		s.dispatched--
		s.settle(result)
		result.delivery.Recycle()
	}
	s.endRound()

	s.results.wakeWhenPending(s.pool.cfg.AckBatch - s.acks.finished)
	s.dispatch()
}

// settle carries out one handler's settlement.
func (s *session) settle(result handlerResult) {
	switch result.settlement {
	case ack:
		s.acks.finish(result.delivery.Tag)
		if ackbatch.IsDue(s.acks.finished, s.pool.cfg.AckBatch, false) {
			s.ackFinishedPrefix()
		}
	case reject:
		if s.acks.remove(result.delivery.Tag) {
			_ = s.consumer.Reject(result.delivery.Tag, false) // an error ends the channel, which Done reports
		}
	case requeue:
		if s.acks.remove(result.delivery.Tag) {
			_ = s.consumer.Reject(result.delivery.Tag, true) // an error ends the channel, as above
		}
		s.reportReleased(result.delivery)
	case requeueRetry:
		if s.acks.remove(result.delivery.Tag) {
			s.requeueForRetry(result.delivery.Tag)
		}
		s.reportParkedByBroker(result.delivery)
	case release: // stays unacked until the channel ends
		s.reportReleased(result.delivery)
	}
}

// brokerParkReason predicts whether the broker will park the message if this delivery returns to its
// queue. It returns the reason if the message has reached the delivery limit, and otherwise "".
//
// The limit does not apply with an early ack (any Ack but AckAfterCommit), after which the broker
// has nothing to requeue, or with RetryByNack, because the broker does not count nacks.
func (s *session) brokerParkReason(d *broker.Delivery) string {
	cfg := &s.pool.cfg
	limitApplies := cfg.DeliveryLimit != 0 && cfg.Ack == AckAfterCommit && cfg.RetryBy != RetryByNack
	if !limitApplies || d.DeliveryCount < cfg.DeliveryLimit {
		return ""
	}
	return string(retry.DeliveryLimit)
}

// reportParkedByBroker corrects the report of a retry if the broker will park the message instead.
func (s *session) reportParkedByBroker(d *broker.Delivery) {
	if reason := s.brokerParkReason(d); reason != "" {
		s.pool.cfg.Observer.Parked(event.Parked{Seq: d.Headers.Seq, Reason: reason, At: s.pool.cfg.Base.Now(), ByBroker: true})
	}
}

func (s *session) reportReleased(d *broker.Delivery) {
	base := s.pool.cfg.Base
	event.Release(s.pool.cfg.Observer, event.Released{
		Seq: d.Headers.Seq, Attempt: d.Headers.Attempt(), Delivered: base.Offset(d.ReceivedAt), At: base.Now(),
	}, s.brokerParkReason(d))
}

// requeueForRetry returns one delivery to its queue. An error ends the channel, which Done reports.
func (s *session) requeueForRetry(tag uint64) {
	if s.pool.cfg.RetryBy == RetryByNack {
		_ = s.consumer.Nack(tag)
		return
	}
	_ = s.consumer.Reject(tag, true)
}

func (s *session) ackFinishedPrefix() {
	if tag, n := s.acks.takeFinishedPrefix(); n > 0 {
		s.ack(tag, n > 1, n)
	}
}

// ackAllFinished acks all finished deliveries: those before the oldest unfinished one with a single ack, and
// the others one by one.
func (s *session) ackAllFinished() {
	if s.acks.finished == 0 {
		return
	}
	s.ackFinishedPrefix()
	for _, tag := range s.acks.takeFinished() {
		s.ack(tag, false, 1)
	}
	s.results.wakeWhenPending(s.pool.cfg.AckBatch)
}

func (s *session) ack(tag uint64, multiple bool, n int) {
	if s.consumer.Ack(tag, multiple) == nil {
		s.pool.cfg.Observer.Acked(n, s.pool.cfg.Base.Now())
	}
}

func (s *session) reportEnd() {
	if errors.Is(s.consumer.Err(), broker.ErrConsumerCancelled) {
		s.pool.cfg.Links.ConsumerCancelled(s.pool.cfg.Base.Now())
	}
}

// reportAllReleased reports the deliveries that return to the queue when the channel closes.
func (s *session) reportAllReleased() {
	for _, d := range s.undispatched { // never dispatched
		s.reportReleased(d)
	}

	for _, result := range s.results.drain() {
		switch result.settlement {
		case release, requeue:
			s.reportReleased(result.delivery)
		case requeueRetry:
			s.reportParkedByBroker(result.delivery)
		default: // the observer already has the final event
		}
	}
}
