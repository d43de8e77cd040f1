// Command shapes is a consumer for tests of how spillway accounts for every message. Its argument
// names a shape: what it does with every tenth message, and which queues it declares besides
// "orders". Most shapes apply the other messages at once.
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"strconv"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	amqp "github.com/rabbitmq/amqp091-go"
)

var (
	db *pgxpool.Pool
	ch *amqp.Channel
)

type handler func(d amqp.Delivery)

func main() {
	config := get(pgxpool.ParseConfig(os.Getenv("DATABASE_URL")))
	config.ConnConfig.RuntimeParams["synchronous_commit"] = "off" // commits are serial, and must fit into a short drain on a slow disk
	db = get(pgxpool.NewWithConfig(context.Background(), config))
	ch = get(get(amqp.Dial(os.Getenv("AMQP_URL"))).Channel())
	check(ch.Qos(1000, 0, false))
	consume("orders", shape(os.Args[1]))
	select {}
}

func shape(name string) handler {
	switch name {
	case "error-queue": // declared on first use
		return tenth(func(d amqp.Delivery) { forward(declare("errors", nil))(d) }, apply)
	case "delay-chain": // the last delay queue leads back to "orders", so the message circles for ever
		next := "orders"
		for i := range 28 {
			next = declare(fmt.Sprint("delay.", i), amqp.Table{"x-message-ttl": 100, "x-dead-letter-exchange": "", "x-dead-letter-routing-key": next})
		}
		return tenth(forward(next), apply)
	case "long-delay":
		return tenth(forward("retry.27"), apply)
	case "held": // unacked for longer than spillway waits at the end of a run when the queues look empty
		consume(declare("orders.delayed", nil), func(d amqp.Delivery) { time.AfterFunc(11*time.Second, func() { apply(d) }) })
		return tenth(forward("orders.delayed"), apply)
	case "two-inputs":
		consume(declare("second", nil), hold)
		return apply
	case "in-a-row":
		consume(declare("second", nil), tenth(hold, apply))
		return forward("second")
	case "downstream":
		consume(declare("events", nil), hold)
		return announce(apply)
	case "events":
		declare("events", nil)
		return announce(tenth(ack, apply))
	case "refusal-events": // an event for every fifth message; every tenth is not applied
		declare("events", nil)
		return func(d amqp.Delivery) {
			if get(strconv.Atoi(string(d.Body)))%5 == 0 {
				announce(tenth(ack, apply))(d)
			} else {
				apply(d)
			}
		}
	case "subscriber":
		check(ch.QueueBind("orders", "orders", "amq.direct", false, nil))
		check(ch.QueueBind(declare("archive", nil), "orders", "amq.direct", false, nil))
		return tenth(apply, ack)
	case "stream":
		return tenth(forward(declare("errors", amqp.Table{"x-queue-type": "stream"})), apply)
	case "exclusive":
		get(ch.QueueDeclare("private", false, false, true, false, nil))
		return tenth(forward("private"), apply)
	case "auto-delete":
		get(ch.QueueDeclare("temporary", true, true, false, false, nil))
		consume("temporary", hold)
		return tenth(forward("temporary"), apply)
	case "empty-exclusive":
		get(ch.QueueDeclare("private", false, false, true, false, nil))
		return tenth(ack, apply)
	default:
		panic("unknown shape " + name)
	}
}

// tenth passes every tenth message to special, and the others to usual.
func tenth(special, usual handler) handler {
	return func(d amqp.Delivery) {
		if get(strconv.Atoi(string(d.Body)))%10 == 0 {
			special(d)
		} else {
			usual(d)
		}
	}
}

func apply(d amqp.Delivery) {
	get(db.Exec(context.Background(), "insert into done (id) values ($1) on conflict do nothing", d.MessageId))
	ack(d)
}

func ack(d amqp.Delivery) { check(d.Ack(false)) }

// hold leaves a delivery unacked.
func hold(amqp.Delivery) {}

func forward(queue string) handler {
	return func(d amqp.Delivery) {
		check(ch.Publish("", queue, false, false, amqp.Publishing{MessageId: d.MessageId, Body: d.Body}))
		ack(d)
	}
}

// announce publishes an event with the id of each message.
func announce(next handler) handler {
	return func(d amqp.Delivery) {
		check(ch.Publish("", "events", false, false, amqp.Publishing{MessageId: d.MessageId, Body: []byte("reserved")}))
		next(d)
	}
}

func declare(queue string, arguments amqp.Table) string {
	return get(ch.QueueDeclare(queue, true, false, false, false, arguments)).Name
}

func consume(queue string, handle handler) {
	deliveries := get(ch.Consume(queue, "", false, false, false, false, nil))
	go func() {
		for d := range deliveries {
			handle(d)
		}
	}()
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func get[T any](value T, err error) T {
	check(err)
	return value
}
