// This example service reserves stock for orders from RabbitMQ, with Watermill, once for each
// message id. $DEFECT switches on a deliberate bug; see examples/README.md.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"os"
	"strings"
	"time"

	"github.com/ThreeDotsLabs/watermill"
	"github.com/ThreeDotsLabs/watermill-amqp/v3/pkg/amqp"
	"github.com/ThreeDotsLabs/watermill/message"
	"github.com/ThreeDotsLabs/watermill/message/router/middleware"
	"github.com/ThreeDotsLabs/watermill/message/router/plugin"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"
)

const (
	queue       = "orders"
	poisonQueue = "orders_poison"

	// One statement, so the message id and the reservation are committed together.
	reserveSQL = `
		WITH claim AS (INSERT INTO processed_messages (message_id) VALUES ($1) ON CONFLICT DO NOTHING RETURNING message_id)
		INSERT INTO reservations (message_id, order_id, sku, count) SELECT message_id, $2, $3, $4 FROM claim`
)

// errInvalid marks a message that no retry could handle.
var errInvalid = errors.New("invalid order")

func main() {
	if err := run(context.Background()); err != nil {
		log.Fatal(err)
	}
}

func run(ctx context.Context) error {
	db, err := pgxpool.New(ctx, os.Getenv("DATABASE_URL"))
	if err != nil {
		return err
	}
	defer db.Close()

	logger := watermill.NewStdLogger(false, false)
	config := amqp.NewDurableQueueConfig(os.Getenv("AMQP_URL"))
	config.Publish.ConfirmDelivery = true
	if os.Getenv("DEFECT") == "quorum-headers" { // the default marshaler refuses the numeric headers of a redelivery
		config.Queue.Arguments = map[string]any{"x-queue-type": "quorum"}
	}
	subscriber, err := amqp.NewSubscriber(config, logger)
	if err != nil {
		return err
	}
	if err := subscriber.SubscribeInitialize(poisonQueue); err != nil {
		return err
	}
	router, err := newRouter(config, logger)
	if err != nil {
		return err
	}
	router.AddConsumerHandler("reserve", queue, subscriber, func(m *message.Message) error { return reserve(db, m) })
	return router.Run(ctx)
}

// newRouter returns a router that parks invalid messages and retries others. After the last retry, a message is requeued.
func newRouter(config amqp.Config, logger watermill.LoggerAdapter) (*message.Router, error) {
	publisher, err := amqp.NewPublisher(config, logger)
	if err != nil {
		return nil, err
	}
	poison, err := middleware.PoisonQueueWithFilter(publisher, poisonQueue, func(err error) bool { return errors.Is(err, errInvalid) })
	if err != nil {
		return nil, err
	}
	router, err := message.NewRouter(message.RouterConfig{}, logger)
	if err != nil {
		return nil, err
	}
	retry := middleware.Retry{MaxRetries: 10, InitialInterval: 100 * time.Millisecond, MaxInterval: 2 * time.Second, Multiplier: 2}
	router.AddPlugin(plugin.SignalsHandler)
	router.AddMiddleware(logDelivery, retry.Middleware, poison)
	return router, nil
}

func reserve(db *pgxpool.Pool, m *message.Message) error {
	var order struct {
		ID    *string `json:"order_id"`
		SKU   *string `json:"sku"`
		Count int32   `json:"count"`
	}
	if err := json.Unmarshal(m.Payload, &order); err != nil || m.UUID == "" {
		return errors.Join(errInvalid, err)
	}
	tag, err := db.Exec(m.Context(), reserveSQL, m.UUID, order.ID, order.SKU, order.Count)
	var refused *pgconn.PgError
	switch {
	case errors.As(err, &refused) && (strings.HasPrefix(refused.Code, "22") || strings.HasPrefix(refused.Code, "23")): // invalid data, or a constraint violation
		return errors.Join(errInvalid, err)
	case err != nil:
		logEvent("failed", m.UUID)
	case tag.RowsAffected() == 0:
		logEvent("duplicate", m.UUID)
	default:
		logEvent("applied", m.UUID)
	}
	return err
}

// logDelivery logs each delivery once, however many attempts follow.
func logDelivery(next message.HandlerFunc) message.HandlerFunc {
	return func(m *message.Message) ([]*message.Message, error) {
		logEvent("delivered", m.UUID)
		produced, err := next(m)
		if err == nil && m.Metadata.Get(middleware.ReasonForPoisonedKey) != "" {
			logEvent("parked", m.UUID)
		}
		return produced, err
	}
}

func logEvent(event, id string) {
	fmt.Println(time.Now().UTC().Format(time.RFC3339Nano), event, id)
}
