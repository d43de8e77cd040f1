package orders

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"spillway/internal/result"
	"spillway/internal/validate/account"
)

// Judgement is the account of all requests.
type Judgement struct {
	*Model

	counts result.Requests
	orders int64
	// The number of violations of each kind; see reportViolations.
	withoutEvent, withoutOrder, acceptedWithoutOrder, changedIDs, secondOrders int64

	causes           map[cause]int64 // of the violations
	stuck            map[cause]int64 // of the pending events
	doubts           map[doubt]int64
	auditComplete    bool          // every queue was read
	hasPartialOrder  bool          // some order has only a part of its events
	orphanRows       int           // in the outbox, of requests without an order or a known event
	idsUnknown       bool          // a copy of some event cannot be told from a further event
	lastPublishedDue time.Duration // when the last request that has all its events was due
}

// Judge gives each request its final state, and flags its problems in truth, which must have the queues.
func Judge(e *Evidence, truth *account.Truth) *Judgement {
	j := &Judgement{
		Model: Learn(e), auditComplete: truth.Complete() && e.SawAll,
		causes: map[cause]int64{}, stuck: map[cause]int64{}, doubts: map[doubt]int64{},
	}
	j.idsUnknown = e.NoID || len(j.batched) > 0
	if !e.Unread {
		j.counts.OrdersFrom = j.ordersFrom
	}
	for _, r := range e.Requests { // a pass of its own, since causeOfStuck needs the final lastPublishedDue
		if j.stateOf(r, j.summarizeCommits(r), j.countEvents(r, (*Event).existsAtAudit)) == published {
			j.lastPublishedDue = r.Due
			j.counts.LastPublishedDueSeconds = result.Seconds(r.Due)
		}
	}
	strays := e.Strays.Events
	for seq, r := range e.Requests {
		if r.HasEvent() && r.Class != Unsent && e.Profile.EndsAtQueue() && !truth.Handled(seq) {
			truth.Effects(seq, 1, 0)
		}
		j.countResponse(r.Class)
		summary := j.summarizeCommits(r)
		truth.Flag(seq, j.classifyRequest(r, summary, &strays)|j.compareCopies(r, summary))
	}
	j.countStrays(strays)
	j.counts.UncheckedRoutes = slices.Compact(slices.Sorted(slices.Values(slices.AppendSeq(e.UnnamedRoutes, maps.Keys(j.otherRoutes)))))
	return j
}

func (j *Judgement) countResponse(c Class) {
	switch c {
	case Accepted:
		j.counts.Accepted++
	case Refused:
		j.counts.Refused++
		j.counts.Rejected++
	case Rejected:
		j.counts.Rejected++
	case Unsent:
		j.counts.Unsent++
	default:
		j.counts.Unknown++
	}
}

// classifyRequest counts a request under its final state, and returns its problem, or 0. strays counts the stray
// events. A request that is undecided for lack of its key lowers it by one, since that event may be its own.
func (j *Judgement) classifyRequest(r *Request, summary commitSummary, strays *int64) account.Problem {
	s := j.finalState(r, summary)
	if slices.Contains([]state{published, withoutEvent, lacksEvent, mayLackEvent, extraEvent, unfinished, eventAhead, mayBeSwallowed}, s) {
		j.orders++
	}
	mayOwnStrayEvent := s == lacksEvent && *strays > 0
	dependsOnKey := s == onlyAccepted || mayOwnStrayEvent
	switch {
	case j.Unread:
		j.counts.NotAudited++
		return account.NotAudited
	case r.Keyless && dependsOnKey:
		*strays = max(0, *strays-1)
		return j.countUndecided(doubtKey)
	case s == lacksEvent || s == mayLackEvent:
		return j.classifyMissingEvent(r, summary, s)
	case doubtOf[s] != noDoubt:
		return j.countUndecided(doubtOf[s])
	case s == lacksOrder:
		j.withoutOrder++
		j.causes[causeOfPhantom(summary.rows)]++
		return account.EventWithoutOrder
	case s == onlyAccepted:
		return j.classifyOnlyAccepted(r)
	}
	j.countSound(r, summary, s)
	return 0
}

func (j *Judgement) countSound(r *Request, summary commitSummary, s state) {
	switch s {
	case published:
		j.counts.Published++
		j.counts.FailedAttempts = max(j.counts.FailedAttempts, j.failedAttempts(r, summary))
	case withoutEvent:
		j.counts.WithoutEvent++
	default:
		j.counts.NotTaken++
		j.orphanRows += summary.rows
	}
}

