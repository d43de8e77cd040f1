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
	strayEvents      int64         // those that no keyless request may own
	idsUnknown       bool          // a copy of some event cannot be told from a further event
	lastPublishedDue time.Duration // when the last request that has all its events was due
}

// Judge gives each request its final state, and flags its problems in truth. The audit must already have recorded
// the contents of the queues there.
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
	j.strayEvents = e.Strays.Events
	for seq, r := range e.Requests {
		reachedQueue := r.HasEvent() && r.Class != Unsent
		if reachedQueue && e.Profile.EndsAtQueue() && !truth.Handled(seq) {
			truth.Effects(seq, 1, 0) // no consumer is checked, so the request counts as applied once
		}
		j.countResponse(r.Class)
		summary := j.summarizeCommits(r)
		truth.Flag(seq, j.classifyRequest(r, summary)|j.compareCopies(r, summary))
	}
	j.countStrays()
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

// classifyRequest counts a request under its final state, and returns its problem, or 0.
func (j *Judgement) classifyRequest(r *Request, summary commitSummary) account.Problem {
	s := j.finalState(r, summary)
	statesWithOrder := []state{published, withoutEvent, lacksEvent, mayLackEvent, extraEvent, unfinished, eventAhead, mayBeSwallowed}
	if slices.Contains(statesWithOrder, s) {
		j.orders++
	}
	mayOwnStrayEvent := s == lacksEvent && j.strayEvents > 0
	dependsOnKey := s == onlyAccepted || mayOwnStrayEvent
	switch {
	case j.Unread: // the database was not read
		j.counts.NotAudited++
		return account.NotAudited
	case r.Keyless && dependsOnKey: // what it lacks may exist under its unknown key, so one stray event is excused
		j.strayEvents = max(0, j.strayEvents-1)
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

// failedAttempts returns a lower bound of the relay's attempts to publish a request's events that a fault made fail.
// Repeated publishes show them, and so do the relay's commits: if a success takes 2 updates of the outbox row, then 6
// updates are 3 attempts, of which 2 failed.
func (j *Judgement) failedAttempts(r *Request, summary commitSummary) (n int) {
	if len(j.Profile.Faults) == 0 {
		return 0
	}
	for i := range r.Events {
		if e := &r.Events[i]; j.isOwed(e) && !e.Foreign {
			// A relay may also repeat what has succeeded, so beyond the first repeat only refused publishes count.
			repeats := int(e.Publishes) - 1
			n = max(n, min(repeats, max(1, int(e.Refusals))))
		}
	}
	attempts := summary.updates / max(1, j.referenceMaxima().updates)
	return max(n, attempts-1)
}

func (j *Judgement) countUndecided(d doubt) account.Problem {
	j.counts.Undecided++
	j.doubts[d]++
	return account.NotAudited
}

func (j *Judgement) classifyOnlyAccepted(r *Request) account.Problem {
	if j.Cut && j.isAsynchronous() { // the service commits after it responds, and had not finished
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
	case r.Pending: // beyond service.pending_timeout, a stuck event counts as lost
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
func (j *Judgement) countStrays() {
	knowsAllOrders := j.ordersFrom != result.OrdersFromResponses
	if knowsAllOrders && j.strayEvents > 0 {
		j.withoutOrder += j.strayEvents
		j.causes[causeOfPhantom(j.orphanRows)] += j.strayEvents
	}
	j.counts.Pending += j.Strays.PendingOrders
	j.counts.Published += min(j.counts.NotTaken, j.Strays.Published)
	strayOrders := j.Strays.Published + j.Strays.PendingOrders + j.Strays.Orders
	j.counts.NotTaken = max(0, j.counts.NotTaken-strayOrders)
	j.orders += strayOrders
	if j.Strays.Orders != 0 {
		j.countStraysWithoutEvent(j.Strays.Orders)
	}
}

// countStraysWithoutEvent counts n stray orders that have no event and are not pending. Their requests are unknown, so
// they are judged as a blank request that service.committed lists.
func (j *Judgement) countStraysWithoutEvent(n int64) {
	fewest, _ := j.estimateOwedEvents(form{listed: true}, Unknown)
	if fewest == 0 || j.Cut || !j.auditComplete {
		j.counts.Undecided += n
		j.doubts[doubtEvents] += n
		return
	}
	j.withoutEvent += n
	j.causes[j.causeOfLoss(&Request{}, commitSummary{})] += n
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
	if fewest != most { // a further id may be that of a further event
		j.idsUnknown = true
		return 0
	}
	idsIdentifyEvents := !j.NoID && len(j.batched) == 0
	hasExtraID := most != 0 && ids > most
	if !idsIdentifyEvents || !hasExtraID {
		return 0
	}
	j.changedIDs++
	j.causes[newID]++
	return account.ChangedEventID
}
