package describe

import (
	"cmp"
	"slices"
	"strings"

	"spillway/internal/profile"
	"spillway/internal/result"
)

// topic marks a problem that says what Parked or Recovery would, so that they do not repeat it.
type topic int

const (
	topicOther    topic = iota
	topicParking        // it has the cause and the fix of ParkedProblem
	topicRecovery       // its fix is recoveryFix
)

type topicProblem struct {
	result.Problem
	topic topic
}

// violation describes a broken guarantee. Its finding lists message ids, which a Problem omits.
type violation struct {
	count     int64
	what, why string
	fix       string
	diagnoses []string // the codes that explain it, and so replace it
}

func violations(r *result.Result) map[string]violation {
	m := &r.Messages
	whyTwice := ""
	applyOnce := "record the message id under a unique key in the transaction of the effect"
	if purged, found := r.Finding(result.CodeForgotten); found {
		whyTwice = purged.Headline()
		applyOnce = "raise inbox.retention.keep above the age of the latest duplicate"
	}
	return map[string]violation{
		result.CodeLost: {
			m.Lost, "lost", "the broker confirmed them, but they are neither in the database nor in a queue",
			"ack only after the commit, and give rejected messages a dead-letter route",
			[]string{result.CodeAutoAck, result.CodeAckedWithoutEffect, result.CodeRejectedWithoutDeadLetter, result.CodeRetryUnroutable, result.CodeEventOnlyInMemory, result.CodeDroppedByBroker, result.CodeMissedHeartbeats},
		},
		result.CodeDuplicateEffects: {
			m.DuplicateEffects, "applied twice", whyTwice, applyOnce,
			[]string{result.CodeNotIdempotent, result.CodeNoIdempotencyKey, result.CodeKeyChangesOnRetry},
		},
		result.CodeMissingEffects: {
			m.MissingEffects, "claimed without effect", "", "commit id and effect in one transaction",
			[]string{result.CodeClaimedWithoutEffect, result.CodeEventOnlyInMemory},
		},
		// Without a diagnosis, these findings speak for themselves.
		result.CodeOrderWithoutEvent: {diagnoses: []string{
			result.CodeNoConfirms, result.CodeNotMandatory, result.CodeTransient, result.CodeLateCommitSkipped, result.CodeUnconfirmedNotRepeated, result.CodeEventOnlyInMemory, result.CodeNackIgnored, result.CodeReturnIgnored,
		}},
		result.CodeEventWithoutOrder:    {diagnoses: []string{result.CodePublishedBeforeCommit}},
		result.CodeAcceptedWithoutOrder: {diagnoses: []string{result.CodeAcceptedWithoutCommit}},
		result.CodeChangedEventID:       {diagnoses: []string{result.CodeIDChangesOnRetry}},
	}
}

// Problems returns the reasons for a verdict other than a pass, most important first. A server that died
// leads, since it may have caused the others. A diagnosis replaces the violation that it explains, and all
// interference by the machine is one problem.
func Problems(r *result.Result) (problems []result.Problem) {
	for _, p := range rankedProblems(r) {
		problems = append(problems, p.Problem)
	}
	return problems
}

// leadsWith reports whether the first problem has a topic.
func leadsWith(r *result.Result, t topic) bool {
	problems := rankedProblems(r)
	return len(problems) > 0 && problems[0].topic == t
}

func rankedProblems(r *result.Result) []topicProblem {
	var deaths, diagnoses, others []topicProblem
	hostShown := false
	for _, f := range r.Findings {
		if f.Severity != result.Error || f.Code == result.CodeThreshold {
			continue
		}
		isExplained := diagnosed(r, violations(r)[f.Code].diagnoses) || countsOnlyDiagnosed(r, f)
		switch {
		case isExplained, f.IsHostIssue() && hostShown:
		case f.Code == result.CodeServerDied:
			deaths = append(deaths, topicProblem{result.Problem{What: f.What, Why: f.Why, Fix: f.Remedy()}, topicOther})
		case result.IsDiagnosis(f.Code):
			diagnoses = append(diagnoses, topicProblem{result.Problem{What: f.What, Why: f.Why, Fix: f.Remedy()}, topicOther})
		case f.Check == "expect.parked":
			parked := ParkedProblem(r)
			why := result.Joined("; ", parked.Why, r.Messages.WhereParked())
			others = append(others, topicProblem{result.Problem{What: f.Headline(), Why: why, Fix: parked.Fix}, topicParking})
		default:
			hostShown = hostShown || f.IsHostIssue()
			others = append(others, topicProblem{problemOf(r, f), topicOther})
		}
	}
	others = append(others, missedThresholds(r)...)
	if r.Verdict == result.Fail {
		return slices.Concat(deaths, diagnoses, others)
	}
	return slices.Concat(deaths, others, diagnoses)
}

func diagnosed(r *result.Result, codes []string) bool {
	return slices.ContainsFunc(r.Findings, func(f result.Finding) bool { return f.Severity == result.Error && slices.Contains(codes, f.Code) })
}

// countsOnlyDiagnosed reports whether f is a missed expectation that counts no other messages than a
// diagnosis does.
func countsOnlyDiagnosed(r *result.Result, f result.Finding) bool {
	if f.Code != result.CodeExpectation || r.Service != nil {
		return false
	}
	m := &r.Messages
	switch f.Check {
	case "expect.shed", "expect.confirmed_shortage":
		return diagnosed(r, []string{result.CodeEventOnlyInMemory}) && m.Offered-m.Confirmed == result.OrZero(r.Publish.OrdersWithoutEvent)
	case "expect.parked": // Parked has every cause
		return diagnosed(r, []string{result.CodeRequeueLoop}) && m.Parked == result.OrZero(m.ParkedValid)
	default:
		return false
	}
}

