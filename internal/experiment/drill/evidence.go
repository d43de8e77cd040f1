package drill

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"spillway/internal/profile"
	"spillway/internal/result"
)

// evidence sums the named counters over all faults of a run. A fault's evidence counts what it
// really did, such as acks_dropped.
func evidence(res *result.Result, names ...string) (sum int64) {
	for _, f := range res.Faults {
		for _, name := range names {
			sum += int64(f.Evidence[name])
		}
	}
	return sum
}

// requireEvidence returns a check for ServiceDrill.unproved. The check returns reason if a run has
// none of the named evidence, and "" otherwise.
func requireEvidence(reason string, names ...string) func(*result.Result) string {
	return func(res *result.Result) string {
		if evidence(res, names...) > 0 {
			return ""
		}
		return reason
	}
}

// requireBlocked returns a check that a queue rejected a message. If none did, the check returns
// the error of the fault if that failed, and otherwise reason.
func requireBlocked(reason string) func(*result.Result) string {
	return func(res *result.Result) string {
		failure, _ := res.FindingMessage(codeFaultFailed)
		return requireEvidence(cmp.Or(failure, reason), blockEvidence...)(res)
	}
}

// requireImpact returns a check that the run's only fault had an effect. If the fault was skipped
// or had none, the check returns reason.
func requireImpact(reason string) func(*result.Result) string {
	return func(res *result.Result) string {
		if len(res.Faults) == 0 || hasFinding(res, codeFaultWithoutEvidence, "fault-unseen") {
			return reason
		}
		return ""
	}
}

func hasFinding(res *result.Result, codes ...string) bool {
	return slices.ContainsFunc(res.Findings, func(f result.Finding) bool { return slices.Contains(codes, f.Code) })
}

// undetectableDuplicates returns why the service's events cannot reveal duplicate effects, or "" if
// they can.
func undetectableDuplicates(res *result.Result) string {
	if hasFinding(res, "events-unnamed") {
		return "a duplicate effect could not be detected: the service's events have no message_id"
	}
	return ""
}

func unprovedDuplicates(res *result.Result) string {
	if res.Messages.Republished == 0 {
		return "no message was published twice"
	}
	return undetectableDuplicates(res)
}

func unprovedCrash(res *result.Result) string {
	if onlyKilled(res) {
		return requireEvidence("the service was not killed", "processes_ended")(res)
	}
	return cmp.Or(requireEvidence("the service sent no ack to drop", "acks_dropped")(res), undetectableDuplicates(res))
}

func unprovedLostRetryAck(res *result.Result) string {
	if evidence(res, "acks_dropped") == 0 {
		return "the service acked no message after publishing a retry"
	}
	if res.Messages.QueuedAtEnd > 0 || hasFinding(res, codeNotDrained) {
		return "retries were still waiting at the end, so a duplicate effect could not be detected yet: raise drain.timeout with --set"
	}
	return undetectableDuplicates(res)
}

func unprovedPoison(res *result.Result) string {
	m := &res.Messages
	switch {
	case hasFinding(res, "bad-not-judged"):
		return "the service handled the invalid messages, and only service.done.effects shows whether they took effect"
	case m.Parked+m.QueuedAtEnd+withoutEffect(m) == 0:
		return "no invalid message was seen"
	default:
		return ""
	}
}

// withoutEffect returns the number of messages that the service handled without an effect.
func withoutEffect(m *result.Messages) int64 {
	if m.WithoutEffect == nil {
		return 0
	}
	return *m.WithoutEffect
}

func number(n int64) string { return result.NumberText(float64(n)) }

// count returns a number with its noun, such as "1 ack" or "3 acks".
func count(n int64, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	return number(n) + " " + noun + "s"
}

func fixedSummary(text string) func(*result.Result) string {
	return func(*result.Result) string { return text }
}

func summaryApplied(res *result.Result) string {
	return number(res.Messages.Applied) + " of " + number(res.Messages.Offered) + " applied"
}

func summaryDuplicates(res *result.Result) string {
	return count(res.Messages.Republished, "duplicate") + ", no duplicate effect"
}

// onlyKilled reports whether the crash drill ran without dropping acks.
func onlyKilled(res *result.Result) bool {
	return !slices.ContainsFunc(res.Faults, func(f result.Fault) bool { return f.Kind == profile.FaultServiceLostAck })
}

func summaryCrash(res *result.Result) string {
	if onlyKilled(res) {
		return "SIGKILL during work: nothing lost; acks cannot be dropped without the wire observer"
	}
	text := count(evidence(res, "acks_dropped"), "ack") + " dropped"
	if evidence(res, "processes_ended") > 0 {
		text += ", then SIGKILL"
	}
	return text + ": nothing lost, no duplicate effect"
}

func summaryPoison(res *result.Result) string {
	var parts []string
	if res.Messages.Parked > 0 {
		parts = append(parts, number(res.Messages.Parked)+" parked"+parkedIn(res))
	}
	if n := withoutEffect(&res.Messages); n > 0 {
		parts = append(parts, number(n)+" handled without effect")
	}
	return strings.Join(append(parts, "nothing lost"), ", ")
}

func parkedIn(res *result.Result) string {
	if names := parkingQueues(res); len(names) > 0 {
		return " in " + strings.Join(names, " and ")
	}
	return ""
}

func summaryOutage(res *result.Result) string {
	text := "nothing lost"
	if s := res.RetryStorm.RecoverySeconds; s != nil && *s > 0 && res.Messages.QueuedAtEnd == 0 {
		text += fmt.Sprintf(", recovered in %.1f s", *s)
	}
	if a := res.RetryStorm.Amplification; a != nil {
		text += fmt.Sprintf(", %.1f deliveries per message", *a)
	}
	return text
}

func summaryBlocked(res *result.Result) string {
	return "the unavailable queue rejected " + count(evidence(res, blockEvidence...), "message") + ", nothing lost"
}
