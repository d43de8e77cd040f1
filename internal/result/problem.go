package result

import (
	"cmp"
	"slices"
	"strings"

	"spillway/internal/profile"
)

// Problem is one reason that a run did not pass, for a reader. Its parts are clauses without a full
// stop, and are untrusted text. Why and Fix are "" if they are not known.
type Problem struct{ What, Why, Fix string }

// topic marks a problem that gives a part of the Answer itself, so that the answer does not repeat it.
type topic int

const (
	topicOther    topic = iota
	topicParking        // it has the cause and the fix of ParkedProblem
	topicRecovery       // its fix is RecoveryFix
)

type topicProblem struct {
	Problem
	topic topic
}

func withoutTopics(all []topicProblem) (problems []Problem) {
	for _, p := range all {
		problems = append(problems, p.Problem)
	}
	return problems
}

// violation describes a broken guarantee. Its finding lists message ids, which a Problem omits.
type violation struct {
	count     int64
	what, why string
	fix       string
	diagnoses []string // the codes that explain it, and so replace it
}

func (r *Result) violations() map[string]violation {
	m := &r.Messages
	whyTwice := ""
	applyOnce := "record the message id under a unique key in the transaction of the effect"
	if purged, found := r.Finding(CodeForgotten); found {
		whyTwice = purged.Headline()
		applyOnce = "raise inbox.retention.keep above the age of the latest duplicate"
	}
	return map[string]violation{
		CodeLost: {
			m.Lost, "lost", "the broker confirmed them, but they are neither in the database nor in a queue",
			"ack only after the commit, and give rejected messages a dead-letter route",
			[]string{CodeAutoAck, CodeAckedWithoutEffect, CodeRejectedWithoutDeadLetter, CodeRetryUnroutable, CodeEventOnlyInMemory, CodeDroppedByBroker, CodeMissedHeartbeats},
		},
		CodeDuplicateEffects: {
			m.DuplicateEffects, "applied twice", whyTwice, applyOnce,
			[]string{CodeNotIdempotent, CodeNoIdempotencyKey, CodeKeyChangesOnRetry},
		},
		CodeMissingEffects: {
			m.MissingEffects, "claimed without effect", "", "commit id and effect in one transaction",
			[]string{CodeClaimedWithoutEffect, CodeEventOnlyInMemory},
		},
		// Without a diagnosis, these findings speak for themselves.
		CodeOrderWithoutEvent: {diagnoses: []string{
			CodeNoConfirms, CodeNotMandatory, CodeTransient, CodeLateCommitSkipped, CodeUnconfirmedNotRepeated, CodeEventOnlyInMemory, CodeNackIgnored, CodeReturnIgnored,
		}},
		CodeEventWithoutOrder:    {diagnoses: []string{CodePublishedBeforeCommit}},
		CodeAcceptedWithoutOrder: {diagnoses: []string{CodeAcceptedWithoutCommit}},
		CodeChangedEventID:       {diagnoses: []string{CodeIDChangesOnRetry}},
	}
}

// Problems returns the reasons for a verdict other than a pass, most important first. A server that died
// leads, since it may have caused the others. A diagnosis replaces the violation that it explains, and all
// interference by the machine is one problem.
func (r *Result) Problems() []Problem { return withoutTopics(r.rankedProblems()) }

func (r *Result) rankedProblems() []topicProblem {
	var deaths, diagnoses, others []topicProblem
	hostShown := false
	for _, f := range r.Findings {
		if f.Severity != Error || f.Code == CodeThreshold {
			continue
		}
		isExplained := r.diagnosed(r.violations()[f.Code].diagnoses) || r.countsOnlyDiagnosed(f)
		switch {
		case isExplained, f.IsHostIssue() && hostShown:
		case f.Code == CodeServerDied:
			deaths = append(deaths, topicProblem{Problem{f.What, f.Why, f.Remedy()}, topicOther})
		case IsDiagnosis(f.Code):
			diagnoses = append(diagnoses, topicProblem{Problem{f.What, f.Why, f.Remedy()}, topicOther})
		case f.Check == "expect.parked":
			parked := r.ParkedProblem()
			why := Joined("; ", parked.Why, r.Messages.WhereParked())
			others = append(others, topicProblem{Problem{f.Headline(), why, parked.Fix}, topicParking})
		default:
			hostShown = hostShown || f.IsHostIssue()
			others = append(others, topicProblem{r.problemOf(f), topicOther})
		}
	}
	others = append(others, r.missedThresholds()...)
	if r.Verdict == Fail {
		return slices.Concat(deaths, diagnoses, others)
	}
	return slices.Concat(deaths, others, diagnoses)
}

