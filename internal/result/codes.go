package result

import "slices"

// Kind is the group of a finding code.
type Kind uint8

// The kinds. The zero value is that of a code that this version does not know.
const (
	KindViolation    Kind = iota + 1 // a violated guarantee
	KindMiss                         // a missed threshold or expectation
	KindInvalidity                   // the measurement cannot be trusted
	KindOwnLimit                     // spillway itself, not the system under test, was the bottleneck
	KindInterference                 // a machine that spillway ran on distorted the timings
	KindDiagnosis                    // a defect of a user's service, or a mistake in a profile; it explains an error, and never decides the verdict
	KindObservation                  // what could not be observed of a user's service
	KindRemark                       // any other warning or note
)

// Codes is the table of all finding codes. docs/reference/findings.md explains each.
var Codes = map[Kind][]string{
	KindViolation: {
		CodeAcceptedWithoutOrder, CodeChangedEventID, CodeDuplicateEffects, CodeEventWithoutOrder, CodeEventsMismatch, CodeLost,
		CodeMissingEffects, CodeOrderViolations, CodeOrderWithoutEvent, CodeRemoteDuplicates, CodeRemoteMissing, CodeRowsSkipped,
		CodeSecondOrder, CodeGivenUp, CodeSubscriberMissed,
	},
	KindMiss: {
		CodeExpectation, CodeThreshold,
	},
	KindInvalidity: {
		CodeAccount, CodeAuditor, CodeBacklogIncomplete, CodeDrainTooShort, CodeEventPending, CodeFaultFailed, CodeFaultMissing,
		CodeFaultWithoutEvidence, CodeInstanceGone, CodeInterrupted, CodeNeverConnected, CodeNotReconnected, CodeOutOfTime,
		CodeRecorderOverflow, CodeRedriveEnded, CodeRelayDied, CodeServerDied, CodeTooFewSamples, CodeReferenceFailed,
		CodeWorkerDied, CodeRequestUndecided,
	},
	KindOwnLimit: {
		CodeGeneratorLagged, CodeGoroutinesWaited, CodeOwnCPU, CodePublisherSlow, CodeThreadsWaited, CodeThrottledCPU,
	},
	KindInterference: {
		CodeClockStepped, CodeClocksApart, CodeEventsLate, CodeGCPauses, CodeProbeGap, CodeStolenCPU,
	},
	KindDiagnosis: {
		CodeAcceptedWithoutCommit, CodeAckBeforeCommit, CodeAckBeforeConfirm, CodeAckedWithoutEffect, CodeAutoAck, CodeBrokerRefused,
		CodeClaimedWithoutEffect, CodeConsumerTimeout, CodeCrashLoop, CodeEventOnlyInMemory, CodeIDChangesOnRetry,
		CodeKeyChangesOnRetry, CodeLateCommitSkipped, CodeNackIgnored, CodeNoConfirms, CodeNoEventID, CodeNoIdempotencyKey,
		CodeNoReconnect, CodeNotIdempotent, CodeNotMandatory, CodePrefetchStalled, CodePublishedBeforeCommit,
		CodeRejectedWithoutDeadLetter, CodeRequestsBlocked, CodeRequeueLoop, CodeRetryUnroutable, CodeReturnIgnored, CodeTransient,
		CodeTransientQueue, CodeUnconfirmedNotRepeated, CodeUnlimitedPrefetch,
		CodeAttemptsUsedUp, CodeConnectionReused, CodeKeyShared, CodeMarkedBeforeConfirm, CodeSeparateCommits, CodeStaleClaim,
		CodeHeadOfLineBlocking, CodeDeliveryLimit, CodeChannelClosed, CodeInstancesRace,
		CodeDroppedByBroker, CodeMissedHeartbeats, CodeConsumerBlocked,
	},
	KindObservation: {
		CodeBadNotJudged, CodeCommitsUnread, CodeDefinitionsOmitted, CodeEffectsNotChecked, CodeEffectsUnread, CodeEventKinds,
		CodeEventsUnnamed, CodeEventsWithoutID, CodeFaultUnseen, CodeForeignEvents, CodeLeftBehind, CodeNoEvents, CodeNoKnownID,
		CodeNoKnownOrder, CodeNotRead, CodeRowTimesOff, CodeServiceEnded, CodeServiceUnseen, CodeSetupSuspect, CodeStatementsUnread,
		CodeWireIncomplete, CodeWritesDiffer, CodeEffectNotCompared, CodeAsynchronousCommit, CodeNotShortened, CodeLoggedError,
		CodeConstraintViolations, CodeRowSecurityBypassed, CodeFollowUpUndecided, CodeVersionWithoutEffect,
	},
	KindRemark: {
		CodeAdapted, CodeBrokerRetries, CodeBrokerThrottled, CodeVisibilityRefused, CodeClosedLoad, CodeCommandFailed, CodeDisconnected, CodeEffectConflict,
		CodeEffectKeyFormat, CodeEffectsFailed, CodeEventsNotRelayed, CodeFellBehind, CodeForeign, CodeForgotten,
		CodeHeldByBroker, CodeLiteralValues, CodeMaskedSecret, CodeMembersRemoved, CodeMetastable, CodeNegativeDurations,
		CodeNotDrained, CodeOrder, CodeOrdersRefused, CodePublishesFailed, CodeQuota, CodeRemoteNotAudited,
		CodePriorityIgnored, CodeSerializationFailures, CodeStandIn, CodeStaticMembers, CodeTimelinesUnsaved, CodeTracesUnsent, CodeUnscaledTimer,
		CodeSettingIgnored, CodeDepthUnread, CodeLateRetries, CodeManagementUnread,
	},
}

