package diagnosis

import (
	"time"

	"spillway/internal/observe/wiretap"
	"spillway/internal/result"
)

// placeID numbers the queues or routes that had messages of the run, from 1.
type placeID uint8

const (
	// maxPlaces bounds the queues, and the routes, that are counted individually. The last entry
	// counts all others, under the name otherPlaces.
	maxPlaces   = 255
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
	id     placeID // 0 until the queue delivers a message of the run
	counts result.ServiceConsumer

	consumers int
	prefetch  int  // prefetch of the newest consumer
	consumed  bool // the queue has had a consumer, and not only basic.get
	unlimited bool // the queue has delivered to a consumer without a prefetch limit

	held         int           // unsettled deliveries of the run's messages
	lastActivity time.Time     // time of the last delivery or settlement
	holdMax      time.Duration // the longest time from a delivery to its ack or reject
	cancel       cancellation  // when and why the last consumer stopped
	lastChannel  channel       // channel of the newest consumer

	revokedAfter time.Duration // the longest time from a delivery until the broker stopped its consumer
	timeoutNamed bool          // the broker gave its consumer timeout as the reason

	atStop queueState
}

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
	return c.connection == e.Connection && (e.Kind == wiretap.Disconnected || c.number == e.Channel)
}

// queueState is what the consumers of a queue were doing at one time.
type queueState struct {
	idleFor      time.Duration // time since the last settlement while deliveries are held; 0 unless stalled
	fullPrefetch int           // the prefetch limit if the consumers have reached it, otherwise 0
	abandonedFor time.Duration // time since the last consumer stopped
	reason       string        // why the last consumer stopped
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
		if !q.consumed {
			q.counts.Prefetch = e.Prefetch
		}
		q.consumers++
		q.consumed, q.prefetch, q.lastChannel, q.cancel = true, e.Prefetch, channelOf(e), cancellation{}
	case wiretap.PrefetchChanged:
		q.prefetch = e.Prefetch
	default:
		q.consumers, q.cancel.at = max(0, q.consumers-1), e.At
		if q.consumers == 0 && q.id == 0 && len(qs.byName) > maxQueues/2 {
			delete(qs.byName, e.Queue)
		}
	}
}

func (qs *queues) add(name string) *queue {
	q := &queue{counts: result.ServiceConsumer{Queue: name}}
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
// first use.
func (qs *queues) register(name string) *queue {
	q := qs.byName[name]
	switch {
	case q != nil && q.id != 0:
		return q
	case len(qs.used) == maxPlaces:
		return qs.used[maxPlaces-1]
	case len(qs.used) == maxPlaces-1:
		q = &queue{counts: result.ServiceConsumer{Queue: otherPlaces}}
	case q == nil:
		q = qs.add(name)
	}
	qs.used = append(qs.used, q)
	q.id = placeID(len(qs.used))
	return q
}

// at returns the queue of a trail, or an empty queue for a message that was never delivered.
func (qs *queues) at(id placeID) *queue {
	if id == 0 {
		return &queue{}
	}
	return qs.used[id-1]
}

func (qs *queues) delivered(e *wiretap.Event) *queue {
	q := qs.register(e.Queue)
	q.counts.Deliveries++
	q.lastActivity = e.At
	if e.AutoAck {
		q.counts.AutoAck = true
		return q
	}
	q.held++
	q.unlimited = q.unlimited || q.consumers > 0 && q.prefetch == 0
	return q
}

func (qs *queues) settled(e *wiretap.Event) {
	q := qs.register(e.Queue)
	q.held, q.lastActivity = max(0, q.held-1), e.At
	switch {
	case e.Kind == wiretap.Released:
		q.counts.Released++
		return
	case e.Kind == wiretap.Acked:
		q.counts.Acked++
	case e.Requeue:
		q.counts.Requeued++
	default:
		q.counts.Rejected++
	}
	q.holdMax = max(q.holdMax, e.At.Sub(e.DeliveredAt))
}

func (qs *queues) revoked(e *wiretap.Event) {
	q := qs.register(e.Queue)
	q.revokedAfter, q.timeoutNamed = max(q.revokedAfter, e.At.Sub(e.DeliveredAt)), q.timeoutNamed || e.Text != ""
}

// stalled reports whether the consumers have been idle for the longest time that they took to
// settle a delivery, plus grace.
func (q *queue) stalled(now time.Time, grace time.Duration) bool {
	return now.Sub(q.lastActivity) >= q.holdMax+grace
}

func (q *queue) state(now time.Time, grace time.Duration) (s queueState) {
	if q.held > 0 && q.stalled(now, grace) {
		s.idleFor = now.Sub(q.lastActivity)
	}
	if q.consumers > 0 && q.prefetch > 0 && q.held >= q.prefetch*q.consumers {
		s.fullPrefetch = q.prefetch
	}
	if q.consumed && q.consumers == 0 && now.Sub(q.cancel.at) >= grace {
		s.abandonedFor, s.reason = now.Sub(q.cancel.at), q.cancel.reason
	}
	return s
}
