package diagnosis

import (
	"fmt"
	"strings"
	"time"

	"spillway/internal/result"
	"spillway/internal/validate/account"
)

// Remedies that several causes share.
const (
	ackAfterCommit  = "turn on manual acks, and ack after the commit"
	addDeadLetter   = "give the queue a dead-letter exchange with a queue bound to it"
	limitAttempts   = "retry after a delay, limit the attempts, and then dead-letter the message"
	ackAfterConfirm = "publish with the mandatory flag and confirms, and ack only when the copy was confirmed and not returned"
	recordID        = "record the message id under a unique key in the transaction of the effect"
	claimWithEffect = "commit id and effect in one transaction"
	holdLess        = "lower the prefetch until the service settles all that it holds in that time, or raise the timeout (x-consumer-timeout)"
	findCrash       = "find the crash in the service's log, and let a delivery limit dead-letter such a message"
	keepHeartbeats  = "move the work off the thread that sends the heartbeats, or raise the heartbeat timeout above the longest handler"
	discardsInvalid = "put under service: discards_invalid: true"
	// Without reject-publish, a quorum queue falls back to at-most-once (RabbitMQ 4.3, "Quorum Queues").
	deadLetterAtLeastOnce = "declare {queue} with x-queue-type: quorum, x-dead-letter-strategy: at-least-once and x-overflow: reject-publish"
)

// causeTexts has the finding of each cause. placeholderReplacer fills in the names in braces, and findingFor
// supplies the texts that depend on the run.
var causeTexts = [numCauses]struct{ what, why, fix string }{
	lostWithQueue: {
		"{messages} lost, and the work queue is exclusive or auto-delete",
		"the broker deletes it with its messages when the service disconnects, and drops what arrives until there is a new one",
		"consume from a durable queue with a fixed name",
	},
	lostByAutoAck: {
		"{messages} lost from {queue} under auto-ack",
		"the broker forgets a message on delivery, so a failed one never comes back",
		ackAfterCommit,
	},
	lostByAck: {
		"{messages} acked and lost from {queue}",
		"the service acks before its commit, or after an error",
		"ack after the commit, and retry or dead-letter a message that fails",
	},
	lostAfterCommit: {
		"{messages} acked and lost from {queue}",
		"a commit names each, but lacks what service.done reports, and the service did not finish them later",
		"commit id and effect in one transaction, and retry or dead-letter a message that fails",
	},
	lostByJob: {
		"{messages} acked and lost from {queue}",
		"the service stored each for a job, which did not finish it",
		account.FixOverdue,
	},
	lostAsLate: {
		"{messages} acked and lost from {queue}",
		"each came after a newer event of its order",
		"find duplicates by message id instead of the highest version, or, if it skips late events on purpose, let service.done report them too",
	},
	lostEvent: {
		"{messages} committed without the event of service.done.event",
		"nothing keeps the event from the commit until the broker has it",
		result.UseOutbox,
	},
	lostByReject: {"{messages} rejected and lost from {queue}", "the queue has no dead-letter route", addDeadLetter},
	lostAsDeadLetter: {
		"{messages} rejected and lost from {queue}",
		"the dead-letter queue rejected or dropped them, and dead-lettering is at-most-once by default",
		"check the limits of the dead-letter queue, and " + deadLetterAtLeastOnce,
	},
	lostAfterRequeue: {"{messages} requeued and lost from {queue}", "the queue has a delivery limit or TTL, and no dead-letter route", addDeadLetter},
	lostInRequeueLoop: {
		"{messages} requeued {repeats} times and lost from {queue}",
		"the loop ran into a delivery limit or TTL without a dead-letter route",
		"retry after a delay, and " + addDeadLetter,
	},
	lostInCrashLoop: {
		"{messages} lost from {queue} after up to {repeats} deliveries without an ack{prefetched}",
		"the service {crashes} until a delivery limit drops the message",
		findCrash,
	},
	lostByHeartbeats: {"{messages} lost from {queue} after missed heartbeats{prefetched}", "{silence}, until a delivery limit dropped the message", keepHeartbeats},

	copyWasReturned: {
		"{messages} lost as a copy to {route}",
		"the broker returned it as unroutable, and the service acked the original",
		"bind a queue to that route, " + ackAfterConfirm,
	},
	copyWasNacked: {"{messages} lost as a copy to {route}", "the broker nacked it, and the service acked the original", ackAfterConfirm},
	copyClosedChannel: {
		"{messages} lost as a copy to {route}",
		"the broker closed the channel ({failure}), and the service acked the original",
		"fix that error, " + ackAfterConfirm,
	},
	copyWasDropped: {
		"{messages} lost as a copy to {route}",
		"a queue took it, and dropped it by a TTL or length limit without a dead-letter route",
		addDeadLetter,
	},
	copyVanished: {
		"{messages} lost as a copy to {route}",
		"no queue is bound to that route, or the queue dropped it",
		"check the route, " + ackAfterConfirm,
	},

	duplicatedByPublish:    {"{messages} applied more than once after a duplicate publish", "the service is not idempotent", recordID},
	duplicatedByRedelivery: {"{messages} applied more than once after a redelivery", "the service is not idempotent", recordID},
	duplicatedByRetry:      {"{messages} applied more than once after a retry", "the service is not idempotent", recordID},
	duplicatedInOneDelivery: {
		"{messages} applied more than once in a single delivery",
		"a retry inside the service is not idempotent, or service.done counts one effect twice",
		recordID,
	},
	duplicated: {"{messages} applied more than once", "the service is not idempotent", recordID},

	stuckByHeartbeats: {"{messages} left in {queue} after missed heartbeats{prefetched}{behind}", "{silence}", keepHeartbeats},
	stuckInCrashLoop:  {"{messages} delivered up to {repeats} times from {queue} and never settled{prefetched}{behind}", "the service {crashes}", findCrash},
	stuckInRequeueLoop: {
		"{messages} requeued {repeats} times to {queue} and never acked{behind}",
		"the service requeues a failing message without a limit",
		limitAttempts,
	},
	stuckAfterTimeout: {"{messages} left in {queue} after a consumer timeout{behind}", "{timeout}", holdLess},
	heldUnsettled: {
		"{messages} held from {queue} for {idle} without an ack or reject{behind}",
		"{stall}",
		"settle every delivery, also after an error, and give the handler a timeout",
	},
	withoutConsumer: {
		"{messages} left in {queue} without a consumer for {abandoned}",
		"the service did not resubscribe after its consumer stopped{reason}",
		"reconnect and resubscribe, or exit so that a supervisor restarts it",
	},
	withoutEffect: {
		"{messages} recorded as handled without an effect{retried}",
		"the service commits the id before the effect, or refuses more than expect.without_effect allows",
		claimWithEffect,
	},

	withoutEffectAfterRetry: {
		"{messages} recorded as handled without an effect, each after a second delivery",
		"the service seems to commit the id before the effect",
		claimWithEffect + ", and set expect.without_effect to fail on this",
	},
	parkedAfterCrashLoop: {
		"{messages} parked after up to {repeats} deliveries from {queue} without an ack{prefetched}",
		"the service {crashes}",
		"find the crash in the service's log",
	},
	releasedByHeartbeats: {"{messages} taken back to {queue} after missed heartbeats{prefetched}", "{silence}", keepHeartbeats},
	blockedByAlarm: {
		"an alarm blocked a consumer of {queue} for {blocked}",
		"it publishes on the same connection, so the broker read none of its acks",
		"publish on a separate connection, so that the queue can drain and clear the alarm",
	},
	heldUntilTimeout: {"{messages} taken back to {queue} at a consumer timeout", "{timeout}", holdLess},
	hotLoop: {
		"{messages} requeued {repeats} times to {queue} without a backoff",
		"each failure immediately puts more load on the broker and on the failing dependency",
		limitAttempts,
	},
	beyondDeliveryLimit: {what: "{messages} requeued up to {repeats} times to the quorum queue {queue}"},
	usesAutoAck:         {"{messages} delivered from {queue} under auto-ack", "a crash or an error loses what the service holds", ackAfterCommit},
	ackedBeforeConfirm: {
		"{messages} acked before the broker had confirmed the copy",
		"a nacked copy or a lost connection loses the message",
		ackAfterConfirm,
	},
	unlimitedPrefetch: {
		"{messages} delivered from {queue} without a prefetch limit",
		"one consumer loads the entire backlog into memory",
		"set a prefetch count (basic.qos)",
	},
}

