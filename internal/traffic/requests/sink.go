package requests

import (
	"context"
	"runtime"
	"sync"
	"time"

	"spillway/internal/broker"
	"spillway/internal/event"
	"spillway/internal/validate/orders"
	"spillway/loadgen"
	"spillway/loadgen/publish"
)

// sink implements loadgen.Sink. Each request in flight has a sender, which then waits for another.
type sink struct {
	*Tracker
	messages publish.Messages
	next     chan publish.Arrival // unbuffered: a send succeeds only if a sender is idle
	finished chan struct{}
	senders  sync.WaitGroup
	started  int // senders; belongs to the caller of Offer

	ctx   context.Context // of the requests
	abort context.CancelFunc
}

// Sink returns the sink that sends the messages as requests. observer receives their arrivals, and the
// service's publishes.
func (t *Tracker) Sink(messages publish.Messages, observer event.LoadObserver) loadgen.Sink {
	t.observer = observer
	s := &sink{Tracker: t, messages: messages, next: make(chan publish.Arrival), finished: make(chan struct{})}
	s.ctx, s.abort = context.WithCancel(context.Background())
	return s
}

// Offer implements loadgen.Sink.
func (s *sink) Offer(a publish.Arrival) {
	s.mu.Lock()
	if s.began.IsZero() {
		s.began = time.Now()
	}
	s.requests = append(s.requests, request{Request: orders.Request{Due: a.Scheduled, Keyless: s.cfg.Profile.Request.Key != ""}, warmup: a.Warmup})
	s.mu.Unlock()
	s.observer.Arrived(event.Arrival{Seq: a.Seq, Scheduled: a.Scheduled, Warmup: a.Warmup})
	select {
	case s.next <- a:
		return
	default:
	}
	if s.started == maxInFlight {
		s.responded(a, s.wiring.Clock.Now(), response{class: orders.Unsent, status: statusShed})
		return
	}
	s.started++
	s.senders.Go(func() {
		for more := true; more; a, more = <-s.next {
			s.send(a)
		}
	})
}

func (s *sink) send(a publish.Arrival) {
	m := s.render(s.messages, a.Seq, a.Scheduled)
	sent := s.wiring.Clock.Now()
	if !a.Warmup {
		s.wiring.Latencies.ScheduleLag.Record(sent - a.Scheduled)
	}
	r := s.client.do(s.ctx, m)
	if s.repeats.Load() && s.isRepeatable(r.class) {
		r = s.repeat(a.Seq, m, r)
	}
	s.responded(a, sent, r)
}

func (s *sink) isRepeatable(class orders.Class) bool {
	return class == orders.Unknown || (class == orders.Accepted && s.cfg.Profile.Request.Idempotent)
}

// repeat sends a request again, as a client does that has got no response. A success stands, whatever follows it.
func (s *sink) repeat(seq int64, m *broker.Message, first response) response {
	second := s.client.do(s.ctx, m)
	s.repeated.Add(1)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.at(seq).Resent = true
	s.learnKey(second.key, seq)
	if first.class == orders.Accepted || second.class == orders.Unsent {
		return first
	}
	return second
}

// RepeatRequests starts or ends the fault service.repeated-request.
func (t *Tracker) RepeatRequests(on bool) { t.repeats.Store(on) }

// Repeated returns the number of requests that were sent twice.
func (t *Tracker) Repeated() int64 { return t.repeated.Load() }

// render builds a request, and learns its values of {{uuid}}.
func (t *Tracker) render(messages publish.Messages, seq int64, due time.Duration) *broker.Message {
	m := new(broker.Message)
	messages.Make(m, nil, seq, due, due) // a new body, since the transport may read it after the response
	t.names.Learn(seq, string(m.Body))
	t.names.Learn(seq, m.RoutingKey)
	for _, h := range m.Extras.Headers {
		t.names.Learn(seq, h.Value)
	}
	return m
}

func (t *Tracker) responded(a publish.Arrival, sent time.Duration, r response) {
	w := &t.wiring
	now := w.Clock.Now()
	if !a.Warmup && r.class != orders.Unsent { // a timeout counts too, or an overload would look faster
		w.Latencies.Response.Record(now - a.Scheduled - r.renewal)
	}
	w.Responded(r.class.String(), r.status)
	w.Timeline.Requested(a.Seq, sent, now, r.status)

	t.mu.Lock()
	defer t.mu.Unlock()
	q := t.at(a.Seq)
	q.Class = r.class
	q.Redirect = r.redirect
	q.Responded = now
	t.learnKey(r.key, a.Seq)
	if r.onReuse {
		t.brokenOnReuse++
		t.client.closes.Store(len(t.cfg.Profile.Faults) == 0) // otherwise a fault may have broken it
	}
	t.byStatus[r.status]++
	switch {
	case r.class == orders.Unsent:
		t.observer.Shed(a.Seq, now)
	case r.class != orders.Accepted && q.publishes == 0: // so that it does not age; an event revives it
		w.Enqueued(a.Seq, false)
	}
}

// Finish implements loadgen.Sink.
func (s *sink) Finish() {
	close(s.next)
	close(s.finished)
}

// ballast raises the heap's goal, and so makes garbage collections rarer. net/http allocates some kilobytes
// for each request, and on a small heap the collections would delay over 1 % of 1,000 requests/s.
const ballast = 32 << 20

// Run implements loadgen.Sink.
func (s *sink) Run(ctx context.Context) error {
	defer runtime.KeepAlive(make([]byte, ballast))
	defer s.abort()
	defer context.AfterFunc(ctx, s.abort)()
	<-s.finished
	s.senders.Wait()
	return ctx.Err()
}
