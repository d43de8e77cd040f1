package main

import (
	"context"
	"log"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
)

const batch, pollInterval = 100, 20 * time.Millisecond

// relay publishes the outbox. It marks a row as sent only after its confirm, so an event may be published
// twice, but always under the same id.
func relay(ctx context.Context, db *pgxpool.Pool) error {
	p := &publisher{}
	defer p.close()
	for ctx.Err() == nil {
		n, err := relayBatch(ctx, db, p)
		if err != nil {
			log.Print(err)
		}
		if err != nil || n < batch {
			time.Sleep(pollInterval)
		}
	}
	return ctx.Err()
}

func relayBatch(ctx context.Context, db *pgxpool.Pool, p *publisher) (int, error) {
	if defect == "cursor" { // it never looks at a row before the last one that it has sent
		if _, err := db.Exec(ctx, "update outbox set sent = true where not sent and position < (select max(position) from outbox where sent)"); err != nil {
			return 0, err
		}
	}
	rows, _ := db.Query(ctx, "select position, id::text, ref::text from outbox where not sent order by position limit $1", batch)
	events, err := pgx.CollectRows(rows, pgx.RowToStructByPos[event])
	if err != nil || len(events) == 0 {
		return 0, err
	}
	if err := p.publish(ctx, events...); err != nil {
		return 0, err
	}
	var positions []int64
	for _, e := range events {
		positions = append(positions, e.Position)
	}
	_, err = db.Exec(ctx, "update outbox set sent = true where position = any($1)", positions)
	return len(events), err
}
