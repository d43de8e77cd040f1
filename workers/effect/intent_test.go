//go:build servers

package effect

import (
	"context"
	"testing"
	"time"

	"spillway/internal/postgres"
	"spillway/internal/postgres/postgrestest"
	"spillway/internal/testutil/must"
)

// hangingEffect counts its calls, each of which lasts until its timeout.
type hangingEffect struct{ calls int }

func (e *hangingEffect) Do(ctx context.Context, _ Call) Answer {
	e.calls++
	<-ctx.Done()
	return Answer{Outcome: Transient, Err: ctx.Err()}
}

func (*hangingEffect) Close() {}

// After the lease, another caller may claim the same rows and call the service concurrently.
func TestRelay_callsOnlyWithinLease(t *testing.T) {
	t.Parallel()
	pool := postgrestest.New(t, postgres.Settings{SKUs: 1, InitialStock: 1, Intents: true}).Pool()
	must.Get(pool.Exec(t.Context(), `insert into effect_intent (message_id, payload) select gen_random_uuid(), '{}' from generate_series(1, $1)`, relayBatch))(t)
	service := &hangingEffect{}
	relay := NewRelay(pool, service, func(error) {})
	relay.lease = 400 * time.Millisecond
	claimed := must.Get(relay.round(t.Context()))(t)
	if whole := int(relay.lease / relay.callTimeout()); claimed != relayBatch || service.calls >= whole {
		t.Errorf("%d calls for %d claimed rows, want fewer than %d for %d", service.calls, claimed, whole, relayBatch)
	}
	var pending, tries int
	must.Do(t, pool.QueryRow(t.Context(), `select count(*), sum(tries) from effect_intent where had_at is null`).Scan(&pending, &tries))
	if pending != relayBatch || tries != service.calls {
		t.Errorf("%d intents are pending after %d tries, want %d after %d", pending, tries, relayBatch, service.calls)
	}
}
