package tap

import (
	"bytes"
	"encoding/binary"
	"time"
)

// From the AMQP 0-9-1 specification, section 4.2, and RabbitMQ's confirm extension. A method is its
// class id and its method id.
const (
	protocolHeaderSize = 8
	frameHeaderSize    = 7 // type, channel, payload size
	frameMethod        = 1
	frameContentHeader = 2

	confirmSelect = 85<<16 | 10
	basicPublish  = 60<<16 | 40
	basicDeliver  = 60<<16 | 60
	basicAck      = 60<<16 | 80
	basicNack     = 60<<16 | 120
)

// retryHeader is the name of a header that only the copies sent to a retry tier have. It starts
// with its length, as in an AMQP field table.
const retryHeader = "\x0dx-retry-delay"

// stream splits one direction of a connection into frames.
type stream struct {
	skip int    // bytes of the protocol header that are still to come
	rest []byte // start of a frame that is not complete yet
}

// frame is a method or a content header.
type frame struct {
	channel uint16
	method  uint32 // 0 for a content header
	payload []byte // for a method, its arguments
}

// feed calls visit for each method and content header that data completes.
func (s *stream) feed(data []byte, visit func(frame)) {
	skipped := min(s.skip, len(data))
	s.skip -= skipped
	s.rest = append(s.rest, data[skipped:]...)
	rest := s.rest
	for len(rest) >= frameHeaderSize {
		end := frameHeaderSize + int64(binary.BigEndian.Uint32(rest[3:]))
		if int64(len(rest)) <= end { // the frame-end octet follows
			break
		}
		channel := binary.BigEndian.Uint16(rest[1:])
		payload := rest[frameHeaderSize:end]
		switch {
		case rest[0] == frameMethod && len(payload) >= 4:
			visit(frame{channel, binary.BigEndian.Uint32(payload), payload[4:]})
		case rest[0] == frameContentHeader:
			visit(frame{channel, 0, payload})
		}
		rest = rest[end+1:]
	}
	s.rest = append(s.rest[:0], rest...)
}

// connection follows the channels of one AMQP connection.
type connection struct {
	log            *Log
	client, broker stream
	channels       map[uint16]*channel
}

type channel struct {
	tag           uint64             // delivery tag of the last publish
	inFlight      map[uint64]publish // by tag; nil without confirm mode
	firstDelivery bool               // the broker's next content header belongs to a delivery without the redelivered flag
}

type publish struct {
	at    time.Time
	retry bool
}

func newConnection(log *Log) *connection {
	return &connection{log: log, client: stream{skip: protocolHeaderSize}, channels: map[uint16]*channel{}}
}

func (c *connection) channel(number uint16) *channel {
	if c.channels[number] == nil {
		c.channels[number] = new(channel)
	}
	return c.channels[number]
}

func (c *connection) fromClient(data []byte, at time.Time) {
	c.client.feed(data, func(f frame) {
		switch ch := c.channel(f.channel); {
		case f.method == confirmSelect:
			ch.tag = 0
			ch.inFlight = map[uint64]publish{}
		case ch.inFlight == nil:
		case f.method == basicPublish:
			ch.tag++
			c.log.Publishes = append(c.log.Publishes, at)
			ch.inFlight[ch.tag] = publish{at: at}
		case f.method == 0 && bytes.Contains(f.payload, []byte(retryHeader)):
			ch.inFlight[ch.tag] = publish{at: at, retry: true}
		}
	})
}

func (c *connection) fromBroker(data []byte, at time.Time) {
	c.broker.feed(data, func(f frame) {
		switch ch := c.channel(f.channel); f.method {
		case basicAck, basicNack:
			c.settle(ch, f, at)
		case basicDeliver:
			ch.firstDelivery = !redelivered(f.payload)
		case 0:
			if ch.firstDelivery && bytes.Contains(f.payload, []byte(retryHeader)) {
				c.log.RetryDeliveries = append(c.log.RetryDeliveries, at)
			}
			ch.firstDelivery = false
		}
	})
}

// settle handles an ack or a nack, whose arguments are the delivery tag and the multiple flag.
func (c *connection) settle(ch *channel, f frame, at time.Time) {
	if len(f.payload) < 9 {
		return
	}
	last := binary.BigEndian.Uint64(f.payload)
	multiple := f.payload[8]&1 != 0
	for tag, p := range ch.inFlight {
		if tag > last || (tag < last && !multiple) {
			continue
		}
		delete(ch.inFlight, tag)
		switch {
		case f.method == basicNack:
		case p.retry:
			c.log.RetryConfirms = append(c.log.RetryConfirms, at)
		default:
			c.log.ConfirmLatencies = append(c.log.ConfirmLatencies, at.Sub(p.at))
		}
	}
}

// redelivered returns the redelivered flag from the arguments of basic.deliver, where it follows
// the consumer tag and the delivery tag.
func redelivered(arguments []byte) bool {
	if len(arguments) == 0 {
		return false
	}
	flag := 1 + int(arguments[0]) + 8
	return flag < len(arguments) && arguments[flag]&1 != 0
}
