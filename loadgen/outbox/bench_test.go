//go:build servers

package outbox

import (
	"context"
	"testing"
	"time"

	"spillway/internal/broker"
	"spillway/internal/broker/rabbit/rabbittest"
	"spillway/internal/event"
	"spillway/internal/postgres"
	"spillway/internal/postgres/postgrestest"
	"spillway/internal/testutil/must"
	"spillway/loadgen/publish"
	"spillway/loadgen/random"
)

// benchWindow is the confirm window of both sides of the comparison.
const benchWindow = 200

func benchFactory(base *event.Clock, exchange string) *publish.Factory {
	return &publish.Factory{
		Base: base, Run: run, Seed: 1, Exchange: exchange, Size: random.Fixed(512), CountMin: 1, CountMax: 3,
	}
}

// BenchmarkDirect publishes messages of 512 bytes as the direct mode does: `make lab STUDY=speed`
// compares BenchmarkRelay with it.
func BenchmarkDirect(b *testing.B) {
	rabbit, base := rabbittest.New(b, nil), event.NewClock()
	b.ResetTimer()
	p := publish.New(publish.Config{
		Name: "bench", Driver: rabbit.Driver, Base: base, Factory: benchFactory(base, rabbit.Plan.Orders), Window: benchWindow,
		ShedAfter: time.Hour, CatchUp: publish.NewCatchUp(publish.Burst, nil), Observer: event.NopLoad{}, Links: event.NopConnObserver{},
	})
	go func() {
		for seq := range int64(b.N) {
			p.Offer(publish.Arrival{Seq: seq, Scheduled: base.Now()})
		}
		p.Finish()
	}()
	must.Do(b, p.Run(b.Context()))
	b.ReportMetric(float64(b.N)/b.Elapsed().Seconds(), "rows/s")
}

// BenchmarkRelay relays the rows of a filled outbox, until all are confirmed and marked as sent.
func BenchmarkRelay(b *testing.B) {
	rabbit, base := rabbittest.New(b, nil), event.NewClock()
	db := postgrestest.NewSized(b, postgres.Settings{}, RelayConnections(1, DefaultLanes))
	fill(b, db, benchFactory(base, rabbit.Plan.Orders), base.Now())
	tracker := NewRelayTracker()
	relays := NewRelays(RelayConfig{
		Name: "bench", Driver: rabbit.Driver, Pool: db.Pool(), Source: Orders(rabbit.Plan.Orders, run), RelayTracker: tracker, Base: base,
		Window: benchWindow, Batch: 512, Lanes: DefaultLanes, Poll: DefaultPoll, Hold: DefaultHold,
		Load: event.NopLoad{}, Links: event.NopConnObserver{},
	}, 1)
	b.ResetTimer()
	ended := make(chan error, 1)
	go func() { ended <- relays.Run(context.Background()) }()
	if !relays.Drain(b.Context()) {
		b.Error("not drained")
	}
	b.StopTimer()
	relays.Stop()
	must.Do(b, <-ended)
	if c := tracker.Counts(); c.confirmed != int64(b.N) || c.marked != int64(b.N) {
		b.Fatalf("counted %+v", c)
	}
	b.ReportMetric(float64(b.N)/b.Elapsed().Seconds(), "rows/s")
}

// fill inserts b.N rows as the writers would. They differ only in their sequence.
func fill(b *testing.B, db *postgres.DB, f *publish.Factory, due time.Duration) {
	b.Helper()
	var m broker.Message
	f.Make(&m, nil, 0, due, 0)
	const query = `
insert into outbox (id, seq, instance, scheduled_at, message_id, type, routing_key, correlation_id, trace_parent, body)
select id, i, 0, now(), id, $2, $3, $4, $5, $6
  from (select i, ('00000000-0000-7000-8000-' || lpad(to_hex(i), 12, '0'))::uuid as id from generate_series(0, $1::int - 1) i) s`
	must.Get(db.Pool().Exec(b.Context(), query, b.N, m.Type, m.RoutingKey, m.CorrelationID, m.Headers.TraceParent, m.Body))(b)
	must.Get(db.Pool().Exec(b.Context(), `analyze outbox`))(b)
}
