package result

// Names of the checks of a run whose load is HTTP requests.
const (
	CheckEvents     = "events"     // every committed order has its event
	CheckPhantoms   = "phantoms"   // every event has its order
	CheckAcceptance = "acceptance" // every accepted request has its order
	CheckEventIDs   = "event-ids"  // an event that was published again kept its id
	CheckResponses  = "responses"  // without faults, every request was accepted
)

// requests returns the checks of the producer, followed by those of the consumer as far as they apply.
func (j checker) requests(consumer Checks) Checks {
	q := j.r.Requests
	if q == nil {
		return consumer
	}
	if q.EndsAtQueue {
		consumer = nil
	}
	if q.EndsAtQueue && q.Delivered > 0 {
		consumer = Checks{Check{Name: CheckLoss}.With(CheckUnknown, "the run follows an event only to the queue; set service.done to check its consumer")}
	}
	return append(Checks{
		j.events(), j.withoutOrder(CheckPhantoms, CodeEventWithoutOrder, j.r.Publish.EventsWithoutOrder, "every event has its order"),
		j.withoutOrder(CheckAcceptance, CodeAcceptedWithoutOrder, q.AcceptedWithoutOrder, "every accepted request has its order"), j.eventIDs(), j.responses(),
	}, consumer...)
}

func (j checker) events() Check {
	c, q := Check{Name: CheckEvents}, j.r.Requests
	if headline, found := j.violation(CodeOrderWithoutEvent); found {
		return c.With(CheckFail, "%s", headline)
	}
	switch why, _ := j.r.FindingMessage(CodeEventPending); {
	case j.r.Publish.OrdersWithoutEvent == nil || q.NotAudited > 0:
		return c.With(CheckUnknown, "%s", j.whyUnknown("the run was not audited"))
	case q.Pending > 0:
		return c.With(CheckUnknown, "%s", why)
	case q.OrdersFrom == OrdersFromResponses && q.Unknown > 0:
		return c.With(CheckUnknown, "%s requests may have committed an order without a 2xx response; %s", CountText(q.Unknown), setCommitted)
	default:
		return c.With(CheckPass, "each of %s orders has its event", CountText(q.Published))
	}
}

const setCommitted = "set service.committed to a query for the committed orders"

func (j checker) withoutOrder(name, code string, count *int64, passed string) Check {
	c := Check{Name: name}
	if headline, found := j.violation(code); found {
		return c.With(CheckFail, "%s", headline)
	}
	if why, incomplete := j.r.FindingMessage(CodeAccount); count == nil && incomplete {
		return c.With(CheckUnknown, "%s", why)
	} else if count == nil {
		return c.With(CheckUnknown, "%s", setCommitted)
	}
	return c.With(CheckPass, "%s", passed)
}

func (j checker) eventIDs() Check {
	c, q := Check{Name: CheckEventIDs}, j.r.Requests
	if headline, found := j.violation(CodeChangedEventID); found {
		return c.With(CheckFail, "%s", headline)
	}
	switch {
	case q.Repeated == 0:
		return c.With(CheckNotApplicable, "no event was published again")
	case q.ChangedEventIDs == nil:
		return c.With(CheckUnknown, "that needs an id at message.id, and the same number of events for every request")
	default:
		return c.With(CheckPass, "%s repeated events kept their ids", CountText(q.Repeated))
	}
}

func (j checker) responses() Check {
	c, limit := Check{Name: CheckResponses}, j.p.Expect.ConfirmedShortage
	switch failed := j.m.Offered - j.r.Requests.Accepted; {
	case len(j.p.Faults) > 0 || limit == nil:
		return c.With(CheckNotApplicable, "%s requests were not accepted, which a fault or expect.confirmed_shortage allows", CountText(failed))
	case failed > *limit:
		return c.With(CheckFail, "%s of %s requests had no 2xx response (%s)",
			CountText(failed), CountText(j.m.Offered), j.r.Requests.StatusText()).
			WithFix("see the service's log, or allow it with expect.confirmed_shortage")
	default:
		return c.With(CheckPass, "%s requests had no 2xx response, allowed %d", CountText(failed), *limit)
	}
}
