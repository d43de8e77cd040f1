package completion

import (
	"cmp"
	"fmt"
	"time"

	"spillway/internal/broker"
	"spillway/internal/broker/topology"
	"spillway/internal/event"
	"spillway/internal/observe/wiretap"
	"spillway/internal/sys/sparse"
)

// wire is what the Watcher knows from the service's AMQP traffic, as seen by the run's proxy.
type wire struct {
	routes   *routes
	attempts attempts

	connects, connected int       // total and current connections
	whyIncomplete       string    // why some traffic was not seen; "" if all was
	lastEvent           time.Time // when the last message was delivered, settled or published

	// unreported has the messages that the service has settled, and whose fate is open: no poll has found a result, and
	// they are neither parked nor in a retry queue with a known delay.
	unreported   map[int64]*message
	agedAt       time.Duration // start of the last poll that updateAges has seen
	oldestCopied time.Duration // age of the oldest unreported message that was handed back
	acked        []int64       // if effects are not checked: messages to resolve, in ack order

	duplicates sparse.Table[int32] // by sequence, the producer's extra copies that are yet to be delivered
}

func newWire(plan *topology.Plan) wire {
	return wire{routes: newRoutes(plan), attempts: newAttempts(), unreported: map[int64]*message{}}
}

func (w *wire) addDuplicates(seq int64, n int32) {
	if seq >= 0 {
		w.duplicates.Set(seq, w.duplicates.At(seq)+n)
	}
}

// takeDuplicate reports whether a repeated delivery is that of a copy that the producer published,
// and so no retry. Such copies look like the service's own, so the next delivery is taken for it.
func (w *wire) takeDuplicate(e *wiretap.Event) bool {
	if e.Redelivered || !w.routes.isInput(e.Queue) || w.duplicates.At(e.Seq) <= 0 {
		return false
	}
	w.addDuplicates(e.Seq, -1)
	return true
}

// delivery is the latest delivery that started an attempt at a message. An onward delivery starts none: it comes from a
// retry queue that the service consumes, or from the next service's queue.
type delivery struct {
	attempt    int // from 1; 0 if no delivery was seen
	queue      string
	delivered  time.Duration
	settled    time.Duration // when the service last settled any delivery of the message
	handedBack time.Duration // when it last republished or rejected the message after this delivery; 0 if it has not
	failures   int           // earlier deliveries that the service handed back
	held       bool          // the service has not settled this delivery yet
	copied     bool          // it was handed back, and the ledger does not know when it will return
	retried    bool          // a retry was reported for this delivery
}

// mayComeBack reports whether the message was handed back, so that another delivery may follow.
func (d *delivery) mayComeBack() bool { return d.copied || d.retried }

// mayBeUnseenRetry reports whether the message was handed back, but no retry has been reported for that.
func (d *delivery) mayBeUnseenRetry() bool { return d.copied && !d.retried }

// seesDeliveries reports whether the proxy has seen every delivery to the service. The caller holds mu.
func (w *Watcher) seesDeliveries() bool {
	return w.cfg.hasProxy() && w.wire.whyIncomplete == ""
}

// Incomplete returns why the proxy has missed some of the service's traffic, or "" if it has not or
// there is no proxy.
func (w *Watcher) Incomplete() string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.wire.whyIncomplete
}

