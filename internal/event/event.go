// Package event holds the events of a run: what happened to one message, when, as plain values. Core packages
// (loadgen, workers, broker) announce them to small observer interfaces; ledger, latency recorders and metrics implement
// these, so all three see the same run. If each core package declared interfaces of its own, every observer would implement
// several, with nearly the same types.
//
// All times are offsets on the run's clock. Events of one message come from several goroutines and may overtake each other:
// a delivery may be heard before the confirm of its publish. Observers run on the goroutine that announces, for every message.
// So they must be safe for concurrent use, must not block, and count nothing that the ledger counts already.
package event

import (
	"time"

	"spillway/internal/broker"
)

// Arrival is a message that became due.
type Arrival struct {
	Seq       int64
	Scheduled time.Duration
	Warmup    bool
}

// Sent is one write of a message to the broker; Republish marks every write after the first. Relayed marks a write that
// follows one to a database: how late it is says how far behind the database or the relay is, and nothing of the generator.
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
	Final     bool // nothing more will be tried for this message
	Replay    bool // of a message that was confirmed before
}

// LoadObserver hears of the load side.
type LoadObserver interface {
	Arrived(Arrival)
	// Shed reports an arrival that was never sent because the window stayed full beyond its bound.
	Shed(seq int64, at time.Duration)
	Sent(Sent)
	Settled(Settled)
}

// Delivered is one delivery to a worker. Seq is -1 for a message that carries no sequence of this run.
type Delivered struct {
	Seq         int64
	Attempt     int // 1-based, ours
	Redelivered bool
	At          time.Duration
	// DelayError is the time since the copy was written to its retry tier, less that tier's TTL. It holds the way there and
	// the wait in the work queue too, so it is an upper bound; HasDelayError is false for first deliveries.
	DelayError    time.Duration
	HasDelayError bool
	// DeliveryCount and AcquiredCount are the broker's, of earlier deliveries; set where messages are returned instead of copied.
	DeliveryCount, AcquiredCount int
	// ParkedFor is why the broker parks the message when its worker lets go of it; "" when it would give it out again.
	ParkedFor string
}

// Result is what a handler made of a delivery.
type Result uint8

const (
	_ Result = iota
	// Applied: a first-time effect was committed.
	Applied
	// Refused: a business refusal was committed as the result, with its outgoing event.
	Refused
	// Duplicate: the inbox had the id; nothing changed.
	Duplicate
	// Ignored: let be, and noted as such: the aggregate's state is newer, or nobody here knows the type of the event.
	Ignored
	// Early: an event whose turn it is not yet, since versions before it are missing. It waits.
	Early
	// Transient: an error that a later attempt may not meet.
	Transient
	// Permanent: an error that every attempt would meet.
	Permanent
	// UnknownError: an error of no known class: a new defect.
	UnknownError
)

// Results lists every result in the order in which they are reported.
var Results = [...]Result{Applied, Refused, Duplicate, Ignored, Early, Transient, Permanent, UnknownError}

// String returns the name used in results and metric labels.
func (r Result) String() string {
	return [...]string{"none", "applied", "refused", "duplicate", "ignored", "early", "transient", "permanent", "unknown"}[r]
}

// Handled is one finished call of the handler. Started to Finished is the service time; for a commit, Finished is when
// COMMIT returned.
type Handled struct {
	Seq       int64
	Attempt   int
	Scheduled time.Duration
	SentAt    time.Duration // when the producer wrote this copy
	Delivered time.Duration // when the worker got it, the same for each attempt at one delivery; 0 where only its end was seen
	Started   time.Duration // 0 where only its end was seen
	Finished  time.Duration
	Result    Result
	Error     string // the text of a failure, not redacted; "" for a success
	Simulated bool   // the profile's failure model asked for this result
	Conflict  bool   // the database undid the attempt since others changed the same rows meanwhile
	Warmup    bool
	Redriven  bool // the message was parked, and a redrive has brought it back

	Admission time.Duration // how long a handler held the message before Started: rate limit, concurrency limit, breaker
	PoolWait  time.Duration // how long the attempt waited for a database connection, or for its batch to start
	Database  time.Duration // from then until Finished
}

// Retried is a message whose copy was confirmed in a retry tier. Tier is the nominal name ("5s"), Delay the TTL of the
// queue it went to (after time scale and jitter).
type Retried struct {
	Seq     int64
	Attempt int // the attempt that failed
	Tier    string
	Delay   time.Duration
	Class   string
	At      time.Duration // confirm seen
}

// Parked is a message whose copy was confirmed in the parking lot, or that was rejected to it, or that the broker has taken there.
type Parked struct {
	Seq     int64
	Attempt int
	Reason  string // a closed set, see retry.Reason
	At      time.Duration
	// ByBroker says that no worker asked for it: the message was let go of, or returned for a retry, which was told before.
	ByBroker bool
}

// Released is a delivery that its worker has let go of before its work was done.
type Released struct {
	Seq       int64
	Attempt   int
	Delivered time.Duration // as for Handled
	At        time.Duration
	Admission time.Duration // how long it had waited for admission by then
}

// ReasonUnseen is why a message was parked, as far as one can see from outside its service. Metrics have the name for all reasons that are not the
// workers'.
const ReasonUnseen = "other"

// WorkObserver hears of the workers.
type WorkObserver interface {
	Delivered(Delivered)
	Handled(Handled)
	Retried(Retried)
	Parked(Parked)
	// Risked reports a delivery that the broker counts as settled though its work is not done: if its worker lets it go, it is gone.
	Risked(seq int64, at time.Duration)
	// Released reports a delivery that goes back to the work queue, unless it was risked.
	Released(Released)
	// Acked reports n deliveries settled with the broker.
	Acked(n int, at time.Duration)
	// Republished reports the outcome of one publish by a worker (retry or park), each try counted.
	Republished(outcome broker.Outcome, at time.Duration)
}

// Link is what came of a try to connect, or the end of a connection that was open.
type Link struct {
	Role string // as for LinkObserver
	Name string // of the one who connects, the same whenever it tries again
	At   time.Duration
	Why  string // the broker's words, or those of the way to it; "" says that it is open, or no longer wanted
}

// LinkOf returns what an error, or none, says of a connection.
func LinkOf(role, name string, at time.Duration, why error) Link {
	l := Link{Role: role, Name: name, At: at}
	if why != nil {
		l.Why = why.Error()
	}
	return l
}

// LinkObserver hears of connections. role is "producer", "relay", "worker", "republisher" or "subscriber".
type LinkObserver interface {
	Linked(Link)
	// Unconfirmed reports a publish that was not confirmed, and why as far as that is known.
	Unconfirmed(role string, outcome broker.Outcome, why string)
	Reconnected(role string, at time.Duration)
	ConsumerCancelled(at time.Duration)
	Blocked(role string, blocked bool, at time.Duration)
}

// Flow tells of a broker that holds a connection up. It implements broker.Flow.
type Flow struct {
	Links LinkObserver
	Base  *Clock
	Role  string // as for LinkObserver
}

// Blocked implements broker.Flow.
func (f Flow) Blocked(blocked bool, _ string, at time.Time) {
	f.Links.Blocked(f.Role, blocked, f.Base.Offset(at))
}

// BreakerObserver hears of the circuit breaker. state is "closed", "open" or "half-open".
type BreakerObserver interface {
	BreakerChanged(state string, at time.Duration)
}
