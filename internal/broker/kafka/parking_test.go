//go:build all

package kafka_test

import (
	"errors"
	"strconv"
	"testing"

	"spillway/internal/broker"
	"spillway/internal/broker/brokertest"
	"spillway/internal/testutil/must"
)

// TestConsumer_compactsParkingQueue acks every other message, which leaves more gaps than fit in
// the commit metadata.
func TestConsumer_compactsParkingQueue(t *testing.T) {
	t.Parallel()
	b := openBroker(t, brokertest.Options{})
	t.Cleanup(b.Close)
	ns, plan := brokertest.Provision(t, b, nil)
	const n = 5000
	var got brokertest.Settlements
	p := must.Get(ns.Driver(0).OpenPublisher(t.Context(), "test", n, got.Settled, nil))(t)
	for i := range n {
		must.Do(t, p.Publish(t.Context(), uint64(i), &broker.Message{RoutingKey: plan.Parking, MessageID: strconv.Itoa(i)}))
	}
	must.Do(t, p.Close(t.Context()))
	c, err := ns.Driver(0).OpenConsumer(t.Context(), "test", broker.ConsumerOptions{Queue: plan.Parking, Tag: "test", Prefetch: 1})
	must.Do(t, err)
	c.(broker.PrefetchRaiser).RaisePrefetch(n)
	for seen := 0; seen < n; {
		batch, open := <-c.Deliveries()
		if !open {
			t.Fatalf("the consumer has ended: %v", c.Err())
		}
		seen += len(batch)
		for _, d := range batch {
			if d.Tag%2 == 0 {
				err = errors.Join(err, c.Ack(d.Tag, false))
			}
		}
	}
	must.Do(t, errors.Join(err, c.Cancel(), c.NackAll(), c.Close(t.Context())))
	left := must.Get(ns.Read(t.Context(), []string{plan.Parking}, nil))(t)
	for _, m := range left.Found[plan.Parking] {
		if i, _ := strconv.Atoi(m.MessageID); i%2 != 0 {
			t.Fatalf("message %d is there although it was acked", i)
		}
	}
	if len(left.Found[plan.Parking]) != n/2 {
		t.Errorf("%d messages are left, want %d", len(left.Found[plan.Parking]), n/2)
	}
}
