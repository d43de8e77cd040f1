// This example service reserves stock for orders from NATS JetStream, once for each message id.
// $DEFECT switches on a deliberate bug; see examples/README.md.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

const (
	idHeader = "Order-Message-Id"

	// One statement, so the message id and the reservation are committed together.
	reserveSQL = `
		WITH claim AS (INSERT INTO processed_messages (message_id) VALUES ($1) ON CONFLICT DO NOTHING RETURNING message_id)
		INSERT INTO reservations (message_id, order_id, sku, count) SELECT message_id, $2, $3, $4 FROM claim`
)

// errInvalid marks a message that no retry could handle.
var errInvalid = errors.New("invalid order")

func main() {
	if err := run(); err != nil {
		log.Fatal(err)
	}
}

func run() error {
	stopping, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM, os.Interrupt)
	defer stop()
	db, err := pgxpool.New(stopping, os.Getenv("DATABASE_URL"))
	if err != nil {
		return err
	}
	defer db.Close()
	conn, err := nats.Connect(os.Getenv("NATS_URL"), nats.MaxReconnects(-1), nats.ReconnectWait(250*time.Millisecond))
	if err != nil {
		return err
	}
	defer conn.Close()
	js, err := jetstream.New(conn)
	if err != nil {
		return err
	}
	consumer, err := js.CreateOrUpdateConsumer(stopping, os.Getenv("STREAM"), jetstream.ConsumerConfig{
		Durable: os.Getenv("CONSUMER"), FilterSubject: os.Getenv("SUBJECTS"), AckWait: 3 * time.Second,
	})
	if err != nil {
		return err
	}
	consuming, err := consumer.Consume(func(m jetstream.Msg) {
		if err := handle(context.Background(), db, js, m); err != nil {
			log.Print(err) // the server redelivers the message after AckWait
		}
	}, jetstream.PullMaxMessages(16))
	if err != nil {
		return err
	}
	<-stopping.Done()
	consuming.Drain()
	<-consuming.Closed()
	return conn.Flush()
}

func handle(ctx context.Context, db *pgxpool.Pool, js jetstream.JetStream, m jetstream.Msg) error {
	id := m.Headers().Get(idHeader)
	logEvent("delivered", id)
	switch err := reserve(ctx, db, id, m.Data()); {
	case err == nil:
		return m.Ack()
	case errors.Is(err, errInvalid) && os.Getenv("PARKING_SUBJECT") == "":
		return m.Term()
	case errors.Is(err, errInvalid):
		if _, err := js.PublishMsg(ctx, &nats.Msg{Subject: os.Getenv("PARKING_SUBJECT"), Header: m.Headers(), Data: m.Data()}); err != nil {
			return err
		}
		logEvent("parked", id)
		return m.Ack()
	case os.Getenv("DEFECT") == "term-on-error":
		return m.Term()
	default:
		logEvent("failed", id)
		return m.NakWithDelay(time.Second)
	}
}

func reserve(ctx context.Context, db *pgxpool.Pool, id string, body []byte) error {
	var order struct {
		ID    *string `json:"order_id"`
		SKU   *string `json:"sku"`
		Count int32   `json:"count"`
	}
	if err := json.Unmarshal(body, &order); err != nil || id == "" {
		return errors.Join(errInvalid, err)
	}
	tag, err := db.Exec(ctx, reserveSQL, id, order.ID, order.SKU, order.Count)
	var refused *pgconn.PgError
	switch {
	case errors.As(err, &refused) && (strings.HasPrefix(refused.Code, "22") || strings.HasPrefix(refused.Code, "23")): // invalid data, or a constraint violation
		return errors.Join(errInvalid, err)
	case err != nil:
	case tag.RowsAffected() == 0:
		logEvent("duplicate", id)
	default:
		logEvent("applied", id)
	}
	return err
}

func logEvent(event, id string) {
	fmt.Println(time.Now().UTC().Format(time.RFC3339Nano), event, id)
}
