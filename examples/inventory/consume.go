package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	amqp "github.com/rabbitmq/amqp091-go"
	"golang.org/x/sync/errgroup"
)

const workQueue = "inventory.orders"

// Timeouts for operations that wait for a lock or an unresponsive server.
const (
	handleTimeout = 10 * time.Second
	retryTimeout  = 5 * time.Second
)

// serve runs the workers and the relay on one pair of connections, until ctx is done or a
// connection is lost.
func serve(ctx context.Context, s settings, db *pgxpool.Pool, handled *counter) error {
	incoming, err := amqp.Dial(s.broker)
	if err != nil {
		return err
	}
	defer incoming.Close()
	outgoing, err := amqp.Dial(s.broker) // the broker may block a publishing connection, so deliveries use another
	if err != nil {
		return err
	}
	defer outgoing.Close()

	group, ctx := errgroup.WithContext(ctx)
	group.Go(func() error { return relay(ctx, outgoing, db) })
	for range s.workers {
		group.Go(func() error { return work(ctx, incoming, outgoing, s.prefetch, db, handled) })
	}
	return group.Wait()
}

// work runs one worker, which handles one message at a time on its own channel. When it returns,
// its unacked messages are requeued.
func work(ctx context.Context, incoming, outgoing *amqp.Connection, prefetch int, db *pgxpool.Pool, handled *counter) error {
	retries, err := newPublisher(outgoing)
	if err != nil {
		return err
	}
	defer retries.close()
	ch, err := incoming.Channel()
	if err != nil {
		return err
	}
	defer ch.Close()
	if err := ch.Qos(prefetch, 0, false); err != nil {
		return err
	}
	deliveries, err := ch.Consume(workQueue, "", false, false, false, false, nil)
	if err != nil {
		return err
	}
	for {
		select {
		case <-ctx.Done():
			return nil
		case d, open := <-deliveries:
			if !open {
				return errors.New("the broker has ended the consumer")
			}
			if err := handle(ctx, &d, db, retries); err != nil {
				return err
			}
			handled.add()
		}
	}
}

// handle processes one delivery and settles it. An error means that it could not be settled, so the
// broker redelivers it.
func handle(ctx context.Context, d *amqp.Delivery, db *pgxpool.Pool, retries *publisher) error {
	ctx = context.WithoutCancel(ctx) // finish the message even during shutdown
	order, err := readOrder(d)
	if err == nil {
		err = reserve(ctx, db, &order)
	}
	switch {
	case err == nil:
		return d.Ack(false)
	case errors.Is(err, errBadMessage):
		return d.Reject(false) // dead-lettered to the parking queue
	}
	tier := nextTier(d)
	if tier == "" {
		return d.Reject(false)
	}
	ctx, cancel := context.WithTimeout(ctx, retryTimeout)
	defer cancel()
	if err := retries.publish(ctx, "", tier, retryOf(d, err)); err != nil {
		return fmt.Errorf("retry: %w", err)
	}
	return d.Ack(false) // ack last: a duplicate is harmless, a lost message is not
}
