package inventory

import (
	"context"
	"math/rand/v2"
	"sync/atomic"
	"time"

	"spillway/internal/broker"
	"spillway/internal/event"
	"spillway/internal/experiment/part"
	"spillway/internal/result"
	"spillway/internal/result/verdict"
)

// Subscriber is another service that listens at the orders exchange. It does nothing but count what reaches its queue: orders, and
// with return_via exchange also what the inventory's workers retry, which is none of its business.
type Subscriber struct {
	part.None

	cfg        SubscriberConfig
	deliveries atomic.Int64
	retries    atomic.Int64 // of these, copies that somebody else wanted again
	consuming  part.Background
}

// SubscriberConfig is what a subscriber is told.
type SubscriberConfig struct {
	Run    string // whose messages count
	Driver broker.Driver
	Queue  string
	Ready  func(ctx context.Context) (int, error) // messages that wait in it
	Drain  time.Duration                          // for how long it may take what is left
	Dead   func() bool                            // a broker that died gives nothing more
	Linked func(e event.Link)                     // hears what came of each try to connect
	Now    func() time.Duration
}

// NewSubscriber returns one that has not begun.
func NewSubscriber(cfg SubscriberConfig) *Subscriber {
	return &Subscriber{cfg: cfg}
}

const (
	// SubscriberName names its connection; it is on the workers' side.
	SubscriberName = "spillway-subscriber"
	// subscriberPrefetch is at the knee, as for the workers of the fast profiles: counting must not be what holds up the broker.
	subscriberPrefetch = 200
	// subscriberStill is how long nothing must have come to an empty queue before that is all. It is longer than the broker takes to
	// hand over what it has written.
	subscriberStill = 500 * time.Millisecond
	subscriberPoll  = 100 * time.Millisecond
)

// Start implements part.Part.
func (s *Subscriber) Start(hard context.Context) error {
	s.consuming.Begin(hard, s.consume)
	return nil
}

// Finish implements part.Part: it waits until the queue is empty and nothing more has come for a while.
func (s *Subscriber) Finish(ctx context.Context) {
	defer s.consuming.End()
	if s.cfg.Dead() {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, s.cfg.Drain)
	defer cancel()
	seen, since := s.deliveries.Load(), time.Now()
	for time.Since(since) < subscriberStill && broker.Wait(ctx, subscriberPoll) {
		ready, err := s.cfg.Ready(ctx)
		if n := s.deliveries.Load(); err != nil || ready > 0 || n != seen {
			seen, since = n, time.Now()
		}
	}
}

// Report implements part.Part.
func (s *Subscriber) Report(_ *part.Outcome, res *result.Result, _ *verdict.Findings) {
	res.Subscriber = &result.Subscriber{Deliveries: s.deliveries.Load(), Retries: s.retries.Load()}
}

// consume takes until ctx ends, reconnecting with backoff.
func (s *Subscriber) consume(ctx context.Context) {
	for tries := 0; ctx.Err() == nil; tries++ {
		consumer, err := s.cfg.Driver.OpenConsumer(ctx, SubscriberName, broker.ConsumerOptions{
			Queue: s.cfg.Queue, Tag: SubscriberName, Prefetch: subscriberPrefetch,
		})
		if err == nil || ctx.Err() == nil {
			s.cfg.Linked(event.LinkOf("subscriber", SubscriberName, s.cfg.Now(), err))
		}
		if err != nil {
			broker.Wait(ctx, broker.Reconnect.Delay(tries, rand.Float64()))
			continue
		}
		tries = 0
		s.take(ctx, consumer)
	}
}

// take counts and acks until the channel or ctx ends.
func (s *Subscriber) take(ctx context.Context, consumer broker.Consumer) {
	defer consumer.Abort()
	for {
		select {
		case batch, open := <-consumer.Deliveries():
			if !open {
				return
			}
			s.count(batch)
			_ = consumer.Ack(batch[len(batch)-1].Tag, true) // an error ends the channel, which closes Deliveries
		case <-ctx.Done():
			return
		}
	}
}

func (s *Subscriber) count(batch []*broker.Delivery) {
	for _, d := range batch {
		if d.Headers.Run != s.cfg.Run {
			continue
		}
		s.deliveries.Add(1)
		if d.Headers.Retries > 0 {
			s.retries.Add(1)
		}
	}
}
