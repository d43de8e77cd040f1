package orders

import (
	"math"
	"time"

	"spillway/internal/result"
	"spillway/internal/validate/account"
)

// Judgement is the account of all requests.
type Judgement struct {
	evidence Evidence

	counts                                                               result.Requests
	orders, withoutEvent, withoutOrder, acceptedWithoutOrder, changedIDs int64

	causes   map[string]int64 // orders without an event, by the code of their diagnosis
	complete bool             // every queue was read
	idsKnown bool
}

// Judge gives each request its final state, and flags its problems in truth, which must have the queues.
func Judge(e Evidence, truth *account.Truth) *Judgement {
	fewest, most := e.usualEvents()
	j := &Judgement{
		evidence: e, counts: result.Requests{OrdersFrom: e.OrdersFrom}, causes: map[string]int64{},
		complete: truth.Complete() && e.SawAll, idsKnown: fewest == most && !e.NoID,
	}
	for seq, r := range e.Requests {
		hasEvent := r.HasEvent(seq, truth)
		if hasEvent && r.Class != Unsent && e.Profile.EndsAtQueue() && !truth.Handled(seq) {
			truth.Effects(seq, 1, 0)
		}
		j.countResponse(r.Class)
		problem := j.classify(&r, hasEvent)
		truth.Flag(seq, problem|j.compareIDs(&r, most))
		if hasEvent && problem == 0 {
			j.counts.LastPublishedDueSeconds = result.Seconds(r.Due)
		}
	}
	if e.OrdersFrom == result.OrdersFromQuery {
		j.withoutOrder += e.StrayKeys
	}
	return j
}

func (j *Judgement) countResponse(c Class) {
	switch c {
	case Accepted:
		j.counts.Accepted++
	case Rejected:
		j.counts.Rejected++
	case Unsent:
		j.counts.Unsent++
	default:
		j.counts.Unknown++
	}
}

// classify counts a request under its final state, and returns its problem.
func (j *Judgement) classify(r *Request, hasEvent bool) account.Problem {
	hasOrder := r.HasOrder || hasEvent && j.evidence.OrdersFrom == result.OrdersFromResponses
	if hasOrder {
		j.orders++
	}
	switch {
	case j.evidence.OrdersFrom == "":
		j.counts.NotAudited++
		return account.NotAudited
	case hasOrder && hasEvent:
		j.counts.Published++
		return 0
	case hasOrder:
		return j.lacksEvent(r)
	case hasEvent:
		j.withoutOrder++
		return account.EventWithoutOrder
	case r.Class == Accepted:
		j.acceptedWithoutOrder++
		return account.AcceptedWithoutOrder
	default:
		j.counts.NotTaken++
		return 0
	}
}

// lacksEvent is classify for an order whose event was not found.
func (j *Judgement) lacksEvent(r *Request) account.Problem {
	switch {
	case !r.Pending && !j.complete:
		j.counts.NotAudited++
		return account.NotAudited
	case r.Pending || j.evidence.Cut:
		j.counts.Pending++
		return account.EventPending
	default:
		j.withoutEvent++
		j.causes[j.evidence.causeOf(r)]++
		return account.OrderWithoutEvent
	}
}

// usualEvents returns the fewest and the most events of a request that no fault can have reached.
func (e *Evidence) usualEvents() (fewest, most int) {
	firstFault := time.Duration(math.MaxInt64)
	for _, f := range e.Profile.Faults {
		firstFault = min(firstFault, e.LoadStart+f.From)
	}
	fewest = math.MaxInt
	for _, r := range e.Requests {
		if r.HandedAt > 0 && r.PublishedAt < firstFault {
			fewest, most = min(fewest, len(r.IDs)), max(most, len(r.IDs))
		}
	}
	if most == 0 {
		return max(1, e.ProbeEvents), max(1, e.ProbeEvents)
	}
	return fewest, most
}

// compareIDs counts a request that has more publishes than usual, and returns its problem.
func (j *Judgement) compareIDs(r *Request, usual int) account.Problem {
	if len(r.IDs) <= usual {
		return 0
	}
	j.counts.Repeated++
	if !j.idsKnown || r.distinctIDs() <= usual {
		return 0
	}
	j.changedIDs++
	return account.ChangedEventID
}
