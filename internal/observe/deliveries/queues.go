package deliveries

import (
	"time"

	"spillway/internal/observe/wiretap"
	"spillway/internal/result"
	"spillway/internal/validate/diagnosis"
)

const (
	// otherPlaces is the name of all queues or routes beyond diagnosis.MaxPlaces.
	otherPlaces = "(others)"
	// maxQueues bounds the queues whose consumers are tracked. Most are a framework's temporary
	// queues, which are dropped with their consumer.
	maxQueues = 4096
)

// queues tracks the consumers of each queue.
type queues struct {
	byName map[string]*queue
	used   []*queue // queues that had messages of the run, indexed by id - 1
}

type queue struct {
	diagnosis.Queue

	consumers int
	prefetch  int  // prefetch of the newest consumer; 0 is unlimited
	consumed  bool // the queue has had a consumer, and not only basic.get

	held         int           // unsettled deliveries of the run's messages
	lastActivity time.Time     // time of the last delivery or settlement
	holdMax      time.Duration // the longest time from a delivery to its ack or reject
	cancel       cancellation  // when and why the last consumer stopped
	lastChannel  channel       // channel of the newest consumer
}

// isRegistered reports whether the queue has had a message of the run, which gives it an id.
func (q *queue) isRegistered() bool { return q.ID != 0 }

type cancellation struct {
	at     time.Time
	reason string // the broker's reason, if it gave one
}

// channel identifies an AMQP channel.
type channel struct {
	connection int
	number     uint16
}

func channelOf(e *wiretap.Event) channel { return channel{e.Connection, e.Channel} }

// closedBy reports whether a Disconnected or ChannelFailed event is about the channel.
func (c channel) closedBy(e *wiretap.Event) bool {
	if e.Kind == wiretap.Disconnected {
		return c.connection == e.Connection
	}
	return c == channelOf(e)
}

func (qs *queues) consumerChanged(e *wiretap.Event) {
	q := qs.byName[e.Queue]
	if q == nil {
		if e.Kind != wiretap.Consuming || len(qs.byName) >= maxQueues {
			return
		}
		q = qs.add(e.Queue)
	}
	switch e.Kind {
	case wiretap.Consuming:
		if !q.consumed { // the result shows the prefetch of the first consumer
			q.Counts.Prefetch = e.Prefetch
		}
		q.consumers++
		q.consumed = true
		q.prefetch = e.Prefetch
		q.lastChannel = channelOf(e)
		q.cancel = cancellation{}
	case wiretap.PrefetchChanged:
		q.prefetch = e.Prefetch
	default: // wiretap.Cancelled
		q.consumers = max(0, q.consumers-1)
		q.cancel.at = e.At
		isUnused := q.consumers == 0 && !q.isRegistered()
		isShortOfRoom := len(qs.byName) > maxQueues/2
		if isUnused && isShortOfRoom {
			delete(qs.byName, e.Queue)
		}
	}
}

func (qs *queues) add(name string) *queue {
	q := &queue{Queue: diagnosis.Queue{Counts: result.ServiceConsumer{Queue: name}}}
	qs.byName[name] = q
	return q
}

// closed records the broker's reason for stopping a consumer.
func (qs *queues) closed(e *wiretap.Event) {
	if e.Text == "" {
		return
	}
	for _, q := range qs.byName {
		if q.lastChannel.closedBy(e) {
			q.cancel.reason = e.Text
		}
	}
}

// register returns the queue under which a message of the run is counted, and assigns its id on
// first use. The last id goes to a catch-all entry, which all further queues share.
func (qs *queues) register(name string) *queue {
	q := qs.byName[name]
	switch {
	case q != nil && q.isRegistered():
		return q
	case len(qs.used) == diagnosis.MaxPlaces: // the catch-all exists
		return qs.used[diagnosis.MaxPlaces-1]
	case len(qs.used) == diagnosis.MaxPlaces-1: // only its id is left
		q = &queue{Queue: diagnosis.Queue{Counts: result.ServiceConsumer{Queue: otherPlaces}}}
	case q == nil:
		q = qs.add(name)
	}
	qs.used = append(qs.used, q)
	q.ID = diagnosis.PlaceID(len(qs.used))
	return q
}

func (qs *queues) delivered(e *wiretap.Event) *queue {
	q := qs.register(e.Queue)
	q.Counts.Deliveries++
	q.Counts.Polled = e.Polled
	q.lastActivity = e.At
	if e.AutoAck {
		q.Counts.AutoAck = true
		return q
	}
	q.held++
	if q.consumers > 0 && q.prefetch == 0 { // without a consumer this is a basic.get, which has no prefetch
		q.Unlimited = true
	}
	return q
}

func (qs *queues) settled(e *wiretap.Event) {
	q := qs.register(e.Queue)
	q.held = max(0, q.held-1)
	q.lastActivity = e.At
	switch {
	case e.Kind == wiretap.Released:
		q.Counts.Released++
		return
	case e.Kind == wiretap.Acked:
		q.Counts.Acked++
	case e.Requeue:
		q.Counts.Requeued++
	default:
		q.Counts.Rejected++
	}
	q.holdMax = max(q.holdMax, e.At.Sub(e.DeliveredAt))
}

func (qs *queues) revoked(e *wiretap.Event) {
	q := qs.register(e.Queue)
	q.RevokedAfter = max(q.RevokedAfter, e.At.Sub(e.DeliveredAt))
	if e.Text != "" { // the event has a text only if the broker gave its consumer timeout as the reason
		q.TimeoutNamed = true
	}
}

// stalled reports whether the consumers have been idle for the longest time that they took to
// settle a delivery, plus grace.
func (q *queue) stalled(now time.Time, grace time.Duration) bool {
	return now.Sub(q.lastActivity) >= q.holdMax+grace
}

// state returns the signs that the queue's consumers are stuck: they sit on deliveries, their prefetch is full, or all
// have been gone for at least grace.
func (q *queue) state(now time.Time, grace time.Duration) (s diagnosis.QueueState) {
	if q.held > 0 && q.stalled(now, grace) {
		s.IdleFor = now.Sub(q.lastActivity)
	}
	if q.consumers > 0 && q.prefetch > 0 && q.held >= q.prefetch*q.consumers {
		s.FullPrefetch = q.prefetch
	}
	if q.consumed && q.consumers == 0 && now.Sub(q.cancel.at) >= grace {
		s.AbandonedFor = now.Sub(q.cancel.at)
		s.Reason = q.cancel.reason
	}
	return s
}
