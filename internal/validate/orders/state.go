package orders

import (
	"slices"

	"spillway/internal/result"
)

// A request's state is decided in layers. Each may revise the state that the one before it gives:
//  1. stateOfKind asks whether the order was committed, and stateOfOrder whether it has enough events.
//  2. stateOf, in progress.go, compares the request's steps with those of the reference. The drain uses this state.
//  3. finalState adds the doubts of the audit.

// state is the result of comparing what a request has with what it must have.
type state uint8

const (
	notTaken     state = iota // it was not accepted, and has neither an order nor an event
	published                 // it has its order and all its events
	withoutEvent              // it is complete, and its kind has no event
	lacksEvent                // it has its order, but too few events
	lacksOrder                // it has an event, but no order
	onlyAccepted              // it was accepted, but has neither an order nor an event
	partOfOrder               // some of its commits are missing, which may be bookkeeping
	mayLackEvent              // the reference has requests of its kind with as few events, and with more

	// Only stateOf gives these.
	draft          // its last commit has no outbox row, so the order may not need an event yet
	unfinished     // it was accepted, although a later commit is missing, or has no outbox row
	eventAhead     // it has an outbox row without the commit that usually follows
	mayBeSwallowed // an error of the outbox was swallowed, and others with its commits have more outbox rows

	// Only finalState gives these.
	unclearResponse // its response may have reported a failure; see mayHaveFailed
	extraEvent      // one of its events may be that of a failed attempt; see mayHavePhantom
)

// finalState returns the state of a request in the audit. It adds two doubts to stateOf. The drain must not see them,
// or it would stop waiting for the request.
func (m *Model) finalState(r *Request, summary commitSummary) state {
	s := m.stateOf(r, summary, m.countEvents(r, (*Event).existsAtAudit))
	looksLost := s == onlyAccepted || s == lacksEvent
	switch {
	case looksLost && m.mayHaveFailed(r, summary):
		return unclearResponse
	case s == published && m.mayHavePhantom(r, summary):
		return extraEvent
	default:
		return s
	}
}

// stateOfKind judges a request that has the given number of events, by comparing it with the others of its kind.
func (m *Model) stateOfKind(r *Request, summary commitSummary, events int) state {
	switch some, all := m.orderCommitted(r, summary.form, events); {
	case all:
		return m.stateOfOrder(r, summary.form, events)
	case some && r.Class == Accepted && events == 0: // a defect, whichever table is the order
		return lacksEvent
	case some && !m.orderIsCertain: // the order's tables are only a guess
		return partOfOrder
	case events > 0:
		return lacksOrder
	case some:
		return lacksEvent
	case r.Class != Accepted:
		return notTaken
	case m.isLeftOut(summary.form):
		return withoutEvent
	default:
		return onlyAccepted
	}
}

// orderCommitted reports whether some of the commits of a request's order were made, and whether all.
func (m *Model) orderCommitted(r *Request, f form, events int) (some, all bool) {
	if m.hasEventInsteadOfOrder(f) {
		return true, true
	}
	switch m.ordersFrom {
	case result.OrdersFromQuery:
		return r.Listed, r.Listed
	case result.OrdersFromResponses:
		some = r.Class == Accepted || events > 0
		return some, some
	}
	orderCommits := f.transactions & m.orderBits
	if orderCommits == 0 {
		return false, false
	}
	// The order is whole if some kind has exactly these commits, or if no kind has these and more.
	isPart := false
	for other := range m.kinds {
		usual := other.transactions & m.orderBits
		if orderCommits == usual {
			return true, true
		}
		isPart = isPart || isProperSubset(orderCommits, usual)
	}
	return true, !isPart
}

// hasEventInsteadOfOrder reports whether requests of a form always have an event without faults,
// and need no order for it: they are refused, or their outbox row is the only evidence.
func (m *Model) hasEventInsteadOfOrder(f form) bool {
	if kind := m.kinds[f]; kind == nil || kind.fewestEvents == 0 {
		return false
	}
	outboxDecides := f.rows > 0 && !m.HasQuery
	return f.refused || outboxDecides
}

