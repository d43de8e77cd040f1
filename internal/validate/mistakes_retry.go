package validate

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/workers/retry"
)

const (
	// loopRetries is the number of immediate retries that make a loop even if the message succeeds in
	// the end. The diagnosis of a user's service has the same limit.
	loopRetries = 10
	// minLoopMessages is the margin over chance: a loop needs this many messages more than twice
	// the number that random failures explain.
	minLoopMessages = 3
	// Sleeping handlers hold up other messages if they are busy for saturatedHandlers of the time,
	// and spend sleepingShare of that in failed attempts.
	saturatedHandlers = 0.8
	sleepingShare     = 0.5
	// outageShare is the share of failing attempts above which a fault counts as an outage.
	outageShare = 0.5
	// minBlockedSeconds is the shortest wait that counts as harm. A busy machine causes shorter ones.
	minBlockedSeconds = 0.5
)

// requeueLoop diagnoses retries without a delay during a failure that lasts. Attempts that fail at random
// are no evidence, since as many of them would fail after a delay.
func requeueLoop(res *result.Result, p *profile.Profile) *mistake {
	if !retriesAtOnce(&p.Topology) {
		return nil
	}
	m := &mistake{explains: []string{"retry_storm.amplification", "messages.redelivered"}}
	parked := parkedByLoop(res, p)
	looped := loopedMessages(res, p, loopRetries)
	switch {
	case parked > 0:
		m.What = "a requeue loop parked " + result.Plural(int(parked), "valid message")
		m.Why = "a failed message returned without a delay, so it used up its deliveries before the failure ended"
		m.explains = append(m.explains, "expect.parked", result.CheckParking, "messages.parked", "rates.parked")
	case looped > 0:
		m.What = fmt.Sprintf("a requeue loop retried %s at least %d times", result.Plural(int(looped), "message"), loopRetries)
		m.Why = "a failed message returned without a delay for as long as the failure lasted"
	default:
		return nil
	}
	m.Code = result.CodeRequeueLoop
	m.Fix = "retry after a delay"
	m.settings = slices.Concat(retryTiers(p), attemptsToOutlast(res, p))
	return m
}

// retriesAtOnce reports whether a failed message returns without a delay, as it may even with the delayed retry of
// RabbitMQ 4.3.
func retriesAtOnce(t *profile.Topology) bool {
	// The type "failed" does not delay a nack, and the type "returned" does not delay a reject.
	undelayed := map[string]string{"failed": profile.ReturnByNack, "returned": profile.ReturnByReject}[t.DelayedRetryType]
	bypassesDelay := t.Strategy == profile.StrategyDelayedRetry && t.ReturnBy == undelayed
	return t.Strategy == profile.StrategyRequeue || bypassesDelay
}

// parkedByLoop returns the number of messages that were parked after their last immediate retry.
func parkedByLoop(res *result.Result, p *profile.Profile) int64 {
	var parked int64
	retries := loopRetries // a loop cannot be longer than the lowest limit that has parked a message
	for reason, allowed := range map[retry.Reason]int{
		retry.DeliveryLimit: p.Topology.DeliveryLimit, retry.AttemptsExhausted: p.Retry.Attempts - 1, retry.UnknownExhausted: p.Retry.UnknownAttempts - 1,
	} {
		if n := res.Messages.ParkedByReason[string(reason)]; n > 0 && allowed > 0 {
			parked += n
			retries = min(retries, allowed)
		}
	}
	parked = min(parked, res.ValidEverParked()) // the reasons count each copy of a message
	looped := loopedMessages(res, p, retries)
	crashes := p.Workers.Fail.Dies > 0 || slices.ContainsFunc(p.Faults, func(f profile.Fault) bool { return f.Fail.Dies > 0 })
	if looped == 0 || crashes { // a message that crashes its handler is parked without a retry
		return min(parked, looped)
	}
	return parked
}

// loopedMessages returns the number of messages with that many retries or more, or 0 if the profile's
// random failures explain them.
func loopedMessages(res *result.Result, p *profile.Profile, retries int) (looped int64) {
	for key, messages := range res.Messages.RetriesPerMessage {
		if n, err := strconv.Atoi(key); err == nil && n >= retries {
			looped += messages
		}
	}
	fail := p.Workers.Fail
	remote := p.Effect.Service
	success := (1 - fail.Transient - fail.Unknown) * (1 - remote.Busy - remote.Down - remote.Unclear)
	byChance := float64(res.Messages.Offered) * math.Pow(1-success, float64(retries))
	if float64(looped) < minLoopMessages+2*byChance {
		return 0
	}
	return looped
}

// retryTiers returns the settings that make retries wait in one queue per delay.
func retryTiers(p *profile.Profile) []string {
	sets := []string{"topology.strategy=" + profile.StrategyTTLTiers}
	if p.Topology.ReturnBy == profile.ReturnByNack {
		sets = append(sets, "topology.return_by="+profile.ReturnByReject)
	}
	if p.Topology.DelayedRetryType != "all" {
		sets = append(sets, "topology.delayed_retry_type=all")
	}
	if p.Kafka.Group == profile.GroupShare {
		sets = append(sets, "kafka.group="+profile.GroupConsumer)
	}
	return sets
}

