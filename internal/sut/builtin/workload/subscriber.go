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
	Consumers
	Queue string
	Depth func(ctx context.Context) (int, error) // returns the number of ready messages in Queue
}

// Consumers is what the consumers of all subscribers' queues need.
type Consumers struct {
	Run          string // only this run's messages count
	Driver       broker.Driver
	DrainTimeout time.Duration           // bounds the wait in Finish
	ServerDied   func() bool             // whether the broker has died, so that draining is pointless
	ConnChanged  func(e event.ConnState) // receives the result of each connection attempt
	Clock        *event.Clock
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
	// A subscriber acks when half of its prefetch is used, or with the first delivery after
	// subscriberAckInterval. A timer would cost each of a thousand subscribers further wake-ups.
	subscriberAckBatch    = subscriberPrefetch / 2
	subscriberAckInterval = 100 * time.Millisecond
	// subscriberStopTimeout bounds the graceful end of a consumer.
	subscriberStopTimeout = 10 * time.Second
)

// Start implements lifecycle.Part.
func (s *Subscriber) Start(hardStopCtx context.Context) error {
	s.consuming.Start(hardStopCtx, func(ctx context.Context) { s.cfg.consume(ctx, SubscriberName, s.cfg.Queue, s.count) })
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

// consume passes the deliveries of a queue to record until ctx is done, reconnecting with backoff. It reports
// whether it ended gracefully, so that record has had all that the broker sent.
func (c *Consumers) consume(ctx context.Context, name, queue string, record func([]*broker.Delivery)) (endedGracefully bool) {
	for tries := 0; ctx.Err() == nil; tries++ {
		consumer, err := c.Driver.OpenConsumer(ctx, name, broker.ConsumerOptions{Queue: queue, Tag: name, Prefetch: subscriberPrefetch})
		if err == nil || ctx.Err() == nil {
			c.ConnChanged(event.ConnStateOf("subscriber", name, c.Clock.Now(), err))
		}
		if err != nil {
			endedGracefully = false
			broker.Wait(ctx, broker.ReconnectBackoff.Delay(tries, rand.Float64()))
			continue
		}
		tries = 0
		endedGracefully = receive(ctx, consumer, record)
	}
	return endedGracefully
}

// receive records and acks deliveries until the channel closes. Once ctx is done, it cancels the consumer,
// and receives what was in transit.
func receive(ctx context.Context, consumer broker.Consumer, record func([]*broker.Delivery)) (endedGracefully bool) {
	defer consumer.Abort()
	defer context.AfterFunc(ctx, func() {
		time.AfterFunc(subscriberStopTimeout, consumer.Abort)
		_ = consumer.Cancel() // an error ends the channel, which closes Deliveries
	})()

	var lastTag uint64
	var ackedAt time.Time
	unacked := 0
	for batch := range consumer.Deliveries() {
		record(batch)
		last := batch[len(batch)-1]
		lastTag = last.Tag
		unacked += len(batch)
		if unacked >= subscriberAckBatch || last.ReceivedAt.Sub(ackedAt) >= subscriberAckInterval {
			_ = consumer.Ack(lastTag, true) // as for Cancel
			ackedAt = last.ReceivedAt
			unacked = 0
		}
		for _, d := range batch {
			d.Recycle()
		}
	}

	wasStopped := ctx.Err() != nil && consumer.Err() == nil
	if !wasStopped || (unacked > 0 && consumer.Ack(lastTag, true) != nil) {
		return false
	}
	return consumer.Close(context.WithoutCancel(ctx)) == nil
}
