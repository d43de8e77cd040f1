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
	chargedBytes int

	closing  bool       // the service has closed the channel, and the broker has not confirmed that yet
	ignored  bool       // the broker discards the service's frames: the channel is closing, or about to fail
	ended    bool       // the channel has been removed from the session
	incoming [2]content // by direction

	declares  []bool         // for each queue.declare that awaits its response, whether it is passive
	lastQueue string         // the last queue declared, which an empty queue name stands for
	probe     frame.MethodID // see noteProbe

	consumers consumers
	gets      []get // basic.get requests that await a response
	lastTag   uint64
	unacked   pending[delivery]

	confirming  bool
	published   uint64 // number of publishes since confirm.select
	unconfirmed pending[publish]

	tx transaction
}

// frame handles a frame of this channel. m is zero unless it is a method.
func (c *channel) frame(from direction, f *frame.Frame, m *frame.Method) error {
	switch {
	case from == fromService && m.ID == frame.ChannelClose:
		c.startClosing()
		return nil
	case from == fromService && c.ignored:
		return nil
	case f.Type != frame.TypeMethod:
		return c.contentFrame(&c.incoming[from], f)
	case c.incoming[from].awaits != 0:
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
		if m.NoWait {
			c.cancel(m.ConsumerTag)
		}
	case frame.BasicGet:
		queue := c.tracker.intern(m.Queue)
		c.gets = append(c.gets, get{queue: queue, autoAck: m.NoAck})
		if queue == c.tracker.work {
			c.tracker.gets.Add(1)
		}
	case frame.BasicRecover:
		c.release()
	case frame.BasicRecoverAsync:
		return errRecoverAsync
	case frame.ConfirmSelect:
		c.confirming = true
	default:
		c.txMethod(m.ID)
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
	case frame.BasicCancel:
		if cons := c.consumers.running[m.ConsumerTag]; cons != nil {
			c.revoke(cons.queue, "")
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

func (c *channel) declared(queue string, passive bool) {
	c.lastQueue = c.tracker.intern(queue)
	if !passive && queue != "" { // with no-wait, the broker never reports a generated name
		c.emit(&Event{Kind: Declared, Seq: envelope.NoSeq, Queue: c.lastQueue})
	}
}

// startClosing reports the unacked deliveries as Released. It does so before the broker learns of
// the close, so that these events precede those of the redeliveries.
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

// updateMemory updates the estimate of the channel's memory.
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
