// Package diagnosis identifies the defects of a user's service. A Recorder receives the events of
// the wire observer (package wiretap), a proxy between the service and the broker, and keeps a few
// bytes per message. After the audit, Diagnose joins those events with the messages that were lost,
// duplicated or stuck, so each diagnosis rests on evidence about its own messages.
//
// The package decides no verdict. If the wire observer missed traffic, it concludes nothing from
// the absence of an event.
package diagnosis

import (
	"cmp"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"spillway/internal/event"
	"spillway/internal/observe/wiretap"
	"spillway/internal/sys/sparse"
)

// maxAhead is how far a sequence number on the wire may exceed the highest one known to be due,
// since other instances report their arrivals late. A higher number comes from a corrupt id, and
// must not grow the table of trails.
const maxAhead = 1 << 24

// Recorder collects the evidence of one run. It is safe for concurrent use. It takes at most 8
// bytes per message, and almost nothing for messages that are delivered and acked once.
type Recorder struct {
	event.NopLoad

	highestSeq atomic.Int64 // the highest sequence number that was due
	loading    atomic.Bool  // a message was due
	publishes  atomic.Int64 // since then, with any id

	mu           sync.Mutex // guards all below
	onWire       bool
	missedReason string // why some traffic was not observed; "" if all was
	connections  int64
	trails       sparse.Table[trail]
	republished  sparse.Table[bool] // whether the producer published the message more than once
	loops        loops
	queues       queues
	routes       routes
	refused      brokerRefusals
	stopping     bool // the run has started to stop the service
}

// NewRecorder returns a recorder. onWire is set if the service's broker connections pass through
// the wire observer; otherwise only its queues and tables are seen.
func NewRecorder(onWire bool) *Recorder {
	return &Recorder{onWire: onWire, loops: loops{}, queues: queues{byName: map[string]*queue{}}, routes: routes{byAddress: map[address]*route{}}}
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

// Observe records an event on one of the service's broker connections.
func (r *Recorder) Observe(e *wiretap.Event) {
	r.mu.Lock()
	defer r.mu.Unlock()
	switch e.Kind {
	case wiretap.Connected:
		r.connections++
	case wiretap.Blind:
		r.missedReason = cmp.Or(r.missedReason, e.Text)
	case wiretap.Disconnected, wiretap.ChannelFailed:
		r.queues.closed(e)
		r.routes.closed(e)
	case wiretap.Refused:
		r.refused.add(e)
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
		return
	}
	q := r.queues.delivered(e)
	t := r.trails.At(e.Seq)
	t.deliver(e, q.id, r.republished.At(e.Seq))
	r.trails.Set(e.Seq, t)
}

func (r *Recorder) settled(e *wiretap.Event) {
	if !r.inRun(e) {
		return
	}
	r.queues.settled(e)
	t := r.trails.At(e.Seq)
	t.settle(e, r.stopping)
	r.trails.Set(e.Seq, t)
	if e.Kind == wiretap.Rejected && e.Requeue {
		r.loops.add(e.Seq, e.At)
	}
}

func (r *Recorder) revoked(e *wiretap.Event) {
	if !r.inRun(e) {
		return
	}
	r.queues.revoked(e)
	t := r.trails.At(e.Seq)
	t.flags |= revoked
	r.trails.Set(e.Seq, t)
}

// Publishes returns how many messages the service has published since the load began, whatever their id.
func (r *Recorder) Publishes() int64 { return r.publishes.Load() }

func (r *Recorder) published(e *wiretap.Event) {
	if e.Kind == wiretap.Published && r.loading.Load() {
		r.publishes.Add(1)
	}
	if !r.inRun(e) {
		return
	}
	t := r.trails.At(e.Seq)
	t.publish(e, r.routes.count(e).id)
	r.trails.Set(e.Seq, t)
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
		q.atStop = q.state(now, grace)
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
