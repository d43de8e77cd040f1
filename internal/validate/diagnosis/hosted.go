package diagnosis

import (
	"fmt"
	"slices"

	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/validate/account"
)

// Hosted is what the run knows of a service on a broker without a wire observer.
type Hosted struct {
	Broker, Queue string
	BrokerFault   bool  // the broker itself may have lost messages
	Stalled       bool  // the service finished nothing for result.StallTime, and waited for no timer
	IdleRepeats   int64 // deliveries that were repeated after the service had finished its last message
	Timers        Timers
}

// hostedTexts has, by broker, how a message leaves its queue, how to keep it there, and how to end its retries.
var hostedTexts = map[string]struct{ removed, keep, limit string }{
	profile.BrokerKafka: {
		"the group committed past them", "turn off auto-commit, commit an offset only after its effect, and publish a record that fails to a retry or dead-letter topic first",
		"limit the attempts, and then publish the record to a dead-letter topic and commit its offset",
	},
	profile.BrokerJetStream: {
		"the service acked or terminated them",
		"ack after the commit, nak with a delay after an error, and publish a message to a dead-letter subject before you terminate it",
		"nak with a delay, and after a few deliveries publish the message to a dead-letter subject and terminate it",
	},
	profile.BrokerSQS: {
		"the service deleted them", "delete a message only after the commit, and leave one that fails to a redrive policy",
		"give the queue a redrive policy with a maxReceiveCount (sqs.redrive_policy), and let a retry wait",
	},
}

// MaxPoisonDeliveries is the number of deliveries per message from which a service counts as looping. A
// backoff would not reach it during a drill: a delay that doubles from 0.1 s needs 50 s for 10 deliveries.
const MaxPoisonDeliveries = 10

// Diagnose returns the defects that the audit and the broker's counts show.
func (h *Hosted) Diagnose(audit *Audit) (all []result.Finding) {
	var lost, stuck group
	var queued int64 // the stuck messages, and the applied but unacked ones, which the broker redelivers too
	oldestStuckIsBad := false
	for e := range audit.Exceptions {
		switch {
		case e.Problems&account.GivenUp != 0: // it is in no loop, and has a finding of its own
			continue
		case e.Problems&account.Lost != 0:
			lost.addMessage(audit.Bad(e.Seq))
		case e.Problems&account.Stuck != 0:
			if stuck.messages == 0 {
				oldestStuckIsBad = audit.Bad(e.Seq)
			}
			stuck.addMessage(audit.Bad(e.Seq))
		}
		if e.Problems&(account.Stuck|account.Unacked) != 0 {
			queued++
		}
	}
	texts := hostedTexts[h.Broker]
	add := func(code string, problem account.Problem, what, why, fix string) {
		all = append(all, result.Finding{Severity: result.ErrorIf(audit.Failing&problem != 0), Code: code, What: what, Why: why, Fix: fix})
	}
	lost.messages -= audit.Drops.Lost
	lost.bad = min(lost.bad, lost.messages)
	if lost.messages > 0 && !h.BrokerFault && !audit.Drops.Unknown {
		what := textIf(audit.LossIsLowerBound, "at least ") + lost.subjectText(true) + " lost from " + h.Queue
		add(result.CodeAckedWithoutEffect, account.Lost, what, texts.removed+" before the effect, or after an error", texts.keep+lost.discardAdvice())
	}
	switch {
	case stuck.messages > 0 && h.IdleRepeats >= MaxPoisonDeliveries*queued:
		what := fmt.Sprintf("%s delivered about %s times each from %s and never finished", stuck.subjectText(true), result.CountText(1+h.IdleRepeats/queued), h.Queue)
		add(result.CodeRequeueLoop, account.Stuck, what, "the service does not give up on a failing message", texts.limit)
	case oldestStuckIsBad && h.Stalled && h.Broker == profile.BrokerKafka: // that record heads its partition
		what := stuck.subjectText(true) + " left in " + h.Queue
		add(result.CodeRequeueLoop, account.Stuck, what, "the service does not get past an invalid record, which blocks its partition", texts.limit)
	}
	return slices.Concat(all, h.diagnoseTimers(), h.warnOfTerminated(audit))
}

// warnOfTerminated returns a warning if the service has terminated invalid messages that no queue has kept.
func (h *Hosted) warnOfTerminated(audit *Audit) []result.Finding {
	n := int64(len(audit.Discarded))
	if n == 0 {
		return nil
	}
	terminated := group{messages: n, bad: n}
	return []result.Finding{{
		Severity: result.Warning, Code: result.CodeAckedWithoutEffect,
		What: terminated.subjectText(true) + " terminated in " + h.Queue + ", and kept nowhere",
		Fix:  "publish a message to a dead-letter subject before you terminate it" + terminated.discardAdvice(),
	}}
}
