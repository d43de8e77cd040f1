package trial

import (
	"slices"

	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/result/describe"
)

// Trial is one run of a drill.
type Trial struct {
	Name    string // of the drill
	Profile *profile.Profile
	Result  *result.Result
	CatchUp bool // the load ended once the faults were healed and the service had caught up
	// Unspoiled has the text fields that no invalid message has spoiled. They follow from the profile and its files.
	Unspoiled []string

	rules // those of the drill; Judge sets them
}

// isProducer reports whether the service got HTTP requests instead of messages.
func (t *Trial) isProducer() bool { return t.Result.Requests != nil }

// Judgement is the verdict on a trial.
type Judgement struct {
	Status   Status
	Summary  string // one line
	Checks   result.Checks
	Failures []result.Finding // findings that failed the drill, diagnoses first
	Warnings []result.Finding

	Problems []result.Problem // Failures, for a reader
	Notes    []string         // the logged errors, or a draft of service.writes
	Missed   bool             // the drill is inconclusive because its fault did not hit

	SummaryIsFirstFailure bool // Summary is the headline of Failures[0]
}

// judgementFor returns a judgement whose summary is the headline of the first of its failures.
func judgementFor(status Status, failures ...result.Finding) Judgement {
	return Judgement{Status: status, Summary: failures[0].Headline(), Failures: failures, SummaryIsFirstFailure: true}
}

// Judge decides a trial in two steps: which evidence is valid, and then what the worst of that shows.
func Judge(t Trial) Judgement {
	t.rules = consumerRules[t.Name]
	if t.Profile.SendsRequests() {
		t.rules = producerRules[t.Name]
	}
	checks, doubt := t.validEvidence(t.makeChecks())
	j := t.decideStatus(checks, doubt)
	j.Checks = checks
	j.Notes = t.nextStepNotes(j.Status)
	j.Warnings = t.findingsWhere(func(f result.Finding) bool {
		mattersToDrill := result.IsDiagnosis(f.Code) || slices.Contains(setupWarnings, f.Code)
		isMoot := f.Code == result.CodeNoKnownID && t.equalCounters() != "" // the check of loss names the limit
		isRelevantWarning := f.Severity == result.Warning && mattersToDrill && !isMoot
		return isRelevantWarning && !slices.Contains(j.Failures, f)
	})
	return j
}

// validEvidence returns the checks that say something about the service, and why the run cannot pass whatever they say.
// doubt is nil for a valid run. A run whose set-up may be wrong fails no check, since the set-up may have failed it.
func (t *Trial) validEvidence(checks result.Checks) (valid result.Checks, doubt *Judgement) {
	if why := t.invalidReason(); why != "" {
		doubt = &Judgement{Status: Inconclusive, Summary: why}
	}
	suspicion := t.suspectedSetup()
	if suspicion == nil {
		return checks, doubt
	}
	for i, c := range checks {
		if c.Status == result.CheckFail {
			checks[i] = c.With(result.CheckUnknown, "the set-up is suspect; otherwise: %s", c.Evidence)
		}
	}
	if hasBetterReason := doubt != nil && (t.Result.Interrupted() || t.Result.Messages.Returned != 0); !hasBetterReason {
		doubt = new(judgementFor(Inconclusive, *suspicion))
	}
	return checks, doubt
}

// nextStepNotes returns the service's logged errors, if they may matter, and after a pass the draft of service.writes.
func (t *Trial) nextStepNotes(status Status) (notes []string) {
	logMayExplainFailure := status == Fail && !t.onlyDeadLettersLost()
	if logMayExplainFailure || status == Inconclusive || t.Result.LogsManyErrors() {
		notes = describe.Findings(t.Result, result.CodeLoggedError)
	}
	if c := t.Result.Commits(); status == Pass && c != nil && c.Draft != "" {
		notes = append(notes, "check this draft, and put it under service: "+c.Draft)
	}
	return notes
}

