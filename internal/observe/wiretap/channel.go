package wiretap

import (
	"errors"

	"spillway/internal/broker/rabbit/frame"
	"spillway/internal/envelope"
)

var (
	errUnrequested  = errors.New("the broker responded to a request that was not seen")
	errRecoverAsync = errors.New("the service uses basic.recover-async, which does not show which deliveries it requeues")
)

// channel is the state of one channel, from channel.open to its close. A reused channel number gets
// new state.
type channel struct {
	session      *session
	tracker      *tracker
	number       uint16
	chargedBytes int // memory of the channel, as last counted in tracker.memory

	closing  bool       // the service has closed the channel, and the broker has not confirmed that yet
	ignored  bool       // the broker discards the service's frames: the channel is closing, or about to fail
	ended    bool       // the channel has been removed from the session
	incoming [2]content // for each direction, the message whose header and body frames are arriving

	declares  []bool         // for each queue.declare that awaits its response, whether it is passive
	lastQueue string         // the last queue declared, which an empty queue name stands for
	probe     frame.MethodID // the last request that the service expects may fail, such as a passive declare; 0 if none

	consumers consumers
	gets      []get  // basic.get requests that await a response
	lastTag   uint64 // the delivery tag of the last delivery
	unacked   pending[delivery]

	confirming  bool
	published   uint64 // number of publishes since confirm.select
	unconfirmed pending[publish]

	tx transaction
}

// frame handles a frame of this channel. m is the decoded method of a method frame, and otherwise zero.
func (c *channel) frame(from direction, f *frame.Frame, m *frame.Method) error {
	switch {
	case from == fromService && m.ID == frame.ChannelClose:
		c.startClosing()
		return nil
	case from == fromService && c.ignored:
		return nil
	case f.Type != frame.TypeMethod:
		return c.contentFrame(&c.incoming[from], f)
	case c.incoming[from].awaits != 0: // a method has interrupted the frames of a message
		return errContentOrder
	case from == fromService:
		return c.serviceMethod(m)
	default:
		return c.brokerMethod(m)
	}
}

func (c *channel) serviceMethod(m *frame.Method) error {
	c.noteProbe(m)
	switch m.ID {
	case frame.BasicAck, frame.BasicNack, frame.BasicReject:
		return c.settle(m)
	case frame.BasicPublish:
		c.incoming[fromService].begin(Event{Kind: Published, Exchange: c.tracker.intern(m.Exchange), RoutingKey: c.tracker.intern(m.RoutingKey), Mandatory: m.Mandatory})
	case frame.QueueDeclare:
		c.declare(m)
	case frame.BasicQos:
		c.qos(m)
	case frame.BasicConsume:
		return c.consume(m)
	case frame.BasicCancel:
		if m.NoWait { // otherwise the consumer runs until the broker's cancel-ok
			c.cancel(m.ConsumerTag)
		}
	case frame.BasicGet:
		queue := c.tracker.intern(m.Queue)
		c.gets = append(c.gets, get{queue: queue, autoAck: m.NoAck})
		if queue == c.tracker.work {
			c.tracker.gets.Add(1)
		}
	case frame.BasicRecover: // asks the broker to requeue all unacked deliveries
		c.release()
	case frame.BasicRecoverAsync:
		return errRecoverAsync
	case frame.ConfirmSelect:
		c.confirming = true
	default:
		c.txMethod(m.ID) // ignores all but the methods of transactions
	}
	return nil
}

func (c *channel) brokerMethod(m *frame.Method) error {
	switch m.ID {
	case frame.BasicDeliver:
		return c.deliver(m)
	case frame.BasicGetOk, frame.BasicGetEmpty:
		return c.getResponse(m)
	case frame.BasicAck, frame.BasicNack:
		return c.confirm(m)
	case frame.BasicReturn:
		c.incoming[fromBroker].begin(Event{Kind: Returned, Exchange: c.tracker.intern(m.Exchange), RoutingKey: c.tracker.intern(m.RoutingKey)})
	case frame.QueueDeclareOk:
		return c.declareOk(m)
	case frame.BasicConsumeOk:
		return c.consumeOk(m.ConsumerTag)
	case frame.BasicCancel: // the broker has stopped the consumer: it has timed out, or its queue is gone
		if cons := c.consumers.running[m.ConsumerTag]; cons != nil {
			c.revoke(cons.queue, noReason)
		}
		c.cancel(m.ConsumerTag)
	case frame.BasicCancelOk:
		c.cancel(m.ConsumerTag)
	case frame.BasicRecoverOk:
		c.release() // the deliveries that were in flight when the service sent basic.recover
	case frame.ChannelClose:
		c.failed(m)
	case frame.ChannelCloseOk:
		if c.closing { // otherwise this is for an earlier channel with this number, which both sides closed at once
			c.end()
		}
	}
	return nil
}

func (c *channel) declare(m *frame.Method) {
	if m.NoWait {
		c.declared(m.Queue, m.Passive)
	} else {
		c.declares = append(c.declares, m.Passive)
	}
}

func (c *channel) declareOk(m *frame.Method) error {
	if len(c.declares) == 0 {
		return errUnrequested
	}
	c.declared(m.Queue, c.declares[0])
	c.declares = c.declares[1:]
	return nil
}

// declared reports a queue as Declared, unless the declare was passive, which only asks whether the queue exists.
func (c *channel) declared(queue string, passive bool) {
	c.lastQueue = c.tracker.intern(queue)
	isNameKnown := queue != "" // with no-wait, the broker never reports the name that it has generated
	if !passive && isNameKnown {
		c.emit(&Event{Kind: Declared, Seq: envelope.NoSeq, Queue: c.lastQueue})
	}
}

// startClosing discards an open transaction, and reports the unacked deliveries as Released (back in their queues). If
// the service closes the channel, this runs before the broker learns of it, so these events precede the redeliveries.
func (c *channel) startClosing() {
	c.closing = true
	c.ignored = true
	c.rollback()
	c.release()
}

func (c *channel) end() {
	c.startClosing()
	c.cancelAll()
	c.ended = true
	delete(c.session.channels, c.number)
	c.updateMemory()
}

// updateMemory updates the estimate of the channel's memory, which counts towards maxMemory. The costs are in bytes:
// entryCost for each allocated slot, heldCost for each unsettled delivery, and namedCost for each item that keeps the
// name of a queue or an exchange.
func (c *channel) updateMemory() {
	size := 0
	if !c.ended {
		size = channelCost + len(c.declares) + cap(c.incoming[fromService].body) + cap(c.incoming[fromBroker].body)
		size += entryCost * (cap(c.unacked.entries) + cap(c.unconfirmed.entries) + cap(c.tx.settlements) + cap(c.tx.publishes))
		size += heldCost * (c.unacked.live + len(c.tx.settlements))
		size += namedCost * (c.unconfirmed.live + len(c.tx.publishes) + len(c.gets) + c.consumers.count())
	}
	c.tracker.charge(&c.chargedBytes, size)
}

func (c *channel) emit(e *Event) {
	e.Channel = c.number
	c.session.emit(e)
}
