// Package diagnosis identifies the defects of a user's service. It joins what a proxy saw between
// the service and the broker, the [Wire], with the messages that were lost, duplicated or stuck, so
// each diagnosis rests on evidence about its own messages. A service on a broker other than
// RabbitMQ is called hosted, since the run creates its queues. It has no wire observer, so [Hosted]
// diagnoses from the audit and the broker's counts.
//
// Terms:
//   - A bad message is one that load.bad made invalid on purpose.
//   - A copy is the service's own publish of a message, as for a retry. Its route is its exchange and routing key.
//   - An unsettled delivery is released if its channel closes, and revoked if the broker stops its consumer. A revoked
//     one is taken back once the broker has delivered it again.
//   - A risk is an unsafe pattern that did no harm in this run.
//
// The package decides no verdict. If the proxy missed traffic, it concludes nothing from the absence of an
// event.
package diagnosis

import (
	"fmt"
	"time"

	"spillway/internal/result"
	"spillway/internal/sys/sparse"
)

// Wire is the evidence that package deliveries has recorded.
type Wire struct {
	Complete     bool // all of the service's traffic was observed
	Histories    *sparse.Table[History]
	Republished  *sparse.Table[bool] // whether the producer published the message more than once
	Loops        map[int64]Loop      // of the messages that were requeued
	Queues       []*Queue            // those that had messages of the run, indexed by PlaceID - 1
	QueuesByName map[string]*Queue   // also those that only had a consumer
	Routes       []*Route            // indexed by PlaceID - 1
	WithoutID    int64               // deliveries that had no id of the run
	Refused      Refusals
	WrongAcks    Refusals // acks, nacks and rejects for which the broker closed a channel
}

// queueAt returns the queue of a history, or an empty queue for a message that was never delivered.
func (w *Wire) queueAt(id PlaceID) *Queue {
	if id == 0 {
		return &Queue{}
	}
	return w.Queues[id-1]
}

// RejectedFrom returns the queue of a message's last delivery, and whether the service rejected that without a requeue.
func (w *Wire) RejectedFrom(seq int64) (queue string, wasRejected bool) {
	history := w.Histories.At(seq)
	return w.queueAt(history.Queue).Counts.Queue, history.Has(Rejected)
}

// MaxPlaces bounds the queues, and the routes, that are counted individually. The last entry counts all others.
const MaxPlaces = 255

// Queue is what the consumers of a queue did.
type Queue struct {
	ID           PlaceID // 0 until the queue delivers a message of the run
	Counts       result.ServiceConsumer
	Unlimited    bool          // the queue has delivered to a consumer without a prefetch limit
	RevokedAfter time.Duration // the longest time from a delivery until the broker stopped its consumer
	TimeoutNamed bool          // the broker gave its consumer timeout as the reason
	Silences     int           // connections of its consumers that the broker closed for missed heartbeats
	Heartbeat    time.Duration // their timeout
	BlockedFor   time.Duration // the longest time for which an alarm blocked the connection of a consumer
	AtStop       QueueState
}

// Route is where the service published messages of the run.
type Route struct {
	Address
	NotMandatory bool   // set if any publish was not mandatory
	Failure      string // why the broker closed the channel of the last publish
}

// PlaceID numbers the queues or routes that had messages of the run, from 1.
type PlaceID uint8

// QueueState is what the consumers of a queue were doing at one time.
type QueueState struct {
	IdleFor      time.Duration // time since the last settlement while deliveries are held; 0 unless stalled
	FullPrefetch int           // the prefetch limit if the consumers have reached it, otherwise 0
	AbandonedFor time.Duration // time since the last consumer stopped
	Reason       string        // why the last consumer stopped
}

// Address is an exchange and a routing key.
type Address struct{ Exchange, Key string }

func (a Address) String() string {
	if a.Exchange == "" {
		return fmt.Sprintf("routing key %q of the default exchange", a.Key)
	}
	return fmt.Sprintf("exchange %q with routing key %q", a.Exchange, a.Key)
}

// History is what the wire observer saw of one message. A "copy" is a publish of that message by the
// service, as for a retry. The counters stop at 255, which keeps the number of distinct histories
// low, as sparse.Table requires.
type History struct {
	Flags    Flag
	Copy     CopyState // state of the service's newest copy since the last delivery
	Queue    PlaceID   // queue of the last delivery
	Route    PlaceID   // route of the newest copy
	Held     uint8     // unsettled deliveries
	Releases uint8     // how often a channel closed while holding it, unless the broker or the run caused that
	Closure  Closure
}

// Closure has facts about the channels that closed while holding a message.
type Closure uint8

// The facts.
const (
	Prefetched       Closure = 1 << iota // the last time, the channel also held an earlier delivery
	MissedHeartbeats                     // at least once, the broker closed the connection for that reason
)

// Flag is a fact about a message.
type Flag uint16

// The flags.
const (
	// These describe the last delivery.
	AutoAcked Flag = 1 << iota
	Acked
	Rejected // rejected without requeue
	Requeued
	Released         // its channel closed before an ack or reject
	Revoked          // the broker stopped its consumer before an ack or reject
	OwnCopy          // the delivery was a copy that the service had published
	AckedUnconfirmed // acked while the service's copy had no confirm
	CopiedAfterAck   // the service published its copy only after the ack

	// These describe all deliveries.
	Delivered
	DeliveredAgain
	Redelivered // redelivered by the broker, after a requeue or a closed channel
	Retried     // a copy came back
	AckedEarly  // a copy came back whose original had been acked without a confirm
	TakenBack   // redelivered after the broker had stopped its consumer
	HeldAtStop  // released only because the run stopped the service

	OfLastDelivery = Delivered - 1 // mask of the first group
)

// CopyState is the outcome of a publish by the service.
type CopyState uint8

// The states of a copy.
const (
	NoCopy CopyState = iota
	CopyUnconfirmed
	CopyConfirmed // by a confirm, or by the commit of a transaction
	CopyNacked
	CopyReturned
)

// Has reports whether any of the flags is set.
func (history *History) Has(f Flag) bool { return history.Flags&f != 0 }

// isUnsettled reports whether the service held the message when the run started to stop it, and never
// settled it.
func (history *History) isUnsettled() bool { return history.Has(HeldAtStop) || history.Held > 0 }

const (
	// loopThreshold is the number of requeues at which an unhandled message counts as looping.
	loopThreshold = 3
	// A loop is hot if it has at least hotThreshold requeues, less than hotInterval apart on average. A
	// backoff is slower than that.
	hotThreshold = 10
	hotInterval  = 500 * time.Millisecond
)

// Loop counts the requeues of a message.
type Loop struct {
	Requeues    int64
	First, Last time.Time

	Current, Longest Streak
}

// Streak counts how often a message came back from a requeue without leaving its queue.
type Streak struct {
	Queue   PlaceID
	Returns int64
}

func (l Loop) isHot() bool {
	return l.Requeues >= hotThreshold && l.Last.Sub(l.First) < time.Duration(l.Requeues-1)*hotInterval
}
