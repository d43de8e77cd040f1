package delays

import (
	"strings"
	"testing"
	"time"

	"spillway/internal/observe/wiretap"
)

// wire plays a sequential service with a handler of 10 ms, whose delay of 10 s is shortened to 1 s.
type wire struct {
	*Recorder
	now, deliveredAt time.Time
	seq              int64
	queue            string
}

const handler = 10 * time.Millisecond

func (w *wire) emit(e wiretap.Event) {
	e.At, e.Seq, e.Queue, e.DeliveredAt = w.now, w.seq, w.queue, w.deliveredAt
	w.Observe(&e)
}

// deliver delivers the message from a queue, and lets the service hold it.
func (w *wire) deliver(queue string, held time.Duration) {
	w.queue, w.deliveredAt = queue, w.now
	w.emit(wiretap.Event{Kind: wiretap.Delivered})
	w.now = w.now.Add(held)
}

func (w *wire) ack() { w.emit(wiretap.Event{Kind: wiretap.Acked}) }

// forward publishes a copy, and acks the delivery.
func (w *wire) forward(key string, expiration time.Duration) {
	r := route{toWork: true}
	if key == "retry" {
		r = route{delays: []string{key}, timed: expiration == 0, onlyDelays: true}
	}
	w.recordPublish(address{key: key}, &r, expiration)
	w.emit(wiretap.Event{Kind: wiretap.Published, RoutingKey: key, Expiration: w.shorten(expiration)})
	w.ack()
}

func (w *wire) retry(expiration time.Duration) {
	w.deliver("work", handler)
	w.forward("retry", expiration)
}

func TestRecorder_findsDelaysThatWereNotShortened(t *testing.T) {
	t.Parallel()
	requeue := func(w *wire, held time.Duration) {
		w.deliver("work", held)
		w.emit(wiretap.Event{Kind: wiretap.Rejected, Requeue: true})
	}
	for name, c := range map[string]struct {
		fail func(w *wire)
		want string
	}{
		"a delay queue":        {func(w *wire) { w.retry(0) }, ""},
		"growing expirations":  {func(w *wire) { w.retry(10 * time.Second); w.retry(30 * time.Second) }, ""},
		"an immediate requeue": {func(w *wire) { requeue(w, handler); w.retry(0) }, ""},
		"a reject":             {func(w *wire) { w.deliver("work", handler); w.emit(wiretap.Event{Kind: wiretap.Rejected}) }, ""},
		"no retry":             {func(*wire) {}, "no retry passed a delay queue; if the service retries without the broker"},
		"a consumed queue": {func(w *wire) {
			w.deliver("work", handler)
			w.forward("work.DQ", 0)
			w.deliver("work.DQ", time.Second)
			w.forward("work", 0)
		}, "sent back 30 messages in another way"},
		"a sleep before a requeue": {func(w *wire) { requeue(w, time.Second); w.retry(0) }, "about 30 of 60 retries waited outside"},
		"a sleep before a retry":   {func(w *wire) { w.deliver("work", time.Second); w.forward("retry", 0) }, "for at least 1.00 s"},
		"a timer after the delay":  {func(w *wire) { w.retry(0); w.deliver("work", 9*time.Second); w.ack(); w.seq += 100 }, "for at least 9.00 s"},
		"Celery's delay queues": {func(w *wire) {
			w.recordPublish(address{}, &route{delays: []string{"celery_delayed_0"}, timed: true}, 0)
		}, "original ETA"},
		"a multiplied expiration": {func(w *wire) { w.retry(100 * time.Second); w.retry(30 * time.Second) }, "shortened twice"},
		"a short expiration":      {func(w *wire) { w.retry(200 * time.Millisecond) }, "the smallest usable value is 0.3"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := &wire{Recorder: newRecorder(0.1), now: time.Unix(1, 0)}
			w.setQueues(map[string]time.Duration{"retry": 10 * time.Second})
			w.recordWorkQueue(nil, map[string]bool{"work": true})
			for w.seq = range 30 {
				c.fail(w)
				w.deliver("work", handler)
				w.ack()
			}
			w.seq = 1000 // a message that succeeds at once
			w.deliver("work", handler)
			w.ack()
			if got := w.Evidence(true).Incomplete().Message(); !strings.Contains(got, c.want) || (got == "") != (c.want == "") {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}

func TestRecorder_handlerTimeExcludesThePrefetchWait(t *testing.T) {
	t.Parallel()
	r, start := newRecorder(0.1), time.Unix(1, 0)
	for seq := range int64(minHandlerSamples) {
		r.Observe(&wiretap.Event{Kind: wiretap.Delivered, Seq: seq, At: start})
	}
	for seq := range int64(minHandlerSamples) {
		if early := r.Evidence(false).Handler; early != 0 {
			t.Fatalf("handler time %v from %d samples", early, seq)
		}
		r.Observe(&wiretap.Event{Kind: wiretap.Acked, Seq: seq, DeliveredAt: start, At: start.Add(time.Duration(seq+1) * handler)})
	}
	if got := r.Evidence(false).Handler; got != handler {
		t.Errorf("handler time %v, want %v", got, handler)
	}
}

// TestRecorder_seesATimerBehindAFullWindow has a service hold 100 retries for 9 s each, while it handles a later one.
func TestRecorder_seesATimerBehindAFullWindow(t *testing.T) {
	t.Parallel()
	w := &wire{Recorder: newRecorder(0.1), now: time.Unix(1, 0)}
	for w.seq = range 101 {
		w.retry(0)
	}
	heldSince := w.now
	for w.seq = range 100 {
		w.deliver("work", 0)
	}
	w.seq, w.now = 100, w.now.Add(handler)
	w.deliver("work", handler)
	w.ack()
	w.now, w.deliveredAt = w.now.Add(9*time.Second), heldSince
	for w.seq = range 100 {
		w.ack()
	}
	if got := w.Evidence(true).Held; got != 9*time.Second {
		t.Errorf("held for %v, want 9s", got)
	}
}
