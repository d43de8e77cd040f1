package drill

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"spillway/internal/profile"
	"spillway/internal/result"
)

// Trial is one run of a service drill.
type Trial struct {
	Drill   *ServiceDrill
	Profile *profile.Profile
	Result  *result.Result
	// StillApplying reports whether the service still applied messages in the last seconds of the drain.
	StillApplying bool
}

// Judgement is the verdict on a trial.
type Judgement struct {
	Status   Status
	Summary  string           // one line
	Failures []result.Finding // findings that failed the drill, diagnoses first
	Warnings []result.Finding
}

// Finding codes that the judgement depends on.
const (
	codeFaultFailed          = "fault-failed"
	codeFaultWithoutEvidence = "fault-without-mark"
	codeOrderViolations      = "order-violations"
	codeNotDrained           = "not-drained"
)

// Judge decides a trial. It differs from the run's verdict in two ways: messages may still wait for
// a retry, and only the drill's main fault needs evidence.
func (t *Trial) Judge() Judgement {
	j := t.decide()
	j.Warnings = t.findings(func(f result.Finding) bool {
		return f.Severity == result.Warning && !t.fails(f) && (result.IsDiagnosis(f.Code) || slices.Contains(setupWarnings, f.Code))
	})
	return j
}

// setupWarnings are the warnings about the profile or the service. Other warnings concern
// measurement quality, which does not matter to a drill.
var setupWarnings = []string{
	"no-known-id", "no-events", "events-without-id", "event-kinds", "definitions-omitted", "masked-secret", "left-behind", "service-ended",
}

func (t *Trial) decide() Judgement {
	res := t.Result
	if res.BrokeGuarantee() {
		return t.fail(t.findings(func(f result.Finding) bool { return f.Severity == result.Error && slices.Contains(guarantees, f.Code) })...)
	}
	if why := t.invalidReason(); why != "" {
		return Judgement{Status: Inconclusive, Summary: why}
	}
	harm := t.findings(func(f result.Finding) bool {
		return f.Severity == result.Error && (f.Code == result.CodeThreshold || f.Code == result.CodeExpectation && !aboutQueued(f))
	})
	if len(harm)+len(t.diagnoses()) > 0 {
		return t.fail(harm...)
	}
	if stuck := t.stuckCount(); stuck > 0 && t.StillApplying {
		return Judgement{Status: Inconclusive, Summary: "the service was still working on " + count(stuck, "message") + " at the end: lower load.rate or raise drain.timeout with --set"}
	}
	if why := cmp.Or(t.stalledReason(), t.loopingReason(), t.notRecoveredReason()); why != "" {
		return t.fail(result.Finding{Severity: result.Error, Code: result.CodeExpectation, Message: why})
	}
	if why := t.Drill.unproved(res); why != "" {
		return Judgement{Status: Skipped, Summary: why}
	}
	return Judgement{Status: Pass, Summary: t.Drill.summary(res) + t.unappliedText()}
}

var guarantees = []string{"lost", "duplicate-effects", "missing-effects", codeOrderViolations}

// aboutQueued reports whether a finding comes from expect.queued, which has no code of its own.
func aboutQueued(f result.Finding) bool { return strings.HasPrefix(f.Message, "queued_at_end ") }

func (t *Trial) findings(keep func(result.Finding) bool) []result.Finding {
	return slices.DeleteFunc(slices.Clone(t.Result.Findings), func(f result.Finding) bool { return !keep(f) })
}

func (t *Trial) diagnoses() []result.Finding { return t.findings(t.fails) }

// fails reports whether a finding is a diagnosis that fails the drill. That includes a requeue loop
// that ended, although a run only warns of it. A drill tolerates such a loop only while a queue is
// blocked, since the service then has nowhere else to put the message.
func (t *Trial) fails(f result.Finding) bool {
	return f.Severity == result.Error && result.IsDiagnosis(f.Code) || f.Code == result.CodeRequeueLoop && !t.Drill.blocksQueue
}

