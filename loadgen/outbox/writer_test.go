//go:build servers

package outbox

import (
	"bytes"
	"context"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"spillway/internal/broker"
	"spillway/internal/event"
	"spillway/internal/postgres"
	"spillway/internal/postgres/postgrestest"
	"spillway/internal/testutil/must"
	"spillway/loadgen/publish"
	"spillway/loadgen/random"
)

// writing is a writer that runs in the background.
type writing struct {
	*writer
	done chan error
}

// startWriter offers n orders, due now, to a writer, and leaves it running.
func (s *stage) startWriter(cfg WriterConfig, n int64) *writing {
	w := &writing{newWriter(cfg), make(chan error, 1)}
	go func() { w.done <- w.Run(s.context()) }()
	for seq := range n {
		w.Offer(publish.Arrival{Seq: seq, Scheduled: s.base.Now()})
	}
	return w
}

// end signals the end of the input, and waits for the writer to exit.
func (w *writing) end(s *stage) {
	s.Helper()
	w.Finish()
	must.Do(s, s.endOf(w.done))
}

// count returns a number from the database.
func (s *stage) count(query string, args ...any) (n int64) {
	s.Helper()
	if err := s.db.Pool().QueryRow(s.context(), query, args...).Scan(&n); err != nil {
		s.Fatalf("%s: %v", query, err)
	}
	return n
}

// lockOrders blocks all writers until the release, which may be called twice.
func (s *stage) lockOrders() (release func()) {
	s.Helper()
	tx := must.Get(s.db.Pool().Begin(s.context()))(s)
	must.Get(tx.Exec(s.context(), `lock table orders in access exclusive mode`))(s)
	release = func() { _ = tx.Rollback(context.Background()) }
	s.Cleanup(release)
	return release
}

// blocked returns the number of the test's backends that wait for a lock.
func (s *stage) blocked() int64 {
	s.Helper()
	return s.count(`select count(*) from pg_stat_activity where starts_with(application_name, $1) and wait_event_type = 'Lock'`,
		s.db.Schema()+" ")
}

func TestOrderAndEventAreWrittenTogetherAndOnce(t *testing.T) {
	t.Parallel()
	s := newTables(t)
	const n = 300
	s.write(0, n)
	s.write(0, n) // the same orders again, as after a COMMIT whose response was lost
	if got := s.count(`select count(*) from orders o join outbox e using (id, seq, instance) where o.placed_at = e.scheduled_at and sku like 'SKU-%' and count between 1 and 3`); got != n {
		t.Errorf("%d orders with their events, want %d", got, n)
	}
	if orders, events := s.count(`select count(*) from orders`), s.count(`select count(*) from outbox`); orders != n || events != n {
		t.Errorf("%d orders and %d events, want %d of each", orders, events, n)
	}
	if got := s.count(`select count(*) from orders o join outbox e using (id) where o.xmin = e.xmin`); got != n {
		t.Errorf("%d orders share the transaction of their event, want %d", got, n)
	}
	if len(s.seen.written) != n || len(s.seen.shed) != 0 {
		t.Errorf("%d written and %d shed were announced", len(s.seen.written), len(s.seen.shed))
	}
}

func TestOrdersThatWaitShareATransaction(t *testing.T) {
	t.Parallel()
	s := newTables(t)
	release := s.lockOrders()
	cfg := s.writerConfig()
	const n = 100
	var admitted atomic.Int64
	cfg.Writers, cfg.Gather = 2, n
	cfg.CatchUp = publish.NewCatchUp(publish.Bounded, func(time.Duration) float64 { admitted.Add(1); return 1e6 })
	w := s.startWriter(cfg, n)
	s.await("a writer waits for the table, and every order was admitted", func() bool { return s.blocked() > 0 && admitted.Load() == n })
	release()
	w.end(s)
	// At most two wait for the table, and one for a writer. The next takes all later orders except
	// the last, which may still be in transit.
	if got := s.count(`select count(distinct xmin::text) from orders`); got > 5 {
		t.Errorf("%d transactions for %d orders, want at most 5", got, n)
	}
	if got := s.count(`select count(*) from orders o join outbox e using (id) where o.xmin = e.xmin`); got != n || len(s.seen.written) != n {
		t.Errorf("%d orders share the transaction of their event and %d were announced, want %d", got, len(s.seen.written), n)
	}
}