// onlyDeadLettersLost reports whether the sole defect is that the broker dropped what the blocked parking queue
// refused. The service's log then has only the invalid messages, which are not the cause.
func (t *Trial) onlyDeadLettersLost() bool {
	diagnoses := t.failureDiagnoses()
	blocksParking := t.poisons && t.blocksQueue
	return blocksParking && len(diagnoses) == 1 && diagnoses[0].Code == result.CodeRejectedWithoutDeadLetter
}

// setupWarnings are the warnings about the profile or the service. Other warnings concern
// measurement quality, which does not matter to a drill.
var setupWarnings = []string{
	result.CodeNoKnownID, result.CodeNoEvents, result.CodeEventsWithoutID, result.CodeEventKinds,
	result.CodeDefinitionsOmitted, result.CodeMaskedSecret, result.CodeLeftBehind, result.CodeServiceEnded,
	result.CodeForeign, result.CodeCommitsUnread, result.CodeEffectsUnread,
	result.CodeAsynchronousCommit, result.CodeRowSecurityBypassed, result.CodeVersionWithoutEffect, result.CodeGivenUp,
}

// suspectedSetup returns a finding that points to a wrong set-up, such as a broker that refuses the service, or nil.
// It applies only to a drill without faults, whose failed checks then say nothing about the service.
func (t *Trial) suspectedSetup() *result.Finding {
	for _, code := range []string{result.CodeBrokerRefused, result.CodeSetupSuspect, result.CodeConstraintViolations} {
		if f, found := t.Result.Finding(code); found && len(t.Profile.Faults) == 0 {
			return &f
		}
	}
	return nil
}

// decideStatus derives the status. A violated guarantee counts even in an invalid run.
func (t *Trial) decideStatus(checks result.Checks, doubt *Judgement) Judgement {
	failedChecks := checks.With(result.CheckFail)
	if len(failedChecks) > 0 && t.Result.BrokeGuarantee() {
		return t.failWith(t.findingsWhere(func(f result.Finding) bool {
			return f.Severity == result.Error && result.KindOf(f.Code) == result.KindViolation
		}))
	}
	if doubt != nil {
		return *doubt
	}
	if t.missesThreshold() {
		return t.failWith(append(t.thresholdErrors(), t.asFindings(failedChecks)...))
	}
	if len(failedChecks) > 0 {
		return t.failWith(t.asFindings(failedChecks))
	}
	return t.decideWithoutFailure(checks)
}

// missesThreshold reports whether a threshold does not hold. One that the run could not decide is no miss.
func (t *Trial) missesThreshold() bool {
	return len(t.thresholdErrors()) > 0 && slices.ContainsFunc(t.Result.Thresholds, result.ThresholdOutcome.IsMissed)
}

// thresholdErrors returns the findings of the thresholds that are missed or undecided.
func (t *Trial) thresholdErrors() []result.Finding {
	return t.findingsWhere(func(f result.Finding) bool { return f.Severity == result.Error && f.Code == result.CodeThreshold })
}

// decideWithoutFailure decides a valid run in which no check has failed. An unknown check keeps a drill from passing
// only if the drill exists to make that check, and each such check is a case here. The first that applies gives the
// summary. A missed fault comes last, since only that is worth a repeat.
func (t *Trial) decideWithoutFailure(checks result.Checks) Judgement {
	progress := checks.Named(result.CheckProgress)
	loss := checks.Named(result.CheckLoss)
	hit := checks.Named(result.CheckFault)
	differing := t.undecidedWrites()
	undecidedThresholds := t.thresholdErrors()
	required, lacksRequired := t.unknownRequiredCheck(checks)
	order := checks.Named(result.CheckOrder)
	loops := checks.Named(result.CheckLoops)
	switch {
	case lacksRequired:
		return Judgement{Status: Inconclusive, Summary: required.Name + " not checked: " + required.Evidence}
	case progress.Status == result.CheckUnknown:
		return Judgement{Status: Inconclusive, Summary: progress.Evidence}
	case hit.Status == result.CheckNotApplicable && t.Name != SteadyLoad: // steady-load has no fault that could hit
		return Judgement{Status: Skipped, Summary: hit.Evidence}
	case len(differing) > 0:
		return judgementFor(Inconclusive, differing...)
	case loss.Status == result.CheckUnknown && t.mustCheckLoss():
		return t.unknownLoss(loss)
	case t.mayRetryForEver(loops):
		return Judgement{Status: Inconclusive, Summary: loops.Evidence}
	case t.Name == Reordering && order.Status == result.CheckUnknown:
		return Judgement{Status: Inconclusive, Summary: order.Evidence}
	case len(undecidedThresholds) > 0:
		return judgementFor(Inconclusive, undecidedThresholds...)
	case hit.Status == result.CheckUnknown:
		return Judgement{Status: Inconclusive, Summary: hit.Evidence, Missed: true}
	default:
		return Judgement{Status: Pass, Summary: t.passSummary(checks)}
	}
}

