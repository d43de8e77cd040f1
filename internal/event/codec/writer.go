// Package codec serialises events, so that one process can forward its events to another.
//
// An event is one byte for its kind, followed by its fields, with numbers as varints. Sequence
// numbers and times are delta-encoded against the previous event, so most take one to three bytes.
// The format is not versioned: both ends must be the same build. encoding/gob takes at least three
// times as long, and twice the bytes.
package codec

import (
	"sync"
	"time"

	"spillway/internal/broker"
	"spillway/internal/event"
	"spillway/internal/sys/notify"
)

// maxBuffered bounds the buffer, in bytes, to 3 s of events at 25,000 msg/s. The bytes are copied
// twice in transit, so a sending process holds at most 16 MiB, and the lead (the process that
// collects the events) at most 8 MiB per instance.
const maxBuffered = 4 << 20

// Writer observes all kinds of event and buffers them, encoded, until Take is called. Emitters
// block while the buffer is full. It is safe for concurrent use; call NewWriter.
type Writer struct {
	mu      sync.Mutex
	notFull sync.Cond // on mu; signalled by Take
	encoder codec     // guarded by mu
	first   time.Time // time of the first buffered event; guarded by mu
	frozen  bool      // set by Freeze; guarded by mu
	pending chan struct{}
}

// NewWriter returns an empty writer.
func NewWriter() *Writer {
	w := &Writer{pending: make(chan struct{}, 1)}
	w.notFull.L = &w.mu
	return w
}

// linger is how long an event waits to be batched with others. It is far below what a user or a
// probe can notice.
const linger = 2 * time.Millisecond

// Run calls f, which should call Take, shortly after events arrive. It returns when done is closed,
// which must happen only after the last event.
func (w *Writer) Run(done <-chan struct{}, f func()) {
	timer := time.NewTimer(0)
	defer timer.Stop()
	for {
		select {
		case <-done:
			return
		case <-w.pending:
		}
		timer.Reset(linger)
		select {
		case <-done:
			return
		case <-timer.C:
		}
		f()
	}
}

// Take returns the events buffered since the last call, encoded for a Reader, and the time of the
// first one. It reuses scratch as the next buffer.
func (w *Writer) Take(scratch []byte) (batch []byte, first time.Time) {
	w.mu.Lock()
	defer w.mu.Unlock()
	batch = w.encoder.bytes
	first = w.first
	w.encoder = codec{bytes: scratch[:0]}
	w.notFull.Broadcast()
	select {
	case <-w.pending: // the signal was for this batch
	default:
	}
	return batch, first
}

// Freeze blocks every later emitter for ever. Call it just before the process is killed, so that
// the process does nothing that goes unreported.
func (w *Writer) Freeze() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.frozen = true
}

// begin takes the lock, waits for room in the buffer, and starts an event of kind k. The caller
// encodes the fields and then calls end.
func (w *Writer) begin(k kind) *codec {
	w.mu.Lock()
	for len(w.encoder.bytes) >= maxBuffered {
		w.notFull.Wait()
	}
	if w.frozen {
		w.mu.Unlock()
		select {}
	}
	if len(w.encoder.bytes) == 0 {
		w.first = time.Now()
	}
	w.encoder.bytes = append(w.encoder.bytes, byte(k))
	return &w.encoder
}

func (w *Writer) end() {
	w.mu.Unlock()
	notify.Send(w.pending)
}

// Arrived implements event.LoadObserver.
func (w *Writer) Arrived(e event.Arrival) {
	w.begin(arrived).arrival(&e)
	w.end()
}

// Shed implements event.LoadObserver.
func (w *Writer) Shed(seq int64, at time.Duration) {
	w.begin(shed).seqAndTime(&seq, &at)
	w.end()
}

// Sent implements event.LoadObserver.
func (w *Writer) Sent(e event.Sent) {
	w.begin(sent).sent(&e)
	w.end()
}

// Settled implements event.LoadObserver.
func (w *Writer) Settled(e event.Settled) {
	w.begin(settled).settled(&e)
	w.end()
}

// Delivered implements event.WorkObserver.
func (w *Writer) Delivered(e event.Delivered) {
	w.begin(delivered).delivered(&e)
	w.end()
}

// Handled implements event.WorkObserver.
func (w *Writer) Handled(e event.Handled) {
	w.begin(handled).handled(&e)
	w.end()
}

// Retried implements event.WorkObserver.
func (w *Writer) Retried(e event.Retried) {
	w.begin(retried).retried(&e)
	w.end()
}

// Parked implements event.WorkObserver.
func (w *Writer) Parked(e event.Parked) {
	w.begin(parked).parked(&e)
	w.end()
}

// Risked implements event.WorkObserver.
func (w *Writer) Risked(seq int64, at time.Duration) {
	w.begin(risked).seqAndTime(&seq, &at)
	w.end()
}

// Released implements event.WorkObserver.
func (w *Writer) Released(e event.Released) {
	w.begin(released).released(&e)
	w.end()
}

// Acked implements event.WorkObserver.
func (w *Writer) Acked(n int, at time.Duration) {
	w.begin(acked).acked(&n, &at)
	w.end()
}

// Republished implements event.WorkObserver.
func (w *Writer) Republished(o broker.Outcome, at time.Duration) {
	w.begin(republished).republished(&o, &at)
	w.end()
}

// ConnChanged implements event.LinkObserver.
func (w *Writer) ConnChanged(e event.ConnState) {
	w.begin(connChanged).connState(&e)
	w.end()
}

// Unconfirmed implements event.LinkObserver.
func (w *Writer) Unconfirmed(role string, o broker.Outcome, why string) {
	w.begin(unconfirmed).unconfirmed(&role, &o, &why)
	w.end()
}

// Reconnected implements event.LinkObserver.
func (w *Writer) Reconnected(role string, at time.Duration) {
	w.begin(reconnected).nameAndTime(&role, &at)
	w.end()
}

// ConsumerCancelled implements event.LinkObserver.
func (w *Writer) ConsumerCancelled(at time.Duration) {
	w.begin(cancelled).times(&at)
	w.end()
}

// Blocked implements event.LinkObserver.
func (w *Writer) Blocked(role string, on bool, at time.Duration) {
	w.begin(blocked).blocked(&role, &on, &at)
	w.end()
}

// BreakerChanged implements event.BreakerObserver.
func (w *Writer) BreakerChanged(state string, at time.Duration) {
	w.begin(breakerChanged).nameAndTime(&state, &at)
	w.end()
}
