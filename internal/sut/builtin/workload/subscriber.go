package workload

import (
	"context"
	"math/rand/v2"
	"sync/atomic"
	"time"

	"spillway/internal/broker"
	"spillway/internal/event"
	"spillway/internal/lifecycle"
	"spillway/internal/result"
	"spillway/internal/validate"
)

// Subscriber is a second consumer of the orders exchange, with its own queue. It only counts what
// reaches that queue: the orders and, with topology.return_via exchange, the retries of the
// inventory's workers, which are not meant for it.
type Subscriber struct {
	lifecycle.None

	cfg        SubscriberConfig
	deliveries atomic.Int64
	retries    atomic.Int64 // deliveries that were another consumer's retries
	consuming  lifecycle.Background
}

// SubscriberConfig configures a Subscriber.
type SubscriberConfig struct {
	Run          string // only this run's messages count
	Driver       broker.Driver
	Queue        string
	Depth        func(ctx context.Context) (int, error) // returns the number of ready messages in Queue
	DrainTimeout time.Duration                          // bounds the wait in Finish
	ServerDied   func() bool                            // whether the broker has died, so that draining is pointless
	ConnChanged  func(e event.ConnState)                // receives the result of each connection attempt
	Now          func() time.Duration
}

// NewSubscriber returns a Subscriber. It connects in Start.
func NewSubscriber(cfg SubscriberConfig) *Subscriber {
	return &Subscriber{cfg: cfg}
}

const (
	// SubscriberName is the name of the subscriber's connection, which counts as a worker's.
	SubscriberName = "spillway-subscriber"
	// subscriberPrefetch is the prefetch above which throughput hardly grows, so that the
	// subscriber never slows the broker. The workers of the fast profiles use the same value.
	subscriberPrefetch = 200
	// subscriberQuiet is how long the queue must stay empty and idle to count as drained. It is
	// longer than the broker takes to deliver a message that it has written.
	subscriberQuiet = 500 * time.Millisecond
	subscriberPoll  = 100 * time.Millisecond
)

// Start implements lifecycle.Part.
func (s *Subscriber) Start(hardStopCtx context.Context) error {
	s.consuming.Start(hardStopCtx, s.consume)
	return nil
}

// Finish implements lifecycle.Part. It waits until the queue is drained.
func (s *Subscriber) Finish(ctx context.Context) {
	defer s.consuming.Stop()
	if s.cfg.ServerDied() {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, s.cfg.DrainTimeout)
	defer cancel()
	seen := s.deliveries.Load()
	quietSince := time.Now()
	for time.Since(quietSince) < subscriberQuiet && broker.Wait(ctx, subscriberPoll) {
		ready, err := s.cfg.Depth(ctx)
		if n := s.deliveries.Load(); err != nil || ready > 0 || n != seen {
			seen = n
			quietSince = time.Now()
		}
	}
}

// Report implements lifecycle.Part.
func (s *Subscriber) Report(_ *lifecycle.Facts, res *result.Result, _ *validate.Findings) {
	res.Subscriber = &result.Subscriber{Deliveries: s.deliveries.Load(), Retries: s.retries.Load()}
}

// consume consumes until ctx is done, reconnecting with backoff.
func (s *Subscriber) consume(ctx context.Context) {
	for tries := 0; ctx.Err() == nil; tries++ {
		consumer, err := s.cfg.Driver.OpenConsumer(ctx, SubscriberName, broker.ConsumerOptions{
			Queue: s.cfg.Queue, Tag: SubscriberName, Prefetch: subscriberPrefetch,
		})
		if err == nil || ctx.Err() == nil {
			s.cfg.ConnChanged(event.ConnStateOf("subscriber", SubscriberName, s.cfg.Now(), err))
		}
		if err != nil {
			broker.Wait(ctx, broker.ReconnectBackoff.Delay(tries, rand.Float64()))
			continue
		}
		tries = 0
		s.receive(ctx, consumer)
	}
}

// receive counts and acks deliveries until the channel closes or ctx is done.
func (s *Subscriber) receive(ctx context.Context, consumer broker.Consumer) {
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
