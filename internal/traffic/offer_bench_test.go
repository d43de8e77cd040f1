package traffic

import (
	"fmt"
	"testing"
	"time"

	"spillway/internal/broker/brokertest"
	"spillway/internal/broker/rabbit"
	"spillway/internal/broker/rabbit/rabbittest"
	"spillway/internal/broker/topology"
	"spillway/internal/event"
	"spillway/internal/observe/latency"
	"spillway/internal/observe/ledger"
	"spillway/internal/observe/storm"
	"spillway/internal/profile"
	"spillway/internal/testutil/must"
)

// offeredRate is the rate that one core should sustain, in messages per second.
const offeredRate = 60_000

// BenchmarkOffer offers scheduled messages to a sink over four connections, with all observers of a
// run. An iteration is one second. To measure one core:
//
//	go test -run '^$' -bench Offer -benchtime 10x -cpu 1 ./internal/traffic
func BenchmarkOffer(b *testing.B) {
	text := fmt.Sprintf("{name: a, load: {rate: %d, duration: %ds, warmup: 0s, publishers: 4, confirm_window: 1000}}", offeredRate, b.N)
	p := must.Get(profile.Parse(profile.Source{Name: "a.yaml", Data: []byte(text)}, nil))(b)
	driver := must.Get(rabbit.New(rabbit.Config{URIs: []string{rabbittest.Sink(b)}}))(b)
	messages, latencies := ledger.New(nil, 0, 0), latency.NewSet()
	l := must.Get(New(Config{
		Profile: p, Run: "run", Base: event.NewClock(), Driver: driver, Plan: &topology.Plan{Orders: "orders"}, Links: event.NopConnObserver{}, Latencies: latencies,
		Observers: func(own ...event.LoadObserver) event.LoadObserver {
			return append(event.Load{messages, latencies, storm.NewRecorder(time.Second)}, own...)
		},
	}))(b)
	defer l.Close()
	before := brokertest.CPUTime(b)
	b.ResetTimer()
	l.Begin()
	l.Run(b.Context())
	b.StopTimer()
	used := brokertest.CPUTime(b) - before
	n := int64(offeredRate * b.N)
	if c := messages.Counts(); c.Offered != n || c.Publishes != n || c.Confirmed != n {
		b.Fatalf("%d offered, %d published, %d confirmed; want %d", c.Offered, c.Publishes, c.Confirmed, n)
	}
	b.ReportMetric(float64(used.Nanoseconds())/1000/float64(n), "us/msg")
	b.ReportMetric(latencies.ScheduleLag.Quantiles([]float64{0.99})[0].Seconds()*1000, "ms-late-p99")
	b.ReportMetric(latencies.Acceptance.Quantiles([]float64{0.99})[0].Seconds()*1000, "ms-accepted-p99")
}