func TestArrivalsAreShedInTimeAlsoWhileEveryWriterHangs(t *testing.T) {
	t.Parallel()
	s := newTables(t)
	release := s.lockOrders()
	cfg := s.writerConfig()
	cfg.Writers, cfg.ShedAfter = 2, 50*time.Millisecond
	const n = 100
	w := s.startWriter(cfg, 0)
	for seq := range int64(2) { // due so late that they reach a writer in any case
		w.Offer(publish.Arrival{Seq: seq, Scheduled: s.base.Now() + time.Hour})
	}
	s.await("both writers wait for the table", func() bool { return s.blocked() == 2 })
	for seq := int64(2); seq < n; seq++ {
		w.Offer(publish.Arrival{Seq: seq, Scheduled: s.base.Now()})
	}
	s.await("all others are shed", func() bool { return s.seen.sheds() == n-2 })
	release()
	w.end(s)
	if got := s.count(`select count(*) from orders`); got != 2 || len(s.seen.written) != 2 || s.seen.sheds() != n-2 {
		t.Errorf("%d orders, %d announced as written, %d shed", got, len(s.seen.written), s.seen.sheds())
	}
}

func TestLateArrivalsKeepToTheBoundOfTheCatchUp(t *testing.T) {
	t.Parallel()
	s := newTables(t)
	cfg := s.writerConfig()
	asked := atomic.Int64{}
	cfg.CatchUp = publish.NewCatchUp(publish.Bounded, func(time.Duration) float64 { asked.Add(1); return 1e6 })
	const n = 50
	s.startWriter(cfg, n).end(s)
	if orders := s.count(`select count(*) from orders`); asked.Load() != n || orders != n {
		t.Errorf("the catch-up was asked %d times for %d orders, want %d", asked.Load(), orders, n)
	}
}

func TestAnUnansweredCommitIsTriedUntilItIsKnown(t *testing.T) {
	t.Parallel()
	s := newTables(t)
	release := s.lockOrders()
	cfg := s.writerConfig()
	cfg.Writers, cfg.ShedAfter = 4, 100*time.Millisecond
	w := s.startWriter(cfg, 0)
	offered, due := 0, time.Duration(0)
	s.await("four writers wait for the table", func() bool {
		due = s.base.Now()
		w.Offer(publish.Arrival{Seq: int64(offered), Scheduled: due})
		offered++
		return s.blocked() == 4
	})
	s.await("the others are given up, and these would be", func() bool {
		return s.seen.sheds() == offered-4 && s.base.Now() > due+cfg.ShedAfter
	})
	s.exec(`select pg_terminate_backend(pid) from pg_stat_activity where starts_with(application_name, $1) and wait_event_type = 'Lock'`, s.db.Schema()+" ")
	release()
	w.end(s)
	if orders, events := s.count(`select count(*) from orders`), s.count(`select count(*) from outbox`); orders != 4 || events != 4 {
		t.Errorf("%d orders and %d events, want 4 of each", orders, events)
	}
	if len(s.seen.written) != 4 || s.seen.sheds() != offered-4 || w.Unresolved() != 0 {
		t.Errorf("%d announced as written, %d shed, %d unresolved", len(s.seen.written), s.seen.sheds(), w.Unresolved())
	}
}

func TestAnOrderThatTheDatabaseRefusesIsGivenUpAloneWithItsReason(t *testing.T) {
	t.Parallel()
	s := newTables(t)
	s.exec(`alter table outbox add constraint no_such_orders check (seq not in (20, 33))`)
	cfg := s.writerConfig()
	cfg.Writers, cfg.Gather = 2, 16
	const n = 50
	w := s.startWriter(cfg, n)
	w.end(s)
	if orders, events := s.count(`select count(*) from orders`), s.count(`select count(*) from outbox`); orders != n-2 || events != n-2 {
		t.Errorf("%d orders and %d events, want %d of each", orders, events, n-2)
	}
	if len(s.seen.written) != n-2 || s.seen.sheds() != 2 || w.Unresolved() != 0 || len(s.seen.refused) != 2 {
		t.Errorf("%d announced as written, %d shed, %d unresolved, refused %v", len(s.seen.written), s.seen.sheds(), w.Unresolved(), s.seen.refused)
	}
	for _, seq := range []int64{20, 33} {
		if why := s.seen.refused[seq]; why == nil || !strings.Contains(why.Error(), "no_such_orders") {
			t.Errorf("order %d was refused with %v, want the database's words", seq, why)
		}
	}
}

