package orders

import (
	"fmt"
	"slices"
	"strings"

	"spillway/internal/result"
	"spillway/internal/validate"
)

// Report adds the counts to the result, and records the violations with their causes.
func (j *Judgement) Report(res *result.Result, f *validate.Findings) {
	out := &res.Publish
	res.Requests = &j.counts
	j.counts.BrokenOnReuse = j.BrokenOnReuse
	if knowsOrders := j.counts.OrdersFrom != ""; knowsOrders {
		out.Orders = &j.orders
		out.OrdersWithoutEvent = provenCount(j.withoutEvent, j.counts.NotAudited+j.counts.Undecided == 0)
	}
	// Only the database can show that an order is missing; the responses cannot.
	if j.counts.OrdersFrom == result.OrdersFromQuery || j.counts.OrdersFrom == result.OrdersFromCommits {
		j.counts.AcceptedWithoutOrder = provenCount(j.acceptedWithoutOrder, j.doubts[doubtResponse] == 0)
		possiblePhantoms := j.doubts[doubtOrder] + j.doubts[doubtPhantom] + j.doubts[doubtEventAhead]
		out.EventsWithoutOrder = provenCount(j.withoutOrder, j.auditComplete && possiblePhantoms == 0)
	}
	j.counts.ChangedEventIDs = provenCount(j.changedIDs, !j.idsUnknown)
	seesOrderCommits := j.HasCommits && len(j.order) > 0
	if j.Profile.Request.Idempotent && seesOrderCommits {
		j.counts.SecondOrders = &j.secondOrders
	}
	j.reportViolations(f)
	j.reportNotAudited(f)
	j.reportPending(res, f)
	j.reportDoubts(f)
	j.reportDiagnoses(f)
}

// provenCount returns a count of violations, or nil if it is 0 and some may have been missed.
func provenCount(n int64, sawAll bool) *int64 {
	if n == 0 && !sawAll {
		return nil
	}
	return &n
}

func (j *Judgement) reportViolations(f *validate.Findings) {
	fixForNoEvent := "find out why in the timeline of a request"
	if j.Profile.Service.Pending == "" {
		fixForNoEvent = "if an outbox may still have them, set service.pending, or raise drain.timeout"
	}
	for _, v := range []struct {
		n int64
		cause
	}{
		{j.withoutEvent, cause{result.CodeOrderWithoutEvent, noEvent, "", fixForNoEvent}},
		{j.withoutOrder, cause{result.CodeEventWithoutOrder, noOrder, "", "publish only what is committed"}},
		{j.acceptedWithoutOrder, cause{result.CodeAcceptedWithoutOrder, only2xx, "", "respond after the commit"}},
		{j.changedIDs, cause{result.CodeChangedEventID, newID.symptom, "", "keep the id"}},
		{j.secondOrders, cause{result.CodeSecondOrder, symptom{"repeated request", "committed a second order or event"}, "",
			"store the idempotency key under a unique constraint, in the transaction of the order"}},
	} {
		if v.n > 0 {
			f.Broken(v.code, "%s", j.findingFor(v.cause, v.n, result.Error).What).WithFix("%s", v.fix)
		}
	}
}

// reportNotAudited invalidates the run if requests were not audited, unless the account of the messages already has.
func (j *Judgement) reportNotAudited(f *validate.Findings) {
	reported := slices.ContainsFunc(f.All(), func(x result.Finding) bool { return x.Code == result.CodeAccount })
	if j.counts.NotAudited > 0 && !reported {
		f.Invalid(result.CodeAccount, "%s could not be audited, since a queue or some of the service's traffic was not read",
			result.Plural(j.counts.NotAudited, "request"))
	}
}

