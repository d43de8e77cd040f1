package effect

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"

	"spillway/internal/broker"
)

// Relay has the effects that handlers have only noted: each row of effect_intent was committed with the claim of its message, so
// there is one for each message that was applied, and none for another. It calls until the effect is certain, under the same key each
// time.
type Relay struct {
	pool   *pgxpool.Pool
	effect Effect
	onFail *[]func(why error) // behind a pointer, so that a Relay stays comparable
}

const (
	relayCallers = 8                      // calls at once: as many as a service of some milliseconds needs for a thousand a second
	relayBatch   = 16                     // rows of one claim
	relayPoll    = 50 * time.Millisecond  // how often a caller looks that has found nothing
	relayLease   = 10 * time.Second       // after which a row that nobody marked is another's: its caller may be gone
	callTimeout  = relayLease / 4         // of one call
	relayAgain   = 100 * time.Millisecond // before the second call for a row; twice as long before each next one
	relayLongest = 5 * time.Second        // and no longer
)

// RelayConnections is how many connections to the database a relay uses at most.
const RelayConnections = relayCallers + 1

// NewRelay returns a relay from the run's schema, which the pool has as its search_path. Nothing happens until Run. The optional
// callbacks receive the error of each failed call or claim, from many goroutines; all are retried.
func NewRelay(pool *pgxpool.Pool, e Effect, failed ...func(why error)) *Relay {
	return &Relay{pool: pool, effect: e, onFail: &failed}
}

func (r *Relay) failed(why error) {
	for _, callback := range *r.onFail {
		callback(why)
	}
}

// Run calls until ctx ends.
func (r *Relay) Run(ctx context.Context) {
	var callers sync.WaitGroup
	for range relayCallers {
		callers.Go(func() {
			for ctx.Err() == nil {
				n, err := r.round(ctx)
				if err != nil && ctx.Err() == nil {
					r.failed(err)
				}
				if err != nil || n == 0 {
					broker.Wait(ctx, time.Duration(float64(relayPoll)*(0.5+rand.Float64()))) // a database that is away comes back
				}
			}
		})
	}
	callers.Wait()
}

// intent is one effect that is to be had.
type intent struct {
	message string
	payload []byte
	tries   int
}

// round claims some rows and calls for each. A claim is a lease and no lock, so that no transaction is open while the service
// takes its time.
func (r *Relay) round(ctx context.Context) (int, error) {
	const claim = `
update effect_intent set due = clock_timestamp() + $2, tries = tries + 1
 where message_id in (select message_id from effect_intent where had_at is null and due <= clock_timestamp()
                       order by due limit $1 for update skip locked)
returning message_id::text, payload::text::bytea, tries`
	rows, err := r.pool.Query(ctx, claim, relayBatch, relayLease)
	if err != nil {
		return 0, fmt.Errorf("claim intents: %w", err)
	}
	claimed, err := pgx.CollectRows(rows, func(row pgx.CollectableRow) (i intent, err error) {
		return i, row.Scan(&i.message, &i.payload, &i.tries)
	})
	if err != nil {
		return 0, fmt.Errorf("claim intents: %w", err)
	}
	for _, i := range claimed {
		err := r.have(ctx, i)
		if _, refused := errors.AsType[*pgconn.PgError](err); refused { // the row is called for again after its lease, and keeps no other waiting
			r.failed(err)
		} else if err != nil {
			return 0, err
		}
	}
	return len(claimed), nil
}

// have calls for one row and notes what came of it. Without the note, it is called for again, and the key keeps it one effect.
func (r *Relay) have(ctx context.Context, i intent) error {
	bounded, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	answer := r.effect.Do(bounded, Call{MessageID: i.message, Attempt: i.tries, Body: i.payload}).normalised()
	var err error
	if answer.Outcome == Done {
		_, err = r.pool.Exec(ctx, `update effect_intent set had_at = clock_timestamp() where message_id = $1`, i.message)
	} else {
		if ctx.Err() == nil {
			r.failed(fmt.Errorf("call the service: %w", answer.Err))
		}
		wait := min(relayLongest, relayAgain<<min(i.tries-1, 10))
		_, err = r.pool.Exec(ctx, `update effect_intent set due = clock_timestamp() + $2 where message_id = $1`, i.message, wait)
	}
	if err != nil {
		return fmt.Errorf("note the effect of %s: %w", i.message, err)
	}
	return nil
}

// Pending returns how many effects are still to be had, in the schema that the pool has as its search_path.
func Pending(ctx context.Context, pool *pgxpool.Pool) (n int64, err error) {
	err = pool.QueryRow(ctx, `select count(*) from effect_intent where had_at is null`).Scan(&n)
	if err != nil {
		return 0, fmt.Errorf("count the intents: %w", err)
	}
	return n, nil
}

// EachPending calls f with the id of every message whose effect is still to be had.
func EachPending(ctx context.Context, pool *pgxpool.Pool, f func(messageID string)) error {
	rows, err := pool.Query(ctx, `select message_id::text from effect_intent where had_at is null`)
	if err != nil {
		return fmt.Errorf("read the intents: %w", err)
	}
	var id string
	if _, err = pgx.ForEachRow(rows, []any{&id}, func() error { f(id); return nil }); err != nil {
		return fmt.Errorf("read the intents: %w", err)
	}
	return nil
}