// attemptsToOutlast returns the settings, if any, with which the profile's delays outlast the longest fault.
func attemptsToOutlast(res *result.Result, p *profile.Profile) (sets []string) {
	const (
		margin      = 1.25 // a dependency needs some time after the end of its fault
		maxAttempts = 1000 // the limit of retry.attempts
	)
	var remaining float64
	for _, fault := range res.Faults {
		remaining = max(remaining, margin*(fault.EndSeconds-fault.StartSeconds))
	}
	attempts := 1
	for ; remaining > 0 && attempts < maxAttempts; attempts++ {
		remaining -= p.Topology.Delays(attempts - 1)[0].Seconds()
	}
	if attempts > p.Retry.Attempts {
		sets = append(sets, "retry.attempts="+strconv.Itoa(attempts))
	}
	if attempts > p.Retry.UnknownAttempts && res.Messages.ParkedByReason[string(retry.UnknownExhausted)] > 0 {
		sets = append(sets, "retry.unknown_attempts="+strconv.Itoa(attempts))
	}
	return sets
}

// sleepingHandlers diagnoses handlers that sleep through retry delays while other messages wait for them. A
// shard does that on purpose, to keep its order.
func sleepingHandlers(res *result.Result, p *profile.Profile) *mistake {
	stages := res.Stages
	utilization := res.Utilization
	if p.Topology.Strategy != profile.StrategySleep || p.Sharded() || stages == nil || utilization == nil {
		return nil
	}
	busy := result.OrZero(utilization.Handlers)
	failing := result.OrZero(utilization.Retries)
	work := result.OrZero(stages.Handler) + result.OrZero(stages.Pool) + result.OrZero(stages.Database)
	wait := result.OrZero(stages.Ready) + result.OrZero(stages.Prefetch)
	if busy < saturatedHandlers || failing < sleepingShare || result.OrZero(stages.RetryDelay) < work || wait < minBlockedSeconds+outageSeconds(p) {
		return nil
	}
	return &mistake{result.Finding{
		Code: result.CodeHeadOfLineBlocking,
		What: "messages waited " + result.DurationText(wait) + " on average behind sleeping handlers",
		Why:  "a handler that sleeps before a retry takes no other message, and the handlers spent " + result.PercentText(busy*failing) + " of their time on retries",
		Fix:  "let retries wait in the broker",
	}, retryTiers(p), []string{"latency_seconds.sojourn", "oldest_age_seconds", "expect.queued"}}
}

// outageSeconds returns for how long the faults may stop all messages, whatever the retry strategy.
func outageSeconds(p *profile.Profile) (seconds float64) {
	for _, f := range p.Faults {
		if f.Kind != profile.FaultWorkersFail || f.Fail.Transient+f.Fail.Unknown > outageShare {
			seconds += f.For.Seconds()
		}
	}
	return seconds
}

// sharedRetryQueue diagnoses short delays that wait behind long ones, because messages expire only at the head of a
// queue (RabbitMQ, "Time-To-Live and Expiration").
func sharedRetryQueue(res *result.Result, p *profile.Profile) *mistake {
	late := res.Latency.DelayError
	if p.Topology.Strategy != profile.StrategyMessageTTL || late == nil || !lateBeforeWorkQueue(res, p) {
		return nil
	}
	shortest := p.Topology.Delays(0)[0].Seconds()
	longest := slices.Max(p.Topology.Delays(max(0, res.Messages.MaxRetries()-1))).Seconds()
	// A short delay can be held up for at most longest-shortest, so any further lateness has another cause.
	if min(late.P90, longest-shortest) < max(minBlockedSeconds, shortest/4) {
		return nil
	}
	return &mistake{result.Finding{
		Code: result.CodeHeadOfLineBlocking,
		What: "per-message TTL made retries " + result.DurationText(late.P90) + " late (p90)",
		Why: fmt.Sprintf("only the head of a queue expires, so delays of %s waited behind those of %s in the shared retry queue",
			result.DurationText(shortest), result.DurationText(longest)),
		Fix: "give each delay its own queue",
	}, retryTiers(p), []string{"latency_seconds.delay_error"}}
}

// lateBeforeWorkQueue reports whether late retries must have waited in their retry queue. Their delay error also
// includes a backlog in the work queue, and the time for which the broker or its routes were down.
func lateBeforeWorkQueue(res *result.Result, p *profile.Profile) bool {
	hitsBroker := slices.ContainsFunc(p.Faults, func(f profile.Fault) bool {
		return !f.HitsHandlers() && !strings.HasPrefix(f.Kind, "postgres.") && !f.IsDatabaseOutage()
	})
	if hitsBroker || res.FellBehind() || res.Utilization == nil || res.Utilization.ReadyMean == nil {
		return false
	}
	late := res.Latency.DelayError
	inWorkQueue := *res.Utilization.ReadyMean * p.Load.Duration.Seconds() // the waits of all messages together
	return late.Mean*float64(late.Count) > 2*inWorkQueue
}
