// Package deliveries records what a user's service does with each message. A Recorder receives the events of
// package wiretap, a proxy between the service and the broker. What it keeps is the evidence for package
// diagnosis.
//
// Terms:
//   - A copy is the service's own publish of a message that it has received, as for a retry.
//   - A delivery is held until it is acked, rejected, or released: put back into its queue because its channel closed.
//   - A delivery is revoked if the broker stops its consumer, as after the consumer timeout.
//   - A place is a queue or a route (an exchange and a routing key) that has had a message of the run.
package deliveries

import (
	"cmp"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"spillway/internal/event"
	"spillway/internal/observe/wiretap"
	"spillway/internal/result"
	"spillway/internal/sys/sparse"
	"spillway/internal/validate/diagnosis"
)

// maxAhead is how far a sequence number on the wire may exceed the highest one known to be due,
// since other instances report their arrivals late. A higher number comes from a corrupt id, and
// must not grow the table of histories.
const maxAhead = 1 << 24

// Recorder collects the evidence of one run. It is safe for concurrent use. It takes at most 8
// bytes per message, and almost nothing for messages that are delivered and acked once.
type Recorder struct {
	event.NopLoad

	highestSeq atomic.Int64 // the highest sequence number that was due
	loading    atomic.Bool  // the load has begun
	publishes  atomic.Int64 // the service's publishes since then, with any id
	anonymous  atomic.Bool  // one of these publishes had no id of the run, so it may be a copy of any message

	mu            sync.Mutex // guards all below
	onWire        bool
	missedReason  string // why some traffic was not observed; "" if all was
	connections   int64
	withoutID     int64 // deliveries without an id of the run, from queues that have had its messages
	histories     sparse.Table[diagnosis.History]
	republished   sparse.Table[bool] // whether the producer published the message more than once
	loops         loops
	queues        queues
	routes        routes
	consuming     connections
	refused       diagnosis.Refusals // logins, declarations and the like that the broker refused
	channelErrors int64              // channels that the broker closed for a wrong ack, or with held deliveries
	wrongAcks     diagnosis.Refusals // acks and rejects for which the broker closed a channel
	lastReceiver  int                // the connection of the last delivery
	sharedWork    bool               // several connections took deliveries at the same time
	stopping      bool               // the run has started to stop the service
}

// NewRecorder returns a recorder. onWire is set if the service's broker connections pass through
// the wire observer; otherwise only its queues and tables are seen.
func NewRecorder(onWire bool) *Recorder {
	return &Recorder{onWire: onWire, loops: loops{}, consuming: connections{}, queues: queues{byName: map[string]*queue{}}, routes: routes{byAddress: map[diagnosis.Address]*route{}}}
}

// Arrived tracks the highest sequence number that was due.
func (r *Recorder) Arrived(e event.Arrival) {
	r.loading.Store(true)
	if e.Seq > r.highestSeq.Load() {
		r.highestSeq.Store(e.Seq) // a racing update may be lost, which is harmless next to maxAhead
	}
}

