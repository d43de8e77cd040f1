// This file is compiled into examples/inventory by the tests of internal/e2e. A function here that has the name of
// one there replaces it, and can call it with the suffix AsShipped.

package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	amqp "github.com/rabbitmq/amqp091-go"
)

// is reports whether the first argument selects a variant.
func is(variant string) bool { return len(os.Args) > 1 && os.Args[1] == variant }

func handle(ctx context.Context, d *amqp.Delivery, db *pgxpool.Pool, retries *publisher) error {
	if os.Getenv("LOG_TRIES") != "" {
		fmt.Println("try", time.Now().Unix(), d.MessageId)
	}

	switch {
	case is("acks-early"):
		_ = d.Ack(false)
		d.Acknowledger = quiet{}
		if os.Mkdir(os.Getenv("HOLD_ONCE"), 0o700) == nil { // this handler keeps its message until the process is killed
			select {}
		}
	case is("never-acks"):
		d.Acknowledger = quiet{}
	case is("acks-late"):
		d.Acknowledger = late{d.Acknowledger}
	}
	return handleAsShipped(ctx, d, db, retries)
}

func readOrder(d *amqp.Delivery) (order, error) {
	read := *d
	if is("goes-by-header") {
		read.MessageId, _ = d.Headers["x-event-id"].(string)
		if n, given := d.Headers["tries"]; given && n != int64(3) {
			return order{}, errBadMessage
		}
	}

	o, err := readOrderAsShipped(&read)
	if err != nil && is("parks-nothing") {
		err = errors.New(err.Error()) // no longer a permanent failure
	}
	return o, err
}

func nextTier(d *amqp.Delivery) string {
	tier := nextTierAsShipped(d)
	switch {
	case is("discards"):
		_ = d.Ack(false)
	case is("requeues"):
		_ = d.Nack(false, true)
	case is("parks-nothing") && tier == "":
		return tiers[0]
	default:
		return tier
	}

	d.Acknowledger = quiet{} // the delivery is settled, so it must not be parked
	return ""
}

// late acks after a delay, as a service does that batches its acks. SIGTERM does not wait for it.
type late struct{ amqp.Acknowledger }

func (l late) Ack(tag uint64, multiple bool) error {
	time.AfterFunc(400*time.Millisecond, func() { _ = l.Acknowledger.Ack(tag, multiple) })
	return nil
}

// quiet settles nothing.
type quiet struct{}

func (quiet) Ack(uint64, bool) error        { return nil }
func (quiet) Nack(uint64, bool, bool) error { return nil }
func (quiet) Reject(uint64, bool) error     { return nil }
