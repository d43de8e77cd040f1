package wiretap

import (
	"cmp"
	"errors"
	"time"

	"spillway/internal/broker/rabbit/frame"
)

var errTagOrder = errors.New("the delivery tags of a channel do not increase")

// delivery is an unsettled delivery.
type delivery struct {
	seq       int64
	queue     string
	at        time.Time
	publishes uint32 // heldMessage.publishes at the time of the delivery
}

// get is a basic.get request that awaits its response.
type get struct {
	queue   string
	autoAck bool
}

func (c *channel) deliver(m *frame.Method) error {
	cons := c.consumers.find(m.ConsumerTag)
	if cons == nil {
		return errUnknownConsumer
	}
	return c.beginDelivery(m, cons.queue, cons.autoAck)
}

func (c *channel) getResponse(m *frame.Method) error {
	if len(c.gets) == 0 {
		return errUnrequested
	}
	request := c.gets[0]
	if len(c.gets) == 1 {
		c.gets = reuse(c.gets, smallSlice)
	} else {
		c.gets = c.gets[1:]
	}
	if m.ID == frame.BasicGetEmpty {
		return nil
	}
	return c.beginDelivery(m, cmp.Or(request.queue, c.lastQueue), request.autoAck)
}

func (c *channel) beginDelivery(m *frame.Method, queue string, autoAck bool) error {
	switch {
	case queue == "":
		return errUnknownConsumer
	case m.Tag <= c.lastTag:
		return errTagOrder
	}
	c.lastTag = m.Tag
	c.incoming[fromBroker].begin(Event{Kind: Delivered, Queue: queue, Redelivered: m.Redelivered, AutoAck: autoAck, Polled: m.ID == frame.BasicGetOk})
	return nil
}

// delivered handles a delivery whose content is complete.
func (c *channel) delivered(e *Event) {
	if !e.AutoAck {
		d := delivery{seq: e.Seq, queue: e.Queue, at: c.session.at}
		c.tracker.hold(&d)
		c.unacked.add(c.lastTag, d)
	}
	c.emit(e)
}

// settle handles the service's ack, nack or reject.
func (c *channel) settle(m *frame.Method) error {
	covered, isPending := c.unacked.covered(m.Tag, m.Multiple)
	if !isPending { // RabbitMQ settles nothing, even with multiple set, and closes the channel with "unknown delivery tag"
		c.ignored = true
		return nil
	}
	kind := Rejected
	if m.ID == frame.BasicAck {
		if c.tracker.dropsAck(covered) {
			return errAckDropped
		}
		kind = Acked
	}
	c.unacked.remove(covered, func(tag uint64, d *delivery) {
		if c.tx.selected {
			c.tx.settlements = append(c.tx.settlements, settlement{entry: entry[delivery]{tag: tag, value: *d}, kind: kind, requeue: m.Requeue})
		} else {
			c.settled(kind, d, m.Requeue)
		}
	})
	return nil
}

// release reports all unacked deliveries as back in their queues.
func (c *channel) release() {
	prefetched := false
	c.unacked.remove(c.unacked.all(), func(_ uint64, d *delivery) {
		c.emit(&Event{Kind: Released, Seq: d.seq, Queue: d.queue, DeliveredAt: d.at, Prefetched: prefetched, MissedHeartbeat: c.session.missedHeartbeat()})
		c.tracker.unhold(d)
		prefetched = true
	})
}

// settled reports the end of a delivery. It emits the event first, so that the observer knows of
// every delivery that Proxy.Unacked no longer counts.
func (c *channel) settled(kind Kind, d *delivery, requeue bool) {
	c.emit(&Event{Kind: kind, Seq: d.seq, Queue: d.queue, DeliveredAt: d.at, Requeue: requeue})
	c.tracker.unhold(d)
}