// Sent records which messages the producer published more than once.
func (r *Recorder) Sent(e event.Sent) {
	if !e.Republish || e.Seq < 0 {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.republished.Set(e.Seq, true)
}

// closed records the end of a connection or a channel.
func (r *Recorder) closed(e *wiretap.Event) {
	r.queues.closed(e)
	r.routes.closed(e)
	isWrongAck := e.Code != 0 // the proxy passes on the code of no other error
	if isWrongAck {
		r.wrongAcks.Add(e.Code, e.Text, e.At)
	}
	if isWrongAck || e.Unsettled {
		r.channelErrors++
	}
}

// Observe records an event on one of the service's broker connections.
func (r *Recorder) Observe(e *wiretap.Event) {
	r.mu.Lock()
	defer r.mu.Unlock()
	switch e.Kind {
	case wiretap.Connected:
		r.connections++
	case wiretap.Blind: // the proxy cannot parse a connection
		r.missedReason = cmp.Or(r.missedReason, e.Text)
	case wiretap.Blocked, wiretap.Unblocked:
		r.consuming.changed(e)
	case wiretap.Disconnected:
		r.consuming.changed(e)
		r.closed(e)
	case wiretap.ChannelFailed:
		r.closed(e)
	case wiretap.Refused:
		r.refused.Add(e.Code, e.Text, e.At)
	case wiretap.Revoked:
		r.revoked(e)
	case wiretap.Consuming, wiretap.PrefetchChanged, wiretap.Cancelled:
		r.queues.consumerChanged(e)
	case wiretap.Delivered:
		r.delivered(e)
	case wiretap.Acked, wiretap.Rejected, wiretap.Released:
		r.settled(e)
	case wiretap.Published, wiretap.Confirmed, wiretap.Nacked, wiretap.Returned:
		r.published(e)
	}
}

func (r *Recorder) inRun(e *wiretap.Event) bool {
	return e.Seq >= 0 && e.Seq <= r.highestSeq.Load()+maxAhead
}

func (r *Recorder) delivered(e *wiretap.Event) {
	if !r.inRun(e) {
		if q := r.queues.byName[e.Queue]; q != nil && q.isRegistered() {
			r.withoutID++
		}
		return
	}
	// A reconnect only raises the connection's number, so a lower number shows that two connections share the work.
	r.sharedWork = r.sharedWork || e.Connection < r.lastReceiver
	r.lastReceiver = e.Connection
	q := r.queues.delivered(e)
	r.consuming.delivered(e, q)
	t := r.histories.At(e.Seq)
	r.loops.deliver(e, q.ID, &t)
	deliver(&t, e, q.ID, r.republished.At(e.Seq))
	r.histories.Set(e.Seq, t)
}

func (r *Recorder) settled(e *wiretap.Event) {
	if !r.inRun(e) {
		return
	}
	r.queues.settled(e)
	t := r.histories.At(e.Seq)
	settle(&t, e, r.stopping)
	r.histories.Set(e.Seq, t)
	if e.Kind == wiretap.Rejected && e.Requeue {
		r.loops.add(e.Seq, e.At)
	}
}

func (r *Recorder) revoked(e *wiretap.Event) {
	if !r.inRun(e) {
		return
	}
	r.queues.revoked(e)
	t := r.histories.At(e.Seq)
	t.Flags |= diagnosis.Revoked
	r.histories.Set(e.Seq, t)
}

// Publishes returns how many messages the service has published since the load began, whatever their id.
func (r *Recorder) Publishes() int64 { return r.publishes.Load() }

func (r *Recorder) published(e *wiretap.Event) {
	if e.Kind == wiretap.Published && r.loading.Load() {
		r.publishes.Add(1)
		if !r.inRun(e) {
			r.anonymous.Store(true)
		}
	}
	if !r.inRun(e) {
		return
	}
	t := r.histories.At(e.Seq)
	publish(&t, e, r.routes.count(e).id)
	r.histories.Set(e.Seq, t)
}

// AckedWithoutCopy reports whether a message was delivered once and acked, and no publish may be a copy of it.
func (r *Recorder) AckedWithoutCopy(seq int64) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	h := r.histories.At(seq)
	isAcked := h.Flags == diagnosis.Delivered|diagnosis.Acked || h.Flags == diagnosis.Delivered|diagnosis.AutoAcked
	if !isAcked {
		return false
	}
	mayHaveCopy := h.Copy != diagnosis.NoCopy || r.republished.At(seq) || r.anonymous.Load()
	return !mayHaveCopy
}

// Busy reports whether the service holds deliveries that it may still settle. It is assumed not to
// settle them once it has been idle for the longest time that it took to settle a delivery, plus
// grace.
func (r *Recorder) Busy(now time.Time, grace time.Duration) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.ContainsFunc(r.queues.used, func(q *queue) bool { return q.held > 0 && !q.stalled(now, grace) })
}

