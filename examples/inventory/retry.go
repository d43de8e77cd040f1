package main

import (
	"context"
	"errors"
	"fmt"
	"maps"

	amqp "github.com/rabbitmq/amqp091-go"
)

// tiers are the retry queues, in the order of attempts. Their delays are in definitions.json. A
// message that fails after the last one is parked.
var tiers = []string{"inventory.orders.retry.2s", "inventory.orders.retry.10s", "inventory.orders.retry.1m"}

const attemptHeader = "x-attempt"

// nextTier returns the retry queue for a failed delivery, or "" if its attempts are exhausted.
func nextTier(d *amqp.Delivery) string {
	if n := failures(d); n < len(tiers) {
		return tiers[n]
	}
	return ""
}

func failures(d *amqp.Delivery) int {
	n, _ := d.Headers[attemptHeader].(int32)
	return max(0, int(n))
}

// retryOf copies a failed delivery, with the same id and an incremented failure count.
func retryOf(d *amqp.Delivery, why error) amqp.Publishing {
	headers := maps.Clone(d.Headers)
	if headers == nil {
		headers = amqp.Table{}
	}
	delete(headers, "x-death") // the broker's own history
	headers[attemptHeader] = int32(failures(d) + 1)
	headers["x-error"] = fmt.Sprintf("%.200s", why)
	return amqp.Publishing{
		Headers: headers, ContentType: d.ContentType, DeliveryMode: amqp.Persistent, CorrelationId: d.CorrelationId,
		MessageId: d.MessageId, Timestamp: d.Timestamp, Type: d.Type, Body: d.Body,
	}
}

// publisher publishes one message at a time, and waits for its confirm.
type publisher struct {
	ch       *amqp.Channel
	returned chan amqp.Return
}

func newPublisher(c *amqp.Connection) (*publisher, error) {
	ch, err := c.Channel()
	if err != nil {
		return nil, err
	}
	if err := ch.Confirm(false); err != nil {
		return nil, err
	}
	return &publisher{ch: ch, returned: ch.NotifyReturn(make(chan amqp.Return, 1))}, nil
}

func (p *publisher) close() { _ = p.ch.Close() }

// publish returns nil once the message is in a queue. The broker sends a return before the confirm
// of the same message.
func (p *publisher) publish(ctx context.Context, exchange, key string, m amqp.Publishing) error {
	confirm, err := p.ch.PublishWithDeferredConfirmWithContext(ctx, exchange, key, true, false, m)
	if err != nil {
		return err
	}
	confirmed, err := confirm.WaitContext(ctx)
	if err != nil {
		return err
	}
	select {
	case r, open := <-p.returned:
		if open {
			return fmt.Errorf("no queue takes %s: %s", key, r.ReplyText)
		}
	default:
	}
	if !confirmed {
		return errors.New("the broker has refused the message")
	}
	return nil
}
