package brokertest

import (
	"syscall"
	"testing"
	"time"

	"spillway/internal/broker"
	"spillway/internal/envelope"
	"spillway/internal/testutil/must"
)

// BenchmarkPublish measures how fast a driver publishes 512-byte messages to an exchange, with at most 256
// unconfirmed at a time. It waits for every outcome.
func BenchmarkPublish(b *testing.B, driver broker.Driver, exchange string) {
	b.Helper()
	slots := make(chan struct{}, 256)
	p := must.Get(driver.OpenPublisher(b.Context(), "bench", cap(slots), func(batch []broker.Settlement) {
		for range batch {
			<-slots
		}
	}, nil))(b)
	m := &broker.Message{
		Exchange: exchange, RoutingKey: "order.created", MessageID: "018f0000-0000-7000-8000-000000000000",
		CorrelationID: "018f0000-0000-7000-8000-000000000000", Type: envelope.TypeOrderCreated, ContentType: "application/json",
		Timestamp: time.Now(),
		Headers:   envelope.Headers{Run: "20260101-000000-abcdef", ScheduledAt: 1767225600000000, SentAt: 1767225600000001},
		Body:      make([]byte, 512),
	}
	b.ReportAllocs()
	before := CPUTime(b)
	b.ResetTimer()
	for i := range b.N {
		slots <- struct{}{}
		m.Headers.Seq = int64(i)
		must.Do(b, p.Publish(b.Context(), uint64(i), m))
	}
	for range cap(slots) {
		slots <- struct{}{}
	}
	b.ReportMetric(float64(b.N)/b.Elapsed().Seconds(), "msg/s")
	b.ReportMetric(float64((CPUTime(b)-before).Nanoseconds())/1000/float64(b.N), "us/msg")
	must.Do(b, p.Close(b.Context()))
}

// CPUTime returns the user and system CPU time of this process.
func CPUTime(b *testing.B) time.Duration {
	b.Helper()
	var used syscall.Rusage
	must.Do(b, syscall.Getrusage(syscall.RUSAGE_SELF, &used))
	return time.Duration(used.Utime.Nano() + used.Stime.Nano())
}
