// Package wiretap is a TCP proxy between a service and RabbitMQ that reads AMQP 0-9-1 frames as
// they pass. It forwards every byte unchanged, keeps TCP backpressure, and reports what the service
// does with each message. If it cannot parse a connection, it reports a Blind event, and forwards
// the rest unobserved. The exceptions are a connection that Config.Vhost rules out, which it refuses,
// an ack or confirm that a fault drops, and an expiration that Config.Shortener changes.
//
// A frame is reported before it is forwarded, so its event always precedes that of the response.
// The events say what passed the proxy: if the broker never processes an ack, because its channel
// or connection fails first, the message is Acked and then Delivered again. A frame or message that
// is cut off by the end of its connection has no effect on either peer, and so has no event.
package wiretap

import "time"

// Kind is the type of an Event.
type Kind uint8

// The kinds of event. Each comment names the fields that are set in addition to At, Connection and
// Channel.
const (
	_ Kind = iota
	// Connected: the broker has accepted a connection. ClientPort.
	Connected
	// Disconnected: a connection that was Connected has ended. The Released events of its unacked
	// deliveries come first. Text is the broker's reason, if it gave one. MissedHeartbeat.
	Disconnected
	// Blocked: for an alarm, the broker has stopped reading a connection that publishes. It says so only
	// to a client that has asked for it.
	Blocked
	// Unblocked: the broker reads the connection again.
	Unblocked
	// ChannelFailed: the broker has closed a channel. Text is its reason. Code is set if that was a wrong ack,
	// nack or reject.
	ChannelFailed
	// Refused: the broker has refused a login, or a declare, bind, consume or publish, and closes the
	// channel or connection. A passive declare does not count. Code and Text are its error.
	Refused
	// Declared: the broker has confirmed a queue.declare that is not passive; with no-wait, the
	// service has sent it. Queue.
	Declared
	// Consuming: a consumer has started. Queue, AutoAck, Prefetch (0 with AutoAck, since prefetch
	// does not limit such a consumer).
	Consuming
	// PrefetchChanged: basic.qos has changed the limit of a running consumer. Queue, Prefetch.
	PrefetchChanged
	// Cancelled: a consumer has stopped, possibly because its channel closed. Queue.
	Cancelled
	// Delivered: by basic.deliver or basic.get-ok. Seq, Queue, Redelivered, Polled, AutoAck. With AutoAck,
	// no other event settles the delivery.
	Delivered
	// Acked: the service has acked a delivery. An ack with the multiple flag gives one event for
	// each delivery. In a transaction, the events come at its commit. Seq, Queue, DeliveredAt.
	Acked
	// Rejected: like Acked, for basic.nack or basic.reject. Seq, Queue, DeliveredAt, Requeue.
	Rejected
	// Released: an unacked delivery is back in its queue, because its channel closed or by
	// basic.recover. Seq, Queue, DeliveredAt, Prefetched, MissedHeartbeat.
	Released
	// Revoked: the broker has stopped the consumer of an unacked delivery. Text is set if it closed the
	// channel for its consumer timeout. Otherwise it sent basic.cancel, which has no reason: since
	// 4.3 that is the timeout, or else the queue is gone. Another event still settles the delivery.
	// Seq, Queue, DeliveredAt.
	Revoked
	// Published: the service has published a message. In a transaction, the event comes at its
	// commit. Seq, Exchange, RoutingKey, Mandatory, Confirming, Transacted.
	Published
	// Confirmed: the broker has acked a publish that it did not return. Seq, Exchange, RoutingKey.
	Confirmed
	// Nacked: the broker has nacked a publish. Seq, Exchange, RoutingKey.
	Nacked
	// Returned: a mandatory publish had no route. Seq, Exchange, RoutingKey.
	Returned
	// Blind: the rest of this connection is forwarded without events, so no count is complete. Text
	// is the reason.
	Blind
)

// Event is one thing that the service or the broker did.
type Event struct {
	Kind       Kind
	At         time.Time // when the proxy read it
	Connection int       // from 1, in the order of connecting
	Channel    uint16

	Seq         int64 // the message's sequence number, from its id; envelope.NoSeq if it is not the run's, or there is no message
	Queue       string
	Origin      // of a message that Config.Identify or Config.Trace has read
	Exchange    string
	RoutingKey  string
	DeliveredAt time.Time
	PublishedAt time.Time     // of Confirmed and Nacked
	Expiration  time.Duration // of Published, as forwarded; 0 without one
	Prefetch    int           // 0 is unlimited
	ClientPort  int           // the TCP port from which the service has connected
	Code        int
	Text        string

	// MissedHeartbeat is the heartbeat timeout, if the broker has closed the connection after the service was silent for that long.
	MissedHeartbeat time.Duration

	Redelivered bool
	Polled      bool // by basic.get
	Prefetched  bool // an earlier delivery on the channel was unsettled too
	AutoAck     bool
	Requeue     bool
	Mandatory   bool
	Confirming  bool // the channel has publisher confirms, so Confirmed, Nacked or Returned follows unless the channel ends first
	Transacted  bool // the publish is part of a transaction
	Unsettled   bool // of ChannelFailed: the channel had unacked deliveries
	Persistent  bool // of a publish: it has delivery mode 2
}

// Origin is what links an event that a service publishes to the request or message that caused it.
type Origin struct {
	EventID string // "" if it has none
	Key     string // if it has a key instead of the request's id; Seq is then envelope.NoSeq
	Body    uint32 // a hash
	Others  string // the earlier requests that it names besides Seq, in a form that the Config chooses
	Unnamed bool   // it has neither a key nor the id of any request
}

// Observer receives events one at a time. An effect never comes before its cause, such as an ack
// before its delivery. Observe must not block, and must not keep the pointer. Of the Proxy, it may
// call only Unacked, Incomplete and Refusal.
type Observer interface {
	Observe(e *Event)
}
