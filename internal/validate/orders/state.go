package orders

import (
	"slices"

	"spillway/internal/result"
)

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

	draft          // its last commit has no outbox row, so the order may not need an event yet
	unfinished     // it was accepted, although a later commit is missing, or has no outbox row
	eventAhead     // it has an outbox row without the commit that usually follows
	mayBeSwallowed // an error of the outbox was swallowed, and others with its commits have more outbox rows

	unclearResponse // its response may have reported a failure; see mayHaveFailed
	extraEvent      // one of its events may be that of a failed attempt; see mayHavePhantom
)

// finalState is stateOf for the audit. It adds the doubts that must not end a drain.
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

// stateOfKind is stateOf, by the kind of the request alone.
func (m *Model) stateOfKind(r *Request, summary commitSummary, events int) state {
	acceptedWithoutEvent := r.Class == Accepted && events == 0
	switch some, all := m.orderCommitted(r, summary.form, events); {
	case all:
		return m.stateOfOrder(r, summary.form, events)
	case some && !m.orderIsCertain && !acceptedWithoutEvent:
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
	own := f.transactions & m.orderBits
	isPart := false
	for other := range m.kinds {
		if own != 0 && own == other.transactions&m.orderBits {
			return true, true
		}
		isPart = isPart || isProperSubset(own, other.transactions&m.orderBits)
	}
	return own != 0, own != 0 && !isPart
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

// isLeftOut reports whether service.committed leaves out the orders of a kind, which has no event.
func (m *Model) isLeftOut(f form) bool {
	return f.transactions&m.orderBits != 0 && m.kinds[f] != nil && m.kinds[f].mostEvents == 0 && m.publishesAny()
}

// stateOfOrder is stateOfKind for a request whose order is committed.
func (m *Model) stateOfOrder(r *Request, f form, events int) state {
	fewest, most := m.owedEvents(f, r.Class)
	hasClearResponse := r.Class == Accepted || r.Class == Refused
	isReference := len(m.Profile.Faults) == 0 && hasClearResponse
	switch {
	case isReference && r.Pending && m.PendingClears: // as its own reference, it would otherwise look complete
		return lacksEvent
	case len(r.Events) == MaxEvents:
		return mayLackEvent
	case events == 0 && most == 0:
		return withoutEvent
	case events >= most:
		return published
	case events < fewest, m.isPromised(r, f, events, most):
		return lacksEvent
	case isReference && events > 0:
		return published
	default:
		return mayLackEvent
	}
}

// isPromised reports whether a request itself shows that it must have more events.
func (m *Model) isPromised(r *Request, f form, events, most int) bool {
	lacksRowsEvent := len(m.batched) == 0 && events < min(f.rows, most) // one batch may have all its rows
	listedWithoutEvent := r.Listed && events == 0
	return lacksRowsEvent || listedWithoutEvent || m.missingEvent(r) != nil
}

// mayHavePhantom reports whether the service has repeated a commit to the outbox that is separate
// from the order. The event of a failed attempt then hides behind the order of a later one.
func (m *Model) mayHavePhantom(r *Request, summary commitSummary) bool {
	if r.Resent || summary.isAtomic || summary.separate < 2 || summary.transactions&m.orderBits == 0 {
		return false
	}
	return summary.separate > m.referenceMaxima().separate && len(m.kinds) > 0
}

// Wait says how long a drain must wait for a request.
type Wait uint8

// The waits.
const (
	Done          Wait = iota
	WhileBusy          // as long as the service publishes
	UntilDeadline      // until the drain's time is up
)

// WaitFor returns how long a drain must wait for a request. With service.pending, an event that is not in the
// outbox can only be on its way.
func (m *Model) WaitFor(r *Request) Wait {
	summary := m.summarizeCommits(r)
	events := m.countEvents(r, (*Event).NeedsNoRetry)
	s := m.stateOf(r, summary, events)
	_, most := m.owedEvents(summary.form, r.Class)
	awaitsCommit := slices.Contains([]state{partOfOrder, draft, unfinished, eventAhead}, s)
	mayBeInOutbox := r.Pending || m.Profile.Service.Pending == ""
	switch lacks := s == lacksEvent || s == mayLackEvent; {
	case lacks && !r.Keyless && mayBeInOutbox, s == onlyAccepted && m.isAsynchronous():
		return UntilDeadline
	case lacks, r.Pending: // its relay may have missed the confirm, and publish again
		return WhileBusy
	case s == published && events < most, awaitsCommit, s == lacksOrder && m.isAsynchronous():
		return WhileBusy
	default:
		return Done
	}
}
