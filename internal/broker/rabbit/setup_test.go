//go:build servers

package rabbit_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"spillway/internal/broker"
	"spillway/internal/broker/brokertest"
	"spillway/internal/broker/rabbit"
	"spillway/internal/broker/rabbit/rabbittest"
	"spillway/internal/envelope"
	"spillway/internal/testutil/must"
)

// message returns a small message with an identity.
func message(exchange, key string, seq int64) *broker.Message {
	return &broker.Message{
		Exchange: exchange, RoutingKey: key, MessageID: fmt.Sprintf("id-%d", seq), Type: envelope.TypeOrderCreated, ContentType: "application/json",
		Timestamp: time.Now(), Headers: envelope.Headers{Run: "r", Seq: seq, SentAt: 1}, Body: []byte(strings.Repeat("x", 64)),
	}
}

// publish publishes the given number of messages, and waits until each is settled once.
func publish(t *testing.T, p broker.Publisher, got *brokertest.Settlements, n int, message func(seq int64) *broker.Message) {
	t.Helper()
	for i := range n {
		must.Do(t, p.Publish(t.Context(), uint64(i), message(int64(i))))
	}
	rabbittest.Eventually(t, "every publish settles", func() bool { return got.Count() == n })
	got.Check(t, n)
}

func openPublisher(t *testing.T, d *rabbit.Driver, window int, settled func([]broker.Settlement)) broker.Publisher {
	t.Helper()
	p := must.Get(d.OpenPublisher(rabbittest.Context(t), t.Name(), window, settled, nil))(t)
	t.Cleanup(func() {
		p.Abort()
		<-p.Done()
	})
	return p
}

// fill publishes n messages and waits for their confirms.
func fill(t *testing.T, b *rabbittest.Broker, exchange, key string, n int) {
	t.Helper()
	var got brokertest.Settlements
	p := openPublisher(t, b.Driver, 500, got.Settled)
	publish(t, p, &got, n, func(seq int64) *broker.Message { return message(exchange, key, seq) })
	if confirmed := len(got.Of(broker.Confirmed)); confirmed != n {
		t.Fatalf("%d of %d messages were confirmed", confirmed, n)
	}
	_ = p.Close(rabbittest.Context(t)) // everything is settled
}

func openConsumer(t *testing.T, b *rabbittest.Broker, queue string, prefetch int) broker.Consumer {
	t.Helper()
	c := must.Get(b.Driver.OpenConsumer(rabbittest.Context(t), t.Name(), broker.ConsumerOptions{Queue: queue, Tag: "c", Prefetch: prefetch}))(t)
	t.Cleanup(func() {
		c.Abort()
		<-c.Done()
	})
	return c
}

// closeWithin closes a publisher or consumer, and aborts it after the timeout.
func closeWithin(p broker.Publisher, d time.Duration) {
	ctx, cancel := context.WithTimeout(context.Background(), d)
	defer cancel()
	_ = p.Close(ctx) // the test expects the timeout
}