// Observe implements wiretap.Observer.
func (w *Watcher) Observe(e *wiretap.Event) {
	if !w.cfg.hasProxy() {
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	switch e.Kind {
	case wiretap.Connected:
		w.wire.connects++
		w.wire.connected++
	case wiretap.Disconnected:
		w.wire.connected--
	case wiretap.Blind: // the proxy cannot parse a connection
		w.wire.whyIncomplete = cmp.Or(w.wire.whyIncomplete, e.Text)
	case wiretap.Delivered, wiretap.Acked, wiretap.Rejected, wiretap.Released, wiretap.Published:
		w.wire.lastEvent = time.Now()
		fallthrough
	default:
		if e.Seq >= 0 && w.seesDeliveries() {
			w.translate(e)
		}
	}
}

// translate reports a wire event about one of the run's messages as the event that a built-in worker would emit.
func (w *Watcher) translate(e *wiretap.Event) {
	m := w.unresolved[e.Seq]
	at := w.cfg.Base.Offset(e.At)
	if m == nil {
		m = &message{} // a copy of a resolved message, which is only counted
	}
	switch e.Kind {
	case wiretap.Delivered:
		w.delivered(e, m, at)
	case wiretap.Acked, wiretap.Rejected, wiretap.Released:
		w.settled(e, m, at, w.cfg.Base.Offset(e.DeliveredAt))
	case wiretap.Published:
		w.published(e, m, at)
	case wiretap.Confirmed:
		w.cfg.Observer.Republished(broker.Confirmed, at)
		w.reportRetry(e, m, at)
	case wiretap.Nacked:
		w.cfg.Observer.Republished(broker.Nacked, at)
	case wiretap.Returned:
		w.cfg.Observer.Republished(broker.Returned, at)
	default:
	}
}

func (w *Watcher) delivered(e *wiretap.Event, m *message, at time.Duration) {
	if kind := w.wire.routes.recordDelivery(e.Seq, e.Queue, e.Redelivered); kind != onwardDelivery {
		cameBack := kind == repeatDelivery && !w.wire.takeDuplicate(e)
		attempt := 1
		if cameBack {
			attempt = max(1, m.attempt) + 1 // at least 2, since a resolved message has lost its count
			if m.mayBeUnseenRetry() {       // only this delivery shows that the copy was a retry
				since := max(m.delivered, m.settled)
				w.cfg.Observer.Retried(event.Retried{Seq: e.Seq, Attempt: m.attempt, Delay: at - since, At: since})
			}
			w.wire.attempts.retry(&m.delivery, at)
			m.cameBack(at)
		}
		if cameBack || m.mayComeBack() { // the ack after a copy did not finish the message
			m.acked = 0
		}
		m.delivery = delivery{attempt: max(attempt, m.attempt), failures: m.failures, queue: e.Queue, delivered: at, held: true}
		delete(w.wire.unreported, e.Seq)
		w.cfg.Observer.Delivered(event.Delivered{Seq: e.Seq, Attempt: attempt, Redelivered: e.Redelivered, At: at})
	}
	if e.AutoAck {
		w.settled(e, m, at, at)
	}
}

// settled handles the end of a delivery: an ack, also an automatic one, a reject, or the loss of
// its channel.
func (w *Watcher) settled(e *wiretap.Event, m *message, at, delivered time.Duration) {
	if !w.wire.routes.isRetryQueue(e.Queue) { // a retry queue only forwards the message
		m.settled = at
	}
	fromInput := w.wire.routes.isInput(e.Queue)
	isCurrent := m.held && m.queue == e.Queue && m.delivered == delivered
	if isCurrent {
		m.endDelivery(e, at)
	}
	isCopyOfResolved := fromInput && w.unresolved[e.Seq] == nil
	shouldReport := isCurrent || isCopyOfResolved
	switch {
	case e.Kind == wiretap.Released: // its channel has closed
		if shouldReport {
			w.cfg.Observer.Released(event.Released{Seq: e.Seq, Attempt: m.attempt, Delivered: delivered, At: at})
		}
		return
	case e.Requeue:
		if shouldReport {
			m.retried = true
			w.cfg.Observer.Retried(event.Retried{Seq: e.Seq, Attempt: m.attempt, At: at})
		}
	case shouldReport:
		m.copied = m.copied || e.Kind == wiretap.Rejected // the broker may dead-letter it
		w.markLeftQueues(e.Seq, m)
	}
	if fromInput { // Acked counts all settled deliveries, including rejected ones
		w.cfg.Observer.Acked(1, at)
	}
}

// endDelivery ends the latest delivery, and keeps the time of the first ack.
func (m *message) endDelivery(e *wiretap.Event, at time.Duration) {
	m.held = false
	if e.Kind == wiretap.Rejected {
		m.handedBack = at
	}
	isAck := e.Kind == wiretap.Acked || e.AutoAck
	if m.acked == 0 && isAck {
		m.acked = at
		m.autoAcked = e.Kind != wiretap.Acked
	}
}

// markLeftQueues records that the service has settled a message, and that no queue is known to hold it.
// It tells the ledger whether a result or another delivery is still expected.
func (w *Watcher) markLeftQueues(seq int64, m *message) {
	const expectMore = true
	const expectNothing = false
	isAwaitingRetry := m.retried && !m.copied
	switch {
	case w.unresolved[seq] == nil:
		w.cfg.SettledByService(seq, expectNothing)
	case isAwaitingRetry, m.parked > 0: // the ledger already has it in a retry or parking queue
	case w.isUnchecked() && !m.copied: // no poll will find a result, so the ack ends the message
		w.cfg.SettledByService(seq, expectNothing)
		w.wire.acked = append(w.wire.acked, seq)
		w.recordEndAge(m, m.settled)
	default:
		w.cfg.SettledByService(seq, expectMore)
		w.wire.unreported[seq] = m
	}
}

func (w *Watcher) published(e *wiretap.Event, m *message, at time.Duration) {
	if m.attempt > 0 && !m.retried {
		m.copied = true
		m.handedBack = at
		if !m.held { // the service acked the message before publishing the copy
			w.markLeftQueues(e.Seq, m)
		}
	}
	if !e.Confirming { // with publisher confirms, the retry is reported at the confirm
		w.reportRetry(e, m, at)
	}
}

// reportRetry reports a copy as a retry if its route leads to a retry queue.
func (w *Watcher) reportRetry(e *wiretap.Event, m *message, at time.Duration) {
	tier, delay, isRetry := w.wire.routes.retryTier(e.RoutingKey)
	// A service retries even a message that took effect, if it missed the response to its commit.
	isResolved := w.unresolved[e.Seq] == nil
	needsReport := isResolved || m.mayBeUnseenRetry()
	if !isRetry || !needsReport {
		return
	}
	m.retried = true
	w.cfg.Observer.Retried(event.Retried{Seq: e.Seq, Attempt: m.attempt, Tier: tier, Delay: delay, At: at})
	if delay == 0 { // the ledger cannot tell when the retry is due
		w.markLeftQueues(e.Seq, m)
		return
	}
	m.copied = false // the ledger tracks the message from here
	delete(w.wire.unreported, e.Seq)
}

// checkDelivered marks the traffic as incomplete if a message took effect without a known delivery. The proxy reports
// a delivery before forwarding it, so the message must have bypassed the proxy.
func (w *wire) checkDelivered(seq int64, m *message) {
	if m.attempt == 0 && w.whyIncomplete == "" {
		w.whyIncomplete = fmt.Sprintf("message %d took effect, but its delivery did not pass the proxy", seq)
	}
}

// lateCopyWindow is how long a published copy still counts as a retry of a message that the service has
// already acked, if effects are not checked.
const lateCopyWindow = 30 * time.Second

// updateAges updates the ages of the unreported messages after a poll that started at the given time.
// Such a message may be lost, and must not raise the oldest age for ever. So its age at its ack or reject is recorded
// once, and it keeps ageing only if it was handed back. These ages are for live monitoring; Watcher.history has the
// exact ones.
func (w *Watcher) updateAges(at time.Duration) {
	s := &w.wire
	if w.isUnchecked() {
		w.resolveAcked(at - lateCopyWindow)
		return
	}
	s.oldestCopied = 0
	for _, m := range s.unreported {
		settledSinceLastPoll := s.agedAt <= m.settled && m.settled < at
		if settledSinceLastPoll {
			w.recordEndAge(m, m.settled)
		}
		if m.copied {
			s.oldestCopied = max(s.oldestCopied, at-m.due)
		}
	}
	s.agedAt = at
}

// resolveAcked adds to the history, as done, the messages that were acked before cutoff and not
// seen since.
func (w *Watcher) resolveAcked(cutoff time.Duration) {
	for s := &w.wire; len(s.acked) > 0; s.acked = s.acked[1:] {
		m := w.unresolved[s.acked[0]]
		switch {
		case m == nil: // already resolved
		case m.held || m.mayComeBack(): // that ack did not finish it
		case m.settled >= cutoff: // it stays in the list, with those after it
			return
		default:
			w.addDone(s.acked[0], m, m.settled)
			w.forget(s.acked[0])
		}
	}
}

// Bounds of the wait for the proxy to forward the last frames of a service that has exited.
const (
	disconnectTimeout = 2 * time.Second
	disconnectPoll    = 5 * time.Millisecond
)

func (w *Watcher) connections() int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.wire.connected
}

// CheckConnected records that traffic was missed if no connection has passed the proxy. Call it
// once the service should have connected.
func (w *Watcher) CheckConnected() {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.seesDeliveries() && w.wire.connects == 0 {
		w.wire.whyIncomplete = "the service did not connect through the proxy"
	}
}