// Stopping records the state of the consumers just before the run stops the service. Deliveries
// released after this call count as held at the stop. For grace, see Busy.
func (r *Recorder) Stopping(now time.Time, grace time.Duration) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.stopping = true
	for _, q := range r.queues.byName {
		q.AtStop = q.state(now, grace)
	}
	for _, c := range r.consuming {
		c.unblock(now)
	}
}

// Missed records why traffic was not observed when no event reports it, such as a connection that
// bypassed the proxy. An empty reason has no effect.
func (r *Recorder) Missed(reason string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.missedReason = cmp.Or(r.missedReason, reason)
}

// sawAllTraffic reports whether all of the service's traffic was observed.
func (r *Recorder) sawAllTraffic() bool { return r.onWire && r.missedReason == "" }

// Summary returns the observed activity on the service's broker connections.
func (r *Recorder) Summary() *result.UserService {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.onWire {
		return &result.UserService{Observed: result.ObservedOutside}
	}
	s := &result.UserService{Observed: result.ObservedWire, Incomplete: r.missedReason}
	if !r.sawAllTraffic() {
		return s
	}
	s.SharedWork = r.sharedWork
	s.Connections = new(r.connections)
	s.ChannelErrors = new(r.channelErrors)
	s.Consumers = []result.ServiceConsumer{}
	s.Publishes = []result.ServicePublishes{}
	s.DeliveriesWithoutID = r.withoutID
	for _, q := range r.queues.used {
		s.Consumers = append(s.Consumers, q.Counts)
	}
	for _, p := range r.routes.used {
		s.Publishes = append(s.Publishes, result.ServicePublishes{
			Exchange: p.Exchange, RoutingKey: p.Key, Published: p.published, Expiring: p.expiring,
			Confirmed: countIf(p.confirming, p.confirmed), Nacked: countIf(p.confirming, p.nacked), Returned: countIf(p.mandatory, p.returned),
		})
	}
	slices.SortFunc(s.Consumers, func(a, b result.ServiceConsumer) int { return cmp.Compare(a.Queue, b.Queue) })
	slices.SortFunc(s.Publishes, func(a, b result.ServicePublishes) int {
		return cmp.Or(cmp.Compare(a.Exchange, b.Exchange), cmp.Compare(a.RoutingKey, b.RoutingKey))
	})
	return s
}

func countIf(known bool, n int64) *int64 {
	if !known {
		return nil
	}
	return &n
}

// Read calls judge with the evidence so far, which is valid only during that call.
func (r *Recorder) Read(judge func(*diagnosis.Wire)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	w := &diagnosis.Wire{
		Complete: r.sawAllTraffic(), Histories: &r.histories, Republished: &r.republished, Loops: r.loops, Refused: r.refused, WrongAcks: r.wrongAcks,
		QueuesByName: map[string]*diagnosis.Queue{}, WithoutID: r.withoutID,
	}
	for name, q := range r.queues.byName {
		w.QueuesByName[name] = &q.Queue
	}
	for _, q := range r.queues.used {
		w.Queues = append(w.Queues, &q.Queue)
	}
	for _, used := range r.routes.used {
		w.Routes = append(w.Routes, &used.Route)
	}
	judge(w)
}

// Rejected reports whether the service rejected the last delivery of a message, without a requeue.
func (r *Recorder) Rejected(seq int64) bool {
	_, wasRejected := r.RejectedFrom(seq)
	return wasRejected
}

// RejectedFrom is Rejected, and also returns the queue of that delivery.
func (r *Recorder) RejectedFrom(seq int64) (queue string, wasRejected bool) {
	r.Read(func(w *diagnosis.Wire) { queue, wasRejected = w.RejectedFrom(seq) })
	return queue, wasRejected
}