func (d *diagnoser) findingFor(c cause) result.Finding {
	g := &d.groups[c]
	culprits, bystanders := g.withoutBystanders(c)
	fill := d.placeholderReplacer(culprits, c, bystanders).Replace
	kind := causeKinds[c]
	f := result.Finding{
		Severity: result.ErrorIf(d.audit.Failing&kind.problem != 0), Code: kind.code,
		What: fill(causeTexts[c].what), Why: fill(causeTexts[c].why), Fix: fill(causeTexts[c].fix),
	}
	if bystanders > 0 && kind.problem != account.Stuck && kind.code == result.CodeCrashLoop {
		f.Fix += "; a lower prefetch spares the others"
	}
	if whyBroken := d.audit.BrokenDeadLettering[g.queue.Counts.Queue]; whyBroken != "" && c == lostByReject {
		f.Why = whyBroken
		f.Fix = "declare that exchange, and bind a queue to it"
	}
	if c == lostByAck && d.audit.Celery {
		f.Why, f.Fix = g.celeryAckText()
	}
	if c == lostAsDeadLetter && d.audit.ParkingRefused {
		f.Why = "at-most-once dead-lettering dropped them while the parking queue was unavailable"
		f.Fix = fill(deadLetterAtLeastOnce)
	}
	if c == beyondDeliveryLimit {
		f.Why, f.Fix = d.deliveryLimitText(g)
	}
	if c == stuckInRequeueLoop && d.audit.ValidMessagesErr {
		f.Fix = "fix the logged error first: a limit on the attempts would only park these valid messages"
	}
	f.Fix += g.discardAdviceFor(c)
	return f
}