// KindOf returns the kind of a finding code.
func KindOf(code string) Kind {
	for kind, codes := range Codes {
		if slices.Contains(codes, code) {
			return kind
		}
	}
	return 0
}

// The finding codes. Users' scripts match their values.
const (
	CodeAcceptedWithoutCommit     = "accepted-without-commit"
	CodeAcceptedWithoutOrder      = "accepted-without-order"
	CodeAccount                   = "account"
	CodeAckBeforeCommit           = "ack-before-commit"
	CodeAckBeforeConfirm          = "ack-before-confirm"
	CodeAckedWithoutEffect        = "acked-without-effect"
	CodeAdapted                   = "adapted"
	CodeAttemptsUsedUp            = "attempts-used-up"
	CodeAuditor                   = "auditor"
	CodeAutoAck                   = "auto-ack"
	CodeBacklogIncomplete         = "backlog-incomplete"
	CodeBadNotJudged              = "bad-not-judged"
	CodeBrokerRefused             = "broker-refused"
	CodeBrokerRetries             = "broker-retries"
	CodeVisibilityRefused         = "visibility-refused"
	CodeBrokerThrottled           = "broker-throttled"
	CodeChangedEventID            = "changed-event-id"
	CodeClaimedWithoutEffect      = "claimed-without-effect"
	CodeClockStepped              = "clock-stepped"
	CodeClocksApart               = "clocks-apart"
	CodeClosedLoad                = "closed-load"
	CodeCommandFailed             = "command-failed"
	CodeCommitsUnread             = "commits-unread"
	CodeConnectionReused          = "connection-reused"
	CodeConsumerBlocked           = "consumer-blocked"
	CodeConsumerTimeout           = "consumer-timeout"
	CodeCrashLoop                 = "crash-loop"
	CodeChannelClosed             = "channel-closed"
	CodeInstancesRace             = "instances-race"
	CodeDefinitionsOmitted        = "definitions-omitted"
	CodeDisconnected              = "disconnected"
	CodeDrainTooShort             = "drain-too-short"
	CodeDroppedByBroker           = "dropped-by-broker"
	CodeDuplicateEffects          = "duplicate-effects"
	CodeEffectConflict            = "effect-conflict"
	CodeEffectKeyFormat           = "effect-key-format"
	CodeEffectsFailed             = "effects-failed"
	CodeEffectsNotChecked         = "effects-not-checked"
	CodeEffectsUnread             = "effects-unread"
	CodeEventKinds                = "event-kinds"
	CodeEventOnlyInMemory         = "event-only-in-memory"
	CodeEventPending              = "event-pending"
	CodeEventWithoutOrder         = "event-without-order"
	CodeEventsLate                = "events-late"
	CodeEventsMismatch            = "events-mismatch"
	CodeEventsNotRelayed          = "events-not-relayed"
	CodeEventsUnnamed             = "events-unnamed"
	CodeEventsWithoutID           = "events-without-id"
	CodeExpectation               = "expectation"
	CodeFaultFailed               = "fault-failed"
	CodeFaultMissing              = "fault-missing"
	CodeFaultUnseen               = "fault-unseen"
	CodeFaultWithoutEvidence      = "fault-without-mark"
	CodeFellBehind                = "fell-behind"
	CodeFollowUpUndecided         = "follow-up-undecided"
	CodeForeign                   = "foreign"
	CodeForeignEvents             = "foreign-events"
	CodeForgotten                 = "forgotten"
	CodeGCPauses                  = "gc-pauses"
	CodeGeneratorLagged           = "generator-lagged"
	CodeGivenUp                   = "given-up"
	CodeGoroutinesWaited          = "goroutines-waited"
	CodeHeadOfLineBlocking        = "head-of-line-blocking"
	CodeHeldByBroker              = "held-by-broker"
	CodeIDChangesOnRetry          = "id-changes-on-retry"
	CodeInstanceGone              = "instance-gone"
	CodeInterrupted               = "interrupted"
	CodeKeyChangesOnRetry         = "key-changes-on-retry"
	CodeKeyShared                 = "key-shared"
	CodeLateCommitSkipped         = "late-commit-skipped"
	CodeLeftBehind                = "left-behind"
	CodeLiteralValues             = "literal-values"
	CodeLoggedError               = "logged-error"
	CodeConstraintViolations      = "constraint-violations"
	CodeLost                      = "lost"
	CodeMarkedBeforeConfirm       = "marked-before-confirm"
	CodeMaskedSecret              = "masked-secret"
	CodeMembersRemoved            = "members-removed"
	CodeMetastable                = "metastable"
	CodeMissedHeartbeats          = "missed-heartbeats"
	CodeMissingEffects            = "missing-effects"
	CodeNackIgnored               = "nack-ignored"
	CodeNegativeDurations         = "negative-durations"
	CodeNeverConnected            = "never-connected"
	CodeNoConfirms                = "no-confirms"
	CodeNoEventID                 = "no-event-id"
	CodeNoEvents                  = "no-events"
	CodeNoIdempotencyKey          = "no-idempotency-key"
	CodeNoKnownID                 = "no-known-id"
	CodeNoKnownOrder              = "no-known-order"
	CodeNoReconnect               = "no-reconnect"
	CodeNotDrained                = "not-drained"
	CodeNotIdempotent             = "not-idempotent"
	CodeNotMandatory              = "not-mandatory"
	CodeNotRead                   = "not-read"
	CodeNotReconnected            = "not-reconnected"
	CodeNotShortened              = "not-shortened"
	CodeOrder                     = "order"
	CodeOrderViolations           = "order-violations"
	CodeOrderWithoutEvent         = "order-without-event"
	CodeOrdersRefused             = "orders-refused"
	CodeOutOfTime                 = "out-of-time"
	CodeOwnCPU                    = "own-cpu"
	CodePrefetchStalled           = "prefetch-stalled"
	CodePriorityIgnored           = "priority-ignored"
	CodeSettingIgnored            = "setting-ignored"
	CodeDepthUnread               = "depth-unread"
	CodeLateRetries               = "late-retries"
	CodeManagementUnread          = "management-unread"
	CodeProbeGap                  = "probe-gap"
	CodePublishedBeforeCommit     = "published-before-commit"
	CodePublisherSlow             = "publisher-slow"
	CodePublishesFailed           = "publishes-failed"
	CodeQuota                     = "quota"
	CodeRecorderOverflow          = "recorder-overflow"
	CodeRedriveEnded              = "redrive-ended"
	CodeReferenceFailed           = "twin-failed"
	CodeRejectedWithoutDeadLetter = "rejected-without-dead-letter"
	CodeRelayDied                 = "relay-died"
	CodeRemoteDuplicates          = "remote-duplicates"
	CodeRemoteMissing             = "remote-missing"
	CodeRemoteNotAudited          = "remote-not-audited"
	CodeRequestUndecided          = "request-undecided"
	CodeRequestsBlocked           = "requests-blocked"
	CodeRequeueLoop               = "requeue-loop"
	CodeRetryUnroutable           = "retry-unroutable"
	CodeReturnIgnored             = "return-ignored"
	CodeRowTimesOff               = "row-times-off"
	CodeRowsSkipped               = "rows-skipped"
	CodeSecondOrder               = "second-order"
	CodeSeparateCommits           = "separate-commits"
	CodeSerializationFailures     = "serialization-failures"
	CodeServerDied                = "server-died"
	CodeServiceEnded              = "service-ended"
	CodeServiceUnseen             = "service-unseen"
	CodeSetupSuspect              = "setup-suspect"
	CodeStaleClaim                = "stale-claim"
	CodeStandIn                   = "stand-in"
	CodeStatementsUnread          = "statements-unread"
	CodeStaticMembers             = "static-members"
	CodeStolenCPU                 = "stolen-cpu"
	CodeSubscriberMissed          = "subscriber-missed"
	CodeThreadsWaited             = "threads-waited"
	CodeThreshold                 = "threshold"
	CodeThrottledCPU              = "throttled-cpu"
	CodeTimelinesUnsaved          = "timelines-unsaved"
	CodeTooFewSamples             = "too-few-samples"
	CodeTracesUnsent              = "traces-unsent"
	CodeTransient                 = "transient"
	CodeTransientQueue            = "transient-queue"
	CodeUnconfirmedNotRepeated    = "unconfirmed-not-repeated"
	CodeUnlimitedPrefetch         = "unlimited-prefetch"
	CodeUnscaledTimer             = "unscaled-timer"
	CodeVersionWithoutEffect      = "version-without-effect"
	CodeWireIncomplete            = "wire-incomplete"
	CodeWorkerDied                = "worker-died"
	CodeEffectNotCompared         = "effect-not-compared"
	CodeAsynchronousCommit        = "asynchronous-commit"
	CodeDeliveryLimit             = "delivery-limit"
	CodeRowSecurityBypassed       = "row-security-bypassed"
	CodeWritesDiffer              = "writes-differ"
)
