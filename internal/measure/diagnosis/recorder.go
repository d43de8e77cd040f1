// Package diagnosis names the defects of a user's service. A Recorder hears what the wire observer reports, and keeps a few bytes about each
// message. After the audit, Diagnose joins those with the messages that were harmed, so each diagnosis rests on evidence about its own messages.
//
// The package decides no verdict. Where the wire observer missed traffic, it concludes nothing from the absence of an event.
package diagnosis

import (
	"cmp"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"spillway/internal/event"
	"spillway/internal/measure/sparse"
	"spillway/internal/measure/wiretap"
)

// maxAhead is how far a sequence on the wire may be ahead of the load. Other instances report their arrivals late; a sequence beyond that is from
// a damaged id, and must not size the table.
const maxAhead = 1 << 24

// Recorder keeps the evidence of one run. It is safe for concurrent use. Memory is at most 8 bytes for each message, and next to none for
// those that are delivered and acked once.
type Recorder struct {
	event.NopLoad

	newest atomic.Int64 // the highest sequence that was due

	mu          sync.Mutex // guards all below
	onWire      bool
	blind       string // why some traffic was not parsed
	connections int64
	trails      sparse.Table[trail]
	republished sparse.Table[bool] // by the producer
	loops       loops
	queues      queues
	routes      routes
	stopped     bool // the run has begun to stop the service
}

// NewRecorder returns a recorder for a service that is observed on the wire, or from outside.
func NewRecorder(onWire bool) *Recorder {
	return &Recorder{onWire: onWire, loops: loops{}, queues: queues{byName: map[string]*queue{}}, routes: routes{byAddress: map[address]*route{}}}
}

// Arrived implements event.LoadObserver.
func (r *Recorder) Arrived(e event.Arrival) {
	if e.Seq > r.newest.Load() {
		r.newest.Store(e.Seq) // a lost update is far below maxAhead
	}
}

// Sent implements event.LoadObserver.
func (r *Recorder) Sent(e event.Sent) {
	if !e.Republish || e.Seq < 0 {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.republished.Set(e.Seq, true)
}

// Observe implements wiretap.Observer.
func (r *Recorder) Observe(e *wiretap.Event) {
	r.mu.Lock()
	defer r.mu.Unlock()
	switch e.Kind {
	case wiretap.Connected:
		r.connections++
	case wiretap.Blind:
		r.blind = cmp.Or(r.blind, e.Text)
	case wiretap.Disconnected, wiretap.ChannelFailed:
		r.queues.closed(e)
		r.routes.closed(e)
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

func (r *Recorder) ours(e *wiretap.Event) bool {
	return e.Seq >= 0 && e.Seq <= r.newest.Load()+maxAhead
}

func (r *Recorder) delivered(e *wiretap.Event) {
	if !r.ours(e) {
		return
	}
	q := r.queues.delivered(e)
	t := r.trails.At(e.Seq)
	t.deliver(e, q.id, r.republished.At(e.Seq))
	r.trails.Set(e.Seq, t)
}

func (r *Recorder) settled(e *wiretap.Event) {
	if !r.ours(e) {
		return
	}
	r.queues.settled(e)
	t := r.trails.At(e.Seq)
	t.settle(e, r.stopped)
	r.trails.Set(e.Seq, t)
	if e.Kind == wiretap.Rejected && e.Requeue {
		r.loops.add(e.Seq, e.At)
	}
}

func (r *Recorder) published(e *wiretap.Event) {
	if !r.ours(e) {
		return
	}
	t := r.trails.At(e.Seq)
	t.publish(e, r.routes.count(e).id)
	r.trails.Set(e.Seq, t)
}

// Busy reports whether the service holds deliveries that it may still settle. It may until it has been idle for grace longer than any delivery took.
func (r *Recorder) Busy(now time.Time, grace time.Duration) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.ContainsFunc(r.queues.used, func(q *queue) bool { return q.held > 0 && !q.stalled(now, grace) })
}

// Stopping records the state of the consumers before the run stops the service. The deliveries that it releases afterwards are those that it
// held. grace is as for Busy.
func (r *Recorder) Stopping(now time.Time, grace time.Duration) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.stopped = true
	for _, q := range r.queues.byName {
		q.atStop = q.state(now, grace)
	}
}

// Missed records why some traffic was not seen, where no event tells, such as a connection that bypassed the proxy. "" changes nothing.
func (r *Recorder) Missed(reason string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.blind = cmp.Or(r.blind, reason)
}

// complete reports whether every event of the service was seen.
func (r *Recorder) complete() bool { return r.onWire && r.blind == "" }