// problemOf returns the problem of an error that is no diagnosis.
func problemOf(r *result.Result, f result.Finding) result.Problem {
	m := &r.Messages
	switch v := violations(r)[f.Code]; {
	case v.count > 0:
		return result.Problem{What: result.Were(v.count, "message") + " " + v.what, Why: v.why, Fix: v.fix}
	case f.IsHostIssue():
		return result.Problem{What: "timings and rates cannot be trusted", Why: Noise(r), Fix: noiseFix(r)}
	case f.Code == result.CodeAccount: // it lists the places that could not be read
		return result.Problem{What: f.Message()}
	case f.Code == result.CodeGivenUp:
		return result.Problem{What: f.What, Why: f.Why, Fix: f.Remedy()}
	case f.Check == result.CheckParking && improvesParking(r.SimulatedChange()): // the advice has the fix
		return result.Problem{What: f.Headline()}
	case f.Check == result.CheckQueued:
		return result.Problem{What: result.Were(m.QueuedAtEnd, "message") + " still queued at the end, more than expect.queued allows", Why: m.WhereQueued()}
	default:
		return result.Problem{What: f.Headline(), Fix: f.Remedy()}
	}
}

func missedThresholds(r *result.Result) (all []topicProblem) {
	if !r.HasFinding(result.CodeThreshold) || r.Verdict == result.Pass {
		return nil
	}

	undecided := map[string]int{} // by ThresholdOutcome.UndecidedBy
	for _, t := range r.Thresholds {
		if t.Undecided {
			undecided[t.UndecidedBy]++
		}
		if t.IsMissed() {
			all = append(all, missedThreshold(r, t))
		}
	}

	for _, by := range []string{result.ByRecovery, result.CodeTooFewSamples, result.ByNotMeasured, result.ByUnfinished, result.ByShortening} {
		if undecided[by] == 0 {
			continue
		}

		t := result.ThresholdOutcome{UndecidedBy: by}
		what := t.WhyUndecided() + ", which leaves " + result.Plural(undecided[by], "threshold") + " undecided" // the checks name them
		p := topicProblem{result.Problem{What: what, Fix: UndecidedFix(r, t)}, topicOther}
		if by == result.ByRecovery {
			p.topic = topicRecovery
		}
		all = append(all, p)
	}
	return all
}

func missedThreshold(r *result.Result, t result.ThresholdOutcome) (p topicProblem) {
	limit, _ := profile.ParseThreshold(t.Expression)
	limitsParked := strings.HasPrefix(limit.Path, "messages.parked") && !strings.Contains(limit.Op, ">")
	unhandled := r.UnhandledAt(limit.Path)
	if limitsParked || (t.Never && unhandled != nil && unhandled.Parked > 0) {
		p = topicProblem{ParkedProblem(r), topicParking}
	}

	observed := cmp.Or(t.Text(), result.NotMeasured)
	if unhandled != nil && t.Observed == nil {
		observed = result.Joined(", as ", observed, unhandled.Text())
	} else if _, isShortened := r.TimeScale(); isShortened && limit.InProduction {
		observed += " in production"
	}
	p.What = "threshold " + profile.ShortThreshold(t.Expression) + " was missed: " + observed
	return p
}

// UndecidedFix says how a further run can decide a threshold.
func UndecidedFix(r *result.Result, t result.ThresholdOutcome) string {
	if f, found := r.Finding(t.UndecidedBy); found {
		return f.Fix
	}
	return map[string]string{result.ByRecovery: recoveryFix(r), result.ByUnfinished: "raise drain.timeout", result.ByShortening: "set topology.time_scale=1, and give the faults their full length"}[t.UndecidedBy]
}

// Shares of the machine's CPU time that other programs used.
const (
	MinOthersShare   = 0.25 // they are named as a cause: half a CPU out of two
	noisyOthersShare = 0.5  // they slow the servers, even if spillway itself was on time
)

// Noise returns how the machine distorted the run's timings and rates, or "" if there is no sign of
// that. With expect.busy_machine, such a run can pass.
func Noise(r *result.Result) string {
	issues := slices.DeleteFunc(slices.Clone(r.Findings), func(f result.Finding) bool { return !f.IsHostIssue() })
	others := OtherPrograms(r, MinOthersShare)
	switch {
	case len(issues) == 0:
		return OtherPrograms(r, noisyOthersShare)
	case others == "":
		return issues[0].Headline() + result.AndMore(len(issues)-1)
	default:
		return others + ", and " + issues[0].Headline() + result.AndMore(len(issues)-1)
	}
}

// NoiseIsProblem reports whether Noise is among the Problems.
func NoiseIsProblem(r *result.Result) bool {
	return slices.ContainsFunc(r.Findings, func(f result.Finding) bool { return f.IsHostIssue() && f.Severity == result.Error })
}

// OtherPrograms describes the CPU time of other programs, if it reached a share.
func OtherPrograms(r *result.Result, minShare float64) string {
	if share := r.Process.OthersShareOfMachine; share != nil && *share >= minShare {
		return "other programs used " + result.PercentText(*share) + " of the CPU time"
	}
	return ""
}

// noiseFix returns what to do about a run that host issues invalidated, or "" for any other run.
func noiseFix(r *result.Result) string {
	if !r.InvalidOnlyByHost() {
		return ""
	}
	advice := "rerun when the machine is less busy, or at a lower rate"
	if OtherPrograms(r, MinOthersShare) != "" {
		advice = "stop the other programs, and rerun"
	} else if r.InvalidOnlyByCPUSteal() {
		advice = "rerun, or use a machine with dedicated CPUs"
	}
	return advice + "; to accept noisy timings, add --busy-machine"
}
