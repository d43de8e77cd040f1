// Command notifying is a consumer for tests. A body has an order and a word, and STYLE says what it does with them:
//
//	fan-out   calls an API once for each letter of the word
//	lease     stores the order for a job, which claims it for an hour and calls the API
//	columns   sets the column that the word names, in the row of the order
//	inbox     also records the message id, and prefetches, so that a retry comes after later events
//	check     inserts the order unless it finds it, which only one instance can do safely
//
// It acks a message despite an error if its word is that of DROP. With ACK_AFTER_NACK=yes, it acks what it has nacked.
package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	amqp "github.com/rabbitmq/amqp091-go"
)

var (
	ctx   = context.Background()
	db    = must(pgxpool.New(ctx, os.Getenv("DATABASE_URL")))
	style = os.Getenv("STYLE")
)

func main() {
	if style == "lease" {
		go work()
	}
	for conn := must(amqp.Dial(os.Getenv("AMQP_URL"))); ; {
		consume(must(conn.Channel()))
	}
}

func consume(ch *amqp.Channel) {
	prefetch := 1
	if style == "inbox" {
		prefetch = 30
	}
	check(ch.Qos(prefetch, 0, false))
	check(ch.ExchangeDeclare("shop", "direct", true, false, false, false, nil))
	must(ch.QueueDeclare("orders", true, false, false, false, nil))
	check(ch.QueueBind("orders", "created", "shop", false, nil))
	for d := range must(ch.Consume("orders", "", false, false, false, false, nil)) {
		order, word, _ := strings.Cut(strings.ReplaceAll(string(d.Body), `"`, ""), " ")
		retries := handle(d.MessageId, order, word) != nil && word != os.Getenv("DROP")
		if retries {
			time.Sleep(time.Second)
			_ = d.Nack(false, true)
		}
		if !retries || os.Getenv("ACK_AFTER_NACK") == "yes" {
			_ = d.Ack(false)
		}
	}
}

func handle(id, order, word string) (err error) {
	switch style {
	case "fan-out":
		for _, letter := range word {
			err = errors.Join(err, call(fmt.Sprintf("%s/%c", order, letter)))
		}
	case "lease":
		_, err = db.Exec(ctx, "insert into orders (id) values ($1) on conflict do nothing", order)
	case "columns", "inbox":
		const upsert = `with seen as (insert into inbox select $2 where $3 on conflict do nothing)
			insert into orders (id, %[1]s) values ($1, true) on conflict (id) do update set %[1]s = true`
		_, err = db.Exec(ctx, fmt.Sprintf(upsert, pgx.Identifier{word}.Sanitize()), order, id, style == "inbox")
	case "check":
		_, err = db.Exec(ctx, "insert into orders select $1 from pg_sleep(0.02) where not exists (select from orders where id = $1)", order)
	}
	return err
}

func work() {
	const claim = "update orders set claimed = now() where sent is null and coalesce(claimed < now() - interval '1 hour', true) returning id"
	for range time.Tick(200 * time.Millisecond) {
		for _, order := range must(pgx.CollectRows(must(db.Query(ctx, claim)), pgx.RowTo[string])) {
			if call(order) == nil {
				must(db.Exec(ctx, "update orders set sent = now() where id = $1", order))
			}
		}
	}
}

func call(path string) error {
	resp, err := http.DefaultClient.Do(must(http.NewRequestWithContext(ctx, http.MethodPut, os.Getenv("API")+"/"+path, nil)))
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return errors.New(resp.Status)
	}
	return nil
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
