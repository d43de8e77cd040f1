package result

import (
	"slices"
	"strings"
)

// Codes of diagnoses: findings that name a defect of a user's service. A diagnosis is an error if
// the harm that it explains fails the run, else a warning. It never decides the verdict. Its
// message has the form "what happened: cause; remedy".
const (
	CodeAutoAck                   = "auto-ack"
	CodeAckedWithoutEffect        = "acked-without-effect"
	CodeRejectedWithoutDeadLetter = "rejected-without-dead-letter"
	CodeRetryUnroutable           = "retry-unroutable"
	CodeRequeueLoop               = "requeue-loop"
	CodePrefetchStalled           = "prefetch-stalled"
	CodeNoReconnect               = "no-reconnect"
	CodeCrashLoop                 = "crash-loop"
	CodeNotIdempotent             = "not-idempotent"
	CodeClaimedWithoutEffect      = "claimed-without-effect"
	CodeNoIdempotencyKey          = "no-idempotency-key"
	CodeKeyChangesOnRetry         = "key-changes-on-retry"
	CodeConsumerTimeout           = "consumer-timeout"
	CodeTransientQueue            = "transient-queue"

	// These are about a producer. The first five are warnings until they have lost an event.
	CodeNoConfirms             = "no-confirms"
	CodeNotMandatory           = "not-mandatory"
	CodeTransient              = "transient"
	CodeNoEventID              = "no-event-id"
	CodeRequestsBlocked        = "requests-blocked"
	CodePublishedBeforeCommit  = "published-before-commit"
	CodeAcceptedWithoutCommit  = "accepted-without-commit"
	CodeLateCommitSkipped      = "late-commit-skipped"
	CodeUnconfirmedNotRepeated = "unconfirmed-not-repeated"
	CodeEventOnlyInMemory      = "event-only-in-memory"
	CodeIDChangesOnRetry       = "id-changes-on-retry"
	CodeNackIgnored            = "nack-ignored"
	CodeReturnIgnored          = "return-ignored"

	// These are always warnings. The cause of CodeBrokerRefused may be in the set-up of the run.
	CodeBrokerRefused     = "broker-refused"
	CodeUnlimitedPrefetch = "unlimited-prefetch"
	CodeAckBeforeConfirm  = "ack-before-confirm"
	CodeAckBeforeCommit   = "ack-before-commit"
)

// DiagnosisCodes lists the codes of all diagnoses.
func DiagnosisCodes() []string {
	return []string{
		CodeAutoAck, CodeAckedWithoutEffect, CodeRejectedWithoutDeadLetter, CodeRetryUnroutable, CodeRequeueLoop, CodePrefetchStalled,
		CodeNoReconnect, CodeCrashLoop, CodeNotIdempotent, CodeClaimedWithoutEffect, CodeUnlimitedPrefetch, CodeAckBeforeConfirm,
		CodeConsumerTimeout, CodeBrokerRefused, CodeAckBeforeCommit, CodeTransientQueue, CodeNoIdempotencyKey, CodeKeyChangesOnRetry,
		CodeNoConfirms, CodeNotMandatory, CodeTransient, CodeNoEventID, CodeRequestsBlocked, CodePublishedBeforeCommit, CodeAcceptedWithoutCommit,
		CodeLateCommitSkipped, CodeUnconfirmedNotRepeated, CodeEventOnlyInMemory, CodeIDChangesOnRetry, CodeNackIgnored, CodeReturnIgnored,
	}
}

// IsDiagnosis reports whether a finding with the code names a defect of a user's service.
func IsDiagnosis(code string) bool { return slices.Contains(DiagnosisCodes(), code) }

// Diagnoses returns the findings that name a defect of a user's service, errors first.
func (r *Result) Diagnoses() []Finding {
	return slices.DeleteFunc(slices.Clone(r.Findings), func(f Finding) bool { return !IsDiagnosis(f.Code) })
}

// Headline returns the first clause of the message: what happened, and for a diagnosis why.
func (f Finding) Headline() string {
	headline, _, _ := strings.Cut(f.Message, "; ")
	return headline
}

// Remedy returns the part of the message after its headline, or "" if there is none.
func (f Finding) Remedy() string {
	_, remedy, _ := strings.Cut(f.Message, "; ")
	return remedy
}
