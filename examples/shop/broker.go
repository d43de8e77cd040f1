package main

import (
	"context"
	"encoding/json"
	"errors"
	"os"
	"sync"
	"time"

	"github.com/google/uuid"
	amqp "github.com/rabbitmq/amqp091-go"
)

const exchange, routingKey, queue = "orders", "order.placed", "shipping"

type event struct {
	Position int64  `json:"-"` // in the outbox
	ID       string `json:"-"`
	Ref      string `json:"ref"`
}

// connect opens a channel, and declares the topology.
func connect() (*amqp.Connection, *amqp.Channel, error) {
	conn, err := amqp.Dial(os.Getenv("AMQP_URL"))
	if err != nil {
		return nil, nil, err
	}
	ch, err := conn.Channel()
	if err == nil {
		_, err = ch.QueueDeclare(queue, true, false, false, false, nil)
	}
	if err == nil {
		err = errors.Join(ch.ExchangeDeclare(exchange, "topic", true, false, false, false, nil), ch.QueueBind(queue, routingKey, exchange, false, nil))
	}
	if err != nil {
		_ = conn.Close()
		return nil, nil, err
	}
	return conn, ch, nil
}

// publisher connects when it is needed. It is safe for concurrent use.
type publisher struct {
	mu      sync.Mutex
	conn    *amqp.Connection
	ch      *amqp.Channel
	returns chan amqp.Return
}

var errRefused = errors.New("an event was nacked or returned, or its connection ended")

// publish returns nil once the broker has taken responsibility for all events.
func (p *publisher) publish(ctx context.Context, events ...event) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if err := p.open(); err != nil {
		return err
	}
	var confirms []*amqp.DeferredConfirmation
	for _, e := range events {
		confirm, err := p.ch.PublishWithDeferredConfirmWithContext(ctx, exchange, routingKey, true, false, message(e))
		if err != nil {
			return err
		}
		confirms = append(confirms, confirm)
	}
	refused := false
	for _, confirm := range confirms {
		refused = (confirm != nil && !confirm.Wait()) || refused
	}
	for len(p.returns) > 0 { // a return comes before the confirm of its publish
		<-p.returns
		refused = true
	}
	if refused && (defect != "ignore-refusals" || p.ch.IsClosed()) {
		return errRefused
	}
	return nil
}

func (p *publisher) open() (err error) {
	if p.ch != nil && !p.ch.IsClosed() {
		return nil
	}
	p.close()
	if p.conn, p.ch, err = connect(); err != nil {
		return err
	}
	if p.returns = p.ch.NotifyReturn(make(chan amqp.Return, 2*batch)); defect == "no-confirms" {
		return nil
	}
	return p.ch.Confirm(false)
}

func (p *publisher) close() {
	if p.conn != nil {
		_ = p.conn.CloseDeadline(time.Now().Add(time.Second))
	}
}

func message(e event) amqp.Publishing {
	body, _ := json.Marshal(e)
	m := amqp.Publishing{MessageId: e.ID, DeliveryMode: amqp.Persistent, ContentType: "application/json", Body: body}
	switch defect {
	case "new-id":
		m.MessageId = uuid.NewString()
	case "transient":
		m.DeliveryMode = amqp.Transient
	}
	return m
}