// failedAttempts returns a lower bound of the relay's failed attempts to publish a request's
// events. It counts the refused publishes, or the surplus commits to the outbox row, in units of
// the commits that one successful attempt makes.
func (j *Judgement) failedAttempts(r *Request, summary commitSummary) (n int) {
	if len(j.Profile.Faults) == 0 {
		return 0
	}
	for i := range r.Events {
		if e := &r.Events[i]; j.isOwed(e) && !e.Foreign {
			n = max(n, min(int(e.Publishes)-1, max(1, int(e.Refusals)))) // a relay may also repeat what has succeeded
		}
	}
	return max(n, summary.updates/max(1, j.referenceMaxima().updates)-1)
}

func (j *Judgement) countUndecided(d doubt) account.Problem {
	j.counts.Undecided++
	j.doubts[d]++
	return account.NotAudited
}

func (j *Judgement) classifyOnlyAccepted(r *Request) account.Problem {
	if j.Cut && j.isAsynchronous() {
		j.counts.Pending++
		return account.EventPending
	}
	j.acceptedWithoutOrder++
	if r.Resent {
		j.causes[claimedFirst]++
	} else {
		j.causes[respondsFirst]++
	}
	return account.AcceptedWithoutOrder
}

// classifyMissingEvent is the part of classifyRequest for an order with fewer events than it may
// need.
func (j *Judgement) classifyMissingEvent(r *Request, summary commitSummary, s state) account.Problem {
	timeout := j.Profile.Service.PendingTimeout
	isOverdue := timeout != 0 && j.Waited >= timeout && j.auditComplete
	j.hasPartialOrder = j.hasPartialOrder || j.countEvents(r, (*Event).existsAtAudit) > 0
	switch {
	case !r.Pending && !j.auditComplete:
		j.counts.NotAudited++
		return account.NotAudited
	case j.Cut:
		j.counts.Pending++
		return account.EventPending
	case r.Pending && !isOverdue:
		j.counts.Pending++
		j.stuck[j.causeOfStuck(r, summary)]++
		return account.EventPending
	case r.Pending:
		j.causes[j.causeOfStuck(r, summary)]++
	case s == mayLackEvent:
		return j.countUndecided(doubtEvents)
	default:
		j.causes[j.causeOfLoss(r, summary)]++
	}
	j.withoutEvent++
	return account.OrderWithoutEvent
}

// countStrays counts the orders and the events that no request is known to have. Such an order
// belongs to a request that got no response, and was therefore counted as not taken.
func (j *Judgement) countStrays(events int64) {
	if j.ordersFrom != result.OrdersFromResponses && events > 0 {
		j.withoutOrder += events
		j.causes[causeOfPhantom(j.orphanRows)] += events
	}
	j.counts.Pending += j.Strays.PendingOrders
	j.counts.Published += min(j.counts.NotTaken, j.Strays.Published)
	j.counts.NotTaken = max(0, j.counts.NotTaken-j.Strays.Published-j.Strays.PendingOrders-j.Strays.Orders)
	j.orders += j.Strays.Published + j.Strays.PendingOrders + j.Strays.Orders
	switch fewest, _ := j.estimateOwedEvents(form{listed: true}, Unknown); {
	case j.Strays.Orders == 0:
	case fewest == 0 || j.Cut || !j.auditComplete:
		j.counts.Undecided += j.Strays.Orders
		j.doubts[doubtEvents] += j.Strays.Orders
	default:
		j.withoutEvent += j.Strays.Orders
		j.causes[j.causeOfLoss(&Request{}, commitSummary{})] += j.Strays.Orders
	}
}

// compareCopies counts a request that has more commits or publishes than usual, and returns its problem, or 0. A
// repeated publish is a defect only under a new id, which shows as more distinct ids than the request owes events.
func (j *Judgement) compareCopies(r *Request, summary commitSummary) account.Problem {
	if r.Resent && j.Profile.Request.Idempotent && summary.commits > cmp.Or(j.referenceMaxima().commits, 1) {
		j.secondOrders++
		return account.Duplicated
	}
	fewest, most := j.owedEvents(summary.form, r.Class)
	publishes, ids := j.countPublishes(r)
	if publishes <= most {
		return 0
	}
	j.counts.Repeated++
	j.idsUnknown = j.idsUnknown || fewest != most
	if j.NoID || len(j.batched) > 0 || fewest != most || ids <= most || most == 0 {
		return 0
	}
	j.changedIDs++
	j.causes[newID]++
	return account.ChangedEventID
}