func TestADatabaseThatTakesNoOrderAtAllSaysWhyOfEach(t *testing.T) {
	t.Parallel()
	s := newTables(t)
	s.exec(`drop table outbox`)
	const n = 20
	s.startWriter(s.writerConfig(), n).end(s)
	if len(s.seen.refused) != n || s.seen.sheds() != n || s.count(`select count(*) from orders`) != 0 {
		t.Errorf("%d refused and %d shed, want all %d; %d orders without a table for their events", len(s.seen.refused), s.seen.sheds(), n,
			s.count(`select count(*) from orders`))
	}
}

// TestTheRelayedMessageIsTheOneOfADirectPublish compares the queued message with the factory's, for
// valid messages and for each kind of invalid one.
func TestTheRelayedMessageIsTheOneOfADirectPublish(t *testing.T) {
	t.Parallel()
	s := newStage(t)
	for _, kind := range []string{publish.BadJSON, publish.MissingField, publish.UnknownSchema, publish.EmptyID} {
		s.factory.Bad = append(s.factory.Bad, publish.Bad{Kind: kind, Share: 0.2})
	}
	const n = 100
	var at atomic.Int64 // the same due time for all, so that the test can rebuild the message
	at.Store(int64(s.base.Now()))
	w := newWriter(s.writerConfig())
	for seq := range int64(n) {
		w.Offer(publish.Arrival{Seq: seq, Scheduled: time.Duration(at.Load())})
	}
	w.Finish()
	must.Do(t, w.Run(s.context()))
	s.relayUntilSent()
	consumer := must.Get(s.broker.Driver.OpenConsumer(s.context(), "test", broker.ConsumerOptions{Queue: s.broker.Plan.Work, Tag: "t", Prefetch: n}))(t)
	defer func() { _ = consumer.Close(s.context()) }()
	for left := n; left > 0; {
		batch := <-consumer.Deliveries()
		for _, d := range batch {
			s.compare(d, time.Duration(at.Load()))
		}
		left -= len(batch)
	}
}

func (s *stage) compare(d *broker.Delivery, scheduled time.Duration) {
	s.Helper()
	var want broker.Message
	s.factory.Make(&want, nil, d.Headers.Seq, scheduled, 0)
	sent := d.Headers.SentAt
	d.Headers.SentAt, want.Headers.SentAt = 0, 0
	if d.Headers != want.Headers {
		s.Errorf("headers are %+v, want %+v", d.Headers, want.Headers)
	}
	if sent < want.Headers.ScheduledAt {
		s.Errorf("sent at %d, before %d, when it was due", sent, want.Headers.ScheduledAt)
	}
	got := [...]string{d.MessageID, d.CorrelationID, d.Type, d.ContentType, d.Exchange, d.RoutingKey}
	if want := [...]string{want.MessageID, want.CorrelationID, want.Type, want.ContentType, want.Exchange, want.RoutingKey}; got != want {
		s.Errorf("properties are %q, want %q", got, want)
	}
	if !d.Timestamp.Equal(want.Timestamp.Truncate(time.Second)) || !bytes.Equal(d.Body, want.Body) {
		s.Errorf("message %d: timestamp %v, want %v; body\n%s\nwant\n%s", d.Headers.Seq, d.Timestamp, want.Timestamp, d.Body, want.Body)
	}
}

func (s *seen) sheds() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.shed)
}

// BenchmarkWriter writes orders with their events as fast as 16 writers can, one transaction per
// order.
func BenchmarkWriter(b *testing.B) {
	const writers = 16
	db := postgrestest.NewSized(b, postgres.Settings{}, writers)
	base := event.NewClock()
	w := newWriter(WriterConfig{
		Pool: db.Pool(), Base: base, Writers: writers, Gather: 1, ShedAfter: time.Hour, event: true, Load: event.NopLoad{},
		Factory: &publish.Factory{Base: base, Run: run, Size: random.Fixed(512), CountMin: 1, CountMax: 3},
		Written: func(publish.Arrival, time.Duration) {}, Refused: func(seq int64, why error) { b.Errorf("order %d: %v", seq, why) },
	})
	b.ReportAllocs()
	b.ResetTimer()
	go func() {
		defer w.Finish()
		for seq := range int64(b.N) {
			w.Offer(publish.Arrival{Seq: seq, Scheduled: base.Now()})
		}
	}()
	must.Do(b, w.Run(b.Context()))
	b.ReportMetric(float64(b.N)/b.Elapsed().Seconds(), "rows/s")
}
