package jetstream

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/nats-io/nats.go"

	"spillway/internal/broker"
	"spillway/internal/sys/notify"
)

// Acknowledgement types (NATS 2.15, "Acknowledging messages").
var (
	ackOK       = []byte("+ACK")
	ackNak      = []byte("-NAK")
	ackProgress = []byte("+WPI") // "work in progress": restarts AckWait, the timeout after which the server redelivers
)

// numDelivered returns a message's delivery count, including this delivery.
func numDelivered(m *nats.Msg) int {
	meta, err := m.Metadata()
	if err != nil {
		return 1 // not a JetStream message
	}
	return int(meta.NumDelivered)
}

// streamSeq returns a message's stream sequence, which is the same on redelivery.
func streamSeq(m *nats.Msg) uint64 {
	meta, err := m.Metadata()
	if err != nil {
		return 0
	}
	return meta.Sequence.Stream
}

// Ack implements broker.Consumer.
func (c *consumer) Ack(tag uint64, multiple bool) error {
	return c.settle("ack", c.remove(tag, multiple), func(*nats.Msg) []byte { return ackOK })
}

// Reject implements broker.Consumer. Without requeue it waits until the parking queue has a copy.
func (c *consumer) Reject(tag uint64, requeue bool) error {
	if requeue {
		return c.Nack(tag)
	}
	if c.ended() {
		return fmt.Errorf("reject: %w", broker.ErrClosed)
	}
	for _, m := range c.remove(tag, false) {
		c.park(m)
	}
	notify.Send(c.wakeup)
	return nil
}

// Nack requeues a message, which increases its delivery count. It implements broker.Consumer.
//
// If the JetStream consumer has a BackOff list, the server delays a redelivery only when AckWait
// expires; a NAK would redeliver immediately. So Nack sends an in-progress ack instead. That
// restarts AckWait, so the delay counts from the failure.
func (c *consumer) Nack(tag uint64) error {
	if c.serverBackoff {
		return c.settle("nack", c.remove(tag, false), func(*nats.Msg) []byte { return ackProgress })
	}
	return c.settle("nack", c.remove(tag, false), c.nakPayload)
}

// NackAll requeues every unsettled message. It implements broker.Consumer.
func (c *consumer) NackAll() error {
	if c.ended() {
		return fmt.Errorf("nack: %w", broker.ErrClosed)
	}
	return c.nakAll()
}

func (c *consumer) nakAll() error {
	return c.sendAcks("nack", c.remove(^uint64(0), true), c.nakPayload)
}

// nakPayload returns a NAK with the queue's retry delay, if it has one.
func (c *consumer) nakPayload(m *nats.Msg) []byte {
	if pause := c.queue.RedeliveryDelay(numDelivered(m)); pause > 0 {
		return fmt.Appendf(nil, `%s {"delay":%d}`, ackNak, pause)
	}
	return ackNak
}

// settle sends an acknowledgement with the given payload for each message. It blocks while the
// server does not read from the socket; Abort unblocks it.
func (c *consumer) settle(operation string, messages []*nats.Msg, payload func(*nats.Msg) []byte) error {
	if c.ended() {
		return fmt.Errorf("%s: %w", operation, broker.ErrClosed)
	}
	return c.sendAcks(operation, messages, payload)
}

func (c *consumer) sendAcks(operation string, messages []*nats.Msg, payload func(*nats.Msg) []byte) error {
	defer notify.Send(c.wakeup)
	for _, m := range messages {
		if err := c.conn.Publish(m.Reply, payload(m)); err != nil {
			c.conn.closeSocket()
			return fmt.Errorf("%s: %w: %w", operation, broker.ErrClosed, err)
		}
	}
	return nil
}

const (
	// parkTimeout bounds the wait for the parking queue, which may be full or gone.
	parkTimeout = 5 * time.Second
	// parkRetryDelay is the delay before a message that could not be parked is redelivered.
	parkRetryDelay = time.Second
)

// park copies a message to the parking queue and acks it once the copy is stored. If that fails,
// the message is redelivered.
func (c *consumer) park(m *nats.Msg) {
	ack := ackOK
	if c.copyToParking(m) {
		c.queue.parkFailed.Delete(streamSeq(m))
	} else {
		c.queue.parkFailed.Store(streamSeq(m), nil)
		ack = fmt.Appendf(nil, `%s {"delay":%d}`, ackNak, parkRetryDelay)
	}
	_ = c.conn.Publish(m.Reply, ack) // fails only if the connection has ended, in which case the message is redelivered anyway
}

// copyToParking publishes a copy of m to the parking queue, and reports whether it was stored.
func (c *consumer) copyToParking(m *nats.Msg) bool {
	parking := c.layout.queues[c.layout.plan.Parking]
	ctx, cancel := context.WithTimeout(context.Background(), parkTimeout)
	defer cancel()
	reply, err := c.conn.RequestMsgWithContext(ctx, &nats.Msg{Subject: parking.subject + "." + c.layout.plan.ParkingKey, Header: parkedHeader(m.Header), Data: m.Data})
	if err != nil {
		return false
	}
	outcome, _ := outcomeOf(reply)
	return outcome == broker.Confirmed
}

// parkedHeader returns the headers for a parked copy, stamped with the time it was first parked.
func parkedHeader(original nats.Header) nats.Header {
	header := nats.Header{broker.HeaderDiedAt: {strconv.FormatInt(time.Now().UnixMicro(), 10)}}
	for key, values := range original {
		if !strings.HasPrefix(key, serverHeaderPrefix) {
			header[key] = values
		}
	}
	return header
}
