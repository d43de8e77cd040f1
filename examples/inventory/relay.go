package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	amqp "github.com/rabbitmq/amqp091-go"
)

const (
	relayEvery = 200 * time.Millisecond
	relayBatch = 100
)

// relay publishes the events in the outbox. An event is deleted after its confirm, so it may be
// published twice, with the same id.
func relay(ctx context.Context, c *amqp.Connection, db *pgxpool.Pool) error {
	ch, err := c.Channel()
	if err != nil {
		return err
	}
	defer ch.Close()
	if err := ch.Confirm(false); err != nil {
		return err
	}
	for ctx.Err() == nil {
		n, err := relayOnce(ctx, ch, db)
		if ch.IsClosed() { // checked even if there was nothing to publish
			return amqp.ErrClosed
		}
		if err != nil || n < relayBatch { // the outbox is drained, or the database may be down
			wait(ctx, relayEvery)
		}
	}
	return nil
}

type event struct {
	MessageID string
	Type      string
	Payload   []byte
}

func relayOnce(ctx context.Context, ch *amqp.Channel, db *pgxpool.Pool) (n int, err error) {
	err = pgx.BeginFunc(ctx, db, func(tx pgx.Tx) error {
		rows, err := tx.Query(ctx, `DELETE FROM outbox WHERE id IN (SELECT id FROM outbox ORDER BY id LIMIT $1 FOR UPDATE SKIP LOCKED) RETURNING message_id, type, payload`, relayBatch)
		if err != nil {
			return err
		}
		found, err := pgx.CollectRows(rows, pgx.RowToStructByPos[event])
		if err != nil {
			return err
		}
		n = len(found)
		return publishAll(ctx, ch, found)
	})
	return n, err
}

var errRefused = errors.New("the broker has refused it")

// publishAll returns nil once the broker has confirmed all events.
func publishAll(ctx context.Context, ch *amqp.Channel, all []event) error {
	var confirms []*amqp.DeferredConfirmation
	for _, e := range all {
		confirm, err := ch.PublishWithDeferredConfirmWithContext(ctx, "inventory", e.Type, false, false, amqp.Publishing{
			ContentType: "application/json", DeliveryMode: amqp.Persistent, Type: e.Type, MessageId: e.MessageID + ":" + e.Type, CorrelationId: e.MessageID, Body: e.Payload,
		})
		if err != nil {
			return err
		}
		confirms = append(confirms, confirm)
	}
	for _, confirm := range confirms {
		if confirmed, err := confirm.WaitContext(ctx); err != nil || !confirmed {
			return fmt.Errorf("an event was not confirmed: %w", cmp.Or(err, errRefused))
		}
	}
	return nil
}
