// Package recorder records the events of every message of a run, and after the audit extracts the
// timelines of those with a problem.
//
// Which messages matter is only known after the audit, so all events are encoded into blocks, about
// 8 bytes each, which a goroutine appends to an unlinked temporary file. Recording an event locks
// one of several shards, allocates nothing and never waits for the disk. A block that cannot be
// stored is dropped, and the timelines that it may have belonged to are marked incomplete.
package recorder

import (
	"sync/atomic"
	"time"

	"spillway/internal/broker"
	"spillway/internal/event"
	"spillway/internal/observe/wiretap"
	"spillway/internal/result/journal"
)

// Config configures a Recorder.
type Config struct {
	Run         string
	Clock       *event.Clock
	Start       time.Duration // when the first message is due
	TempDir     string
	Key         journal.KeyTemplate
	UserService bool                // a user's service consumes the messages, not the built-in workers
	FromCommits bool                // only its commits can tell which messages it has handled
	Requests    bool                // the service publishes the messages, which the proxy reports
	EndsAtQueue bool                // see profile.Profile.EndsAtQueue
	Unchecked   func() bool         // reports at the end whether its effects were not checked; may be nil
	Redact      func(string) string // masks secrets
}

// Recorder records the events of every message. It is an event.LoadObserver, an event.WorkObserver
// and a wiretap.Observer, and the methods of those interfaces are safe for concurrent use.
type Recorder struct {
	cfg          Config
	shards       [shardCount]shard
	spool        *spool
	onWire       atomic.Bool            // the wiretap proxy has seen a connection of the service
	parseFailure atomic.Pointer[string] // why the proxy first failed to parse a connection
}

// New returns a recorder. The caller must close it.
func New(cfg Config) *Recorder {
	r := &Recorder{cfg: cfg, spool: newSpool(cfg.TempDir)}
	for i := range r.shards {
		r.shards[i].spool = r.spool
	}
	return r
}

// stop makes the recorder ignore further events, and waits until the full blocks are stored.
func (r *Recorder) stop() {
	for i := range r.shards {
		r.shards[i].close()
	}
	r.spool.stop()
}

// Close stops recording and releases the temporary file. It may be called more than once.
func (r *Recorder) Close() {
	r.stop()
	r.spool.close()
}

func (r *Recorder) record(seq int64, e entry) {
	if seq >= 0 { // otherwise it is not a message of this run
		r.shards[seq%shardCount].record(seq, &e)
	}
}

// recordWorker records an event that only built-in workers report first-hand. For a user's service
// it does nothing: there the event is only inferred, or the proxy reports it too.
func (r *Recorder) recordWorker(seq int64, e entry) {
	if !r.cfg.UserService {
		r.record(seq, e)
	}
}

// Arrived records when a message was due.
func (r *Recorder) Arrived(e event.Arrival) { r.record(e.Seq, entry{kind: due, at: e.Scheduled}) }

// Shed records that the producer dropped a message without sending it.
func (r *Recorder) Shed(seq int64, at time.Duration) { r.record(seq, entry{kind: shed, at: at}) }

// Sent records a publish by the producer.
func (r *Recorder) Sent(e event.Sent) {
	if !r.cfg.Requests {
		r.record(e.Seq, entry{kind: sent, at: e.At, flag: e.Republish})
	}
}

// Settled records the outcome of a publish by the producer.
func (r *Recorder) Settled(e event.Settled) {
	switch {
	case r.cfg.Requests:
	case e.Outcome == broker.Confirmed:
		r.record(e.Seq, entry{kind: confirmed, at: e.At})
	default:
		r.record(e.Seq, entry{kind: unconfirmed, at: e.At, text: e.Outcome.String()})
	}
}

// Requested records an HTTP request, with its status or why it had no response.
func (r *Recorder) Requested(seq int64, sent, ended time.Duration, outcome string) {
	r.record(seq, entry{kind: requested, at: sent})
	r.record(seq, entry{kind: responded, at: ended, text: outcome})
}

// Delivered records a delivery to a built-in worker.
func (r *Recorder) Delivered(e event.Delivered) {
	r.recordWorker(e.Seq, entry{kind: delivered, at: e.At, number: int64(e.Attempt), flag: e.Redelivered})
}

// Handled records the result of an attempt. For a user's service, it records only that the message
// was applied.
func (r *Recorder) Handled(e event.Handled) {
	if r.cfg.UserService {
		if e.Result == event.Applied && !r.cfg.EndsAtQueue {
			r.record(e.Seq, entry{kind: done, at: e.Finished, flag: r.cfg.FromCommits})
		}
		return
	}
	r.record(e.Seq, entry{kind: handled, at: e.Finished, text: e.Result.String(), extra: e.Error})
}

// Committed records a commit of a user's service, with the tables that it changed.
func (r *Recorder) Committed(seq int64, at time.Duration, tables string) {
	r.record(seq, entry{kind: committed, at: at, text: tables})
}

// Retried records that a built-in worker scheduled a retry.
func (r *Recorder) Retried(e event.Retried) {
	r.recordWorker(e.Seq, entry{kind: retried, at: e.At, number: int64(e.Delay), text: e.Tier})
}

// Parked records that a message was moved to the parking queue.
func (r *Recorder) Parked(e event.Parked) {
	r.record(e.Seq, entry{kind: parked, at: e.At, text: e.Reason, flag: e.ByBroker})
}

// Risked records that a built-in worker's delivery was acked before its work was done.
func (r *Recorder) Risked(seq int64, at time.Duration) {
	r.recordWorker(seq, entry{kind: ackedEarly, at: at})
}

// Released records that a built-in worker gave up a delivery without finishing it.
func (r *Recorder) Released(e event.Released) { r.recordWorker(e.Seq, entry{kind: released, at: e.At}) }

// Acked does nothing, because the event names no message.
func (r *Recorder) Acked(int, time.Duration) {}

// Republished does nothing, because the event names no message.
func (r *Recorder) Republished(broker.Outcome, time.Duration) {}

// Observe records an event that the proxy saw between a user's service and the broker.
func (r *Recorder) Observe(e *wiretap.Event) {
	out := entry{at: r.cfg.Clock.Offset(e.At), text: e.Queue}
	switch e.Kind {
	case wiretap.Connected:
		r.onWire.Store(true)
		return
	case wiretap.Blind:
		r.onWire.Store(true)
		r.parseFailure.CompareAndSwap(nil, new(e.Text))
		return
	case wiretap.Delivered:
		out.kind = wireDelivered
		out.flag = e.Redelivered
		out.number = int64(e.Connection)
		if e.AutoAck {
			out.kind = wireAutoAcked
		}
	case wiretap.Acked:
		out.kind = wireAcked
	case wiretap.Rejected:
		out.kind = wireRejected
		out.flag = e.Requeue
	case wiretap.Released:
		out.kind = wireReleased
	case wiretap.Published:
		out.kind = wirePublished
		out.flag = e.Confirming
	case wiretap.Confirmed:
		out.kind = wireConfirmed
	case wiretap.Nacked:
		out.kind = wireNacked
	case wiretap.Returned:
		out.kind = wireReturned
	default:
		return
	}
	if out.kind >= wirePublished {
		out.text = e.Exchange
		out.extra = e.RoutingKey
	}
	r.record(e.Seq, out)
}
