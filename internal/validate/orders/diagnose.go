package orders

import (
	"slices"
	"strings"

	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/validate"
)

// causeOf returns the code of the diagnosis of an order without an event, or "" if there is no evidence.
func (e *Evidence) causeOf(r *Request) string {
	switch {
	case r.State != Unpublished:
		return e.causeAfterPublish(r)
	case e.disturbsPublishing():
		return result.CodeEventOnlyInMemory
	case r.Overtaken:
		return result.CodeLateCommitSkipped
	default:
		return ""
	}
}

func (e *Evidence) causeAfterPublish(r *Request) string {
	switch {
	case r.State == Nacked:
		return result.CodeNackIgnored
	case r.State == Returned:
		return result.CodeReturnIgnored
	case r.State == Unconfirmed:
		return result.CodeUnconfirmedNotRepeated
	case r.Transient && e.hadFault(profile.FaultBrokerRestart, profile.FaultBrokerKill):
		return result.CodeTransient
	case e.NotMandatory && e.hadFault(profile.FaultBindingRemoved):
		return result.CodeNotMandatory
	case r.State == WithoutConfirms && e.NoConfirms:
		return result.CodeNoConfirms
	default:
		return ""
	}
}

func (e *Evidence) hadFault(kinds ...string) bool {
	return slices.ContainsFunc(e.Profile.Faults, func(f profile.Fault) bool { return slices.Contains(kinds, f.Kind) })
}

// disturbsPublishing reports whether a fault may have come between a commit and its publish.
func (e *Evidence) disturbsPublishing() bool {
	return slices.ContainsFunc(e.Profile.Faults, func(f profile.Fault) bool {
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
func (j *Judgement) diagnose(f *validate.Findings) {
	e := &j.evidence
	cause := func(n int64, code, noun, what, why, fix string) {
		if n > 0 {
			f.Cause(code, "%s %s", count(n, noun), what).WithWhy("%s", why).WithFix("%s", fix)
		}
	}
	cause(j.withoutOrder, result.CodePublishedBeforeCommit, "event", "had no order", "the service publishes before its commit", useOutbox)
	for _, loss := range losses {
		cause(j.causes[loss.code], loss.code, "order", "had no event", loss.why, loss.fix)
	}
	cause(j.acceptedWithoutOrder, result.CodeAcceptedWithoutCommit, "request",
		"had a 2xx response and no order", "the service responds before its commit, or hides the error", "respond with 2xx only after the commit")
	cause(j.changedIDs, result.CodeIDChangesOnRetry, "event",
		"came again under a new id", "an inbox cannot recognise the copy", "choose the id once, and store it with the event")

	warn := func(applies bool, code, what, why, fix string) {
		if applies && j.causes[code] == 0 {
			f.WarnOf(code, result.Finding{What: what, Why: why, Fix: fix})
		}
	}
	warn(e.NoConfirms, result.CodeNoConfirms, "the service publishes without confirms", "it cannot notice a lost event", useConfirms)
	warn(e.NotPersistent, result.CodeTransient, "the service publishes transient messages", "a restart of the broker can lose them", "use delivery mode 2")
	warn(e.NoID, result.CodeNoEventID, "events have no id at message.id", "an inbox cannot recognise a copy", "give each a stable id, or set message.id to where it is")
	warn(e.NotMandatory, result.CodeNotMandatory, "the service publishes without mandatory", "the broker drops an unroutable event silently", "set it if the event must have a subscriber")
	warn(e.Timeouts > 0 && e.hadFault(profile.FaultMemoryAlarm, profile.FaultDiskAlarm), result.CodeRequestsBlocked,
		count(e.Timeouts, "request")+" timed out while the broker blocked publishers", "the service publishes before it responds", useOutbox)
}