// isLeftOut reports whether service.committed may omit an order on purpose: it was written, but its kind has no event,
// while other kinds do.
func (m *Model) isLeftOut(f form) bool {
	kind := m.kinds[f]
	needsNoEvent := kind != nil && kind.mostEvents == 0
	return m.writesOrder(f) && needsNoEvent && m.publishesAny()
}

// stateOfOrder is stateOfKind for a request whose order is committed. If requests of its kind have 2 to 4 events, it
// lacks one with 1, and is published with 4. With 2 or 3, it is in doubt, unless it shows more itself.
func (m *Model) stateOfOrder(r *Request, f form, events int) state {
	fewest, most := m.owedEvents(f, r.Class)
	hasClearResponse := r.Class == Accepted || r.Class == Refused
	// In a run without faults, the request is among those that set fewest and most, so these cannot show a defect.
	isOwnReference := len(m.Profile.Faults) == 0 && hasClearResponse
	isStillInOutbox := r.Pending && m.PendingClears // service.pending is known to drop a published event
	if isOwnReference && isStillInOutbox {
		return lacksEvent
	}
	if len(r.Events) == MaxEvents { // further events were not recorded
		return mayLackEvent
	}
	switch {
	case events == 0 && most == 0:
		return withoutEvent
	case events >= most:
		return published
	case events < fewest, m.isPromised(r, f, events, most):
		return lacksEvent
	case isOwnReference && events > 0: // no fault can have cost it an event
		return published
	default:
		return mayLackEvent
	}
}

// isPromised reports whether a request itself shows that it must have more events.
func (m *Model) isPromised(r *Request, f form, events, most int) bool {
	eachRowOwesEvent := len(m.batched) == 0 // a relay that batches may publish several outbox rows as one event
	hasRowWithoutEvent := eachRowOwesEvent && events < min(f.rows, most)
	listedWithoutEvent := r.Listed && events == 0
	return hasRowWithoutEvent || listedWithoutEvent || m.missingEvent(r) != nil
}

// mayHavePhantom reports whether the service has repeated a commit to the outbox that is separate
// from the order. The event of a failed attempt then hides behind the order of a later one.
func (m *Model) mayHavePhantom(r *Request, summary commitSummary) bool {
	if r.Resent { // the client has repeated it, not the service
		return false
	}
	commitsOrderApart := m.writesOrder(summary.form) && !summary.isAtomic
	if !commitsOrderApart || summary.separate < 2 {
		return false
	}
	hasReference := len(m.kinds) > 0
	return hasReference && summary.separate > m.referenceMaxima().separate
}

// Wait says how long a drain must wait for a request.
type Wait uint8

// The waits.
const (
	Done          Wait = iota
	WhileBusy          // as long as the service publishes
	UntilDeadline      // until the drain's time is up
)

// WaitFor returns how long a drain must wait for a request.
func (m *Model) WaitFor(r *Request) Wait {
	summary := m.summarizeCommits(r)
	events := m.countEvents(r, (*Event).NeedsNoRetry)
	s := m.stateOf(r, summary, events)
	_, most := m.owedEvents(summary.form, r.Class)
	awaitsCommit := slices.Contains([]state{partOfOrder, draft, unfinished, eventAhead}, s)
	mayBeInOutbox := r.Pending || m.Profile.Service.Pending == "" // without that query, any event may be
	lacks := s == lacksEvent || s == mayLackEvent
	switch {
	case lacks && mayBeInOutbox && !r.Keyless: // the event of a keyless request would never be recognised
		return UntilDeadline
	case s == onlyAccepted && m.isAsynchronous(): // its order may yet be committed
		return UntilDeadline
	case lacks, s == published && events < most: // an event may be on its way
		return WhileBusy
	case r.Pending: // its relay may have missed the confirm, and publish again
		return WhileBusy
	case awaitsCommit, s == lacksOrder && m.isAsynchronous(): // a commit may be on its way
		return WhileBusy
	default:
		return Done
	}
}
