// Package event defines the events of a run: plain values that record what happened to a message,
// and when. The core packages (loadgen, workers, broker) emit them to small observer interfaces.
// The ledger, the latency recorders and the metrics implement these, so all see the same run. The
// interfaces are shared because otherwise every observer would implement several nearly identical
// ones.
//
// All times are offsets on the run's clock. The events of one message come from several goroutines
// and may arrive out of order: a delivery can be observed before the confirm of its publish.
// Observers run on the emitting goroutine, for every message. They must be safe for concurrent use,
// must not block, and should not duplicate the ledger's counts.
package event

import (
	"time"

	"spillway/internal/broker"
)

// Arrival is a message that became due. In this and the other events, Seq is the message's sequence
// number in the run, Scheduled is when it was due, and Warmup means that it belongs to the warm-up,
// which is left out of the latencies.
type Arrival struct {
	Seq       int64
	Scheduled time.Duration
	Warmup    bool
}

// Sent is one write of a message to the broker. Republish is set on every write after the first.
// Relayed is set if the message went through a database first; its lag then measures the database
// or the relay, not the generator.
type Sent struct {
	Seq       int64
	Scheduled time.Duration
	At        time.Duration
	Republish bool
	Relayed   bool
	Warmup    bool
}

// Settled is the outcome of one publish by the producer.
type Settled struct {
	Seq       int64
	Scheduled time.Duration
	Sent      time.Duration
	At        time.Duration
	Outcome   broker.Outcome
	Warmup    bool
	Final     bool // no further publish of this message follows
	Replay    bool // a deliberate second publish of a message that was already confirmed
}

// LoadObserver receives the producer's events.
type LoadObserver interface {
	Arrived(Arrival)
	// Shed reports an arrival that was never sent because the in-flight window stayed full for too
	// long.
	Shed(seq int64, at time.Duration)
	Sent(Sent)
	Settled(Settled)
}

// Unnamed is the Seq of a delivery or a retry that is known only from a broker's count. Each with attempt 1
// is another message.
const Unnamed = -2

// Delivered is one delivery to a worker. Seq is -1 for a message without a sequence number of this
// run.
type Delivered struct {
	Seq         int64
	Attempt     int // 1-based, counted by spillway
	Redelivered bool
	At          time.Duration
	// DelayError is how late a retry was delivered: the time since the copy was written to its
	// retry tier (a queue with a fixed delay), minus the tier's TTL. It includes transit and the
	// wait in the work queue, so it is an upper bound. HasDelayError is false for first deliveries.
	DelayError    time.Duration
	HasDelayError bool
	// DeliveryCount and AcquiredCount are the broker's counts of earlier deliveries: the failed
	// ones, and all. They are set when a retry hands the message back to the broker instead of
	// publishing a copy.
	DeliveryCount, AcquiredCount int
	// ParkedFor is the reason for which the broker will park the message if the worker releases it,
	// or "" if the broker would redeliver it.
	ParkedFor string
}

// Result is the outcome of handling a delivery.
type Result uint8

const (
	_ Result = iota
	// Applied: a first-time effect was committed.
	Applied
	// Refused: a business refusal was committed as the result, with its outgoing event.
	Refused
	// Duplicate: the id was already in the inbox; nothing changed.
	Duplicate
	// Ignored: the event was recorded but not applied, because the aggregate's state is newer or
	// the event type is unknown.
	Ignored
	// Early: earlier versions of the order are missing, so the event has to wait.
	Early
	// Transient: an error that may not recur on a later attempt.
	Transient
	// Permanent: an error that would recur on every attempt.
	Permanent
	// UnknownError: an unclassified error, which suggests a new defect.
	UnknownError
)

// Results lists every result in the order in which they are reported.
var Results = [...]Result{Applied, Refused, Duplicate, Ignored, Early, Transient, Permanent, UnknownError}

// String returns the name used in results and metric labels.
func (r Result) String() string {
	return [...]string{"none", "applied", "refused", "duplicate", "ignored", "early", "transient", "permanent", "unknown"}[r]
}

