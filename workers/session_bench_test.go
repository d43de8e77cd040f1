package workers

import (
	"context"
	"testing"
	"time"

	"spillway/internal/broker"
	"spillway/internal/broker/brokertest"
	"spillway/internal/envelope"
	"spillway/internal/event"
	"spillway/workers/inbox"
	"spillway/workers/service"
)

// given is a fake consumer whose deliveries the benchmark supplies. It accepts their acks.
type given struct {
	broker.Consumer
	out chan []*broker.Delivery
}

func (g given) Deliveries() <-chan []*broker.Delivery { return g.out }
func (g given) Ack(uint64, bool) error                { return nil }
func (g given) Cancel() error                         { close(g.out); return nil }
func (g given) Done() <-chan struct{}                 { return nil }
func (g given) Close(context.Context) error           { return nil }
func (g given) Abort()                                {}

// BenchmarkSession gives a worker 20 small messages per millisecond, as a busy broker does. Apart
// from handling, the cost is in goroutine wake-ups.
func BenchmarkSession(b *testing.B) {
	const together = 20
	s := New(Config{
		Base: event.NewClock(), Prefetch: 200, Concurrency: 1, AckBatch: 100, AckInterval: 5 * time.Millisecond, Observer: event.NopWork{},
		Inbox: inbox.None{}, Failing: NewFailing(service.Shares{}, 1),
	})
	order := envelope.Order{
		ID: "018f0000-0000-7000-8000-000000000000", Type: envelope.TypeOrderCreated, SchemaVersion: envelope.SchemaVersion, OccurredAt: time.Now(),
		Aggregate: envelope.Aggregate{Type: "order", ID: "order-1", Version: 1}, Data: envelope.Data{SKU: "sku-1", Count: 1},
	}
	body := order.AppendJSON(nil, 512)
	c, stop, ended := given{out: make(chan []*broker.Delivery, 200)}, make(chan struct{}), make(chan struct{})
	go func() {
		defer close(ended)
		newSession(s.ownWorker(0).pool, c, stop).run(b.Context())
	}()
	tick, tag, before := time.Tick(time.Millisecond), uint64(0), brokertest.CPUTime(b)
	for b.Loop() {
		<-tick
		batch := make([]*broker.Delivery, together)
		for i := range batch {
			tag++
			batch[i] = &broker.Delivery{Tag: tag, MessageID: order.ID, Body: body, ReceivedAt: time.Now()}
		}
		c.out <- batch
	}
	close(stop)
	<-ended
	b.ReportMetric(float64((brokertest.CPUTime(b)-before).Nanoseconds())/1000/float64(tag), "us/msg")
}
