//go:build servers

package rabbit_test

import (
	"errors"
	"testing"

	amqp "github.com/rabbitmq/amqp091-go"

	"spillway/internal/broker"
	"spillway/internal/broker/admin"
	"spillway/internal/broker/rabbit/rabbittest"
	"spillway/internal/broker/topology"
	"spillway/internal/testutil/must"
)

func TestConsumer_cancelKeepsInFlightDeliveries(t *testing.T) {
	t.Parallel()
	b := rabbittest.New(t, nil)
	fill(t, b, b.Plan.Orders, "order.created", 100)
	c := openConsumer(t, b, b.Plan.Work, 40)
	first := <-c.Deliveries()
	must.Do(t, c.Cancel())
	n, last := len(first), first[len(first)-1].Tag
	for batch := range c.Deliveries() {
		n, last = n+len(batch), batch[len(batch)-1].Tag
	}
	if n != 40 {
		t.Errorf("%d deliveries were handed over, want the prefetch, 40", n)
	}
	if c.Err() != nil {
		t.Errorf("Err is %v after our own cancel", c.Err())
	}
	must.Do(t, c.Ack(last, true))
	must.Do(t, c.Close(rabbittest.Context(t)))
	if n := b.Ready(t, b.Plan.Work); n != 60 {
		t.Errorf("the queue has %d messages, want 60 ready", n)
	}
}

func TestConsumer_brokerCancelStopsAcks(t *testing.T) {
	t.Parallel()
	b := rabbittest.New(t, nil)
	fill(t, b, b.Plan.Orders, "order.created", 5)
	c := openConsumer(t, b, b.Plan.Work, 2)
	d := (<-c.Deliveries())[0]
	must.Do(t, b.Admin.Delete(rabbittest.Context(t), &topology.Plan{Queues: b.Plan.Queues[:1]}))
	<-c.Done()
	if !errors.Is(c.Err(), broker.ErrConsumerCancelled) {
		t.Errorf("Err is %v", c.Err())
	}
	if err := c.Ack(d.Tag, false); !errors.Is(err, broker.ErrClosed) {
		t.Errorf("an ack after the cancel: %v", err)
	}
	for range c.Deliveries() { // must end
	}
	must.Do(t, c.Close(rabbittest.Context(t)))
}

func TestConsumer_unknownTagEndsEpoch(t *testing.T) {
	t.Parallel()
	b := rabbittest.New(t, nil)
	c := openConsumer(t, b, b.Plan.Work, 2)
	must.Do(t, c.Ack(99, false))
	<-c.Done()
	if reply, ok := errors.AsType[*amqp.Error](c.Err()); !ok || reply.Code != amqp.PreconditionFailed || !errors.Is(c.Err(), broker.ErrClosed) {
		t.Errorf("Err is %v", c.Err())
	}
}

func TestOpenConsumer_missingQueue(t *testing.T) {
	t.Parallel()
	b := rabbittest.Empty(t)
	_, err := b.Driver.OpenConsumer(rabbittest.Context(t), "x", broker.ConsumerOptions{Queue: "nothing", Tag: "c", Prefetch: 1})
	if !errors.Is(err, admin.ErrNotFound) {
		t.Errorf("got %v", err)
	}
}