func (t *Trial) fail(harm ...result.Finding) Judgement {
	j := Judgement{Status: Fail, Failures: append(t.diagnoses(), harm...), Summary: t.Result.Sentence()}
	if len(t.diagnoses()) > 0 || !t.Result.BrokeGuarantee() || hasFinding(t.Result, codeOrderViolations) {
		j.Summary = j.Failures[0].Headline()
	}
	return j
}

// invalidReason returns why the run proves nothing about the service, or "" if it is valid.
func (t *Trial) invalidReason() string {
	res, m := t.Result, &t.Result.Messages
	invalid := t.findings(func(f result.Finding) bool {
		if f.Code == codeFaultFailed {
			return t.Drill.stopsServer
		}
		judged := []string{result.CodeThreshold, result.CodeExpectation, codeFaultWithoutEvidence, "fault-missing", "too-few-samples"}
		return f.Severity == result.Error && !f.IsHostIssue() && !result.IsDiagnosis(f.Code) && !slices.Contains(judged, f.Code)
	})
	switch {
	case res.Interrupted():
		return "interrupted"
	case m.Returned > 0:
		return count(m.Returned, "message") + " had no route to a queue: check message.exchange and message.routing_key"
	case len(invalid) > 0:
		return invalid[0].Message
	case m.Confirmed < m.Offered:
		return "the broker confirmed only " + number(m.Confirmed) + " of " + count(m.Offered, "message")
	case m.NotAudited > 0:
		return count(m.NotAudited, "message") + " could not be audited"
	default:
		return ""
	}
}

// stuckCount returns the number of queued messages that are not waiting for a retry. In a drill without
// faults or poison messages, nothing should need a retry, so all of them count.
func (t *Trial) stuckCount() (n int64) {
	m := &t.Result.Messages
	if m.Queues == nil || len(t.Profile.Faults) == 0 && !t.Drill.poisons {
		return m.QueuedAtEnd
	}
	for _, q := range m.Queues {
		if q.Role == result.RoleWork && q.Messages > t.copiesTo(q.Name) {
			n += q.Messages
		}
	}
	return min(n, m.QueuedAtEnd)
}

// copiesTo returns how many retries the service published to a queue that it consumes. Celery and
// Dramatiq hold them unacked until they are due.
func (t *Trial) copiesTo(queue string) (n int64) {
	for _, route := range publishesOf(t.Result) {
		if route.RoutingKey == queue {
			n += route.Published
		}
	}
	return n
}

func (t *Trial) stalledReason() string {
	stuck := t.stuckCount()
	if stuck == 0 {
		return ""
	}
	prefix := fmt.Sprintf("%s still queued %v after the load: ", count(stuck, "message"), t.Profile.Drain.Timeout)
	if prefetch := t.prefetchOfRetries(); prefetch > 0 {
		return prefix + fmt.Sprintf("retries that are not due yet fill the prefetch of %d; let retries wait in a queue of their own", prefetch)
	}
	return prefix + "the service does not finish them; look for the cause in service-1.log in the drill's directory"
}

// prefetchOfRetries returns the prefetch limit of a consumer that was blocked by its own retries,
// or 0 if there is none. Such a consumer ended with a full prefetch window, and the service
// published at least that many retries to its queue.
func (t *Trial) prefetchOfRetries() int {
	if t.Result.Service == nil {
		return 0
	}
	for _, c := range t.Result.Service.Consumers {
		if c.Prefetch > 0 && min(c.Released, t.copiesTo(c.Queue)) >= int64(c.Prefetch) {
			return c.Prefetch
		}
	}
	return 0
}

// maxPoisonDeliveries is the number of deliveries per message from which a service counts as
// looping. A backoff would not reach it during a drill: a delay that doubles from 0.1 s needs 50 s
// for 10 deliveries.
const maxPoisonDeliveries = 10

