package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"
	amqp "github.com/rabbitmq/amqp091-go"
)

// order is an event that requests stock.
type order struct {
	messageID string
	OrderID   string `json:"order_id"`
	SKU       string `json:"sku"`
	Count     int    `json:"count"`
}

// errBadMessage marks a permanent failure, which is not retried.
var errBadMessage = errors.New("bad message")

func readOrder(d *amqp.Delivery) (order, error) {
	o := order{messageID: d.MessageId}
	if err := json.Unmarshal(d.Body, &o); err != nil {
		return o, fmt.Errorf("%w: %w", errBadMessage, err)
	}
	hasIDs := o.messageID != "" && o.OrderID != ""
	hasItems := o.SKU != "" && o.Count >= 1
	if !hasIDs || !hasItems {
		return o, fmt.Errorf("%w: message id, order_id, sku and count are needed", errBadMessage)
	}
	return o, nil
}

// errSeen rolls back the transaction of a duplicate message.
var errSeen = errors.New("seen before")

// reserve reserves the stock and records the message id in one transaction. If the stock is
// insufficient, it writes a refusal event to the outbox, which the relay publishes.
func reserve(ctx context.Context, db *pgxpool.Pool, o *order) error {
	ctx, cancel := context.WithTimeout(ctx, handleTimeout)
	defer cancel()
	err := pgx.BeginFunc(ctx, db, func(tx pgx.Tx) error {
		taken, err := tx.Exec(ctx, `UPDATE stock SET reserved = reserved + $2 WHERE sku = $1 AND available - reserved >= $2`, o.SKU, o.Count)
		if err != nil {
			return err
		}
		if taken.RowsAffected() == 1 {
			_, err = tx.Exec(ctx, `INSERT INTO reservations (message_id, order_id, sku, count) VALUES ($1, $2, $3, $4)`, o.messageID, o.OrderID, o.SKU, o.Count)
		} else {
			_, err = tx.Exec(ctx, `INSERT INTO outbox (message_id, type, payload) VALUES ($1, 'inventory.reservation_rejected', jsonb_build_object('order_id', $2::text, 'sku', $3::text))`,
				o.messageID, o.OrderID, o.SKU)
		}
		if err != nil {
			return err
		}
		// The unique key deduplicates messages.
		noted, err := tx.Exec(ctx, `INSERT INTO processed_messages (message_id) VALUES ($1) ON CONFLICT DO NOTHING`, o.messageID)
		if err == nil && noted.RowsAffected() == 0 {
			return errSeen
		}
		return err
	})
	var refused *pgconn.PgError
	switch {
	case errors.Is(err, errSeen):
		return nil
	case errors.As(err, &refused) && refused.Code[:2] == "22": // class 22, data exception: the database will always reject this message
		return fmt.Errorf("%w: %w", errBadMessage, err)
	default:
		return err
	}
}
