package diagnosis

import (
	"spillway/internal/observe/ledger"
	"spillway/internal/result"
)

// cause is one way in which a service loses, duplicates or stalls messages, or risks doing so.
// Several causes share a finding code. Findings are reported in this order.
type cause int

const (
	unknownCause cause = iota

	lostWithQueue
	lostByAutoAck
	lostByAck
	lostByReject
	lostAsDeadLetter
	lostAfterRequeue
	lostInRequeueLoop
	lostInCrashLoop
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

	stuckInCrashLoop
	stuckInRequeueLoop
	stuckAfterTimeout
	heldUnsettled
	withoutConsumer
	withoutEffect // recorded as handled, but its business effect is missing

	withoutEffectAfterRetry
	parkedAfterCrashLoop
	heldUntilTimeout
	hotLoop
	usesAutoAck
	ackedBeforeConfirm
	unlimitedPrefetch

	numCauses
)

// kinds has the finding code of each cause, and the problem that it explains. A cause that is only
// a risk has no ledger.Problem.
var kinds = [numCauses]struct {
	code    string
	problem ledger.Problem
}{
	lostWithQueue:           {result.CodeTransientQueue, ledger.Lost},
	lostByAutoAck:           {result.CodeAutoAck, ledger.Lost},
	lostByAck:               {result.CodeAckedWithoutEffect, ledger.Lost},
	lostByReject:            {result.CodeRejectedWithoutDeadLetter, ledger.Lost},
	lostAsDeadLetter:        {result.CodeRejectedWithoutDeadLetter, ledger.Lost},
	lostAfterRequeue:        {result.CodeRejectedWithoutDeadLetter, ledger.Lost},
	lostInRequeueLoop:       {result.CodeRequeueLoop, ledger.Lost},
	lostInCrashLoop:         {result.CodeCrashLoop, ledger.Lost},
	copyWasReturned:         {result.CodeRetryUnroutable, ledger.Lost},
	copyWasNacked:           {result.CodeRetryUnroutable, ledger.Lost},
	copyClosedChannel:       {result.CodeRetryUnroutable, ledger.Lost},
	copyWasDropped:          {result.CodeRetryUnroutable, ledger.Lost},
	copyVanished:            {result.CodeRetryUnroutable, ledger.Lost},
	duplicatedByPublish:     {result.CodeNotIdempotent, ledger.Duplicated},
	duplicatedByRedelivery:  {result.CodeNotIdempotent, ledger.Duplicated},
	duplicatedByRetry:       {result.CodeNotIdempotent, ledger.Duplicated},
	duplicatedInOneDelivery: {result.CodeNotIdempotent, ledger.Duplicated},
	duplicated:              {result.CodeNotIdempotent, ledger.Duplicated},
	stuckInCrashLoop:        {result.CodeCrashLoop, ledger.Stuck},
	stuckInRequeueLoop:      {result.CodeRequeueLoop, ledger.Stuck},
	stuckAfterTimeout:       {result.CodeConsumerTimeout, ledger.Stuck},
	heldUnsettled:           {result.CodePrefetchStalled, ledger.Stuck},
	withoutConsumer:         {result.CodeNoReconnect, ledger.Stuck},
	withoutEffect:           {result.CodeClaimedWithoutEffect, ledger.WithoutEffect},
	withoutEffectAfterRetry: {code: result.CodeClaimedWithoutEffect},
	parkedAfterCrashLoop:    {code: result.CodeCrashLoop},
	heldUntilTimeout:        {code: result.CodeConsumerTimeout},
	hotLoop:                 {code: result.CodeRequeueLoop},
	usesAutoAck:             {code: result.CodeAutoAck},
	ackedBeforeConfirm:      {code: result.CodeAckBeforeConfirm},
	unlimitedPrefetch:       {code: result.CodeUnlimitedPrefetch},
}

// isLostCopy reports whether the cause is a republished copy that was lost.
func (c cause) isLostCopy() bool { return kinds[c].code == result.CodeRetryUnroutable }