// mustCheckLoss reports whether the drill can pass only if it could detect a lost message. The reference run is exempt,
// since it defines which messages write nothing. So is a run that follows a producer's events only into the queue, and
// one with equal counters.
func (t *Trial) mustCheckLoss() bool {
	return !t.isReferenceRun() && !t.Result.EndsAtQueue() && t.equalCounters() == ""
}

// unknownLoss is the judgement of a drill that could not detect a loss.
func (t *Trial) unknownLoss(loss result.Check) Judgement {
	if whyNoEffect, found := t.Result.FirstMessages(); found { // no message at all was seen to take effect
		return judgementFor(Inconclusive, whyNoEffect)
	}
	return Judgement{Status: Inconclusive, Summary: "a lost message could not be detected: " + loss.Evidence}
}

// undecidedWrites returns the findings that a write differs, or that a listed effect was not compared.
func (t *Trial) undecidedWrites() []result.Finding {
	codes := []string{result.CodeWritesDiffer, result.CodeEffectNotCompared, result.CodeFollowUpUndecided}
	listsEffects := t.Profile.ComparesWrites() && len(t.Profile.Service.Writes.Effects) > 0
	// steady-load is itself the reference, and reordered events may rightly write other rows.
	needsComparison := t.Name != SteadyLoad && t.Name != Reordering
	if listsEffects && needsComparison {
		codes = append(codes, result.CodeCommitsUnread)
	}
	return t.findingsWhere(func(f result.Finding) bool { return slices.Contains(codes, f.Code) })
}

// mayRetryForEver reports whether a longer drain would tell if the service gives up on poison messages.
func (t *Trial) mayRetryForEver(loops result.Check) bool {
	return t.Name == PoisonMessage && loops.Status == result.CheckUnknown && !t.Result.Observed.Lacks(result.SeeDeliveries)
}

func (t *Trial) findingsWhere(keep func(result.Finding) bool) []result.Finding {
	return slices.DeleteFunc(slices.Clone(t.Result.Findings), func(f result.Finding) bool { return !keep(f) })
}

// failureDiagnoses returns the diagnoses that explain a failure.
func (t *Trial) failureDiagnoses() []result.Finding {
	return t.findingsWhere(func(f result.Finding) bool {
		isDiagnosedError := f.Severity == result.Error && result.IsDiagnosis(f.Code)
		isAvoidableLoop := f.Code == result.CodeRequeueLoop && !t.blocksQueue // a blocked queue leaves no other choice
		return isDiagnosedError || isAvoidableLoop
	})
}

// asFindings returns a finding for each failed check, unless a diagnosis or a missed threshold already reports it.
func (t *Trial) asFindings(failed result.Checks) (all []result.Finding) {
	for _, c := range failed {
		diagnosed := slices.ContainsFunc(t.failureDiagnoses(), func(f result.Finding) bool { return f.Code == c.Finding.Code })
		isThreshold := slices.ContainsFunc(t.Result.Thresholds, func(o result.ThresholdOutcome) bool { return o.Expression == c.Name })
		if !diagnosed && !isThreshold {
			c.Finding.Severity = result.Error
			c.Finding.Code = result.CodeExpectation
			all = append(all, c.Finding)
		}
	}
	return all
}

