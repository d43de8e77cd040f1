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

// Relay performs the effects that handlers have recorded as intents, which are rows of the table
// effect_intent (a transactional outbox). Each row is committed together with its message's inbox
// row, so there is exactly one per applied message. The relay retries each call, with the same
// idempotency key, until it succeeds, and then sets the row's had_at to the time of the success.
type Relay struct {
	pool   *pgxpool.Pool
	effect Effect
	lease  time.Duration // how long a claim lasts; another caller may then claim a row that is still pending
	onFail func(why error)
}

const (
	relayCallers    = 8                      // concurrent calls; enough for 1,000 per second at a latency of a few milliseconds
	relayBatch      = 16                     // rows per claim
	relayPoll       = 50 * time.Millisecond  // poll interval of an idle caller
	relayLease      = 10 * time.Second       // see Relay.lease
	minRelayBackoff = 100 * time.Millisecond // delay before a row's first retry; it doubles with each one
	maxRelayBackoff = 5 * time.Second        // maximum retry delay
)

// RelayConnections is the maximum number of database connections that a relay uses.
const RelayConnections = relayCallers + 1

// NewRelay returns a relay for the intents in the pool's search_path, which must be the run's
// schema. Nothing happens until Run. onFail receives, from many goroutines, the
// error of each call or claim that fails; the relay retries these regardless.
func NewRelay(pool *pgxpool.Pool, e Effect, onFail func(why error)) *Relay {
	return &Relay{pool: pool, effect: e, lease: relayLease, onFail: onFail}
}

func (r *Relay) callTimeout() time.Duration { return r.lease / 4 }

// Run performs pending effects until ctx is done.
func (r *Relay) Run(ctx context.Context) {
	var callers sync.WaitGroup
	for range relayCallers {
		callers.Go(func() {
			for ctx.Err() == nil {
				n, err := r.round(ctx)
				if err != nil && ctx.Err() == nil {
					r.onFail(err)
				}
				if err != nil || n == 0 {
					broker.Wait(ctx, time.Duration(float64(relayPoll)*(0.5+rand.Float64()))) // also the pause after an error, such as an unreachable database
				}
			}
		})
	}

	callers.Wait()
}

// intent is one pending effect.
type intent struct {
	messageID string
	payload   []byte
	tries     int
}

// round claims a batch of rows, performs their effects, and returns the number of rows. A claim is
// a lease rather than a lock: it postpones the row's due time, so no transaction stays open during
// the calls. A call that could outlast the lease is not started: its row is left to a later claim.
func (r *Relay) round(ctx context.Context) (int, error) {
	const claim = `
update effect_intent set due = clock_timestamp() + $2, tries = tries + 1
 where message_id in (select message_id from effect_intent where had_at is null and due <= clock_timestamp()
                       order by due limit $1 for update skip locked)
returning message_id::text, payload::text::bytea, tries`

	lastStart := time.Now().Add(r.lease - r.callTimeout())
	rows, err := r.pool.Query(ctx, claim, relayBatch, r.lease)
	if err != nil {
		return 0, fmt.Errorf("claim intents: %w", err)
	}

	claimed, err := pgx.CollectRows(rows, func(row pgx.CollectableRow) (i intent, err error) {
		return i, row.Scan(&i.messageID, &i.payload, &i.tries)
	})
	if err != nil {
		return 0, fmt.Errorf("claim intents: %w", err)
	}

	for _, i := range claimed {
		handle := r.perform
		if time.Now().After(lastStart) {
			handle = r.unclaim
		}

		err := handle(ctx, i)
		if _, isServerError := errors.AsType[*pgconn.PgError](err); isServerError { // the row is retried after its lease, and does not block the others
			r.onFail(err)
		} else if err != nil {
			return 0, err
		}
	}
	return len(claimed), nil
}

// unclaim undoes the claim of a row that was not called, unless another caller has claimed it since.
func (r *Relay) unclaim(ctx context.Context, i intent) error {
	const undo = `update effect_intent set due = clock_timestamp(), tries = tries - 1 where message_id = $1 and tries = $2`
	if _, err := r.pool.Exec(ctx, undo, i.messageID, i.tries); err != nil {
		return fmt.Errorf("undo the claim of %s: %w", i.messageID, err)
	}
	return nil
}

// perform makes the call for one row and records the result. If recording fails, the call is
// repeated, and the idempotency key prevents a second effect.
func (r *Relay) perform(ctx context.Context, i intent) error {
	callCtx, cancel := context.WithTimeout(ctx, r.callTimeout())
	defer cancel()

	answer := r.effect.Do(callCtx, Call{MessageID: i.messageID, Attempt: i.tries, Body: i.payload})
	var err error
	if answer.Outcome == Done {
		_, err = r.pool.Exec(ctx, `update effect_intent set had_at = clock_timestamp() where message_id = $1`, i.messageID)
	} else {
		if ctx.Err() == nil {
			r.onFail(fmt.Errorf("call the service: %w", answer.Err))
		}
		wait := min(maxRelayBackoff, minRelayBackoff<<min(i.tries-1, 10))
		_, err = r.pool.Exec(ctx, `update effect_intent set due = clock_timestamp() + $2 where message_id = $1`, i.messageID, wait)
	}

	if err != nil {
		return fmt.Errorf("record the effect of %s: %w", i.messageID, err)
	}
	return nil
}

// Pending returns the number of pending effects in the schema that is the pool's search_path.
func Pending(ctx context.Context, pool *pgxpool.Pool) (n int64, err error) {
	err = pool.QueryRow(ctx, `select count(*) from effect_intent where had_at is null`).Scan(&n)
	if err != nil {
		return 0, fmt.Errorf("count the intents: %w", err)
	}
	return n, nil
}

// EachPending calls f with the id of every message whose effect is pending.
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
