// Command overloaded is a consumer that meets the limits of its broker. It handles one message at a time, and uses no
// package of spillway. The profiles beside it start it for `make lab STUDY=overload` and `make lab STUDY=bottlenecks`.
//
// Its environment chooses the behaviour:
//
//	WORK       the time for each message
//	QUEUE_ARGS RabbitMQ's queue arguments, as JSON; with DEAD_LETTER, they name the queue "dead"
//	POLL       use basic.get
//	FORWARD    publish each message on the consuming connection
//	STALL      work on message 30 for this long, without sending heartbeats if HEARTBEAT gives their timeout
//	STALL_ONCE stall only at its first delivery
//	CRASH      exit at message 30
//	IGNORE     ack every tenth message without an effect
//	FAIL       give every tenth message back "once" or "always", on JetStream for DELAY
//	STREAM_CONFIG, CONSUMER_CONFIG   fields of JetStream's configuration, as JSON
//	TRUNCATE   delete Kafka's unread records at message 30, as retention does
//	RECORD     a file to which it appends what really happened
package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
)

const (
	oddOne   = 30 // the message at which STALL, CRASH and TRUNCATE act
	oddEvery = 10 // the messages for which IGNORE and FAIL do
)

var errFailed = errors.New("the handler failed")

// A handler returns errFailed for a message that is to come again. stall is called for the message of STALL and TRUNCATE.
type handler func(body []byte, isFirst bool, stall func()) error

var brokers = map[string]func(context.Context, handler) error{
	"rabbitmq": consumeRabbitMQ, "jetstream": consumeJetStream, "kafka": consumeKafka, "sqs": consumeSQS,
}

func main() {
	if err := run(); err != nil {
		log.Print(err)
		os.Exit(1)
	}
}

func run() error {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	db, err := pgxpool.New(ctx, os.Getenv("DATABASE"))
	if err != nil {
		return err
	}
	defer db.Close()
	s := &service{db: db, record: io.Discard}
	if isSet("RECORD") {
		if s.record, err = os.OpenFile(os.Getenv("RECORD"), os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o600); err != nil {
			return err
		}
	}
	err = brokers[os.Getenv("BROKER")](ctx, s.handle)
	if wasStopped := ctx.Err() != nil; wasStopped {
		return nil
	}
	return err
}

type service struct {
	db     *pgxpool.Pool
	record io.Writer
}

func (s *service) handle(body []byte, isFirst bool, stall func()) error {
	var m struct {
		ID  string `json:"id"`
		Seq int    `json:"seq"`
	}
	if err := json.Unmarshal(body, &m); err != nil {
		return err
	}
	fmt.Fprintln(s.record, "delivered", m.Seq)
	time.Sleep(duration("WORK"))
	isOdd := m.Seq%oddEvery == oddEvery-1
	fails := os.Getenv("FAIL") == "always" || (isSet("FAIL") && isFirst)
	switch {
	case m.Seq == oddOne && isSet("CRASH"):
		os.Exit(1)
	case m.Seq == oddOne && (isFirst || !isSet("STALL_ONCE")):
		stall()
	case isOdd && isSet("IGNORE"):
		return nil
	case isOdd && fails:
		return errFailed
	}
	_, err := s.db.Exec(context.Background(), "INSERT INTO done VALUES ($1) ON CONFLICT DO NOTHING", m.ID)
	if err == nil {
		fmt.Fprintln(s.record, "handled", m.Seq)
	}
	return err
}

func isSet(variable string) bool { return os.Getenv(variable) != "" }

// duration returns 0 for a variable that is not set.
func duration(variable string) time.Duration {
	d, _ := time.ParseDuration(os.Getenv(variable))
	return d
}

func sleep() { time.Sleep(duration("STALL")) }

// overlay sets the fields that a variable has as JSON.
func overlay(variable string, config any) error {
	if !isSet(variable) {
		return nil
	}
	return json.Unmarshal([]byte(os.Getenv(variable)), config)
}