// failWith returns a failed judgement, which lists the diagnoses before the symptoms. The first of them is its summary.
// If a consumer broke a guarantee without a diagnosis, that is the run's account, such as "of 500 messages, 3 lost".
func (t *Trial) failWith(symptoms []result.Finding) Judgement {
	j := judgementFor(Fail, append(t.failureDiagnoses(), symptoms...)...)
	j.Problems = t.problemsOf(j.Failures)
	// The account counts lost messages and wrong effects, but not events that were applied out of order.
	accountShowsFailure := t.Result.BrokeGuarantee() && !t.isProducer() && !t.Result.HasFinding(result.CodeOrderViolations, result.CodeGivenUp)
	if accountShowsFailure && len(t.failureDiagnoses()) == 0 {
		j.Summary = describe.OutcomeSentence(t.Result)
		j.SummaryIsFirstFailure = false
	}
	return j
}

// problemsOf returns the problems of the run as if these findings were its only errors.
func (t *Trial) problemsOf(failures []result.Finding) []result.Problem {
	res := *t.Result
	res.Verdict = result.Fail
	res.Findings = slices.Clone(failures)
	for i := range res.Findings {
		res.Findings[i].Severity = result.Error
	}
	return describe.Problems(&res)
}

// invalidReason returns why the run proves nothing about the service, or "" if it is valid. A failed publish is such a
// reason only for a consumer, whose messages spillway publishes. A producer's publishes are what the drill judges.
func (t *Trial) invalidReason() string {
	res := t.Result
	m := &t.Result.Messages
	invalid := t.findingsWhere(t.invalidatesRun)
	switch {
	case res.Interrupted():
		return "interrupted"
	case m.Returned > 0 && !t.isProducer():
		return result.Plural(m.Returned, "message") + " had no route to a queue: check message.exchange and message.routing_key"
	case len(invalid) > 0:
		return invalid[0].Message()
	case m.Confirmed < m.Offered && !t.isProducer():
		return "the broker confirmed only " + result.CountText(m.Confirmed) + " of " + result.Plural(m.Offered, "message")
	case m.NotAudited > 0:
		return result.Plural(m.NotAudited, "message") + " could not be audited"
	default:
		return ""
	}
}

// invalidatesRun reports whether a finding makes the drill inconclusive. A busy machine (IsHostIssue) does not, since
// it distorts only timings, which a drill does not judge.
func (t *Trial) invalidatesRun(f result.Finding) bool {
	if f.Code == result.CodeFaultFailed {
		// Stopping a server can fail for reasons unrelated to the service. Other faults are judged by whether they hit.
		return t.stopsServer
	}
	judgedElsewhere := []string{
		result.CodeThreshold, result.CodeExpectation, result.CodeFaultWithoutEvidence,
		result.CodeFaultMissing, result.CodeTooFewSamples, result.CodeDrainTooShort,
	}
	isExempt := f.IsHostIssue() || result.IsDiagnosis(f.Code) || slices.Contains(judgedElsewhere, f.Code)
	return f.Severity == result.Error && !isExempt
}

// AlignResult gives the run the verdict of the drill, so that its report does not contradict the suite.
func (j *Judgement) AlignResult(res *result.Result) {
	if j.Status == Pass || j.Status == Fail {
		res.Checks = slices.Clone(j.Checks)
	}
	switch {
	case j.Status == Pass:
		for i := range res.Findings {
			if res.Findings[i].Severity == result.Error {
				res.Findings[i].Severity = result.Warning
			}
		}
		res.Verdict = result.Pass
		res.Run.ExitCode = result.ExitPass
	case j.Status == Fail && res.Verdict != result.Fail:
		failure := j.Failures[0]
		others := slices.DeleteFunc(res.Findings, func(f result.Finding) bool { return f == failure })
		failure.Severity = result.Error
		res.Findings = append([]result.Finding{failure}, others...)
		res.Verdict = result.Fail
		res.Run.ExitCode = result.ExitMissed
	}
}

// Status is the result of one drill.
type Status string

// Statuses of a drill. Inconclusive means that the fault left no evidence, the measurement is
// invalid, or a required check is unknown. Such a drill is no failure, but its series cannot pass.
const (
	Pass         Status = "pass"
	Fail         Status = "fail"
	Inconclusive Status = "inconclusive"
	Skipped      Status = "skipped" // the drill does not apply to this service, machine or broker
)
