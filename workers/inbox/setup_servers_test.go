//go:build servers

package inbox

import (
	"context"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"spillway/internal/envelope"
	"spillway/internal/event"
	"spillway/internal/postgres"
	"spillway/internal/postgres/postgrestest"
	"spillway/internal/testutil/must"
)

// bench is one test's inbox and database.
type bench struct {
	*testing.T
	db    *postgres.DB
	inbox Inbox
}

// conform runs a test once per strategy, each in its own schema.
func conform(t *testing.T, s postgres.Settings, test func(*bench)) {
	t.Helper()
	for name, build := range strategies {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			db := postgrestest.NewSized(t, s, 10)
			test(&bench{T: t, db: db, inbox: build(t, db.Pool())})
		})
	}
}

// claim returns the claim of the seq-th message: 2 units of SKU 0.
func claim(seq int64) Claim {
	id := envelope.Identity{Run: "test", Seq: seq}
	return Claim{
		MessageID: id.MessageID(time.UnixMilli(1)), Seq: seq, SKU: postgres.SKU(0), Count: 2,
		OrderID: "order-1", CorrelationID: "correlation-1",
	}
}

// want applies a claim and checks its result.
func (b *bench) want(c Claim, want event.Result) {
	b.Helper()
	got, err := b.inbox.Apply(b.Context(), c)
	if err != nil || got != want {
		b.Fatalf("message %d is %v, %v; want %v", c.Seq, got, err, want)
	}
}

// state holds the totals of the tables.
type state struct {
	claims, reservedRows, refusedRows, events int
	available, reserved                       int64
}

func (b *bench) state() (s state) {
	b.Helper()
	const query = `
select (select count(*) from inbox),
       (select count(*) from effect_log where kind = 'reserved'),
       (select count(*) from effect_log where kind = 'refused'),
       (select count(*) from inventory_outbox),
       (select sum(available)::bigint from stock),
       (select sum(reserved)::bigint from stock)`
	err := b.db.Pool().QueryRow(b.Context(), query).
		Scan(&s.claims, &s.reservedRows, &s.refusedRows, &s.events, &s.available, &s.reserved)
	if err != nil {
		b.Fatalf("read the state: %v", err)
	}
	return s
}

func (b *bench) wantState(want state) {
	b.Helper()
	if got := b.state(); got != want {
		b.Errorf("the tables hold %+v, want %+v", got, want)
	}
}

// lockStock locks the row of SKU 0, so that an Apply blocks after its claim. The release may be
// called twice.
func (b *bench) lockStock() (release func()) {
	b.Helper()
	tx := must.Get(b.db.Pool().Begin(b.Context()))(b)
	must.Get(tx.Exec(b.Context(), `select from stock where sku = $1 for update`, postgres.SKU(0)))(b)
	release = func() { _ = tx.Rollback(context.WithoutCancel(b.Context())) }
	b.Cleanup(release)
	return release
}

// blocked returns the backends of this test that wait for a lock.
func (b *bench) blocked() []uint32 {
	b.Helper()
	const query = `select pid from pg_stat_activity where starts_with(application_name, $1) and wait_event_type = 'Lock'`
	rows, err := b.db.Pool().Query(b.Context(), query, b.db.Schema()+" ")
	must.Do(b, err)
	return must.Get(pgx.CollectRows(rows, pgx.RowTo[uint32]))(b)
}

// await waits for a condition that has no signal to wait on.
func (b *bench) await(what string, condition func() bool) {
	b.Helper()
	postgrestest.Eventually(b, what, condition)
}

// applyOutcome is what a call of Apply returned.
type applyOutcome struct {
	result event.Result
	err    error
}

// start calls Apply in the background.
func (b *bench) start(ctx context.Context, c Claim) <-chan applyOutcome {
	done := make(chan applyOutcome, 1)
	go func() {
		result, err := b.inbox.Apply(ctx, c)
		done <- applyOutcome{result, err}
	}()
	return done
}
