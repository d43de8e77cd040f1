package workers

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"spillway/internal/broker"
	"spillway/internal/envelope"
	"spillway/internal/event"
	"spillway/workers/retry"
)

// republisher publishes the workers' copies to the retry tiers and the parking queue, and waits for
// each outcome. It has its own connection, because a broker under a memory alarm stops reading from
// publishing connections, and acks must still get through. At very high retry rates, this
// connection becomes the bottleneck. It is safe for concurrent use.
type republisher struct {
	base      *event.Clock
	observer  event.WorkObserver
	links     event.LinkObserver
	producer  *broker.Producer
	lastToken atomic.Uint64

	mu      sync.Mutex
	waiting map[uint64]chan broker.Settlement // one channel per in-flight publish, so at most one per message in a handler
}

func newRepublisher(cfg *Config) *republisher {
	base := cfg.Base
	links := cfg.Links
	name := fmt.Sprintf("republisher of worker %d", cfg.First)
	window := min(cfg.maxHandlers()*max(1, cfg.Batch.Size), broker.MaxWindow)
	r := &republisher{base: base, observer: cfg.Observer, links: links, waiting: map[uint64]chan broker.Settlement{}}
	r.producer = broker.NewProducer(broker.ProducerConfig{
		Driver: cfg.Driver, Name: "spillway-republisher", Window: window, Backoff: broker.ReconnectBackoff, Settled: r.settled,
		Flow:        event.Flow{Links: links, Clock: base, Role: "republisher"},
		OnConnState: func(err error) { links.ConnChanged(event.ConnStateOf("republisher", name, base.Now(), err)) },
		Reconnected: func() { links.Reconnected("republisher", base.Now()) },
	})
	return r
}

func (r *republisher) run(ctx context.Context) error { return r.producer.Run(ctx) }

// publish sends one message and returns its settlement. The outcome is Unknown after a timeout or
// when ctx is done.
func (r *republisher) publish(ctx context.Context, timeout time.Duration, m *broker.Message) broker.Settlement {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()

	token := r.lastToken.Add(1)
	result := make(chan broker.Settlement, 1) // buffered so that settled never blocks
	r.mu.Lock()
	r.waiting[token] = result
	r.mu.Unlock()

	s := broker.Settlement{Outcome: broker.Unknown}
	if r.producer.Publish(ctx, token, m) == nil {
		select {
		case s = <-result:
		case <-ctx.Done():
		}
	}

	if s.At.IsZero() {
		r.removeWaiter(token)
		s.At = time.Now()
	}

	if s.Outcome != broker.Confirmed {
		r.links.Unconfirmed("republisher", s.Outcome, s.Reason)
	}
	r.observer.Republished(s.Outcome, r.base.Offset(s.At))
	return s
}

func (r *republisher) settled(settlements []broker.Settlement) {
	for _, s := range settlements {
		if result := r.removeWaiter(s.Token); result != nil {
			result <- s
		}
	}
}

// removeWaiter removes and returns the channel on which the publish with this token waits, or nil
// if that publish has stopped waiting.
func (r *republisher) removeWaiter(token uint64) chan broker.Settlement {
	r.mu.Lock()
	defer r.mu.Unlock()
	result := r.waiting[token]
	delete(r.waiting, token)
	return result
}

// copyOf returns the copy to publish for a failed delivery, with the failure's metadata. It keeps
// the properties that a run's producer sets, except for the expiration.
func (s *Pool) copyOf(d *broker.Delivery, h handled) broker.Message {
	m := broker.Message{
		MessageID: d.MessageID, CorrelationID: d.CorrelationID, Type: d.Type, ContentType: d.ContentType,
		Timestamp: d.Timestamp, Priority: d.Priority, Headers: d.Headers, Body: d.Body,
	}

	m.Headers.Deadline = deadlineOf(d)
	f := &m.Headers.Failure
	f.Class, f.LastError = h.class.String(), h.err.Error()
	f.SchemaVersion = h.order.SchemaVersion
	f.Producer = h.order.Producer
	f.WorkerVersion = s.cfg.Version

	if f.FirstFailedAt == 0 {
		f.FirstFailedAt = s.cfg.Base.Micros(s.cfg.Base.Now())
		f.OriginalExchange = d.Exchange
		f.OriginalRoutingKey = d.RoutingKey
	}
	return m
}

// republishBackoff spaces the attempts to publish a copy that the broker does not confirm. The
// original stays unacked meanwhile, so faster attempts would only add load.
var republishBackoff = broker.Backoff{Min: 50 * time.Millisecond, Max: 5 * time.Second}

// publishCopy publishes a copy until the broker confirms it, and returns the time of the confirm.
// It returns false if the original's channel ends first.
func (s *Pool) publishCopy(ctx context.Context, m *broker.Message) (confirmedAt time.Duration, ok bool) {
	for tries := 0; ; tries++ {
		m.Headers.RetriedAt = s.cfg.Base.Micros(s.cfg.Base.Now())
		if result := s.republisher.publish(ctx, s.cfg.RetryPublishTimeout, m); result.Outcome == broker.Confirmed {
			return s.cfg.Base.Offset(result.At), true
		}
		if !broker.Wait(ctx, republishBackoff.Delay(tries, rand.Float64())) {
			return 0, false
		}
	}
}

// countRetry records another failure in a copy's headers. A NotYet failure (an event that waits for
// its predecessors) uses no attempt, and only records when the wait started.
func (s *Pool) countRetry(h *envelope.Headers, class retry.Class) {
	switch {
	case class != retry.NotYet:
		h.Retries++
		h.WaitingSince = 0
	case h.WaitingSince == 0:
		h.WaitingSince = s.cfg.Base.Micros(s.cfg.Base.Now())
	}
}
