//go:build servers

package effect_test

import (
	"context"
	"errors"
	"sync"
	"testing"

	"spillway/internal/postgres"
	"spillway/internal/postgres/postgrestest"
	"spillway/internal/testutil/must"
	"spillway/workers/effect"
)

// verdictEffect sets only the deprecated field, and fails its first attempt.
type verdictEffect struct{}

func (verdictEffect) Do(_ context.Context, c effect.Call) effect.Answer {
	if c.Attempt == 1 {
		return effect.Answer{Verdict: effect.Transient, Err: errors.New("unavailable")}
	}
	return effect.Answer{Verdict: effect.Done}
}

func (verdictEffect) Close() {}

func TestRelayAcceptsVerdictWithoutCallback(t *testing.T) {
	t.Parallel()
	pool := postgrestest.New(t, postgres.Settings{SKUs: 1, InitialStock: 1, Intents: true}).Pool()
	must.Get(pool.Exec(t.Context(), `insert into effect_intent (message_id, payload) values (gen_random_uuid(), '{}')`))(t)
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() { effect.NewRelay(pool, verdictEffect{}).Run(ctx) })
	defer running.Wait()
	defer cancel()
	postgrestest.Eventually(t, "the intent is done", func() bool { return must.Get(effect.Pending(ctx, pool))(t) == 0 })
}
