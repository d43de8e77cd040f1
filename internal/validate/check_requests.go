package validate

import (
	"cmp"
	"slices"
	"strings"

	"spillway/internal/profile"
	"spillway/internal/result"
)

// requests returns the checks of the producer, followed by those of the consumer as far as they apply.
func (j checker) requests(consumer result.Checks) result.Checks {
	q := j.r.Requests
	if q == nil {
		return consumer
	}
	if q.EndsAtQueue {
		consumer = nil
	}
	if q.EndsAtQueue && q.Delivered > 0 {
		consumer = result.Checks{result.Check{Name: result.CheckLoss}.With(result.CheckUnknown, "the run follows an event only to the queue; set service.done to check its consumer")}
	}
	return append(result.Checks{
		j.events(), j.withoutOrder(result.CheckPhantoms, result.CodeEventWithoutOrder, j.r.Publish.EventsWithoutOrder, "every event has its order"),
		j.withoutOrder(result.CheckAcceptance, result.CodeAcceptedWithoutOrder, q.AcceptedWithoutOrder, "every accepted request has its order"), j.eventIDs(), j.responses(),
	}, append(j.repeats(), consumer...)...)
}

func (j checker) events() result.Check {
	c := result.Check{Name: result.CheckEvents}
	q := j.r.Requests
	if f, found := j.violation(result.CodeOrderWithoutEvent); found {
		return c.FailedBy(f)
	}
	if why, undecided := j.r.FindingMessage(result.CodeRequestUndecided); undecided {
		return c.With(result.CheckUnknown, "%s", why)
	}
	switch why, _ := j.r.FindingMessage(result.CodeEventPending); {
	case j.r.Publish.OrdersWithoutEvent == nil || q.NotAudited > 0:
		return c.With(result.CheckUnknown, "%s", j.whyUnknown("the run was not audited"))
	case q.Pending > 0:
		return c.With(result.CheckUnknown, "%s", why)
	case q.OrdersFrom == result.OrdersFromResponses && q.Unknown == q.BrokenOnReuse && j.r.HasFinding(result.CodeConnectionReused):
		why, _ := j.r.FindingMessage(result.CodeConnectionReused)
		return c.With(result.CheckUnknown, "%s", why)
	case q.OrdersFrom == result.OrdersFromResponses && q.Unknown > 0:
		return c.With(result.CheckUnknown, "%s requests may have committed an order without a 2xx response; %s", result.CountText(q.Unknown), setCommitted)
	default:
		return c.With(result.CheckPass, "each of %s orders has its events%s", result.CountText(q.Published), strings.TrimSuffix("; "+q.UncheckedText(), "; "))
	}
}

const setCommitted = "set service.committed to a query for the committed orders"

func (j checker) withoutOrder(name, code string, count *int64, passed string) result.Check {
	c := result.Check{Name: name}
	if f, found := j.violation(code); found {
		return c.FailedBy(f)
	}
	if count != nil {
		return c.With(result.CheckPass, "%s", passed)
	}
	incomplete, _ := j.r.FindingMessage(result.CodeAccount)
	undecided, _ := j.r.FindingMessage(result.CodeRequestUndecided)
	return c.With(result.CheckUnknown, "%s", cmp.Or(incomplete, undecided, setCommitted))
}

func (j checker) eventIDs() result.Check {
	c := result.Check{Name: result.CheckEventIDs}
	q := j.r.Requests
	if f, found := j.violation(result.CodeChangedEventID); found {
		return c.FailedBy(f)
	}
	switch {
	case q.Repeated == 0:
		return c.With(result.CheckNotApplicable, "no event was published again")
	case q.ChangedEventIDs == nil:
		return c.With(result.CheckUnknown, "that needs an id at message.id, no batches, and a fixed number of events for each kind of request")
	default:
		return c.With(result.CheckPass, "%s repeated events kept their ids", result.CountText(q.Repeated))
	}
}

// repeats returns the check of a run in which the client repeats requests, or none.
func (j checker) repeats() result.Checks {
	if !slices.ContainsFunc(j.p.Faults, func(f profile.Fault) bool { return f.Kind == profile.FaultRepeatedRequest }) {
		return nil
	}
	c := result.Check{Name: result.CheckRepeats}
	switch f, found := j.violation(result.CodeSecondOrder); {
	case found:
		c = c.FailedBy(f)
	case !j.p.Request.Idempotent:
		c = c.With(result.CheckNotApplicable, "only failed requests were repeated; if the API is idempotent, set request.idempotent")
	case j.r.Requests.SecondOrders == nil:
		c = c.With(result.CheckUnknown, "that needs commits that name the request")
	default:
		c = c.With(result.CheckPass, "no repeated request was taken twice")
	}
	return result.Checks{c}
}

func (j checker) responses() result.Check {
	c := result.Check{Name: result.CheckResponses}
	q := j.r.Requests
	limit := j.p.Expect.ConfirmedShortage
	switch failed := j.m.Offered - q.Accepted - q.Refused; {
	case len(j.p.Faults) > 0 || limit == nil:
		return c.With(result.CheckNotApplicable, "%s requests were not accepted, which a fault or expect.confirmed_shortage allows", result.CountText(failed))
	case failed-q.BrokenOnReuse > *limit:
		return c.With(result.CheckFail, "%s of %s requests had no 2xx response (%s)", result.CountText(failed), result.CountText(j.m.Offered), q.StatusText()).
			WithFix("see the service's log, list an ordinary status in request.refusal or request.success, or allow a number in expect.confirmed_shortage")
	case failed > *limit:
		why, _ := j.r.FindingMessage(result.CodeConnectionReused)
		return c.With(result.CheckUnknown, "%s", why)
	default:
		return c.With(result.CheckPass, "%s requests had no 2xx response, allowed %d", result.CountText(failed), *limit)
	}
}
