//go:build servers

package rabbit_test

import (
	"errors"
	"fmt"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"spillway/internal/broker/rabbit/rabbittest"
	"spillway/internal/broker/topology"
)

// BenchmarkDeadLetters measures how fast an otherwise idle broker moves expired messages from a
// tier to the work queue.
func BenchmarkDeadLetters(b *testing.B) {
	for _, strategy := range []string{topology.AtLeastOnce, topology.AtMostOnce} {
		for _, shards := range []int{1, 4} {
			b.Run(fmt.Sprintf("%s/shards=%d", strategy, shards), func(b *testing.B) {
				benchmarkDeadLetters(b, rabbittest.New(b, func(s *topology.Settings) {
					s.DeadLetterStrategy, s.Shards, s.Tiers = strategy, shards, []time.Duration{time.Hour}
				}))
			})
		}
	}
}

func benchmarkDeadLetters(b *testing.B, broker *rabbittest.Broker) {
	b.Helper()
	broker.Tamper(b, func(ch *amqp.Channel) error { return fillTier(ch, broker.Plan.Tiers[0].Queues, b.N) })
	ready := func() int { return broker.Ready(b, broker.Plan.Work) }
	if ready() > 0 {
		b.Fatal("messages came back before all were published")
	}
	// Measure from the first tenth to the last: the shards start and finish at different times.
	await := func(share float64) (int, time.Time) {
		for {
			if n := ready(); float64(n) >= share*float64(b.N) {
				return n, time.Now()
			}
			time.Sleep(50 * time.Millisecond)
		}
	}
	broker.Tamper(b, func(ch *amqp.Channel) error { return takeHeads(ch, broker.Plan.Tiers[0].Queues) })
	first, start := await(0.1)
	last, ended := await(0.9)
	if last == first && b.N > 1 {
		b.Fatal("all messages came back between two looks; give -benchtime more")
	}
	b.ReportMetric(float64(last-first)/ended.Sub(start).Seconds(), "dead-letters/s")
}

// fillTier publishes n messages that expire immediately, behind one per queue that does not: a
// quorum queue expires messages only at its head.
func fillTier(ch *amqp.Channel, queues []topology.TierQueue, n int) error {
	message := amqp.Publishing{Body: make([]byte, 512), DeliveryMode: amqp.Persistent}
	var waiting []*amqp.DeferredConfirmation
	for i := range len(queues) + n {
		if i == len(queues) {
			message.Expiration = "1"
		}
		c, err := ch.PublishWithDeferredConfirm("", queues[i%len(queues)].Queue, false, false, message)
		if err != nil {
			return err
		}
		if waiting = append(waiting, c); len(waiting) < 256 && i < len(queues)+n-1 {
			continue
		}
		for _, c := range waiting {
			if !c.Wait() {
				return errors.New("the broker did not take a message")
			}
		}
		waiting = waiting[:0]
	}
	return nil
}

// takeHeads removes the messages that do not expire, so that all others do.
func takeHeads(ch *amqp.Channel, queues []topology.TierQueue) error {
	for _, q := range queues {
		if _, ok, err := ch.Get(q.Queue, true); err != nil || !ok {
			return fmt.Errorf("take the first message of %s: there is one: %t, %w", q.Queue, ok, err)
		}
	}
	return nil
}
