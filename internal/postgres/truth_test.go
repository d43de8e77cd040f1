//go:build servers

package postgres_test

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"spillway/internal/postgres"
	"spillway/internal/postgres/postgrestest"
	"spillway/internal/testutil/must"
)

func TestEffects_countsRowsPerMessage(t *testing.T) {
	t.Parallel()
	db := postgrestest.New(t, postgres.Settings{})
	exec(t, db, `
insert into effect_log (seq, instance, message_id, kind, sku, count)
select seq, instance, gen_random_uuid(), kind, 'SKU-000000', 1
  from (values (7, 1, 'reserved'), (2, 0, 'refused'), (9, 0, 'reserved'), (9, 0, 'reserved'), (9, 0, 'refused'),
               (-1, 0, 'reserved'), (-1, 0, 'reserved')) v (seq, instance, kind)`)
	var got []postgres.EffectRow
	err := db.Effects(t.Context(), func(r postgres.EffectRow) error { got = append(got, r); return nil })
	want := []postgres.EffectRow{
		{Seq: -1, Instance: 0, Applied: 2},
		{Seq: 2, Instance: 0, Refused: 1},
		{Seq: 9, Instance: 0, Applied: 2, Refused: 1},
		{Seq: 7, Instance: 1, Applied: 1},
	}
	if err != nil || !slices.Equal(got, want) {
		t.Errorf("effects are %+v, %v; want %+v", got, err, want)
	}
	exec(t, db, `insert into effect_log (seq, instance, message_id, kind, sku, count) values (11, 0, gen_random_uuid(), 'reserved', 'SKU-000000', 1)`)
	if n, err := db.Commits(t.Context()); err != nil || n != 2 {
		t.Errorf("%d transactions with effects, %v; want 2", n, err)
	}
}

func TestStream_callbackMayStop(t *testing.T) {
	t.Parallel()
	db := postgrestest.NewSized(t, postgres.Settings{}, 1)
	exec(t, db, `insert into inbox (message_id, seq, instance) select gen_random_uuid(), i, 0 from generate_series(1, 1000) i`)
	enough := errors.New("enough")
	calls := 0
	err := db.Claims(t.Context(), func(int64) error { calls++; return enough })
	if !errors.Is(err, enough) || calls != 1 {
		t.Errorf("the stream ended after %d calls with %v", calls, err)
	}
	if err := db.Ping(t.Context()); err != nil {
		t.Errorf("the pool's one connection is not usable: %v", err)
	}
}

func TestStream_callbackMayQuery(t *testing.T) {
	t.Parallel()
	db := postgrestest.New(t, postgres.Settings{})
	exec(t, db, `insert into inbox (message_id, seq, instance) values (gen_random_uuid(), 4, 0)`)
	must.Do(t, db.Claims(t.Context(), func(int64) error {
		_, err := db.Refused(t.Context())
		return err
	}))
}

// fillOutbox writes six orders. Rows 0, 1 and 4 were written a minute ago; 3, 4 and 9 are marked
// sent; 1 has two failed attempts; order 5 has no row, and row 9 has no order.
const fillOutbox = `
insert into orders (id, seq, instance, sku, count, placed_at) select gen_random_uuid(), i, 7, 'a', 1, now() from generate_series(0, 5) i;
insert into outbox (id, seq, instance, type, routing_key, correlation_id, trace_parent, scheduled_at, body, created_at, tries, sent_at)
select gen_random_uuid(), i, 7, 't', 'k', 'c', '', now(), '', now() - age, tries, sent
  from (values (0, interval '1 minute', 0, null::timestamptz), (1, interval '1 minute', 2, null), (2, interval '0', 0, null),
               (3, interval '0', 0, now()), (4, interval '1 minute', 0, now()), (9, interval '0', 0, now())) as v(i, age, tries, sent)`

func TestOrdersAndUnsent(t *testing.T) {
	t.Parallel()
	db := postgrestest.New(t, postgres.Settings{})
	exec(t, db, fillOutbox)
	for name, row := range map[string]struct {
		read func(context.Context, func(int64) error) error
		want []int64
	}{"orders": {db.Orders, []int64{0, 1, 2, 3, 4, 5}}, "unsent": {db.Unsent, []int64{0, 1, 2}}} {
		if got := sequences(t, row.read); !slices.Equal(got, row.want) {
			t.Errorf("%s are %v, want %v", name, got, row.want)
		}
	}
}

func TestSkipped(t *testing.T) {
	t.Parallel()
	db := postgrestest.New(t, postgres.Settings{})
	want := func(table string, grace time.Duration, want int64) {
		t.Helper()
		if n, err := db.Skipped(t.Context(), table, grace); err != nil || n != want {
			t.Errorf("with a grace of %v, %d rows of %s are skipped (%v), want %d", grace, n, table, err, want)
		}
	}
	want(postgres.OutboxOrders, time.Second, 0)
	exec(t, db, fillOutbox)
	want(postgres.OutboxOrders, time.Second, 1)
	want(postgres.OutboxOrders, 2*time.Minute, 0)
	want(postgres.OutboxInventory, time.Second, 0)
}

func TestProvision_rejectsOrdersOfOtherRun(t *testing.T) {
	t.Parallel()
	db := postgrestest.New(t, postgres.Settings{})
	exec(t, db, fillOutbox)
	if err := db.Provision(t.Context(), postgres.Settings{}); !errors.Is(err, postgres.ErrSchemaTaken) {
		t.Errorf("error is %v, want ErrSchemaTaken", err)
	}
}
