//go:build servers

package inbox

import (
	"context"
	"testing"
	"time"

	"spillway/internal/event"
	"spillway/internal/postgres"
	"spillway/internal/postgres/postgrestest"
	"spillway/internal/testutil/must"
)

func TestApplyTimedSeparatesPoolWaitFromDatabaseTime(t *testing.T) {
	t.Parallel()
	const delay = 50 * time.Millisecond
	for name, build := range strategies {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			pool := postgrestest.NewSized(t, postgres.Settings{SKUs: 1, InitialStock: 10}, 1).Pool()
			box := build(t, pool)
			must.Get(pool.Exec(t.Context(), `
create function slow() returns trigger language plpgsql as 'begin perform pg_sleep(0.05); return null; end';
create trigger slow after insert on inbox execute function slow()`))(t)

			held := must.Get(pool.Acquire(t.Context()))(t)
			started := time.Now()
			short, cancel := context.WithTimeout(t.Context(), 4*delay)
			defer cancel()
			_, wait, err := ApplyTimed(short, box, claim(1))
			if took := time.Since(started); err == nil || wait < took/4 || wait > took {
				t.Errorf("without a free connection: waited %v of %v, %v; want nearly all of it, and an error", wait, took, err)
			}
			held.Release()

			started = time.Now()
			result, wait, err := ApplyTimed(t.Context(), box, claim(1))
			if took := time.Since(started); result != event.Applied || wait <= 0 || wait > took-delay {
				t.Errorf("with a slow statement: %v, %v; waited %v of %v, want at least %v at the database", result, err, wait, took, delay)
			}
		})
	}
}
