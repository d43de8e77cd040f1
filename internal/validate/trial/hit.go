package trial

import (
	"cmp"
	"slices"
	"strings"

	"spillway/internal/profile"
	"spillway/internal/result"
)

// Each function below checks that a drill's fault hit the service. The check is unknown if the
// fault missed, and not applicable if the fault cannot hit this service.

var faultCheck = result.Check{Name: result.CheckFault}

// checkOtherPaths returns an unknown check if a fault has missed some of the service's message types or writes. For
// example, it may have failed the commits of order.created, but none of order.paid. Invalid messages may miss fields.
func (t *Trial) checkOtherPaths() result.Checks {
	c := result.Check{Name: result.CheckOtherPaths}
	if len(t.Unspoiled) > 0 {
		return result.Checks{c.With(result.CheckUnknown, "no message had a NUL character in %s", missedText(t.Unspoiled)).
			WithFix("to try such a field, name it in load.bad")}
	}
	for _, f := range t.Result.Faults {
		if len(f.NotMet) > 0 {
			return result.Checks{c.With(result.CheckUnknown, "%s was not seen to hit %s", f.Kind, missedText(f.NotMet))}
		}
	}
	return nil
}

// missedText names the first few, and the last.
func missedText(names []string) string {
	const maxNamed = 4
	if len(names) <= maxNamed {
		return result.Plain(strings.Join(names, ", nor "))
	}
	more := result.CountText(int64(len(names)-maxNamed)) + " more, up to " + names[len(names)-1]
	return result.Plain(strings.Join(names[:maxNamed], ", nor ") + ", nor " + more)
}

func noFault(*result.Result) result.Check {
	return faultCheck.With(result.CheckNotApplicable, "the drill has no fault")
}

// hitIf passes if n is positive, with the evidence "what: n". Otherwise the fault missed, and miss says why.
func hitIf(res *result.Result, n int64, what, miss string) result.Check {
	if n > 0 {
		return faultCheck.With(result.CheckPass, "%s: %s", what, result.CountText(n))
	}
	return faultMissed(res, miss)
}

// faultMissed returns an unknown check. Its reason is the fault's error, if there is one, or else miss.
func faultMissed(res *result.Result, miss string) result.Check {
	failure, _ := res.FindingMessage(result.CodeFaultFailed)
	return faultCheck.With(result.CheckUnknown, "%s", cmp.Or(failure, miss))
}

// hitServer returns the check of a drill whose only fault disrupts a server.
func hitServer(miss string) func(*result.Result) result.Check {
	return func(res *result.Result) result.Check {
		if len(res.Faults) == 0 || res.HasFinding(result.CodeFaultWithoutEvidence, result.CodeFaultUnseen) {
			return faultCheck.With(result.CheckUnknown, "%s", miss)
		}
		return faultCheck.With(result.CheckPass, "%s had an effect", res.Faults[0].Kind)
	}
}

func hitDuplicates(res *result.Result) result.Check {
	return hitIf(res, res.Messages.Republished, "messages published twice", "no message was published twice")
}

// hitCrash checks that the service was killed with messages in hand. The drill also drops acks before the kill, which
// must have worked if the wire observer saw the service send any.
func hitCrash(res *result.Result) result.Check {
	inHand := res.InHandAtKills()
	acks := res.Service != nil && slices.ContainsFunc(res.Service.Consumers, func(c result.ServiceConsumer) bool { return c.Acked > 0 })
	switch {
	case res.Evidence().Count(profile.CounterProcessesEnded) == 0:
		return faultMissed(res, "the service was not killed")
	case inHand == 0:
		return faultCheck.With(result.CheckUnknown,
			"the kill did not hit a consumer at work: it needs messages in hand, on Kafka just after an offset commit, "+
				"and a service.command whose processes include the consumer")
	case acks && res.Evidence().Count(profile.CounterAcksDropped) == 0:
		return faultCheck.With(result.CheckUnknown, "no ack was dropped")
	default:
		return hitIf(res, inHand, "messages in hand at the kill", "")
	}
}

// hitHeldCommit checks that the fault withheld PostgreSQL's response to a commit. That needs a synchronous commit.
func hitHeldCommit(res *result.Result) result.Check {
	held := res.Evidence().Count(profile.CounterCommitsHeld)
	commitsAsynchronously := res.Evidence().Count(profile.CounterShapesNotWaiting) > 0
	if held == 0 && commitsAsynchronously {
		return faultCheck.With(result.CheckNotApplicable, "the service's commits cannot be held: its synchronous_commit is off or local")
	}
	return hitIf(res, held, "commits held", "the service made no commit that could be held")
}

func hitFailedCommits(res *result.Result) result.Check {
	return hitIf(res, res.Evidence().Count(profile.CounterCommitsFailed), "commits failed", "no commit of the service failed")
}

func hitDeadlock(res *result.Result) result.Check {
	return hitIf(res, res.Evidence().Count(profile.CounterStatementsFailed), "statements failed", "no statement of the service failed")
}

func hitRestart(res *result.Result) result.Check {
	return hitIf(res, res.Evidence().Count(profile.CounterProcessesEnded), "processes ended", "no process of the service was stopped")
}

