package bottleneck

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"spillway/internal/profile"
	"spillway/internal/result"
)

// retryBudget is the advised number of retries per first attempt (Site Reliability Engineering,
// "Handling Overload").
const retryBudget = 0.1

// metastableRetries applies if retries alone keep the system overloaded after a fault.
func metastableRetries(r *run) *finding {
	if r.result.RetryStorm.Outcome != result.StormMetastable || r.retriedShare < significant {
		return nil
	}
	a := advice{text: "Set a retry budget that all messages share."}
	ratio := r.profile.Retry.Tokens.Ratio
	allowsTooMany := ratio == 0 || ratio > retryBudget
	if !r.profile.Service.Configured() && allowsTooMany {
		a.addSetting("retry.tokens.ratio", retryBudget)
		a.addSetting("retry.tokens.floor", 1)
	}
	return &finding{
		names: []string{result.BottleneckRetries}, advice: a, causedByProfile: true,
		evidence: fmt.Sprintf("%s of the attempts fail and are retried, and throughput did not recover after the fault.", percentText(r.retriedShare)),
	}
}

// callsTimeOut applies if most attempts of the built-in workers time out, since their own work takes too long. With
// classes, the calls of one may hang, and a longer timeout would then take the handlers from the others.
func callsTimeOut(r *run) *finding {
	timeout := r.profile.Workers.HandlerTimeout.Seconds()
	if r.profile.Service.Configured() || len(r.profile.Load.Classes) > 0 || !r.result.MostFailuresTimedOut() || r.callWork() < timeout {
		return nil
	}
	a := advice{text: "Give a call more time, or less work."}
	a.addSetting("workers.handler_timeout", profile.TimeoutFor(time.Duration(r.callWork()*float64(time.Second))).String())
	return &finding{
		names: []string{result.BottleneckRetries}, advice: a, causedByProfile: true,
		evidence: fmt.Sprintf("A call takes %s on average, and the handler's timeout ends it after %s.", formatSeconds(r.callWork()), formatSeconds(timeout)),
	}
}

// orRetries wraps the rule for a resource of the built-in workers with addRetries.
func orRetries(resource rule[*workerRun]) rule[*workerRun] {
	return func(r *workerRun) *finding {
		f := resource(r)
		r.addRetries(f)
		return f
	}
}

// addRetries adds retries as a candidate to the finding about a resource, if the run has many. If the resource would
// keep up without the retries, they become the only candidate. f may be nil.
func (r *run) addRetries(f *finding) {
	if f == nil || r.retriedShare < significant || slices.Contains(f.names, result.BottleneckMaxUnacked) { // it says so itself
		return
	}
	f.evidence = joinSentences(fmt.Sprintf("%s, so a message takes %s attempts.",
		r.retriedAttemptsText(), numberText(1/(1-r.retriedShare))), f.evidence)
	fix := r.retryRemedy() + ", or add capacity for the retries."
	if f.shared {
		fix = r.retryRemedy() + "."
	}
	f.advice.text = joinSentences(fix, f.advice.text)
	if r.attemptRate >= r.offeredRate && r.profile.Load.TotalBacklog() == 0 && !r.isWhileWaiting {
		f.names = nil
	}
	f.names = append(f.names, result.BottleneckRetries)
}

// sleepingRetries applies if the handlers are full because they sleep through the retry delays.
func sleepingRetries(r *workerRun) *finding {
	if r.profile.Topology.Strategy != "sleep" {
		return nil
	}

	areHandlersFull := r.handlerOccupiedShare() >= saturated
	retriesDominate := orNaN(r.util.Retries) >= dominant && r.wait.retry >= r.work
	if !areHandlersFull || !retriesDominate {
		return nil
	}

	a := advice{text: "Fix the failures, or let messages wait for their retry in the broker."}
	a.addSetting("topology.strategy", "ttl-tiers")
	return &finding{
		names: []string{result.BottleneckRetries}, advice: a, causedByProfile: true,
		evidence: fmt.Sprintf("Handlers spend %s of their time in failed attempts and sleeping between attempts%s.",
			percentText(*r.util.Retries), r.whileWaitingText()),
	}
}

// retryDelays applies if enough attempts fail that the retry delays are a large part of the total
// time.
func retryDelays(r *run) *finding {
	f := &finding{
		names: []string{result.BottleneckRetries}, causedByProfile: true,
		evidence: fmt.Sprintf("%s, and a message spends %s in retry delays on average.", r.retriedAttemptsText(), formatSeconds(r.wait.retry)),
		advice:   advice{text: r.retryRemedy() + ". Shorter delays lower the latency, but make the retry storm after an outage larger."},
	}
	if b := r.result.Batches; b != nil && float64(b.InnocentRetried) >= significant*float64(r.result.Messages.RetriesScheduled) {
		f.advice.text = "Fail only the message that is at fault, if the bulk call can tell which."
		f.advice.addSetting("workers.batch.on_failure", profile.FailEach)
	} else if !r.profile.Service.Configured() {
		const divisor = 4
		var tiers []string
		for _, t := range r.profile.Topology.Tiers {
			tiers = append(tiers, profileDuration(t.Seconds()/divisor))
		}
		f.advice.addSetting("topology.tiers", "["+strings.Join(tiers, ",")+"]")
	} else if r.profile.Broker == profile.BrokerRabbitMQ { // messages expire only at the head of a queue (RabbitMQ, "Time-To-Live and Expiration")
		f.advice.text = "Fix the failures. If different delays share a retry queue, short ones wait behind long ones: give each its own queue."
	}
	return f
}
