package requests

import (
	"slices"

	"spillway/internal/result"
	"spillway/internal/run/lifecycle"
	"spillway/internal/validate"
)

// Report implements part.Part.
func (t *Tracker) Report(_ *lifecycle.Outcome, res *result.Result, f *validate.Findings) {
	t.mu.Lock()
	defer t.mu.Unlock()
	a, out := &t.tally, &res.Publish
	res.Requests = &a.Requests
	a.ByStatus, a.EndsAtQueue, a.Delivered = t.byStatus, t.cfg.Profile.EndsAtQueue(), t.delivered
	a.Confirms, a.Mandatory, a.Persistent = !t.unsafe && t.published > 0, !t.lax && t.published > 0, !t.forgetful && t.published > 0
	if a.OrdersFrom != "" {
		out.Orders = &a.orders
	}
	if a.OrdersFrom != "" && (a.NotAudited == 0 || a.withoutEvent > 0) {
		out.OrdersWithoutEvent = &a.withoutEvent
	}
	if a.OrdersFrom == result.OrdersFromQuery || a.OrdersFrom == result.OrdersFromCommits {
		a.AcceptedWithoutOrder = &a.acceptedWithoutOrder
		if a.complete || a.withoutOrder > 0 {
			out.EventsWithoutOrder = &a.withoutOrder
		}
	}
	if a.idsKnown {
		a.ChangedEventIDs = &a.changedIDs
	}
	t.reportViolations(f)
	t.reportPending(res, f)
	t.diagnose(f)
}

func (t *Tracker) reportViolations(f *validate.Findings) {
	a, late := &t.tally, "find out why in the timeline of a request"
	if t.cfg.Profile.Service.Pending == "" {
		late = "if an outbox may still have them, set service.pending, or raise drain.timeout"
	}
	for _, v := range []struct {
		n               int64
		code, what, fix string
	}{
		{a.withoutEvent, result.CodeOrderWithoutEvent, count(a.withoutEvent, result.CodeOrder) + " had no event", late},
		{a.withoutOrder, result.CodeEventWithoutOrder, count(a.withoutOrder, "event") + " had no order", "publish only what is committed"},
		{a.acceptedWithoutOrder, result.CodeAcceptedWithoutOrder, count(a.acceptedWithoutOrder, "request") + " had a 2xx response and no order", "respond after the commit"},
		{a.changedIDs, result.CodeChangedEventID, count(a.changedIDs, "event") + " came again under a new id", "keep the id"},
	} {
		if v.n > 0 {
			f.Broken(v.code, "%s", v.what).WithFix("%s", v.fix)
		}
	}
}

// reportPending judges the events that may yet be published. Those of a service that is merely behind are a
// backlog, like queued messages. Otherwise the run cannot tell late from lost.
func (t *Tracker) reportPending(res *result.Result, f *validate.Findings) {
	a, p := &t.tally, t.cfg.Profile
	if reported := slices.ContainsFunc(f.All(), func(x result.Finding) bool { return x.Code == result.CodeAccount }); a.NotAudited > 0 && !reported {
		f.Invalid(result.CodeAccount, "%s could not be audited, since a queue or some of the service's traffic was not read", count(a.NotAudited, "request"))
	}
	record := f.Invalid
	switch behind := a.cut && len(p.Faults) == 0; {
	case a.Pending == 0:
		return
	case res.Drain == nil, behind && (p.Expect.Queued == nil || a.Pending <= *p.Expect.Queued):
		record = f.Warn
	case behind:
		record = f.Missed
	}
	record(result.CodeEventPending, "%s still lacked an event when the drain ended", count(a.Pending, "order")).
		WithFix("raise drain.timeout (%v), or find out why the relay is late", p.Drain.Timeout)
}

func count(n int64, noun string) string { return result.Plural(int(n), noun) }
