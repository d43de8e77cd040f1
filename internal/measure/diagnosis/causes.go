package diagnosis

import (
	"spillway/internal/measure/ledger"
	"spillway/internal/result"
)

// cause is one way in which a service harms messages, or risks doing so. Several causes share a
// finding code. Findings are reported in this order.
type cause int

const (
	unknown cause = iota

	lostByAutoAck
	lostByAck
	lostByReject
	lostAsDeadLetter
	lostAfterRequeue
	lostInRequeueLoop
	lostInCrashLoop
	copyWasReturned
	copyWasNacked
	copyClosedChannel
	copyWasDropped
	copyVanished

	doubledByPublish
	doubledByRedelivery
	doubledByRetry
	doubledInOneDelivery
	doubled

	stuckInCrashLoop
	stuckInRequeueLoop
	heldUnsettled
	withoutConsumer
	withoutEffect

	withoutEffectAfterRetry
	parkedAfterCrashLoop
	hotLoop
	usesAutoAck
	ackedBeforeConfirm
	unlimitedPrefetch

	numCauses
)

// kinds has the finding code of each cause, and the problem that it explains. A risk has no
// problem.
var kinds = [numCauses]struct {
	code    string
	problem ledger.Problem
}{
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
	doubledByPublish:        {result.CodeNotIdempotent, ledger.Duplicated},
	doubledByRedelivery:     {result.CodeNotIdempotent, ledger.Duplicated},
	doubledByRetry:          {result.CodeNotIdempotent, ledger.Duplicated},
	doubledInOneDelivery:    {result.CodeNotIdempotent, ledger.Duplicated},
	doubled:                 {result.CodeNotIdempotent, ledger.Duplicated},
	stuckInCrashLoop:        {result.CodeCrashLoop, ledger.Stuck},
	stuckInRequeueLoop:      {result.CodeRequeueLoop, ledger.Stuck},
	heldUnsettled:           {result.CodePrefetchStalled, ledger.Stuck},
	withoutConsumer:         {result.CodeNoReconnect, ledger.Stuck},
	withoutEffect:           {result.CodeClaimedWithoutEffect, ledger.WithoutEffect},
	withoutEffectAfterRetry: {code: result.CodeClaimedWithoutEffect},
	parkedAfterCrashLoop:    {code: result.CodeCrashLoop},
	hotLoop:                 {code: result.CodeRequeueLoop},
	usesAutoAck:             {code: result.CodeAutoAck},
	ackedBeforeConfirm:      {code: result.CodeAckBeforeConfirm},
	unlimitedPrefetch:       {code: result.CodeUnlimitedPrefetch},
}

func (c cause) concernsRoute() bool { return kinds[c].code == result.CodeRetryUnroutable }
