package result

import (
	"maps"
	"slices"
	"strings"
)

// Requests accounts for every HTTP request of a run, warm-up included. Its order is what the service
// commits for it, and its event what the service publishes. Publish counts the orders, and those without
// an event or the other way round.
//
//	messages.offered = accepted + rejected + unknown + unsent
type Requests struct {
	Accepted      int64            `json:"accepted"`                  // 2xx, or listed in request.success
	Rejected      int64            `json:"rejected"`                  // 4xx, a redirect to the login, or listed in request.refusal
	Unknown       int64            `json:"unknown"`                   // 3xx, 5xx, a timeout or a broken connection
	Unsent        int64            `json:"unsent"`                    // no connection, or too many requests in flight
	ByStatus      map[string]int64 `json:"by_status"`                 // by status code, or by why there was none
	Refused       int64            `json:"refused,omitempty"`         // of the rejected, those that request.refusal lists
	BrokenOnReuse int64            `json:"broken_on_reuse,omitempty"` // of the unknown, those whose reused connection broke before any response

	OrdersFrom           string `json:"orders_from"`             // OrdersFromQuery or one of the others
	Published            int64  `json:"published"`               // order and all its events
	WithoutEvent         int64  `json:"without_event,omitempty"` // an order of a kind that has no event
	Undecided            int64  `json:"undecided,omitempty"`     // see CodeRequestUndecided
	Pending              int64  `json:"pending"`                 // an order whose event may yet be published
	NotTaken             int64  `json:"not_taken"`               // neither order nor event, and not accepted
	NotAudited           int64  `json:"not_audited"`             // an order whose event may be in a place that was not read
	AcceptedWithoutOrder *int64 `json:"accepted_without_order"`  // null with OrdersFromResponses, or if a response is unclear
	Repeated             int64  `json:"repeated"`                // the event was published more often than usual
	Delivered            int64  `json:"delivered"`               // the event was delivered from service.queue
	ChangedEventIDs      *int64 `json:"changed_event_ids"`       // of those, under a new id; null if that cannot be told
	SecondOrders         *int64 `json:"second_orders,omitempty"` // requests that the client repeated, and that were taken twice; only with request.idempotent

	// FailedAttempts is the most failed attempts that the relay is seen to have made at an event that it then published.
	FailedAttempts int `json:"failed_attempts,omitempty"`
	// UncheckedRoutes are the routes of the events that do not lead to service.queue or name no request, as exchange/key.
	UncheckedRoutes []string `json:"unchecked_routes,omitempty"`

	// These are true if every publish of an event had the setting.
	Confirms   bool `json:"confirms"`
	Mandatory  bool `json:"mandatory"`
	Persistent bool `json:"persistent"`

	EndsAtQueue bool `json:"ends_at_queue"` // without service.done, a message counts as applied once it is in the queue
	// LastPublishedDueSeconds is when the last published request was due, since the run's start; null without any.
	LastPublishedDueSeconds *float64 `json:"last_published_due_seconds"`
}

// Values of Requests.OrdersFrom: how the run knows that an order is committed.
const (
	OrdersFromQuery     = "query"
	OrdersFromCommits   = "commits"
	OrdersFromResponses = "responses" // it does not, and takes a 2xx response for a commit
)

// NotTaken returns the number of requests that left neither an order nor an event; 0 for a load of messages.
func (r *Result) NotTaken() int64 {
	if r.Requests == nil {
		return 0
	}
	return r.Requests.NotTaken
}

// EndsAtQueue reports whether the run followed its requests only until their events were in the queue.
func (r *Result) EndsAtQueue() bool { return r.Requests != nil && r.Requests.EndsAtQueue }

// StatusText lists the number of requests by status, such as "201: 290, 500: 10".
func (q *Requests) StatusText() string {
	var parts []string
	for _, status := range slices.Sorted(maps.Keys(q.ByStatus)) {
		parts = append(parts, Plain(status)+": "+CountText(q.ByStatus[status]))
	}
	return strings.Join(parts, ", ")
}

// UncheckedText names the routes whose events were not followed to a queue, or is "".
func (q *Requests) UncheckedText() string {
	if len(q.UncheckedRoutes) == 0 {
		return ""
	}
	return "arrival not checked for " + Plain(strings.Join(q.UncheckedRoutes, ", "))
}
