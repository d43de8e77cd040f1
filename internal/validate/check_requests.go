package validate

import "spillway/internal/result"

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
	}, consumer...)
}

func (j checker) events() result.Check {
	c, q := result.Check{Name: result.CheckEvents}, j.r.Requests
	if headline, found := j.violation(result.CodeOrderWithoutEvent); found {
		return c.With(result.CheckFail, "%s", headline)
	}
	switch why, _ := j.r.FindingMessage(result.CodeEventPending); {
	case j.r.Publish.OrdersWithoutEvent == nil || q.NotAudited > 0:
		return c.With(result.CheckUnknown, "%s", j.whyUnknown("the run was not audited"))
	case q.Pending > 0:
		return c.With(result.CheckUnknown, "%s", why)
	case q.OrdersFrom == result.OrdersFromResponses && q.Unknown > 0:
		return c.With(result.CheckUnknown, "%s requests may have committed an order without a 2xx response; %s", result.CountText(q.Unknown), setCommitted)
	default:
		return c.With(result.CheckPass, "each of %s orders has its event", result.CountText(q.Published))
	}
}

const setCommitted = "set service.committed to a query for the committed orders"

func (j checker) withoutOrder(name, code string, count *int64, passed string) result.Check {
	c := result.Check{Name: name}
	if headline, found := j.violation(code); found {
		return c.With(result.CheckFail, "%s", headline)
	}
	if why, incomplete := j.r.FindingMessage(result.CodeAccount); count == nil && incomplete {
		return c.With(result.CheckUnknown, "%s", why)
	} else if count == nil {
		return c.With(result.CheckUnknown, "%s", setCommitted)
	}
	return c.With(result.CheckPass, "%s", passed)
}

func (j checker) eventIDs() result.Check {
	c, q := result.Check{Name: result.CheckEventIDs}, j.r.Requests
	if headline, found := j.violation(result.CodeChangedEventID); found {
		return c.With(result.CheckFail, "%s", headline)
	}
	switch {
	case q.Repeated == 0:
		return c.With(result.CheckNotApplicable, "no event was published again")
	case q.ChangedEventIDs == nil:
		return c.With(result.CheckUnknown, "that needs an id at message.id, and the same number of events for every request")
	default:
		return c.With(result.CheckPass, "%s repeated events kept their ids", result.CountText(q.Repeated))
	}
}

func (j checker) responses() result.Check {
	c, limit := result.Check{Name: result.CheckResponses}, j.p.Expect.ConfirmedShortage
	switch failed := j.m.Offered - j.r.Requests.Accepted; {
	case len(j.p.Faults) > 0 || limit == nil:
		return c.With(result.CheckNotApplicable, "%s requests were not accepted, which a fault or expect.confirmed_shortage allows", result.CountText(failed))
	case failed > *limit:
		return c.With(result.CheckFail, "%s of %s requests had no 2xx response (%s)",
			result.CountText(failed), result.CountText(j.m.Offered), j.r.Requests.StatusText()).
			WithFix("see the service's log, or allow it with expect.confirmed_shortage")
	default:
		return c.With(result.CheckPass, "%s requests had no 2xx response, allowed %d", result.CountText(failed), *limit)
	}
}
