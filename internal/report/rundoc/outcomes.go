package rundoc

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"

	"spillway/internal/analysis/format"
	"spillway/internal/report/document"
	"spillway/internal/report/words"
	"spillway/internal/result"
	"spillway/internal/result/describe"
)

// addOutcomes says in full what happened to the messages.
func addOutcomes(s *document.Section, r *result.Result) {
	if r.EndsAtQueue() { // the requests are the whole account
		return
	}

	var states facts
	for _, state := range finalStates(r) {
		states.add(state.Name, format.Count(state.Count))
	}

	queues := document.Table{Head: []string{"queue at the end", "role", "messages"}}
	for _, q := range r.Messages.Queues {
		queues.AddRow(q.Name, q.Role, format.Count(q.Messages))
	}

	s.Add(diagram("flow", flowOf(r)), states.table("final state", "messages"), countsTable(r), queues)
	addWorkerCounts(s, r)
}

// countsTable has the counts other than final states. It omits a count of 0, unless that is a guarantee.
func countsTable(r *result.Result) document.Table {
	m := &r.Messages
	var f facts
	var missing []string
	addIfMeasured := func(name, definition, key, text string) {
		if r.Known("messages." + key) {
			f.addDefined(name, definition, text)
		} else {
			missing = append(missing, name)
		}
	}

	f.addDefined("confirmed by the broker", "confirmed", format.Count(m.Confirmed))
	f.addDefined("returned as unroutable", "returned", ifPositive(m.Returned))
	f.addDefined("nacked by the broker", "nacked", ifPositive(m.Nacked))
	f.addDefined("unknown, no confirm received", "unknown", ifPositive(m.Unknown))
	f.addDefined("shed, never sent", "The schedule", ifPositive(m.Shed))
	f.add("waiting in the outbox", ifPositive(m.OutboxPending))
	f.addDefined("publishes", "Message reconciliation", ifPositive(m.Publishes))
	f.add("republished", ifPositive(m.Republished))
	addIfMeasured("deliveries", "Message reconciliation", "delivered", ifPositive(m.Delivered))
	f.add("redelivered", ifPositive(m.Redelivered))
	addIfMeasured("retries", "Message reconciliation", "retries_scheduled", ifPositive(m.RetriesScheduled))
	addIfMeasured("duplicates skipped", "Message reconciliation", "duplicate_deliveries", ifPositive(m.DuplicateDeliveries))
	for _, reason := range slices.Sorted(maps.Keys(m.ParkedByReason)) {
		f.addDefined("times parked: "+reason, "parked", ifPositive(m.ParkedByReason[reason]))
	}

	addIfMeasured("applied", "", "applied", "") // the final states have these two if they are known
	addIfMeasured("lost", "", "lost", "")
	addIfMeasured("duplicate effects", "no effect twice", "duplicate_effects", format.Count(m.DuplicateEffects))
	addIfMeasured("missing effects", "no claim without effect", "missing_effects", format.Count(m.MissingEffects))
	f.add("handled without effect", ifPositive(result.OrZero(m.WithoutEffect)))
	f.add("applied, but never acked", ifPositive(result.OrZero(m.Unacked)))
	f.add("found in two states", ifPositive(m.Overlaps))
	if m.OrderViolations != nil {
		f.add("out of order", format.Count(*m.OrderViolations))
	}

	t := f.table("event", "count")
	t.Hint = notMeasuredHint(missing)
	return t
}

// addWorkerCounts adds the counts that only the built-in workers have.
func addWorkerCounts(s *document.Section, r *result.Result) {
	add := func(label, text string, args ...any) { s.Note(document.Detail, label, fmt.Sprintf(text, args...)) }
	count := result.CountText

	if o := r.Order; o != nil {
		add("Order", "policy %s: %s version regressions, %s version gaps, %s overtaken; %s deferred for up to %s; shards blocked for %s",
			o.Policy, count(o.WentBack), count(o.Skipped), count(o.Overtaken), count(o.Waiters),
			result.DurationText(o.WaitedSecondsMax), result.DurationText(o.BlockedSeconds))
	}
	if e := r.Inbox.Events; e != nil && e.Refused+e.Rows+e.Distinct > 0 {
		add("Refusals", "%s refusals: %s events in the outbox, %s at the broker (plus %s duplicates)",
			count(e.Refused), count(e.Rows), count(e.Distinct), count(e.Duplicates))
	}
	if f := r.Inbox.Retention; f != nil {
		add("Retention", "%s inbox claims removed in %s purges (longest %s)", count(f.Claims), count(f.Purges), result.DurationText(f.LongestSeconds))
	}
	if e := r.Effect; e != nil && e.Service != nil {
		add("Calls", "%s effects at the called service from %s calls: %s duplicated, %s missing",
			count(e.Service.Effects), count(e.Service.Calls), count(e.Service.Duplicates), count(e.Service.Missing))
	}
	if e := r.Effect; e != nil && e.Command != nil {
		add("Commands", "%s commands started; %s exited, %s timed out, %s sent an invalid response",
			count(e.Command.Started), count(e.Command.Died), count(e.Command.Silent), count(e.Command.Garbled))
	}
	if b := r.Subscriber; b != nil {
		add("Subscriber", "%s deliveries to the second subscriber, %s of them leaked retries", count(b.Deliveries), count(b.Retries))
	}
}

// requestsTable has the account of HTTP requests: by response, and then by final state.
func requestsTable(r *result.Result) document.Table {
	q := r.Requests
	if q == nil {
		return document.Table{}
	}

	var f facts
	f.add("offered", format.Count(r.Messages.Offered))
	f.add("accepted (2xx)", format.Count(q.Accepted))
	f.add("rejected (4xx)", ifPositive(q.Rejected))
	f.add("unknown", ifPositive(q.Unknown))
	f.add("unsent", ifPositive(q.Unsent))
	for _, c := range describe.RequestCounts(r) {
		if c.Bad || c.Count == nil || *c.Count > 0 {
			f.add(c.Name, optionalCount(c.Count))
		}
	}

	t := f.table("outcome", "requests")
	t.Hint = "The final states are by " + q.OrdersFrom + "."
	return t
}

// errorsTable counts the errors of the handlers by their text. errs may be nil.
func errorsTable(errs *result.Errors) document.Table {
	t := document.Table{Head: []string{"error", "class", "count"}}
	for _, e := range cmp.Or(errs, &result.Errors{}).Handlers {
		t.Rows = append(t.Rows, []document.Cell{document.Prose(cmp.Or(e.Text, "other errors")), {Text: e.Class}, {Text: format.Count(e.Count)}})
	}
	return t
}

// tracesTable has a row for each message whose trace id is in the result. traces may be nil.
func tracesTable(traces *result.Traces) document.Table {
	t := document.Table{Head: []string{"message", "duration", "x-seq", "message id", "trace id"}}
	for _, m := range cmp.Or(traces, &result.Traces{}).Messages {
		t.AddRow(result.Joined(": ", m.Why, m.Reason), words.OrDash(m.Seconds, result.DurationText), strconv.FormatInt(m.Seq, 10), m.MessageID, m.TraceID)
	}
	return t
}
