// Command declaring is a service for tests that declares its own queues. For each message it runs
// the SQL statement in $INSERT, with the order id as the parameter. It declares its error queue
// only when it first needs it. With ACK_FIRST=yes, it acks a message before it handles it. With
// $API, it first posts the order there until it gets a response, each time with a new idempotency key.
// With UNTIL_OK=yes, that response must have status 200. With REQUEUE=nack or reject, its queue is a
// quorum queue, to which it returns the first message 25 times by that method. With DEAD_LETTER=nowhere too, that
// queue has at-least-once dead-lettering to an exchange that does not exist.
package main

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"net/http"
	"os"

	"github.com/jackc/pgx/v5"
	amqp "github.com/rabbitmq/amqp091-go"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/wrapperspb"
)

func main() {
	ctx := context.Background()
	db := must(pgx.Connect(ctx, os.Getenv("DATABASE_URL")))
	ch := must(must(amqp.Dial(os.Getenv("AMQP_URL"))).Channel())
	check(ch.Confirm(false))
	check(ch.Qos(10, 0, false))
	check(ch.ExchangeDeclare("shop", "direct", true, false, false, false, nil))
	check(ch.ExchangeDeclare("shop.events", "topic", true, false, false, false, nil))
	must(ch.QueueDeclare("orders", true, false, false, false, queueArguments()))
	check(ch.QueueBind("orders", "created", "shop", false, nil))
	ackFirst := os.Getenv("ACK_FIRST") == "yes"
	for d := range must(ch.Consume("orders", "", false, false, false, false, nil)) {
		if requeue(&d) {
			continue
		}
		if ackFirst {
			check(d.Ack(false))
		}
		exchange, key, out := "shop.events", "reserved", amqp.Publishing{MessageId: "event-" + d.MessageId, CorrelationId: d.MessageId}
		if os.Getenv("RETRY") == "yes" && d.Headers["x-death"] == nil { // each message waits an hour for its second attempt
			must(ch.QueueDeclare("orders.retry", true, false, false, false, amqp.Table{"x-message-ttl": 3_600_000, "x-dead-letter-exchange": "shop", "x-dead-letter-routing-key": "created"}))
			exchange, key, out = "", "orders.retry", amqp.Publishing{MessageId: d.MessageId, Body: d.Body}
		} else if order, err := orderOf(&d); err == nil {
			post(ctx, order)
			must(db.Exec(ctx, os.Getenv("INSERT"), order))
		} else {
			must(ch.QueueDeclare("orders.error", true, false, false, false, nil))
			exchange, key, out = "", "orders.error", amqp.Publishing{MessageId: d.MessageId, Body: d.Body}
		}
		must(ch.PublishWithDeferredConfirm(exchange, key, false, false, out)).Wait()
		if !ackFirst {
			check(d.Ack(false))
		}
	}
}

func queueArguments() amqp.Table {
	if os.Getenv("REQUEUE") == "" {
		return nil
	}
	arguments := amqp.Table{"x-queue-type": "quorum"}
	if exchange := os.Getenv("DEAD_LETTER"); exchange != "" {
		arguments["x-dead-letter-exchange"] = exchange
		arguments["x-dead-letter-strategy"] = "at-least-once"
		arguments["x-overflow"] = "reject-publish"
	}
	return arguments
}

var (
	firstID  string
	requeues int
)

// requeue returns the first message to its queue, and reports whether it did.
func requeue(d *amqp.Delivery) bool {
	firstID = cmp.Or(firstID, d.MessageId)
	method := os.Getenv("REQUEUE")
	if method == "" || d.MessageId != firstID || requeues == 25 {
		return false
	}
	requeues++
	if method == "nack" {
		check(d.Nack(false, true))
	} else {
		check(d.Reject(true))
	}
	return true
}

func post(ctx context.Context, order string) {
	for api := os.Getenv("API"); api != ""; {
		request := must(http.NewRequestWithContext(ctx, http.MethodPost, api+"/charges/"+order, http.NoBody))
		request.Close = true // on a reused connection, net/http would retry by itself
		request.Header.Set("Idempotency-Key", rand.Text())
		if response, err := http.DefaultClient.Do(request); err == nil {
			check(response.Body.Close())
			if response.StatusCode == http.StatusOK || os.Getenv("UNTIL_OK") != "yes" {
				return
			}
		}
	}
}

// orderOf reads a Protobuf string, or JSON in the form [[order, count], {}, {}].
func orderOf(d *amqp.Delivery) (string, error) {
	if d.ContentType == "application/x-protobuf" {
		var order wrapperspb.StringValue
		err := proto.Unmarshal(d.Body, &order)
		return order.GetValue(), err
	}
	var parts [1][]json.RawMessage
	if err := json.Unmarshal(d.Body, &parts); err != nil || len(parts[0]) != 2 {
		return "", errors.New("want two arguments")
	}
	order := string(parts[0][0]) // a number, unless it is a string
	_ = json.Unmarshal(parts[0][0], &order)
	return order, nil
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