// hitPoison checks that invalid messages reached the service. The drill has no other fault, so any message without an
// effect shows that. So does an invalid message that the service recorded as handled.
func hitPoison(res *result.Result) result.Check {
	m := &res.Messages
	withoutEffect := m.Parked + result.OrZero(m.GivenUp) + m.QueuedAtEnd + m.Lost + m.Ignored + result.OrZero(m.WithoutEffect)
	handledInvalid := res.HasFinding(result.CodeBadNotJudged) || result.OrZero(m.InvalidApplied) > 0
	if withoutEffect == 0 && handledInvalid {
		return faultCheck.With(result.CheckPass, "the service handled invalid messages")
	}
	return hitIf(res, withoutEffect, "messages without an effect", "no invalid message was seen")
}

func hitLostRetryAck(res *result.Result) result.Check {
	dropped := res.Evidence().Count(profile.CounterAcksDropped)
	if why := cannotRetry(res); dropped == 0 && why != "" {
		return faultCheck.With(result.CheckNotApplicable, "%s", why)
	}
	return hitIf(res, dropped, "acks dropped", "the service acked no message after publishing a retry")
}

func hitRetryQueue(res *result.Result) result.Check {
	rejected := res.Evidence().Count(blockEvidence...)
	if why := cannotRetry(res); rejected == 0 && why != "" {
		return faultCheck.With(result.CheckNotApplicable, "%s", why)
	}
	return hitBlocked(res, "no retry queue rejected a message")
}

// cannotRetry returns why a fault at the service's retries cannot hit it, or "". The drills with such a fault provoke
// the retries with a database outage.
func cannotRetry(res *result.Result) string {
	switch {
	case res.Observed.Lacks(result.SeeEachDelivery):
		return NotOnWire
	case len(PublishesOf(res)) == 0:
		return "the service published no retries in the database outage"
	case !slices.ContainsFunc(res.Service.Consumers, func(c result.ServiceConsumer) bool { return !c.AutoAck }):
		return "the service uses auto-ack"
	default:
		return ""
	}
}

func hitParkingQueue(res *result.Result) result.Check {
	rejected := res.Evidence().Count(blockEvidence...)
	discardsPoison := res.Messages.Parked == 0 && result.OrZero(res.Messages.WithoutEffect) > 0
	if rejected == 0 && discardsPoison {
		return faultCheck.With(result.CheckNotApplicable, "the service parked no poison message")
	}
	return hitBlocked(res, "the parking queue rejected no message")
}

// hitBlocked checks that a queue, which the fault has blocked with a length limit, rejected a message.
func hitBlocked(res *result.Result, miss string) result.Check {
	rejected := res.Evidence().Count(blockEvidence...)
	taken := res.Evidence().Count(profile.CounterEnqueuedAnyway)
	if rejected == 0 && taken > maxOvershoot {
		return faultCheck.With(result.CheckNotApplicable,
			"the queue took %s beyond its limit: a quorum queue cannot be made to reject at-most-once dead letters",
			result.Plural(taken, "message"))
	}
	return hitIf(res, rejected, "messages rejected", miss)
}

// maxOvershoot is how many messages a quorum queue takes beyond its limit before it rejects publishes.
const maxOvershoot = 1

func hitReordering(res *result.Result) result.Check {
	return hitIf(res, res.Messages.Confirmed, "events published, the last two of each order in reverse", "no event was published")
}

// blockEvidence names the evidence that a queue rejected publishes.
var blockEvidence = []profile.Counter{profile.CounterCopiesRefused, profile.CounterNotEnqueued}

func hitLostResponse(res *result.Result) result.Check {
	return hitIf(res, res.Evidence().Count(profile.CounterResponsesLost), "responses lost", "the service made no call whose response could be lost")
}

// hitOvertaken checks that, while the fault delayed a commit of a producer, a later commit finished first.
func hitOvertaken(res *result.Result) result.Check {
	if res.Evidence().Count(profile.CounterCommitsDelayed) > 0 && res.Evidence().Count(profile.CounterCommitsOvertaken) == 0 {
		return faultCheck.With(result.CheckNotApplicable, "no commit overtook a slow one: the service commits one order at a time")
	}
	return hitIf(res, res.Evidence().Count(profile.CounterCommitsOvertaken), "commits overtaken", "no commit was delayed")
}

// hitRepeated checks both steps of its drill: commits of a producer fail, and spillway then repeats the requests whose
// outcome is unknown, as after a 5xx or a timeout.
func hitRepeated(res *result.Result) result.Check {
	switch repeated := res.Evidence().Count(profile.CounterRequestsRepeated); {
	case res.Evidence().Count(profile.CounterCommitsFailed) == 0:
		return hitFailedCommits(res)
	case repeated == 0 && res.Requests.Unknown == 0:
		return faultCheck.With(result.CheckNotApplicable, "no request failed, so none was repeated; if the API is idempotent, set request.idempotent")
	default:
		return hitIf(res, repeated, "requests repeated", "no request was repeated")
	}
}

func hitQueueFull(res *result.Result) result.Check {
	return hitBlocked(res, "the queue rejected no event")
}

// NotOnWire is why a drill that needs the proxy does not apply.
const NotOnWire = "the service is not observed on the wire: see service.observe"
