package requests

import (
	"context"
	"math"
	"time"

	"spillway/internal/event"
	"spillway/internal/result"
	"spillway/internal/run/lifecycle"
	"spillway/internal/sys/sparse"
	"spillway/internal/validate/account"
)

// tally is the account of all requests.
type tally struct {
	result.Requests
	orders, withoutEvent, withoutOrder, acceptedWithoutOrder, changedIDs int64

	causes   map[string]int64 // orders without an event, by the code of their diagnosis
	cut      bool             // the drain ended while the service was still publishing
	complete bool             // every queue was read
	idsKnown bool
}

// Audit implements part.Part. The service has exited.
func (t *Tracker) Audit(ctx context.Context, _ *account.Truth) (err error) {
	t.audited, err = t.readOrders(ctx)
	return err
}

// Reconcile gives each request its final state, once truth has the queues. sawAll means that the proxy has
// missed no traffic.
func (t *Tracker) Reconcile(o *lifecycle.Outcome, truth *account.Truth, sawAll bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	a := &t.tally
	a.causes, a.OrdersFrom, a.complete = map[string]int64{}, t.audited.from, truth.Complete() && sawAll
	a.cut = o.Drain == nil || o.Interrupted || !o.Drained && t.wiring.Clock.Now()-t.progressAt < result.StallTime
	var overtaken sparse.Table[bool]
	t.eachOvertaken(func(seq int64) { overtaken.Set(seq, true) })
	fewest, most := t.usualEvents()
	a.idsKnown = fewest == most && !t.anonymous
	for i := range t.requests {
		r, seq := &t.requests[i], int64(i)
		hasEvent := r.deliveredAt > 0 || truth.Found(seq)
		t.settleLedger(r, seq, hasEvent, truth)
		problem := a.classify(r, t.audited.committed.At(seq), hasEvent, t.audited.pending.At(seq))
		if problem == account.OrderWithoutEvent {
			a.causes[t.causeOf(r, overtaken.At(seq))]++
		}
		if problem&(account.OrderWithoutEvent|account.EventPending) == 0 && !hasEvent {
			t.wiring.Forget(seq)
		}
		if truth.Flag(seq, problem|a.compareIDs(r, most)); hasEvent && problem == 0 {
			a.LastPublishedDueSeconds = result.Seconds(r.due)
		}
	}
	if a.OrdersFrom == result.OrdersFromQuery {
		a.withoutOrder += t.strayKeys()
	}
}

// settleLedger makes the ledger's account agree with what has reached the queue.
func (t *Tracker) settleLedger(r *request, seq int64, hasEvent bool, truth *account.Truth) {
	if r.class == unsent {
		return
	}
	if hasEvent && r.publishes == 0 { // its publish has bypassed the proxy
		t.observer.Sent(event.Sent{Seq: seq, Scheduled: r.due, At: r.due, Relayed: true, Warmup: true})
	}
	if hasEvent && t.cfg.Profile.EndsAtQueue() && !truth.Handled(seq) {
		truth.Effects(seq, 1, 0)
	}
	t.wiring.Enqueued(seq, hasEvent)
}

// classify counts a request under its response and its final state, and returns its problem.
func (a *tally) classify(r *request, hasOrder, hasEvent, pending bool) account.Problem {
	*[...]*int64{inFlight: &a.Unknown, accepted: &a.Accepted, rejected: &a.Rejected, unknown: &a.Unknown, unsent: &a.Unsent}[r.class]++
	if hasOrder = hasOrder || hasEvent && a.OrdersFrom == result.OrdersFromResponses; hasOrder {
		a.orders++
	}
	count, problem := &a.NotTaken, account.Problem(0)
	switch {
	case a.OrdersFrom == "":
		count, problem = &a.NotAudited, account.NotAudited
	case hasOrder && hasEvent:
		count = &a.Published
	case hasOrder:
		count, problem = a.lacksEvent(pending)
	case hasEvent:
		count, problem = &a.withoutOrder, account.EventWithoutOrder
	case r.class == accepted:
		count, problem = &a.acceptedWithoutOrder, account.AcceptedWithoutOrder
	}
	*count++
	return problem
}

// lacksEvent returns the final state of an order whose event was not found.
func (a *tally) lacksEvent(pending bool) (count *int64, problem account.Problem) {
	switch {
	case !pending && !a.complete:
		return &a.NotAudited, account.NotAudited
	case pending || a.cut:
		return &a.Pending, account.EventPending
	default:
		return &a.withoutEvent, account.OrderWithoutEvent
	}
}

// usualEvents returns the fewest and the most events of a request that no fault can have reached.
func (t *Tracker) usualEvents() (fewest, most int) {
	p, calmUntil := t.cfg.Profile, time.Duration(math.MaxInt64)
	for _, f := range p.Faults {
		calmUntil = min(calmUntil, lifecycle.LeadTime+p.Load.Warmup+f.From)
	}
	fewest = math.MaxInt
	for i := range t.requests {
		if r := &t.requests[i]; r.handedAt > 0 && r.publishedAt < calmUntil {
			fewest, most = min(fewest, len(r.ids)), max(most, len(r.ids))
		}
	}
	if most == 0 {
		return max(1, len(t.usual.ids)), max(1, len(t.usual.ids))
	}
	return fewest, most
}

// compareIDs counts a request that has more publishes than usual, and returns its problem.
func (a *tally) compareIDs(r *request, usual int) account.Problem {
	if len(r.ids) <= usual {
		return 0
	}
	if a.Repeated++; !a.idsKnown || r.distinctIDs() <= usual {
		return 0
	}
	a.changedIDs++
	return account.ChangedEventID
}
