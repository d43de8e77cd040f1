package validate

import (
	"cmp"
	"slices"

	"spillway/internal/profile"
	"spillway/internal/result"
)

// withProducerChecks returns the checks of the producer, followed by those of the consumer as far as they apply.
func (j checker) withProducerChecks(consumer result.Checks) result.Checks {
	requests := j.result.Requests
	if requests == nil {
		return consumer
	}
	if requests.EndsAtQueue {
		consumer = nil
	}
	if requests.EndsAtQueue && requests.Delivered > 0 {
		consumer = result.Checks{result.Check{Name: result.CheckLoss}.With(result.CheckUnknown,
			"the run follows an event only to the queue; set service.done to check its consumer")}
	}
	producer := result.Checks{
		j.checkEvents(),
		j.checkWithoutOrder(result.CheckPhantoms, result.CodeEventWithoutOrder, j.result.Publish.EventsWithoutOrder, "every event has its order"),
		j.checkWithoutOrder(result.CheckAcceptance, result.CodeAcceptedWithoutOrder, requests.AcceptedWithoutOrder, "every accepted request has its order"),
		j.checkEventIDs(),
		j.checkResponses(),
	}
	return slices.Concat(producer, j.checkRepeatedRequests(), consumer)
}

func (j checker) checkEvents() result.Check {
	c := result.Check{Name: result.CheckEvents}
	requests := j.result.Requests
	if f, found := j.findViolation(result.CodeOrderWithoutEvent); found {
		return c.FailedBy(f)
	}
	if why, undecided := j.result.FindingMessage(result.CodeRequestUndecided); undecided {
		return c.With(result.CheckUnknown, "%s", why)
	}
	onlyReuseFailures := requests.Unknown == requests.BrokenOnReuse && j.result.HasFinding(result.CodeConnectionReused)
	switch {
	case j.result.Publish.OrdersWithoutEvent == nil || requests.NotAudited > 0:
		return c.With(result.CheckUnknown, "%s", j.whyUnknown("the run was not audited"))
	case requests.Pending > 0:
		why, _ := j.result.FindingMessage(result.CodeEventPending)
		return c.With(result.CheckUnknown, "%s", why)
	case requests.OrdersFrom == result.OrdersFromResponses && onlyReuseFailures:
		why, _ := j.result.FindingMessage(result.CodeConnectionReused)
		return c.With(result.CheckUnknown, "%s", why)
	case requests.OrdersFrom == result.OrdersFromResponses && requests.Unknown > 0:
		return c.With(result.CheckUnknown, "%s requests may have committed an order without a 2xx response; %s",
			result.CountText(requests.Unknown), setCommitted)
	default:
		passed := "each of " + result.CountText(requests.Published) + " orders has its events"
		return c.With(result.CheckPass, "%s", result.Joined("; ", passed, requests.UncheckedText()))
	}
}

const setCommitted = "set service.committed to a query for the committed orders"

// checkWithoutOrder checks that no event, or no accepted request, lacks its order. A finding with the code fails the
// check. count is nil if the run could not count such cases, and passed is the evidence of a pass.
func (j checker) checkWithoutOrder(name, code string, count *int64, passed string) result.Check {
	c := result.Check{Name: name}
	if f, found := j.findViolation(code); found {
		return c.FailedBy(f)
	}
	if count != nil {
		return c.With(result.CheckPass, "%s", passed)
	}
	incomplete, _ := j.result.FindingMessage(result.CodeAccount)
	undecided, _ := j.result.FindingMessage(result.CodeRequestUndecided)
	return c.With(result.CheckUnknown, "%s", cmp.Or(incomplete, undecided, setCommitted))
}

func (j checker) checkEventIDs() result.Check {
	c := result.Check{Name: result.CheckEventIDs}
	requests := j.result.Requests
	if f, found := j.findViolation(result.CodeChangedEventID); found {
		return c.FailedBy(f)
	}
	switch {
	case requests.Repeated == 0:
		return c.With(result.CheckNotApplicable, "no event was published again")
	case requests.ChangedEventIDs == nil:
		return c.With(result.CheckUnknown, "that needs an id at message.id, no batches, and a fixed number of events for each kind of request")
	default:
		return c.With(result.CheckPass, "%s repeated events kept their ids", result.CountText(requests.Repeated))
	}
}

// checkRepeatedRequests returns the check of a run in which the client repeats requests, or none.
func (j checker) checkRepeatedRequests() result.Checks {
	if !slices.ContainsFunc(j.profile.Faults, func(f profile.Fault) bool { return f.Kind == profile.FaultRepeatedRequest }) {
		return nil
	}
	c := result.Check{Name: result.CheckRepeats}
	switch f, found := j.findViolation(result.CodeSecondOrder); {
	case found:
		c = c.FailedBy(f)
	case !j.profile.Request.Idempotent:
		c = c.With(result.CheckNotApplicable, "only failed requests were repeated; if the API is idempotent, set request.idempotent")
	case j.result.Requests.SecondOrders == nil:
		c = c.With(result.CheckUnknown, "that needs commits that name the request")
	default:
		c = c.With(result.CheckPass, "no repeated request was taken twice")
	}
	return result.Checks{c}
}

func (j checker) checkResponses() result.Check {
	c := result.Check{Name: result.CheckResponses}
	requests := j.result.Requests
	limit := j.profile.Expect.ConfirmedShortage
	switch failed := j.messages.Offered - requests.Accepted - requests.Refused; {
	case len(j.profile.Faults) > 0 || limit == nil:
		return c.With(result.CheckNotApplicable, "%s requests were not accepted, which a fault or expect.confirmed_shortage allows", result.CountText(failed))
	case failed-requests.BrokenOnReuse > *limit:
		return c.With(result.CheckFail, "%s of %s requests had no 2xx response (%s)",
			result.CountText(failed), result.CountText(j.messages.Offered), requests.StatusText()).
			WithFix("see the service's log, list an ordinary status in request.refusal or request.success, or allow a number in expect.confirmed_shortage")
	case failed > *limit: // only the requests that broke on a reused connection take it over the limit
		why, _ := j.result.FindingMessage(result.CodeConnectionReused)
		return c.With(result.CheckUnknown, "%s", why)
	default:
		return c.With(result.CheckPass, "%s requests had no 2xx response, allowed %d", result.CountText(failed), *limit)
	}
}