// loopingReason describes poison messages that loop through a retry queue, or returns "".
func (t *Trial) loopingReason() string {
	m := &t.Result.Messages
	if !t.Drill.poisons || m.QueuedAtEnd == 0 || len(t.Profile.Faults) > 0 {
		return ""
	}
	deliveriesEach := 1 + (m.Delivered-m.Offered)/(m.QueuedAtEnd+m.Parked)
	if deliveriesEach < maxPoisonDeliveries {
		return ""
	}
	return fmt.Sprintf("%s still retried after about %s deliveries each: the service does not give up on poison messages; limit the attempts, and park the messages that fail",
		count(m.QueuedAtEnd, "message"), number(deliveriesEach))
}

// minRecoveryLoadSeconds is how many seconds of load must follow a fault for a service to show its
// recovery.
const minRecoveryLoadSeconds = 3

// notRecoveredReason describes a service that keeps failing messages after the fault has ended, or
// returns "". A service has recovered if it applied as many messages as arrived before the fault,
// plus a quarter of those that arrived after it.
func (t *Trial) notRecoveredReason() string {
	res := t.Result
	i := slices.IndexFunc(res.Phases, func(p result.Phase) bool { return p.Name == "load" })
	if !t.Drill.mustRecover || i < 0 || len(res.Faults) == 0 {
		return ""
	}
	before, after := res.Faults[0].StartSeconds-res.Phases[i].StartSeconds, res.Phases[i].EndSeconds-res.Faults[0].EndSeconds
	if after < minRecoveryLoadSeconds || float64(res.Messages.Applied) >= t.Profile.Load.Rate*(t.Profile.Load.Warmup.Seconds()+before+after/4) {
		return ""
	}
	return fmt.Sprintf("only %s: the service still failed %.0f s after the database was back; make it replace broken connections",
		summaryApplied(res), after*3/4)
}

// unappliedText describes the messages of a passed drill that were not applied.
func (t *Trial) unappliedText() (text string) {
	m := &t.Result.Messages
	if m.Parked > 0 && !t.Drill.poisons {
		text += "; " + count(m.Parked, "valid message") + " parked" + parkedIn(t.Result)
	}
	if m.QueuedAtEnd > 0 {
		text += "; " + number(m.QueuedAtEnd) + " still waiting for a retry"
	}
	return text
}

// AlignResult gives the run the verdict of the drill, so that its report does not contradict the suite.
func (j Judgement) AlignResult(res *result.Result) {
	switch {
	case j.Status == Pass:
		for i := range res.Findings {
			if res.Findings[i].Severity == result.Error {
				res.Findings[i].Severity = result.Warning
			}
		}
		res.Verdict, res.Run.ExitCode = result.Pass, result.ExitPass
	case j.Status == Fail && res.Verdict == result.Pass:
		failure := j.Failures[0]
		others := slices.DeleteFunc(res.Findings, func(f result.Finding) bool { return f == failure })
		failure.Severity = result.Error
		res.Findings, res.Verdict, res.Run.ExitCode = append([]result.Finding{failure}, others...), result.Fail, result.ExitMissed
	}
}

// Apply writes the judgement into the outcome of the run.
func (j Judgement) Apply(o *Outcome) {
	o.Status, o.Summary, o.Reasons = j.Status, j.Summary, []string{}
	for _, f := range j.Failures {
		o.Reasons = append(o.Reasons, f.Message)
		if remedy := f.Remedy(); remedy != "" && (result.IsDiagnosis(f.Code) || f.Headline() == j.Summary) {
			o.Remedies = append(o.Remedies, remedy)
		}
	}
	o.Warnings = j.Warnings
	switch {
	case j.Status == Pass:
	case j.Status == Fail && o.ExitCode != result.ExitBroken:
		o.ExitCode = result.ExitMissed
	case j.Status != Fail:
		o.Reasons, o.ExitCode = []string{j.Summary}, result.ExitInvalid
	}
}
