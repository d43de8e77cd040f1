package requests

import (
	"slices"
	"strings"

	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/validate"
)

// causeOf returns the code of the diagnosis of an order without an event, or "" if there is no evidence.
func (t *Tracker) causeOf(r *request, overtaken bool) string {
	switch {
	case r.fate != unpublished:
		return t.causeAfterPublish(r)
	case t.disturbsPublishing():
		return result.CodeEventOnlyInMemory
	case overtaken:
		return result.CodeLateCommitSkipped
	default:
		return ""
	}
}

func (t *Tracker) causeAfterPublish(r *request) string {
	switch {
	case r.fate == nacked:
		return result.CodeNackIgnored
	case r.fate == returned:
		return result.CodeReturnIgnored
	case r.fate == unconfirmed:
		return result.CodeUnconfirmedNotRepeated
	case r.transient && t.hadFault(profile.FaultBrokerRestart, profile.FaultBrokerKill):
		return result.CodeTransient
	case t.lax && t.hadFault(profile.FaultBindingRemoved):
		return result.CodeNotMandatory
	case r.fate == withoutConfirms && t.unsafe:
		return result.CodeNoConfirms
	default:
		return ""
	}
}

func (t *Tracker) hadFault(kinds ...string) bool {
	return slices.ContainsFunc(t.cfg.Profile.Faults, func(f profile.Fault) bool { return slices.Contains(kinds, f.Kind) })
}

// disturbsPublishing reports whether a fault may have come between a commit and its publish.
func (t *Tracker) disturbsPublishing() bool {
	return slices.ContainsFunc(t.cfg.Profile.Faults, func(f profile.Fault) bool {
		return !strings.HasPrefix(f.Kind, "postgres.") && f.Target != profile.TargetDatabase
	})
}

const (
	useOutbox   = "write the event to an outbox in the transaction of the order, and let a relay publish it"
	useConfirms = "publish with confirms, and keep each event until it is confirmed"
)

// losses has the cause and the fix of each way to lose an event, in the order in which they are reported.
var losses = []struct{ code, why, fix string }{
	{result.CodeEventOnlyInMemory, "no publish was seen on the wire, so after the commit the event was only in memory", useOutbox},
	{result.CodeLateCommitSkipped, "the relay passed over a commit that came after later ones", "select the unsent rows, not those after the last id or time"},
	{result.CodeNoConfirms, "the service publishes without confirms, and did not notice the loss", useConfirms},
	{result.CodeUnconfirmedNotRepeated, "a publish had no confirm, and was not repeated", "keep each event in an outbox until it is confirmed"},
	{result.CodeNackIgnored, "the broker nacked the publish, and it was not repeated", "treat a nack as a failure, and publish again"},
	{result.CodeReturnIgnored, "the broker returned the publish as unroutable, and it was not repeated", "treat a return as a failure, although a confirm follows it"},
	{result.CodeTransient, "a transient message does not survive a restart of the broker", "publish with delivery mode 2 to a durable queue"},
	{result.CodeNotMandatory, "the broker drops an unroutable publish silently", "set mandatory, and handle returns"},
}

// diagnose records the cause of each violation, and warns of the settings that risk one.
func (t *Tracker) diagnose(f *validate.Findings) {
	a := &t.tally
	cause := func(n int64, code, noun, what, why, fix string) {
		if n > 0 {
			f.Cause(code, "%s %s", count(n, noun), what).WithWhy("%s", why).WithFix("%s", fix)
		}
	}
	cause(a.withoutOrder, result.CodePublishedBeforeCommit, "event", "had no order", "the service publishes before its commit", useOutbox)
	for _, loss := range losses {
		cause(a.causes[loss.code], loss.code, "order", "had no event", loss.why, loss.fix)
	}
	cause(a.acceptedWithoutOrder, result.CodeAcceptedWithoutCommit, "request",
		"had a 2xx response and no order", "the service responds before its commit, or hides the error", "respond with 2xx only after the commit")
	cause(a.changedIDs, result.CodeIDChangesOnRetry, "event",
		"came again under a new id", "an inbox cannot recognise the copy", "choose the id once, and store it with the event")

	warn := func(applies bool, code, what, why, fix string) {
		if applies && a.causes[code] == 0 {
			f.WarnOf(code, result.Finding{What: what, Why: why, Fix: fix})
		}
	}
	warn(t.unsafe, result.CodeNoConfirms, "the service publishes without confirms", "it cannot notice a lost event", useConfirms)
	warn(t.forgetful, result.CodeTransient, "the service publishes transient messages", "a restart of the broker can lose them", "use delivery mode 2")
	warn(t.anonymous, result.CodeNoEventID, "events have no id at message.id", "an inbox cannot recognise a copy", "give each a stable id, or set message.id to where it is")
	warn(t.lax, result.CodeNotMandatory, "the service publishes without mandatory", "the broker drops an unroutable event silently", "set it if the event must have a subscriber")
	timeouts := t.byStatus[statusTimeout]
	warn(timeouts > 0 && t.hadFault(profile.FaultMemoryAlarm, profile.FaultDiskAlarm), result.CodeRequestsBlocked,
		count(timeouts, "request")+" timed out while the broker blocked publishers", "the service publishes before it responds", useOutbox)
}
