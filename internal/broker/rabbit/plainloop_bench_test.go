//go:build servers

package rabbit_test

import (
	"crypto/rand"
	"sync/atomic"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"spillway/internal/broker/brokertest"
	"spillway/internal/broker/rabbit/rabbittest"
	"spillway/internal/testutil/must"
)

// BenchmarkPlainLoop publishes to a quorum queue and consumes from it as common Go tools do: one
// connection per side, NotifyPublish for confirms, and one ack per delivery. It has no measurement
// overhead. `make lab STUDY=speed` compares spillway with it.
func BenchmarkPlainLoop(b *testing.B) {
	const window, warmup = 200, time.Second // window limits both unconfirmed and unacked messages
	producer, consumer := plainChannel(b), plainChannel(b)
	queue := "spillway-plain-" + rand.Text()
	must.Get(producer.QueueDeclare(queue, true, false, false, false, amqp.Table{amqp.QueueTypeArg: amqp.QueueTypeQuorum}))(b)
	defer func() {
		if _, err := producer.QueueDelete(queue, false, false, false); err != nil {
			b.Error(err)
		}
	}()
	must.Do(b, consumer.Qos(window, 0, false))
	deliveries, err := consumer.Consume(queue, "", false, false, false, false, nil)
	must.Do(b, err)
	go func() { // until the connection closes
		for d := range deliveries {
			_ = d.Ack(false)
		}
	}()
	must.Do(b, producer.Confirm(false))
	places, confirms := make(chan struct{}, window), producer.NotifyPublish(make(chan amqp.Confirmation, window))
	var confirmed atomic.Int64
	go func() {
		for c := range confirms {
			if c.Ack {
				confirmed.Add(1)
			}
			<-places
		}
	}()
	closed, body := producer.NotifyClose(make(chan *amqp.Error, 1)), make([]byte, 512)
	publish := func() {
		select {
		case places <- struct{}{}:
		case err := <-closed:
			b.Fatal(err)
		}
		must.Do(b, producer.PublishWithContext(b.Context(), "", queue, true, false, plainMessage(body)))
	}
	for start := time.Now(); time.Since(start) < warmup; {
		publish()
	}
	before := confirmed.Load()
	for b.Loop() {
		publish()
	}
	b.ReportMetric(float64(confirmed.Load()-before)/b.Elapsed().Seconds(), "msg/s")
	b.ReportMetric(float64(brokertest.CPUTime(b).Microseconds())/float64(confirmed.Load()), "us/msg") // of the whole process, over all messages
}

func plainChannel(b *testing.B) *amqp.Channel {
	b.Helper()
	conn := must.Get(amqp.Dial(rabbittest.Variable(b, rabbittest.URIVariable)))(b)
	b.Cleanup(func() { _ = conn.Close() })
	return must.Get(conn.Channel())(b)
}

// plainMessage has the properties and headers of spillway's own messages, with constant values
// where possible.
func plainMessage(body []byte) amqp.Publishing {
	now := time.Now()
	return amqp.Publishing{
		DeliveryMode: amqp.Persistent, ContentType: "application/json", Type: "order.created", Timestamp: now,
		MessageId: "019b0000-0000-7000-8000-000000000000", CorrelationId: "req-0", Body: body,
		Headers: amqp.Table{
			"x-run": "plain", "x-instance": int32(0), "x-seq": int64(0), "x-scheduled-at": now.UnixMicro(), "x-sent-at": now.UnixMicro(),
			"traceparent": "00-00000000000000010000000000000001-0000000000000001-01",
		},
	}
}
