// Package orders judges a user's producer under HTTP load. A request's order is what the service commits
// for it, and its event what the service publishes. Each must have the other.
//
// Invariant: a confirm is no proof. An event exists only if it was delivered, or found in a queue.
package orders

import (
	"iter"
	"slices"
	"time"

	"spillway/internal/profile"
	"spillway/internal/validate/account"
)

// Evidence is what a run has learnt of its requests, after the service has exited.
type Evidence struct {
	Profile  *profile.Profile
	Requests iter.Seq2[int64, Request] // by sequence number
	Risks

	OrdersFrom  string        // see result.Requests.OrdersFrom; "" if the database was not read
	SawAll      bool          // the proxy has missed no traffic
	Cut         bool          // the drain ended while the service was still publishing
	LoadStart   time.Duration // on the run's clock, after the warm-up
	ProbeEvents int           // events of the request that was sent before the load
	StrayKeys   int64         // keys without an order whose events have reached the queue
	Timeouts    int64         // requests that had no response in time
}

// Request is what is known of one request.
type Request struct {
	Publishes
	Due       time.Duration
	Class     Class
	Delivered bool // its event was delivered
	HasOrder  bool
	Pending   bool // service.pending lists its event
	Overtaken bool // its first commit came well after that of a later request
}

// HasEvent reports whether the event of the request with this sequence number has reached the queue.
func (r *Request) HasEvent(seq int64, truth *account.Truth) bool {
	return r.Delivered || truth.Found(seq)
}

// Publishes is what the wire has shown of a request's events. Times are 0 until the event has happened.
type Publishes struct {
	PublishedAt time.Duration // the last publish
	HandedAt    time.Duration // the first confirm, or publish without confirms
	IDs         []uint64      // hashes of the publishes' ids, without those that the broker refused
	State       PublishState  // of the last publish, unless one was confirmed
	Transient   bool
}

func (p *Publishes) distinctIDs() int {
	return len(slices.Compact(slices.Sorted(slices.Values(p.IDs))))
}

// Risks are the ways in which some publish of the service was unsafe.
type Risks struct{ NoConfirms, NotMandatory, NotPersistent, NoID bool }

// Class is what a response says about a request.
type Class uint8

// The classes.
const (
	InFlight Class = iota
	Accepted       // 2xx
	Rejected       // 4xx
	Unknown        // the service may have taken it
	Unsent         // the service has not seen it
)

func (c Class) String() string {
	return [...]string{"in flight", "accepted", "rejected", "unknown", "unsent"}[c]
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
