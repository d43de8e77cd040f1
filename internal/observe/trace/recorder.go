// Package trace builds traces of messages and exports them to an OpenTelemetry receiver. A trace
// runs from a message's due time through its publishes, attempts and retry tiers to its effect or
// the parking queue.
//
// Every n-th message is sampled, by sequence number. The slowest, parked and lost messages are
// traced too, but they are not known in advance. A Recorder therefore keeps compact steps, bounded
// by MaxMemory, for every open message: one for which more events are expected. It builds the trace
// of a sampled message when that message ends, and the others at the end of the run. Recording an
// event never waits for the receiver: a trace that does not fit in memory or in the queue is
// dropped and counted.
//
// A step has three times, each 0 until it is recorded, and a byte of detail. Their meaning depends on its kind:
//
//	kind       since     from             to                detail
//	published  due       sent             broker's reply    broker.Outcome
//	delivered  received  handler started  handler returned  event.Result, or 0 if released unhandled
//	retried    -         entered a tier   delay expires     the tier's index
//	parked     -         parked           -                 1-based index into reasons
//
// A message's first step is its first publish. It also holds the marks, which are flags of the whole message. A step is
// late if it comes after the message's trace was built, as that of a duplicate delivery can.
package trace

import (
	"sync"
	"sync/atomic"
	"time"

	"spillway/internal/broker"
	"spillway/internal/broker/topology"
	"spillway/internal/event"
	"spillway/internal/sys/notify"
)

// Config configures a Recorder.
type Config struct {
	Endpoint    Endpoint
	SampleEvery int64 // sample every n-th message; at least 1

	Run, Profile, Version string // Version is spillway's
	Clock                 *event.Clock
	System                string // the broker, as named by OpenTelemetry's messaging conventions
	Server                string // the broker's host; "" if there are several
	Plan                  *topology.Plan
	RetriesByCopy         bool                                              // retries publish a copy instead of returning the message
	ParksByReject         bool                                              // parking rejects the message instead of publishing a copy
	Message               func(seq int64, due time.Duration) broker.Message // returns the message as published; the body may be missing

	retryKey string // see retryRoutingKey
}

// Recorder implements event.LoadObserver and event.WorkObserver, and is safe for concurrent use.
// Call New, and Close when done.
type Recorder struct {
	event.NopLoad
	event.NopWork

	cfg     Config
	slots   *slotTable
	shards  [shards]shard // messages that are not in a slot
	slowest slowest
	traced  atomic.Int64 // number of messages with a trace
	dropped atomic.Int64 // number of messages whose trace or steps were dropped

	queue      chan message  // ended messages that await tracing
	batchReady chan struct{} // signalled when the queue holds a batch
	exporter   *exporter
	writer     *writer
	endTimeout time.Duration // timeout of End if the receiver is healthy
	closeOnce  sync.Once
	quit       chan struct{} // closed when no more messages will be queued
	stopped    chan struct{} // closed when the last trace has been written
}

// message is the input for one trace.
type message struct {
	seq       int64
	due       time.Duration
	tracedFor string
	late      bool          // holds only steps that came after its trace was built
	queued    bool          // already queued for tracing
	took      time.Duration // from due time to effect; 0 without an effect, or during warm-up
	steps     []step
}

// Reasons for a trace.
const (
	Sampled = "sample"
	Slowest = "slowest"
	Parked  = "parked"
	Lost    = "lost"
)

// Limits of the queue of ended messages, which takes a few hundred kilobytes. Traces are built in
// batches, because that takes a fraction of the CPU time of building each one as its message ends.
const (
	queueSize = 1024 // capacity
	batchSize = 64   // queue length that wakes the writer; fewer messages wait for the next tick
)

// New returns a Recorder that is ready for events. It does not connect yet.
func New(cfg Config) *Recorder {
	cfg.retryKey = retryRoutingKey(cfg.Plan)
	r := &Recorder{
		cfg: cfg, slots: new(slotTable), queue: make(chan message, queueSize), batchReady: make(chan struct{}, 1), exporter: newExporter(cfg.Endpoint), endTimeout: endTimeout,
		quit: make(chan struct{}), stopped: make(chan struct{}),
	}
	r.writer = newWriter(&r.cfg, r.exporter)
	go r.runWriter()
	return r
}

// runWriter builds and sends traces until quit is closed.
func (r *Recorder) runWriter() {
	defer close(r.stopped)
	tick := time.Tick(sendInterval)
	for {
		select {
		case <-r.batchReady:
			r.writeQueued()
		case <-tick:
			r.writeQueued()
			r.writer.send()
		case <-r.quit:
			r.writeQueued()
			r.writer.send()
			r.exporter.close()
			return
		}
	}
}

func (r *Recorder) writeQueued() {
	for len(r.queue) > 0 {
		m := <-r.queue
		r.writer.write(&m)
	}
}

// wakeWriter wakes the writer if a batch is ready. Call it after adding to the queue.
func (r *Recorder) wakeWriter() {
	if len(r.queue) < batchSize {
		return
	}
	notify.Send(r.batchReady)
}

// Close stops the Recorder and drops unsent traces.
func (r *Recorder) Close() {
	r.exporter.abort()
	r.flush()
}

// flush stops the writer, and returns when all traces are sent or dropped.
func (r *Recorder) flush() {
	r.closeOnce.Do(func() {
		close(r.quit)
		<-r.stopped
	})
}

func (r *Recorder) sampled(seq int64) bool { return seq%r.cfg.SampleEvery == 0 }
