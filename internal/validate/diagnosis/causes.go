package diagnosis

import (
	"spillway/internal/result"
	"spillway/internal/validate/account"
)

// cause is one way in which a service loses, duplicates or stalls messages, or risks doing so.
// Several causes share a finding code. Findings are reported in this order.
type cause int

const (
	unknownCause cause = iota

	lostWithQueue
	lostByAutoAck
	lostByAck
	lostAfterCommit // a commit names the message, and service.done does not report it
	lostByJob
	lostAsLate
	lostEvent // the message is committed, and the event of service.done.event never came
	lostByReject
	lostAsDeadLetter
	lostAfterRequeue
	lostInRequeueLoop
	lostInCrashLoop
	lostByHeartbeats
	// The service republished the message, such as for a retry, and acked the original, but the
	// copy was lost.
	copyWasReturned
	copyWasNacked
	copyClosedChannel
	copyWasDropped
	copyVanished

	duplicatedByPublish
	duplicatedByRedelivery
	duplicatedByRetry
	duplicatedInOneDelivery
	duplicated

	stuckByHeartbeats
	stuckInCrashLoop
	stuckInRequeueLoop
	stuckAfterTimeout
	heldUnsettled
	withoutConsumer
	withoutEffect // recorded as handled, but its business effect is missing

	withoutEffectAfterRetry
	parkedAfterCrashLoop
	releasedByHeartbeats
	blockedByAlarm
	heldUntilTimeout
	hotLoop
	beyondDeliveryLimit
	usesAutoAck
	ackedBeforeConfirm
	unlimitedPrefetch

	numCauses
)

// causeKinds has the finding code of each cause, and the problem that it explains. A cause that is only
// a risk has no account.Problem.
var causeKinds = [numCauses]struct {
	code    string
	problem account.Problem
}{
	lostWithQueue:           {result.CodeTransientQueue, account.Lost},
	lostByAutoAck:           {result.CodeAutoAck, account.Lost},
	lostByAck:               {result.CodeAckedWithoutEffect, account.Lost},
	lostAfterCommit:         {result.CodeAckedWithoutEffect, account.Lost},
	lostByJob:               {result.CodeAckedWithoutEffect, account.Lost},
	lostAsLate:              {result.CodeAckedWithoutEffect, account.Lost},
	lostEvent:               {result.CodeEventOnlyInMemory, account.Lost},
	lostByReject:            {result.CodeRejectedWithoutDeadLetter, account.Lost},
	lostAsDeadLetter:        {result.CodeRejectedWithoutDeadLetter, account.Lost},
	lostAfterRequeue:        {result.CodeRejectedWithoutDeadLetter, account.Lost},
	lostInRequeueLoop:       {result.CodeRequeueLoop, account.Lost},
	lostInCrashLoop:         {result.CodeCrashLoop, account.Lost},
	lostByHeartbeats:        {result.CodeMissedHeartbeats, account.Lost},
	copyWasReturned:         {result.CodeRetryUnroutable, account.Lost},
	copyWasNacked:           {result.CodeRetryUnroutable, account.Lost},
	copyClosedChannel:       {result.CodeRetryUnroutable, account.Lost},
	copyWasDropped:          {result.CodeRetryUnroutable, account.Lost},
	copyVanished:            {result.CodeRetryUnroutable, account.Lost},
	duplicatedByPublish:     {result.CodeNotIdempotent, account.Duplicated},
	duplicatedByRedelivery:  {result.CodeNotIdempotent, account.Duplicated},
	duplicatedByRetry:       {result.CodeNotIdempotent, account.Duplicated},
	duplicatedInOneDelivery: {result.CodeNotIdempotent, account.Duplicated},
	duplicated:              {result.CodeNotIdempotent, account.Duplicated},
	stuckByHeartbeats:       {result.CodeMissedHeartbeats, account.Stuck},
	stuckInCrashLoop:        {result.CodeCrashLoop, account.Stuck},
	stuckInRequeueLoop:      {result.CodeRequeueLoop, account.Stuck},
	stuckAfterTimeout:       {result.CodeConsumerTimeout, account.Stuck},
	heldUnsettled:           {result.CodePrefetchStalled, account.Stuck},
	withoutConsumer:         {result.CodeNoReconnect, account.Stuck},
	withoutEffect:           {result.CodeClaimedWithoutEffect, account.WithoutEffect},
	withoutEffectAfterRetry: {code: result.CodeClaimedWithoutEffect},
	parkedAfterCrashLoop:    {code: result.CodeCrashLoop},
	releasedByHeartbeats:    {code: result.CodeMissedHeartbeats},
	blockedByAlarm:          {code: result.CodeConsumerBlocked},
	heldUntilTimeout:        {code: result.CodeConsumerTimeout},
	hotLoop:                 {code: result.CodeRequeueLoop},
	beyondDeliveryLimit:     {code: result.CodeDeliveryLimit},
	usesAutoAck:             {code: result.CodeAutoAck},
	ackedBeforeConfirm:      {code: result.CodeAckBeforeConfirm},
	unlimitedPrefetch:       {code: result.CodeUnlimitedPrefetch},
}

// isLostCopy reports whether the cause is a republished copy that was lost.
func (c cause) isLostCopy() bool { return causeKinds[c].code == result.CodeRetryUnroutable }

// closesChannel reports whether the cause is one message that takes the prefetched ones with it.
func (c cause) closesChannel() bool {
	code := causeKinds[c].code
	return code == result.CodeCrashLoop || code == result.CodeMissedHeartbeats
}
