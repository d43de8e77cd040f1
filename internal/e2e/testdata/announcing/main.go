// Command announcing is a consumer for tests that stores each order once, and publishes an event about it.
// With OUTBOX=yes, a slow relay publishes the event. Otherwise the handler does so after its commit, and
// skips that on a redelivery.
package main

import (
	"context"
	"crypto/rand"
	"os"
	"time"

	"github.com/jackc/pgx/v5"
	amqp "github.com/rabbitmq/amqp091-go"
)

const (
	store           = "insert into orders values ($1) on conflict do nothing"
	storeWithOutbox = "with stored as (" + store + " returning id) insert into outbox select id from stored"
)

func main() {
	ctx := context.Background()
	db := must(pgx.Connect(ctx, os.Getenv("DATABASE_URL")))
	ch := must(must(amqp.Dial(os.Getenv("AMQP_URL"))).Channel())
	check(ch.Confirm(false))
	check(ch.Qos(10, 0, false))
	check(ch.ExchangeDeclare("shop", "direct", true, false, false, false, nil))
	must(ch.QueueDeclare("orders", true, false, false, false, nil))
	check(ch.QueueBind("orders", "created", "shop", false, nil))
	hasOutbox := os.Getenv("OUTBOX") == "yes"
	if hasOutbox {
		go relay(ctx, ch)
	}
	for d := range must(ch.Consume("orders", "", false, false, false, false, nil)) {
		if hasOutbox {
			must(db.Exec(ctx, storeWithOutbox, d.MessageId))
		} else if must(db.Exec(ctx, store, d.MessageId)).RowsAffected() > 0 {
			announce(ch, d.MessageId)
		}
		check(d.Ack(false))
	}
}

func relay(ctx context.Context, ch *amqp.Channel) {
	db := must(pgx.Connect(ctx, os.Getenv("DATABASE_URL")))
	for range time.Tick(500 * time.Millisecond) {
		orders := must(pgx.CollectRows(must(db.Query(ctx, "select id from outbox")), pgx.RowTo[string]))
		for _, order := range orders {
			announce(ch, order)
		}
		must(db.Exec(ctx, "delete from outbox where id = any($1)", orders))
	}
}

func announce(ch *amqp.Channel, order string) {
	event := amqp.Publishing{MessageId: rand.Text(), CorrelationId: order}
	if !must(ch.PublishWithDeferredConfirm("shop", "stored", false, false, event)).Wait() {
		panic("the broker has not taken an event")
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}
