// Package trace makes traces of messages and sends them to a receiver of OpenTelemetry: from the instant at which a message was due through
// its publishes, attempts and retry tiers to its effect or to the parking lot.
//
// One message in so many has a trace, by its sequence. Nobody knows beforehand which will be the slowest, or which will be parked or lost. So a
// Recorder takes short notes of every open message, within Memory, and makes traces of notes: that of a sampled message when nothing more is
// expected of it, all others when the run is over. Nothing waits for the receiver: what does not fit is counted.
package trace

import (
	"sync"
	"sync/atomic"
	"time"

	"spillway/internal/broker"
	"spillway/internal/broker/topology"
	"spillway/internal/event"
)

// Config is what a Recorder needs.
type Config struct {
	Endpoint Endpoint
	Every    int64 // one message in so many has a trace, whatever becomes of it; at least 1

	Run, Profile, Version string // of this build
	Base                  *event.Clock
	System                string // the broker's product, as the messaging conventions of OpenTelemetry name it
	Server                string // its host; "" where there are several
	Plan                  *topology.Plan
	Copies                bool                                              // what is to be retried is published again, not returned
	Rejects               bool                                              // the same of parking
	Message               func(seq int64, due time.Duration) broker.Message // as it was published; its body may lack

	again string // see keyAgain
}

// Recorder implements event.LoadObserver and event.WorkObserver, and is safe for concurrent use. Call New, and Close when done.
type Recorder struct {
	event.NopLoad
	event.NopWork

	cfg     Config
	usuals  *usuals
	shards  [shards]shard // of all other messages
	slowest slowest
	made    atomic.Int64 // traces
	leftOut atomic.Int64 // messages without one, or without notes

	toMake    chan message  // those that have ended
	many      chan struct{} // has one when some of these wait
	receiver  *receiver
	writer    *writer
	endWithin time.Duration // what End may take where the receiver answers
	closing   sync.Once
	quit      chan struct{} // closed when no more will end
	over      chan struct{} // closed when the last trace is made
}

// message is one whose trace can be made.
type message struct {
	seq   int64
	due   time.Duration
	why   string
	late  bool          // the rest of it has been made into a trace before
	made  bool          // so has this
	took  time.Duration // from when it was due to its effect; 0 for one without, or that is not measured
	notes []note
}

// Reasons for a trace.
const (
	Sampled = "sample"
	Slowest = "slowest"
	Parked  = "parked"
	Lost    = "lost"
)

// Bounds of the ended messages that wait for their traces: some hundred kilobytes. Made one after the other, traces take a fraction of the time that
// each takes when it is made between other work.
const (
	queued = 1024 // at most
	atOnce = 64   // that are worth a beginning; fewer wait for the next beat
)

// New returns a Recorder that is ready to hear of messages. Nothing is connected yet.
func New(cfg Config) *Recorder {
	cfg.again = keyAgain(cfg.Plan)
	r := &Recorder{
		cfg: cfg, usuals: new(usuals), toMake: make(chan message, queued), many: make(chan struct{}, 1), receiver: newReceiver(cfg.Endpoint), endWithin: endWithin,
		quit: make(chan struct{}), over: make(chan struct{}),
	}
	r.writer = newWriter(&r.cfg, r.receiver)
	go r.write()
	return r
}

// write makes traces until there will be no more, and sends them.
func (r *Recorder) write() {
	defer close(r.over)
	beat := time.Tick(sendEvery)
	for {
		select {
		case <-r.many:
			r.writeWaiting()
		case <-beat:
			r.writeWaiting()
			r.writer.send()
		case <-r.quit:
			r.writeWaiting()
			r.writer.send()
			r.receiver.close()
			return
		}
	}
}

func (r *Recorder) writeWaiting() {
	for len(r.toMake) > 0 {
		m := <-r.toMake
		r.writer.write(&m)
	}
}

// wake has the traces made of what waits, if it is worth it. Who has added to that calls it.
func (r *Recorder) wake() {
	if len(r.toMake) < atOnce {
		return
	}
	select {
	case r.many <- struct{}{}:
	default: // somebody else did
	}
}

// Close ends what New began. What is not sent by then never will be.
func (r *Recorder) Close() {
	r.receiver.abort()
	r.flush()
}

// flush returns when all traces are sent, or given up.
func (r *Recorder) flush() {
	r.closing.Do(func() {
		close(r.quit)
		<-r.over
	})
}

func (r *Recorder) sampled(seq int64) bool { return seq%r.cfg.Every == 0 }