// discardAdviceFor returns the end of the fix of a cause, or "" unless service.discards_invalid would excuse the group.
func (g *group) discardAdviceFor(c cause) string {
	switch c {
	case lostAsDeadLetter:
		return textIf(g.bad == g.messages, ", or, if invalid messages may be lost, "+discardsInvalid)
	case lostByReject, lostByAck, lostByAutoAck:
		return g.discardAdvice()
	default:
		return ""
	}
}

// celeryAckText returns the cause and the fix for tasks that Celery has acked and lost. In Celery 5.7, those acks are
// sent by Request.on_accepted, Request.on_failure and Consumer.on_decode_error.
func (g *group) celeryAckText() (why, fix string) {
	const settings = "set task_acks_late=True and task_acks_on_failure_or_timeout=False, "
	if g.bad > 0 {
		return "by default, Celery acks a task that fails, and one that it cannot decode",
			settings + "reject in Consumer.on_decode_error, and give the queue a dead-letter exchange, as in examples/celery/tasks.py"
	}
	return "by default, Celery acks a task before it runs, and also if it fails or its process dies",
		settings + "set task_reject_on_worker_lost=True, and retry a task that fails (autoretry_for) or give the queue a dead-letter exchange"
}

// withoutBystanders takes out the messages that only shared a channel with those that made it close. These are the
// invalid ones or, if there is none, those that the service had got first.
func (g *group) withoutBystanders(c cause) (culprits *group, bystanders int64) {
	bystanders = g.behind
	if g.bad > 0 {
		bystanders = g.messages - g.bad
	}
	if !c.closesChannel() || bystanders == g.messages {
		return g, 0
	}
	culprits = new(*g)
	culprits.messages -= bystanders
	return culprits, bystanders
}

func (d *diagnoser) placeholderReplacer(g *group, c cause, bystanders int64) *strings.Replacer {
	state := g.queue.AtStop
	var route, failure string
	if g.route != nil {
		route = g.route.String() + textIf(g.several, " and others")
		failure = g.route.Failure
	}
	retried := d.groups[withoutEffectAfterRetry].messages
	stall := "the service leaves some deliveries unsettled"
	if state.FullPrefetch > 0 {
		stall = fmt.Sprintf("the prefetch of %d is full, so the broker delivers no more", state.FullPrefetch)
	}
	crashes := "closes its channel or connection each time it holds such a message"
	if d.audit.Exits >= crashThreshold {
		crashes = "crashes each time it holds such a message"
	}
	return strings.NewReplacer(
		"{messages}", textIf(d.audit.LossIsLowerBound && causeKinds[c].problem == account.Lost, "at least ")+g.subjectText(causeKinds[c].problem != 0),
		"{queue}", g.queue.Counts.Queue+textIf(g.several, " and other queues"),
		"{route}", route,
		"{failure}", failure,
		"{repeats}", result.CountText(g.repeats),
		"{behind}", textIf(d.countWaiting(g) > 0, ", with "+result.CountText(d.countWaiting(g))+" more waiting"),
		"{prefetched}", textIf(bystanders > 0, ", along with "+result.CountText(bystanders)+" prefetched"),
		"{blocked}", formatDuration(g.queue.BlockedFor),
		"{silence}", "the broker closed the connection "+result.TimesText(g.queue.Silences)+", since the service sent nothing within the timeout of "+formatDuration(g.queue.Heartbeat),
		"{retried}", textIf(retried > 0, ", "+result.CountText(retried)+" after a second delivery"),
		"{idle}", formatDuration(state.IdleFor),
		"{abandoned}", formatDuration(state.AbandonedFor),
		"{reason}", textIf(state.Reason != "", " ("+state.Reason+")"),
		"{stall}", stall,
		"{timeout}", "the broker stopped the consumer when it had held a delivery for "+formatDuration(g.queue.RevokedAfter),
		"{crashes}", crashes,
	)
}

// discardAdvice returns the end of the fix for lost messages, if all of them were invalid.
func (g *group) discardAdvice() string {
	return textIf(g.bad == g.messages, ", or, if it drops invalid messages on purpose, "+discardsInvalid)
}

// subjectText returns the start of a message, such as "3 messages were". If they were affected,
// and not only at risk, it adds how many of them were invalid on purpose.
func (g *group) subjectText(affected bool) string {
	switch {
	case !affected || g.bad == 0:
		return result.Were(g.messages, "message")
	case g.bad == g.messages:
		return result.Were(g.messages, "deliberately invalid message")
	default:
		return result.Plural(g.messages, "message") + " (" + result.CountText(g.bad) + " deliberately invalid) were"
	}
}

func textIf(condition bool, text string) string {
	if condition {
		return text
	}
	return ""
}

func formatDuration(d time.Duration) string { return result.DurationText(d.Seconds()) }
