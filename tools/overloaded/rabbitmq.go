package main

import (
	"context"
	"errors"
	"net"
	"os"
	"sync/atomic"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"
)

const prefetch = 10

// silenceable is the connection of a client that has one thread: while the handler is busy, no heartbeat is sent.
type silenceable struct {
	net.Conn
	busy *atomic.Bool
}

func (c silenceable) Write(p []byte) (int, error) {
	if c.busy.Load() {
		return len(p), nil
	}
	return c.Conn.Write(p)
}

func consumeRabbitMQ(ctx context.Context, handle handler) error {
	var busy atomic.Bool
	conn, err := amqp.DialConfig(os.Getenv("ADDRESS"), amqp.Config{
		Heartbeat: duration("HEARTBEAT"),
		Dial: func(network, address string) (net.Conn, error) {
			c, err := new(net.Dialer).DialContext(ctx, network, address)
			return silenceable{c, &busy}, err
		},
	})
	if err != nil {
		return err
	}
	defer conn.Close()
	ch, err := conn.Channel()
	if err == nil {
		err = declare(ch)
	}
	if err != nil {
		return err
	}
	stall := func() {
		busy.Store(isSet("HEARTBEAT"))
		sleep()
		busy.Store(false)
	}
	next := receiver(ctx, ch)
	for {
		m, err := next()
		if err == nil {
			err = handle(m.Body, !m.Redelivered, stall)
		}
		if err == nil && isSet("FORWARD") {
			err = ch.Publish("", "out", false, false, amqp.Publishing{CorrelationId: m.MessageId, Body: m.Body})
		}
		if err == nil {
			err = m.Ack(false)
		}
		if err != nil {
			return err
		}
	}
}

func declare(ch *amqp.Channel) error {
	args := amqp.Table{}
	if err := overlay("QUEUE_ARGS", &args); err != nil {
		return err
	}
	for key, value := range args {
		if number, is := value.(float64); is {
			args[key] = int64(number)
		}
	}
	queues := map[string]amqp.Table{"work": args}
	if isSet("DEAD_LETTER") {
		args["x-dead-letter-exchange"] = ""
		args["x-dead-letter-routing-key"] = "dead"
		queues["dead"] = nil
	}
	if isSet("FORWARD") {
		queues["out"] = nil
	}
	for name, arguments := range queues {
		if _, err := ch.QueueDeclare(name, true, false, false, false, arguments); err != nil {
			return err
		}
	}
	return ch.Qos(prefetch, 0, false)
}

// receiver returns a function that waits for the next message.
func receiver(ctx context.Context, ch *amqp.Channel) func() (amqp.Delivery, error) {
	if isSet("POLL") {
		return func() (amqp.Delivery, error) { return poll(ctx, ch) }
	}
	deliveries, err := ch.ConsumeWithContext(ctx, "work", "", false, false, false, false, nil)
	return func() (amqp.Delivery, error) {
		if err != nil {
			return amqp.Delivery{}, err
		}
		m, open := <-deliveries
		if !open {
			return m, errors.New("the consumer has ended")
		}
		return m, nil
	}
}

func poll(ctx context.Context, ch *amqp.Channel) (amqp.Delivery, error) {
	const pause = 50 * time.Millisecond
	for ctx.Err() == nil {
		if m, found, err := ch.Get("work", false); found || err != nil {
			return m, err
		}
		time.Sleep(pause)
	}
	return amqp.Delivery{}, ctx.Err()
}
