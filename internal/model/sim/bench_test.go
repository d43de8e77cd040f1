package sim_test

import (
	"testing"
	"time"

	"spillway/internal/model/sim"
	"spillway/loadgen/arrival"
	"spillway/workers/breaker"
)

// busy is 10,000 msg/s for an hour, with a database outage of ten minutes.
func busy(b *testing.B, span time.Duration) sim.Config {
	b.Helper()
	c := halfLoaded(b)
	c.Load, c.Arrivals, c.Database = flat(b, 10_000, span), arrival.Poisson, exponential(5*time.Millisecond)
	c.Workers, c.Concurrency, c.Prefetch, c.AckBatch = 10, 8, 100, 32
	c.Outages = []sim.Outage{{From: span / 6, For: span / 6}}
	c.Step = time.Second
	return c
}

// BenchmarkEvents reports how many events per second one core processes.
func BenchmarkEvents(b *testing.B) {
	cases := map[string]func(*sim.Config){
		"steady": func(c *sim.Config) { c.Outages = nil },
		"even":   func(c *sim.Config) { c.Outages, c.Arrivals = nil, arrival.Constant },
		"outage": func(*sim.Config) {},
		"breaker": func(c *sim.Config) {
			c.Breaker = &breaker.Settings{FailureRatio: 0.5, Window: 5 * time.Second, MinSamples: 20, OpenFor: time.Second, Probes: 3}
		},
	}
	for _, name := range []string{"steady", "even", "outage", "breaker"} {
		b.Run(name, func(b *testing.B) {
			c := busy(b, time.Minute)
			cases[name](&c)
			events := int64(0)
			b.ReportAllocs()
			for b.Loop() {
				events += run(b, c).Events
			}
			b.ReportMetric(float64(events)/b.Elapsed().Seconds()/1e6, "Mevents/s")
			b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(events), "ns/event")
		})
	}
}

// BenchmarkOutageOfAnHour simulates the full hour. Run it once: go test -bench OutageOfAnHour
// -benchtime 1x.
func BenchmarkOutageOfAnHour(b *testing.B) {
	c := busy(b, time.Hour)
	for b.Loop() {
		o := run(b, c)
		b.ReportMetric(float64(o.Events)/1e6, "Mevents")
	}
}
