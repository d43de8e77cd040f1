package orders

import (
	"slices"

	"spillway/internal/result"
	"spillway/internal/validate"
)

// Report adds the counts to the result, and records the violations with their causes.
func (j *Judgement) Report(res *result.Result, f *validate.Findings) {
	out := &res.Publish
	res.Requests = &j.counts
	if j.counts.OrdersFrom != "" {
		out.Orders = &j.orders
	}
	if j.counts.OrdersFrom != "" && (j.counts.NotAudited == 0 || j.withoutEvent > 0) {
		out.OrdersWithoutEvent = &j.withoutEvent
	}
	if j.counts.OrdersFrom == result.OrdersFromQuery || j.counts.OrdersFrom == result.OrdersFromCommits {
		j.counts.AcceptedWithoutOrder = &j.acceptedWithoutOrder
		if j.complete || j.withoutOrder > 0 {
			out.EventsWithoutOrder = &j.withoutOrder
		}
	}
	if j.idsKnown {
		j.counts.ChangedEventIDs = &j.changedIDs
	}
	j.reportViolations(f)
	j.reportPending(res, f)
	j.diagnose(f)
}

func (j *Judgement) reportViolations(f *validate.Findings) {
	late := "find out why in the timeline of a request"
	if j.evidence.Profile.Service.Pending == "" {
		late = "if an outbox may still have them, set service.pending, or raise drain.timeout"
	}
	for _, v := range []struct {
		n               int64
		code, what, fix string
	}{
		{j.withoutEvent, result.CodeOrderWithoutEvent, count(j.withoutEvent, result.CodeOrder) + " had no event", late},
		{j.withoutOrder, result.CodeEventWithoutOrder, count(j.withoutOrder, "event") + " had no order", "publish only what is committed"},
		{j.acceptedWithoutOrder, result.CodeAcceptedWithoutOrder, count(j.acceptedWithoutOrder, "request") + " had a 2xx response and no order", "respond after the commit"},
		{j.changedIDs, result.CodeChangedEventID, count(j.changedIDs, "event") + " came again under a new id", "keep the id"},
	} {
		if v.n > 0 {
			f.Broken(v.code, "%s", v.what).WithFix("%s", v.fix)
		}
	}
}

// reportPending judges the events that may yet be published. Those of a service that is merely behind are a
// backlog, like queued messages. Otherwise the run cannot tell late from lost.
func (j *Judgement) reportPending(res *result.Result, f *validate.Findings) {
	p := j.evidence.Profile
	if reported := slices.ContainsFunc(f.All(), func(x result.Finding) bool { return x.Code == result.CodeAccount }); j.counts.NotAudited > 0 && !reported {
		f.Invalid(result.CodeAccount, "%s could not be audited, since a queue or some of the service's traffic was not read", count(j.counts.NotAudited, "request"))
	}
	record := f.Invalid
	switch behind := j.evidence.Cut && len(p.Faults) == 0; {
	case j.counts.Pending == 0:
		return
	case res.Drain == nil, behind && (p.Expect.Queued == nil || j.counts.Pending <= *p.Expect.Queued):
		record = f.Warn
	case behind:
		record = f.Missed
	}
	record(result.CodeEventPending, "%s still lacked an event when the drain ended", count(j.counts.Pending, "order")).
		WithFix("raise drain.timeout (%v), or find out why the relay is late", p.Drain.Timeout)
}

func count(n int64, noun string) string { return result.Plural(int(n), noun) }
