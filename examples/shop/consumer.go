package main

import (
	"context"
	"encoding/json"
	"errors"

	"github.com/jackc/pgx/v5/pgxpool"
)

// ship records the event's id and the shipment in one statement, and does nothing for a copy.
const ship = `with claimed as (insert into inbox (id) values ($1) on conflict do nothing returning id)
              insert into shipments (ref) select $2 from claimed`

func consume(ctx context.Context, db *pgxpool.Pool) error {
	if err := db.Ping(ctx); err != nil { // take no event that cannot be shipped
		return err
	}
	conn, ch, err := connect()
	if err != nil {
		return err
	}
	defer func() { _ = conn.Close() }() // requeues what is unacked
	if err := ch.Qos(32, 0, false); err != nil {
		return err
	}
	deliveries, err := ch.ConsumeWithContext(ctx, queue, "", false, false, false, false, nil)
	if err != nil {
		return err
	}
	for d := range deliveries {
		var e event
		if err := json.Unmarshal(d.Body, &e); err != nil {
			_ = d.Reject(false)
			continue
		}
		if _, err := db.Exec(ctx, ship, d.MessageId, e.Ref); err != nil {
			return err
		}
		if err := d.Ack(false); err != nil {
			return err
		}
	}
	return errors.New("the consumer's channel has closed")
}