// Handled is one finished call of the handler. Started to Finished is the service time; for a
// commit, Finished is when COMMIT returned.
type Handled struct {
	Seq       int64
	Attempt   int
	Worker    int // index of the built-in worker
	Scheduled time.Duration
	SentAt    time.Duration // when the producer wrote this copy
	Delivered time.Duration // when the worker received it; shared by all attempts of a delivery; 0 if not observed
	Started   time.Duration // 0 if only completion was observed
	Finished  time.Duration
	Result    Result
	Error     string // unredacted error text; "" on success
	Simulated bool   // the result was injected by the profile's failure model
	Conflict  bool   // the database rolled back because of a concurrent update
	Warmup    bool
	Redriven  bool // the message was parked and then redriven

	Admission time.Duration // wait before Started for the rate limit, concurrency limit and breaker
	PoolWait  time.Duration // wait for a database connection, or for the batch to start
	Database  time.Duration // from the end of PoolWait until Finished

	Batch     int  // messages in the call, which all report its times; 0 unless handlers take batches
	Innocent  bool // it failed only because another message of its batch did
	OverQuota bool // the dependency refused the call
	NoCall    bool // the attempt ended before it called the dependency, as for a message that cannot be decoded
}

// Retried is a message whose copy was confirmed in a retry tier (a queue with a fixed delay), or
// that was handed back to the broker for another attempt. Tier is the nominal name ("5s"), and
// Delay is the TTL of the target queue, after time scale and jitter. Class is the class of the
// error.
type Retried struct {
	Seq     int64
	Attempt int // the attempt that failed
	Tier    string
	Delay   time.Duration
	Class   string
	At      time.Duration // when the confirm was received, or the worker decided to hand the message back
}

// Parked is a message that reached the parking queue: its copy was confirmed there, a worker
// rejected it, or the broker dead-lettered it.
type Parked struct {
	Seq     int64
	Attempt int
	Reason  string // a closed set, see retry.Reason
	At      time.Duration
	// ByBroker is set if no worker asked to park the message. An earlier event has reported it as
	// released, or as handed back to the broker for a retry.
	ByBroker bool
}

// Released is a delivery that its worker gave up before finishing it.
type Released struct {
	Seq       int64
	Attempt   int
	Delivered time.Duration // see Handled.Delivered
	At        time.Duration
	Admission time.Duration // time spent waiting before the release; see Handled.Admission
}

// ReasonUnseen is the parking reason of a message whose real reason is unknown, as when a user's
// service parked it. Metrics use it for every reason that does not come from the workers.
const ReasonUnseen = "other"

// WorkObserver receives the workers' events.
type WorkObserver interface {
	Delivered(Delivered)
	Handled(Handled)
	Retried(Retried)
	Parked(Parked)
	// Risked reports a delivery that is at risk of loss: the broker considers it settled although
	// its work is not done, as with auto-ack. If the worker releases the delivery, the message is
	// lost.
	Risked(seq int64, at time.Duration)
	// Released reports a delivery that goes back to the work queue, or is lost if it was reported
	// to Risked.
	Released(Released)
	// Acked reports n deliveries settled with the broker.
	Acked(n int, at time.Duration)
	// Republished reports the outcome of each attempt by a worker to publish a retry or parking
	// copy.
	Republished(outcome broker.Outcome, at time.Duration)
}

// ConnState is the result of a connection attempt, or the closing of an open connection.
type ConnState struct {
	Role string // see LinkObserver
	Name string // identifies the client across reconnects
	At   time.Duration
	Why  string // broker or network error; "" if connected or closed on purpose
}

// ConnStateOf returns the ConnState for an error, which may be nil.
func ConnStateOf(role, name string, at time.Duration, err error) ConnState {
	state := ConnState{Role: role, Name: name, At: at}
	if err != nil {
		state.Why = err.Error()
	}
	return state
}

// LinkObserver receives events about connections (links) to the broker. role is "producer",
// "relay", "worker", "republisher" or "subscriber".
type LinkObserver interface {
	ConnChanged(ConnState)
	// Unconfirmed reports a publish that was not confirmed, with the cause if it is known.
	Unconfirmed(role string, outcome broker.Outcome, why string)
	Reconnected(role string, at time.Duration)
	ConsumerCancelled(at time.Duration)
	Blocked(role string, blocked bool, at time.Duration)
}

// Flow implements broker.Flow by forwarding the broker's blocked notifications to a LinkObserver.
type Flow struct {
	Links LinkObserver
	Clock *Clock
	Role  string // see LinkObserver
}

// Blocked implements broker.Flow.
func (f Flow) Blocked(blocked bool, _ string, at time.Time) {
	f.Links.Blocked(f.Role, blocked, f.Clock.Offset(at))
}

// BreakerObserver receives state changes of the circuit breaker. state is "closed", "open" or
// "half-open".
type BreakerObserver interface {
	BreakerChanged(state string, at time.Duration)
}