func (r *Result) diagnosed(codes []string) bool {
	return slices.ContainsFunc(r.Findings, func(f Finding) bool { return f.Severity == Error && slices.Contains(codes, f.Code) })
}

// countsOnlyDiagnosed reports whether f is a missed expectation that counts no other messages than a
// diagnosis does.
func (r *Result) countsOnlyDiagnosed(f Finding) bool {
	if f.Code != CodeExpectation || r.Service != nil {
		return false
	}
	m := &r.Messages
	switch f.Check {
	case "expect.shed", "expect.confirmed_shortage":
		return r.diagnosed([]string{CodeEventOnlyInMemory}) && m.Offered-m.Confirmed == OrZero(r.Publish.OrdersWithoutEvent)
	case "expect.parked": // ParkedText has every cause
		return r.diagnosed([]string{CodeRequeueLoop}) && m.Parked == OrZero(m.ParkedValid)
	default:
		return false
	}
}

// problemOf returns the problem of an error that is no diagnosis.
func (r *Result) problemOf(f Finding) Problem {
	m := &r.Messages
	switch v := r.violations()[f.Code]; {
	case v.count > 0:
		return Problem{MessagesWere(v.count) + " " + v.what, v.why, v.fix}
	case f.IsHostIssue():
		return Problem{"timings and rates cannot be trusted", r.Noise(), r.NoiseFix()}
	case f.Code == CodeAccount: // it lists the places that could not be read
		return Problem{What: f.Message()}
	case f.Code == CodeGivenUp:
		return Problem{f.What, f.Why, f.Remedy()}
	case f.Check == CheckParking && r.SimulatedChange().improvesParking(): // the advice has the fix
		return Problem{What: f.Headline()}
	case f.Check == CheckQueued:
		return Problem{MessagesWere(m.QueuedAtEnd) + " still queued at the end, more than expect.queued allows", m.WhereQueued(), ""}
	default:
		return Problem{What: f.Headline(), Fix: f.Remedy()}
	}
}

func (r *Result) missedThresholds() (all []topicProblem) {
	if _, decides := r.FindingMessage(CodeThreshold); !decides || r.Verdict == Pass {
		return nil
	}
	undecided := map[string]int{} // by ThresholdOutcome.UndecidedBy
	for _, t := range r.Thresholds {
		if t.Undecided {
			undecided[t.UndecidedBy]++
		}
		if !t.IsMissed() {
			continue
		}
		var p topicProblem
		limit, _ := profile.ParseThreshold(t.Expression)
		limitsParked := strings.HasPrefix(limit.Path, "messages.parked") && !strings.Contains(limit.Op, ">")
		unhandled := r.UnhandledAt(limit.Path)
		if limitsParked || (t.Never && unhandled != nil && unhandled.Parked > 0) {
			p = topicProblem{r.ParkedProblem(), topicParking}
		}

		observed := cmp.Or(t.Text(), NotMeasured)
		if unhandled != nil && t.Observed == nil {
			observed = Joined(", as ", observed, unhandled.Text())
		} else if _, isShortened := r.TimeScale(); isShortened && limit.InProduction {
			observed += " in production"
		}
		p.What = "threshold " + profile.ShortThreshold(t.Expression) + " was missed: " + observed
		all = append(all, p)
	}
	for _, kind := range []struct {
		by    string
		topic topic
	}{{ByRecovery, topicRecovery}, {CodeTooFewSamples, topicOther}, {ByNotMeasured, topicOther}, {ByUnfinished, topicOther}, {ByShortening, topicOther}} { // the checks name the thresholds
		if t := (ThresholdOutcome{UndecidedBy: kind.by}); undecided[kind.by] > 0 {
			what := t.WhyUndecided() + ", which leaves " + Plural(undecided[kind.by], "threshold") + " undecided"
			all = append(all, topicProblem{Problem{What: what, Fix: r.UndecidedFix(t)}, kind.topic})
		}
	}
	return all
}

// UndecidedFix says how a further run can decide a threshold.
func (r *Result) UndecidedFix(t ThresholdOutcome) string {
	if f, found := r.Finding(t.UndecidedBy); found {
		return f.Fix
	}
	return map[string]string{ByRecovery: r.RecoveryFix(), ByUnfinished: "raise drain.timeout", ByShortening: "set topology.time_scale=1, and give the faults their full length"}[t.UndecidedBy]
}

// MessagesWere starts a sentence, as in "3 messages were".
func MessagesWere(n int64) string {
	if n == 1 {
		return "1 message was"
	}
	return CountText(n) + " messages were"
}
