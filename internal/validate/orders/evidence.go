// Package orders judges a user's producer under HTTP load. A request's order is what the service
// commits for it, and its events are what the service publishes. A request is sound if it has
// everything that a request of its kind has without faults, or nothing at all, or some of the
// commits together with their events.
//
// A [Model] learns that from reference requests. layout.go finds the transactions of the order and
// of its outbox, model.go learns what each kind of request publishes, and steps.go learns which
// commits come with an event. [Judge] compares every request with the model, and progress.go
// decides which events a request owes if it has only some of its commits.
//
// Terms:
//   - The reference requests are those of a run without faults, or else the run's own before its first fault. A run
//     without faults is thus its own reference.
//   - By its response, a request is accepted (2xx), refused (listed in request.refusal), rejected (4xx) or unknown.
//   - The shape of a commit is the tables that it changed, with their operations.
//   - The form of a request is which transactions it committed, with how many outbox rows. A kind is the reference
//     requests of one form.
//   - A step is one of the producer's commits for a request, and a sequence is the steps of a reference request.
//   - A draft is an order that is stored, but needs no event until a later commit finalises it.
//   - A request is listed if the query service.committed returns it, and pending if service.pending does.
//   - A route is an exchange and a routing key. A foreign event is one that a consumer may have published.
//   - A stray order or event has a key that no request is known to have. A request is keyless if its key is unknown.
//   - A service swallows an error if it commits although a fault made its insert into the outbox fail.
//   - The drain is cut if it ends while the service is still publishing.
//   - A doubt is the reason why a request is undecided.
//
// Invariant: a confirm is no proof. An event for service.queue exists only if it was delivered, or
// found in a queue.
//
// A new diagnosis goes into diagnose.go, and a new drill into internal/drill/requests.go and
// package trial. Each needs a defect in internal/e2e/matrix/testdata/producer.
package orders

import (
	"iter"
	"time"

	"spillway/internal/profile"
)

// Evidence is what a run has learnt of its requests.
type Evidence struct {
	Profile   *profile.Profile
	Requests  iter.Seq2[int64, *Request] // by sequence number
	Reference *Reference                 // nil if the run's own requests must serve as the reference
	Risks
	Strays

	HasQuery   bool // service.committed has set Request.Listed
	HasCommits bool // no commit was missed
	Unread     bool // the database was not read
	SawAll     bool // the proxy has missed no traffic, and could read every event

	LoadStart     time.Duration // on the run's clock, after the warm-up
	ProbeEvents   int           // events of the request that was sent before the load
	PendingClears bool          // service.pending no longer lists that request
	Timeouts      int64         // requests that had no response in time
	BrokenOnReuse int64         // see result.Requests
	Swallowed     int64         // outbox inserts that a fault made fail, although their transaction then committed

	UnnamedRoutes []string // of the events that name no request

	Cut    bool          // the drain ended while the service was still publishing
	Waited time.Duration // the length of the drain
	Silent time.Duration // the time since the last publish
}

// Reference is what a run without faults has shown.
type Reference struct {
	Requests []Request     // empty before that run
	Period   time.Duration // the longest time for which the relay may sleep
}

// Strays counts the keys that no request is known to have; see message.request_key.
type Strays struct {
	Published     int64 // an order has an event
	Events        int64 // an event has reached the queue, and no order has its key
	Orders        int64 // an order has no event
	PendingOrders int64 // an order has no event, and service.pending lists it
}

// Request is what is known of one request. A time of 0 means not yet.
type Request struct {
	Due, Responded time.Duration
	PublishedAt    time.Duration // the first publish
	DeliveredAt    time.Duration // the first delivery
	Commits        []Commit
	Events         []Event

	Redirect  Redirect
	Class     Class
	Resent    bool // the client has sent it twice
	Keyless   bool // its events cannot be recognised, since its key is unknown
	Found     bool // the audit has found it in a queue, or among the handled messages
	Listed    bool // service.committed returns it
	Pending   bool // service.pending lists it
	Overtaken bool // its first commit came well after that of a later request
}

// Commit is a transaction that has named a request, once or several times.
type Commit struct {
	*Transaction
	At    time.Duration // the first time
	Times int32
}

// Transaction is what a commit has written. Requests share it.
type Transaction struct {
	Shape   string // see attribution.Transaction.Shape
	Tables  []string
	Inserts map[string]int // the rows of one request, by table
}

// Event is a message that names a request. Publishes with the same route, id and body are one event.
type Event struct {
	*Route
	ID, Body  uint32 // hashes; ID is 0 if it has none
	Publishes uint16
	Refusals  uint16       // nacks and returns
	State     PublishState // of the last publish, unless one was confirmed

	Arrived   bool // it was delivered from service.queue, or found in a queue
	Doubtful  bool // its connection ended just after a publish without confirms
	Transient bool // it was published without persistence
	Early     bool // it preceded the request's first delivery, so no consumer has published it
	Foreign   bool // it may be a consumer's
	Mention   bool // it names a later request too
}

// MaxEvents bounds the events of a request, for a service that publishes in a loop.
const MaxEvents = 256

// Route is where events are published. Requests share it.
type Route struct {
	Name    string // exchange/key
	ToQueue bool   // it leads to service.queue
}

// NeedsNoRetry reports whether the producer has no reason to publish the event again.
func (e *Event) NeedsNoRetry() bool {
	seemsSent := e.State == WithoutConfirms && !e.Doubtful
	return e.Arrived || e.State == Confirmed || seemsSent
}

// existsAtAudit reports whether the event counts in the audit. On routes that do not lead to
// service.queue, the run sees only that the broker took it.
func (e *Event) existsAtAudit() bool {
	if e.ToQueue {
		return e.Arrived
	}
	return e.Arrived || e.State == Confirmed || e.State == WithoutConfirms
}

// HasEvent reports whether some event of the request has reached the queue.
func (r *Request) HasEvent() bool { return r.DeliveredAt > 0 || r.Found }

// Risks are the ways in which some publish of the service was unsafe.
type Risks struct{ NoConfirms, NotMandatory, NotPersistent, NoID bool }

// Class is what a response says about a request.
type Class uint8

// The classes.
const (
	InFlight Class = iota
	Accepted       // 2xx, or listed in request.success
	Rejected       // 4xx, or a redirect to the login
	Refused        // listed in request.refusal
	Unknown        // the service may have taken it
	Unsent         // the service has not seen it
)

// String returns "rejected" for Refused too.
func (c Class) String() string {
	return [...]string{"in flight", "accepted", "rejected", "rejected", "unknown", "unsent"}[c]
}

// PublishState is what became of a publish.
type PublishState uint8

// The states of a publish.
const (
	Unpublished PublishState = iota
	Unconfirmed
	WithoutConfirms
	Nacked
	Returned
	Confirmed
)
