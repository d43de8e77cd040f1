// This example service reserves stock for orders from Amazon SQS, once for each message id. $DEFECT
// switches on a deliberate bug; see examples/README.md.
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

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"
)

const (
	idAttribute = "OrderMessageId"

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
	c := consumer{db: db, sqs: newClient(), queue: os.Getenv("QUEUE_URL")}
	timeout := map[string]string{string(types.QueueAttributeNameVisibilityTimeout): "3"}
	if _, err := c.sqs.SetQueueAttributes(stopping, &sqs.SetQueueAttributesInput{QueueUrl: &c.queue, Attributes: timeout}); err != nil {
		return err
	}
	for stopping.Err() == nil {
		if err := c.poll(context.Background()); err != nil {
			log.Print(err) // what was not deleted comes again after the visibility timeout
			select {
			case <-time.After(200 * time.Millisecond):
			case <-stopping.Done():
			}
		}
	}
	return nil
}

func newClient() *sqs.Client {
	key := aws.Credentials{AccessKeyID: os.Getenv("AWS_ACCESS_KEY_ID"), SecretAccessKey: os.Getenv("AWS_SECRET_ACCESS_KEY"), SessionToken: os.Getenv("AWS_SESSION_TOKEN")}
	return sqs.New(sqs.Options{
		Region: os.Getenv("AWS_REGION"), BaseEndpoint: aws.String(os.Getenv("AWS_ENDPOINT_URL")),
		Credentials: aws.CredentialsProviderFunc(func(context.Context) (aws.Credentials, error) { return key, nil }),
	})
}

type consumer struct {
	db    *pgxpool.Pool
	sqs   *sqs.Client
	queue string
}

// poll receives one batch, and deletes the messages that are done.
func (c *consumer) poll(ctx context.Context) error {
	batch, err := c.sqs.ReceiveMessage(ctx, &sqs.ReceiveMessageInput{QueueUrl: &c.queue, MaxNumberOfMessages: 10, WaitTimeSeconds: 1, MessageAttributeNames: []string{"All"}})
	if err != nil {
		return err
	}
	var done []types.DeleteMessageBatchRequestEntry
	for _, m := range batch.Messages {
		failure := c.handle(ctx, &m)
		if failure == nil || os.Getenv("DEFECT") == "delete-whole-batch" {
			done = append(done, types.DeleteMessageBatchRequestEntry{Id: m.MessageId, ReceiptHandle: m.ReceiptHandle})
		}
		err = errors.Join(err, failure)
	}
	if len(done) == 0 {
		return err
	}
	_, failure := c.sqs.DeleteMessageBatch(ctx, &sqs.DeleteMessageBatchInput{QueueUrl: &c.queue, Entries: done})
	return errors.Join(err, failure)
}

func (c *consumer) handle(ctx context.Context, m *types.Message) error {
	id := aws.ToString(m.MessageAttributes[idAttribute].StringValue)
	logEvent("delivered", id)
	err := reserve(ctx, c.db, id, []byte(aws.ToString(m.Body)))
	if !errors.Is(err, errInvalid) {
		return err
	}
	_, err = c.sqs.SendMessage(ctx, &sqs.SendMessageInput{QueueUrl: aws.String(os.Getenv("PARKING_URL")), MessageBody: m.Body, MessageAttributes: m.MessageAttributes})
	if err == nil {
		logEvent("parked", id)
	}
	return err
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