// reportPending judges the events that may yet be published. Those of a service that is merely behind are a
// backlog, like queued messages. Otherwise the run cannot tell late from lost.
func (j *Judgement) reportPending(res *result.Result, f *validate.Findings) {
	p := j.Profile
	if j.counts.Pending == 0 {
		return
	}
	isAllowed := p.Expect.Queued == nil || j.counts.Pending <= *p.Expect.Queued
	hadDrain := res.Drain != nil
	isMerelyBehind := j.Cut && len(p.Faults) == 0
	record := f.Invalid
	switch {
	case !hadDrain, isMerelyBehind && isAllowed:
		record = f.Warn
	case isMerelyBehind:
		record = f.Missed
	}
	pending := record(result.CodeEventPending, "%s still lacked an event when the drain ended", result.Plural(j.counts.Pending, "order"))
	pending.WithFix("raise drain.timeout (%v), or find out why the relay is late", p.Drain.Timeout)
	if causes := byFrequency(j.stuck); len(causes) > 0 && hadDrain {
		pending.WithWhy("%s", causes[0].why).WithFix("%s; %s", j.fixFor(causes[0].fix), j.decidingWait())
	}
}

// decidingWait says which wait would tell a stuck event from a late one.
func (j *Judgement) decidingWait() string {
	if timeout := j.Profile.Service.PendingTimeout; timeout > 0 {
		return fmt.Sprintf("to decide it, raise drain.timeout above service.pending_timeout (%v)", timeout)
	}
	return fmt.Sprintf("the run waited %.0f s; to decide it, set service.pending_timeout to the relay's longest lease or backoff", j.Waited.Seconds())
}

// doubt is why a request is undecided. reportDoubts has the explanation of each.
type doubt uint8

const (
	noDoubt doubt = iota
	doubtOrder
	doubtEvents
	doubtKey
	doubtResponse
	doubtPhantom
	doubtDraft
	doubtUnfinished
	doubtEventAhead
	doubtSwallowed
)

// doubtOf has the states that are undecided, whatever else is known.
var doubtOf = map[state]doubt{
	partOfOrder:     doubtOrder,
	unclearResponse: doubtResponse,
	extraEvent:      doubtPhantom,
	draft:           doubtDraft,
	unfinished:      doubtUnfinished,
	eventAhead:      doubtEventAhead,
	mayBeSwallowed:  doubtSwallowed,
}

func (j *Judgement) reportDoubts(f *validate.Findings) {
	report := func(d doubt, what, why, fix string) {
		if j.doubts[d] > 0 {
			f.Invalid(result.CodeRequestUndecided, "%s %s", result.Plural(j.doubts[d], "request"), what).WithWhy("%s", why).WithFix("%s", fix)
		}
	}
	report(doubtOrder, "made only some of the usual commits", "it is unknown which of "+result.Plain(strings.Join(j.order, ", "))+" is the order",
		"list the order's tables in service.writes.effects, or the others in service.writes.ignore")
	report(doubtEvents, "may lack an event", "without faults, requests with the same commits differ in their number of events",
		"let service.committed return only the orders that need an event, or send one kind of request")
	report(doubtKey, "had no key in a response", "their events cannot be recognised",
		"check request.key, or let service.committed return the request's id and the key")
	report(doubtResponse, "had an accepted status and no order",
		"the response did not lead to the same page as those with an order, so it may have reported the failure",
		"let the service respond to a failure with a 4xx or 5xx")
	report(doubtPhantom, "committed to the outbox more often than usual",
		"the order and its outbox row are separate commits, so an event may be that of a failed attempt",
		oneTransaction)
	report(doubtDraft, "stopped after a commit that has no event", "that may be a draft, which needs none, or an order that has lost its event",
		"set service.committed to a query that leaves out the drafts; if it is no draft, "+eachChange)
	report(doubtUnfinished, "had an accepted status without the usual later event", "a later commit of the order is missing, or has no outbox row",
		"let the service retry that commit, or respond to its failure with a 4xx or 5xx")
	report(doubtEventAhead, "had an outbox row without the commit that usually follows it", "the event may announce a change that was never committed",
		eachChange)
	report(doubtSwallowed, "may lack an event",
		"a transaction committed after its insert into the outbox had failed, and without faults, requests differ in their number of outbox rows",
		"if the service does not repeat that insert, "+rollBack+"; otherwise let service.committed return only the orders that need an event, or send one kind of request")
}
