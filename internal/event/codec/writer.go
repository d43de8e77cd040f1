// Package codec writes events as bytes and reads them again, for processes that tell another one all that they hear.
//
// An event is a byte for its kind, then its fields, numbers as varints. Sequences and times are differences to those of the event before, so most of
// them take one to three bytes. Both ends are of the same build: the format has no versions.
// Values of encoding/gob take at least three times as long, and twice the bytes.
package codec

import (
	"sync"
	"time"

	"spillway/internal/broker"
	"spillway/internal/event"
)

// maxWaiting bounds the bytes that wait to be taken: those of 3 s at 25,000 messages a second. On their way they are copied twice, so a process has 16 MiB
// of them at most, and the lead has 8 MiB at most for each instance.
const maxWaiting = 4 << 20

// Writer hears events of all kinds and keeps them as bytes until they are taken. Who has more to tell than it keeps waits, as for any slow observer. It is
// safe for concurrent use; call NewWriter.
type Writer struct {
	mu    sync.Mutex
	room  sync.Cond // of mu: what was there is taken
	to    codec     // guarded by mu
	first time.Time // when the first of it was heard; guarded by mu
	over  bool      // nothing more is taken; guarded by mu
	heard chan struct{}
}

// NewWriter returns a writer that has heard nothing.
func NewWriter() *Writer {
	w := &Writer{heard: make(chan struct{}, 1)}
	w.room.L = &w.mu
	return w
}

// gather is how long an event waits for others to travel with: far below what a person or a probe sees.
const gather = 2 * time.Millisecond

// Pass calls f, which is to take what was heard, whenever there is something and a moment has passed. It returns when done is closed, which is for the time
// when nobody has anything to tell any more.
func (w *Writer) Pass(done <-chan struct{}, f func()) {
	gathered := time.NewTimer(0)
	defer gathered.Stop()
	for {
		select {
		case <-done:
			return
		case <-w.heard:
		}
		gathered.Reset(gather)
		select {
		case <-done:
			return
		case <-gathered.C:
		}
		f()
	}
}

// Take returns what was heard since the last call, for a Reader, and when the first of it was. The memory of scratch is used for what comes next.
func (w *Writer) Take(scratch []byte) (taken []byte, first time.Time) {
	w.mu.Lock()
	defer w.mu.Unlock()
	taken, first = w.to.bytes, w.first
	w.to = codec{bytes: scratch[:0]}
	w.room.Broadcast()
	select {
	case <-w.heard: // it was for what is taken now
	default:
	}
	return taken, first
}

// Hold keeps everybody who has something to tell from now on, for ever: the process is about to be killed, and must do nothing that nobody hears of.
func (w *Writer) Hold() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.over = true
}

// begin takes the lock for one event.
func (w *Writer) begin(k kind) *codec {
	w.mu.Lock()
	for len(w.to.bytes) >= maxWaiting {
		w.room.Wait()
	}
	if w.over {
		w.mu.Unlock()
		select {}
	}
	if len(w.to.bytes) == 0 {
		w.first = time.Now()
	}
	w.to.bytes = append(w.to.bytes, byte(k))
	return &w.to
}

func (w *Writer) end() {
	w.mu.Unlock()
	select {
	case w.heard <- struct{}{}:
	default: // a token is there already
	}
}

// Arrived implements event.LoadObserver.
func (w *Writer) Arrived(e event.Arrival) {
	w.begin(arrived).arrival(&e)
	w.end()
}

// Shed implements event.LoadObserver.
func (w *Writer) Shed(seq int64, at time.Duration) {
	w.begin(shed).message(&seq, &at)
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
	w.begin(risked).message(&seq, &at)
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

// Linked implements event.LinkObserver.
func (w *Writer) Linked(e event.Link) {
	w.begin(linked).linked(&e)
	w.end()
}

// Unconfirmed implements event.LinkObserver.
func (w *Writer) Unconfirmed(role string, o broker.Outcome, why string) {
	w.begin(unconfirmed).unconfirmed(&role, &o, &why)
	w.end()
}

// Reconnected implements event.LinkObserver.
func (w *Writer) Reconnected(role string, at time.Duration) {
	w.begin(reconnected).changed(&role, &at)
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
	w.begin(breakerChanged).changed(&state, &at)
	w.end()
}
