package jetstream

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/nats-io/nats.go"

	"spillway/internal/broker"
)

// What a message can be answered (NATS 2.15, "Acknowledging messages").
var (
	ackDone     = []byte("+ACK")
	ackAgain    = []byte("-NAK")
	ackProgress = []byte("+WPI") // its lease begins anew
)

// deliveriesOf returns how often a message was given out.
func deliveriesOf(m *nats.Msg) int {
	about, err := m.Metadata()
	if err != nil {
		return 1 // not written by the server
	}
	return int(about.NumDelivered)
}

// numberOf returns a message's number in its stream, which stays the same when it comes again.
func numberOf(m *nats.Msg) uint64 {
	about, err := m.Metadata()
	if err != nil {
		return 0
	}
	return about.Sequence.Stream
}

// Ack implements broker.Consumer.
func (c *consumer) Ack(tag uint64, multiple bool) error {
	return c.settle("ack", c.take(tag, multiple), func(*nats.Msg) []byte { return ackDone })
}

// Reject implements broker.Consumer. Without requeue it waits until the parking queue has a copy.
func (c *consumer) Reject(tag uint64, requeue bool) error {
	if requeue {
		return c.Nack(tag)
	}
	if c.ended() {
		return fmt.Errorf("reject: %w", broker.ErrClosed)
	}
	for _, m := range c.take(tag, false) {
		c.park(m)
	}
	c.wake()
	return nil
}

// Nack implements broker.Consumer. The server counts it as a delivery, like everything that comes back.
// With BackOff the message gets no NAK, which would bring it back at once. Its ack wait restarts, so that the delay counts from the failure.
func (c *consumer) Nack(tag uint64) error {
	if c.backoff {
		return c.settle("nack", c.take(tag, false), func(*nats.Msg) []byte { return ackProgress })
	}
	return c.settle("nack", c.take(tag, false), c.again)
}

// NackAll implements broker.Consumer.
func (c *consumer) NackAll() error {
	if c.ended() {
		return fmt.Errorf("nack: %w", broker.ErrClosed)
	}
	return c.returnAll()
}

func (c *consumer) returnAll() error {
	return c.answer("nack", c.take(^uint64(0), true), c.again)
}

// again returns a message, at once or after the delay of its queue.
func (c *consumer) again(m *nats.Msg) []byte {
	if pause := c.queue.Pause(deliveriesOf(m)); pause > 0 {
		return fmt.Appendf(nil, `%s {"delay":%d}`, ackAgain, pause)
	}
	return ackAgain
}

// settle answers messages. It waits while the server does not read; Abort releases it.
func (c *consumer) settle(what string, all []*nats.Msg, with func(*nats.Msg) []byte) error {
	if c.ended() {
		return fmt.Errorf("%s: %w", what, broker.ErrClosed)
	}
	return c.answer(what, all, with)
}

func (c *consumer) answer(what string, all []*nats.Msg, with func(*nats.Msg) []byte) error {
	defer c.wake()
	for _, m := range all {
		if err := c.conn.Publish(m.Reply, with(m)); err != nil {
			c.conn.cut()
			return fmt.Errorf("%s: %w: %w", what, broker.ErrClosed, err)
		}
	}
	return nil
}

const (
	// parkTimeout bounds the wait for the parking queue, which may be full or gone.
	parkTimeout = 5 * time.Second
	// parkPause is how long a message waits that could not be parked.
	parkPause = time.Second
)

// park copies a message to the parking queue, and acks it when the copy is there. Until then it comes again.
func (c *consumer) park(m *nats.Msg) {
	answer := ackDone
	if c.copyToParking(m) {
		c.queue.unparked.Delete(numberOf(m))
	} else {
		c.queue.unparked.Store(numberOf(m), nil)
		answer = fmt.Appendf(nil, `%s {"delay":%d}`, ackAgain, parkPause)
	}
	_ = c.conn.Publish(m.Reply, answer) // an error is the end of the connection, and the message comes again
}

// copyToParking reports whether the copy is there.
func (c *consumer) copyToParking(m *nats.Msg) bool {
	lot := c.layout.queues[c.layout.plan.Parking]
	ctx, cancel := context.WithTimeout(context.Background(), parkTimeout)
	defer cancel()
	stored, err := c.conn.RequestMsgWithContext(ctx, &nats.Msg{Subject: lot.subject + "." + c.layout.plan.ParkingKey, Header: parkedHeader(m.Header), Data: m.Data})
	if err != nil {
		return false
	}
	outcome, _ := outcomeOf(stored)
	return outcome == broker.Confirmed
}

// parkedHeader returns the headers of a message's copy in the parking queue, which say since when it is there.
func parkedHeader(of nats.Header) nats.Header {
	header := nats.Header{broker.HeaderDiedAt: {strconv.FormatInt(time.Now().UnixMicro(), 10)}}
	for key, values := range of {
		if !strings.HasPrefix(key, serversPrefix) {
			header[key] = values
		}
	}
	return header
}
