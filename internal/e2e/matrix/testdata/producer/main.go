// Producer is an order API with an outbox and a relay. Its variables choose its design and its defect: see
// producers_test.go. The argument api or relay chooses the process.
package main

import (
	"bytes"
	"compress/gzip"
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"log"
	"os"
	"sync"

	"github.com/jackc/pgx/v5/pgxpool"
	amqp "github.com/rabbitmq/amqp091-go"
)

var (
	transactions, events = os.Getenv("TRANSACTIONS"), os.Getenv("EVENTS")
	relayKind, api       = os.Getenv("RELAY"), os.Getenv("API")
	defect               = os.Getenv("DEFECT")
	steps                = os.Getenv("STEPS")
	onError              = os.Getenv("ON_ERROR")

	ctx = context.Background()
	db  *pgxpool.Pool
)

func main() {
	var err error
	if db, err = pgxpool.New(ctx, os.Getenv("DATABASE")); err != nil {
		log.Fatal(err)
	}
	if os.Args[1] == "relay" {
		relay()
	}
	log.Fatal(serve())
}

type event struct {
	Position int64  `json:"-"`
	ID       string `json:"-"`
	Route    string `json:"type"`
	Ref      string `json:"ref,omitempty"`
	Order    int64  `json:"order"`
}

// encode returns the body of a message, which has several events only in a batch.
func encode(all []event) []byte {
	first := all[0]
	if api == "key" {
		first.Ref = ""
	}
	body, _ := json.Marshal(first)
	switch events {
	case "batch":
		body, _ = json.Marshal(all)
	case "base64":
		body, _ = json.Marshal(map[string]string{"data": base64.StdEncoding.EncodeToString(body)})
	case "gzip":
		var compressed bytes.Buffer
		w := gzip.NewWriter(&compressed)
		_, _ = w.Write(bytes.Join([][]byte{body, bytes.Repeat([]byte(" "), 200)}, nil))
		_ = w.Close()
		body = compressed.Bytes()
	}
	return body
}

// publisher connects when it is needed.
type publisher struct {
	mu      sync.Mutex
	conn    *amqp.Connection
	ch      *amqp.Channel
	returns chan amqp.Return
}

var errRefused = errors.New("the event was nacked or returned, or its connection ended")

func (p *publisher) publish(all ...event) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if err := p.open(); err != nil {
		return err
	}
	m := amqp.Publishing{MessageId: all[0].ID, DeliveryMode: amqp.Persistent, Body: encode(all)}
	route := all[0].Route
	if events == "batch" {
		route = "order.placed" // whichever event is its first
	}
	confirm, err := p.ch.PublishWithDeferredConfirm("shop", route, true, false, m)
	if err != nil {
		return err
	}
	if !confirm.Wait() {
		err = errRefused
	}
	for len(p.returns) > 0 {
		<-p.returns
		err = errRefused
	}
	return err
}

func (p *publisher) open() error {
	if p.ch != nil && (!p.ch.IsClosed() || defect == "no-reconnect") {
		return nil
	}
	if p.conn != nil {
		_ = p.conn.Close()
	}
	conn, err := amqp.Dial(os.Getenv("AMQP"))
	if err != nil {
		return err
	}
	p.conn = conn
	ch, err := conn.Channel()
	if err != nil {
		return err
	}
	if p.ch == nil { // declaring it again would undo the fault of a drill
		err = declare(ch)
	}
	if err = errors.Join(err, ch.Confirm(false)); err == nil {
		p.ch, p.returns = ch, ch.NotifyReturn(make(chan amqp.Return, 1))
	}
	return err
}

func declare(ch *amqp.Channel) error {
	err := ch.ExchangeDeclare("shop", "topic", true, false, false, false, nil)
	for queue, key := range map[string]string{"shipping": "order.*", "billing": "invoice.*"} {
		_, queueErr := ch.QueueDeclare(queue, true, false, false, false, nil)
		err = errors.Join(err, queueErr, ch.QueueBind(queue, key, "shop", false, nil))
	}
	return err
}
