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
	// minLoopMessages is the margin over chance. If random failures explain n messages with many retries, a loop needs
	// 2n + minLoopMessages of them.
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
	if !p.Topology.RetriesAtOnce() {
		return nil
	}
	m := &mistake{explains: []string{"retry_storm.amplification", "messages.redelivered"}}
	parked := parkedByLoop(res, p)
	looped := loopedMessages(res, p, result.LoopRetries)
	switch {
	case parked > 0:
		m.What = "a requeue loop parked " + result.Plural(int(parked), "valid message")
		m.Why = "a failed message returned without a delay, so it used up its deliveries before the failure ended"
		m.explains = append(m.explains, "expect.parked", result.CheckParking, "messages.parked", "rates.parked")
	case looped > 0:
		m.What = fmt.Sprintf("a requeue loop retried %s at least %d times", result.Plural(int(looped), "message"), result.LoopRetries)
		m.Why = "a failed message returned without a delay for as long as the failure lasted"
	default:
		return nil
	}
	m.Code = result.CodeRequeueLoop
	m.Fix = "retry after a delay"
	m.settings = slices.Concat(p.SetsForTiers(), attemptsToOutlast(res, p))
	return m
}

// endlessRetries diagnoses a class that can never succeed, and returns at once. A delay would only slow its loop down.
func endlessRetries(res *result.Result, p *profile.Profile) *mistake {
	class := res.LoopingClass(p)
	if class == "" {
		return nil
	}

	m := &res.Classes[class].Messages
	return &mistake{Finding: result.Finding{
		Code: result.CodeRequeueLoop,
		What: fmt.Sprintf("a requeue loop retried %s of %s %s times", result.Plural(int(*m.Offered), "message"), class, result.CountText(*m.RetriesScheduled)),
		Why:  "they can never succeed, and return without a delay, so they take the prefetch and the handlers from the others",
		Fix:  "park them after a few attempts",
	}, settings: []string{profile.SetForFewAttempts}, explains: []string{"expect.queued", "retry_storm.", "messages.", "latency_seconds.sojourn", "oldest_age_seconds", "classes."}}
}

// parkedByLoop returns the number of messages that were parked after their last immediate retry. A low limit ends a
// loop before result.LoopRetries: if retry.attempts is 4 and has parked messages, 3 retries already count as a loop.
func parkedByLoop(res *result.Result, p *profile.Profile) int64 {
	var parked int64
	retriesAllowed := map[retry.Reason]int{
		retry.DeliveryLimit:     p.Topology.DeliveryLimit,
		retry.AttemptsExhausted: p.Retry.Attempts - 1,
		retry.UnknownExhausted:  p.Retry.UnknownAttempts - 1, // the limit for errors of an unknown class
	}
	loopLength := result.LoopRetries
	for reason, allowed := range retriesAllowed {
		if n := res.Messages.ParkedByReason[string(reason)]; n > 0 && allowed > 0 {
			parked += n
			loopLength = min(loopLength, allowed)
		}
	}
	parked = min(parked, res.ValidEverParked()) // the reasons count each copy of a message
	looped := loopedMessages(res, p, loopLength)
	if looped == 0 { // random failures explain the parked messages
		return 0
	}
	crashes := p.WorstFail().Dies > 0 || slices.ContainsFunc(p.Faults, func(f profile.Fault) bool { return f.Fail.Dies > 0 })
	if crashes { // a message that crashes its handler is parked without a retry, so count only those that looped
		return min(parked, looped)
	}
	return parked
}

// loopedMessages returns the number of messages with that many retries or more, or 0 if the profile's
// random failures explain them.
func loopedMessages(res *result.Result, p *profile.Profile, retries int) (looped int64) {
	for key, messages := range res.Messages.RetriesPerMessage { // a histogram, whose keys are numbers of retries
		if n, err := strconv.Atoi(key); err == nil && n >= retries {
			looped += messages
		}
	}
	var byChance float64
	remote := p.Effect.Service
	for i, w := range p.WorkersByClass() {
		// An attempt succeeds if neither the handler nor its call fails. A message needs that many failures in a row.
		success := (1 - w.Fail.Transient - w.Fail.Unknown) * (1 - remote.Busy - remote.Down - remote.Unclear)
		byChance += float64(offeredOfClass(res, p, i)) * math.Pow(1-success, float64(retries))
	}
	if float64(looped) < minLoopMessages+2*byChance {
		return 0
	}
	return looped
}

// offeredOfClass returns the messages of an item of WorkersByClass, or all if that is unknown.
func offeredOfClass(res *result.Result, p *profile.Profile, i int) int64 {
	if len(p.Load.Classes) > 0 {
		if c := res.Classes[p.Load.Classes[i].Name]; c != nil && c.Messages.Offered != nil {
			return *c.Messages.Offered
		}
	}
	return res.Messages.Offered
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
		remaining -= p.Topology.Delays(attempts - 1)[0].Seconds() // the shortest delay that jitter allows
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
	if p.Topology.Strategy != profile.StrategySleep || p.Sharded() {
		return nil
	}
	stages := res.StagesOfAll() // the mean seconds that a message spent in each stage of its way
	utilization := res.Utilization
	if stages == nil || utilization == nil {
		return nil
	}
	busy := result.OrZero(utilization.Handlers)
	failing := result.OrZero(utilization.Retries)
	work := result.OrZero(stages.Handler) + result.OrZero(stages.Pool) + result.OrZero(stages.Database)
	wait := result.OrZero(stages.Ready) + result.OrZero(stages.Prefetch)
	hasTimeForOthers := busy < saturatedHandlers || failing < sleepingShare
	worksMoreThanSleeps := result.OrZero(stages.RetryDelay) < work
	isWaitExplained := wait < minBlockedSeconds+outageSeconds(p) // by a busy machine and the faults
	if hasTimeForOthers || worksMoreThanSleeps || isWaitExplained {
		return nil
	}
	return &mistake{Finding: result.Finding{
		Code: result.CodeHeadOfLineBlocking,
		What: "messages waited " + result.DurationText(wait) + " on average behind sleeping handlers",
		Why:  "a handler that sleeps before a retry takes no other message, and the handlers spent " + result.PercentText(busy*failing) + " of their time on retries",
		Fix:  "let retries wait in the broker",
	}, settings: p.SetsForTiers(), explains: []string{"latency_seconds.sojourn", "oldest_age_seconds", "expect.queued"}}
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
	late := res.Latency.DelayError // how long after the end of its delay a retry was delivered
	if p.Topology.Strategy != profile.StrategyMessageTTL || late == nil || late.LacksPercentiles() || !lateBeforeWorkQueue(res, p) {
		return nil
	}
	shortest := p.Topology.Delays(0)[0].Seconds()
	longest := slices.Max(p.Topology.Delays(max(0, res.Messages.MaxRetries()-1))).Seconds()
	// A short delay can be held up for at most longest-shortest, so any further lateness has another cause.
	blocked := min(late.P90, longest-shortest)
	minHarmful := max(minBlockedSeconds, shortest/4) // lateness must also be large beside the delay itself
	if blocked < minHarmful {
		return nil
	}
	return &mistake{Finding: result.Finding{
		Code: result.CodeHeadOfLineBlocking,
		What: "per-message TTL made retries " + result.DurationText(late.P90) + " late (p90)",
		Why: fmt.Sprintf("only the head of a queue expires, so delays of %s waited behind those of %s in the shared retry queue",
			result.DurationText(shortest), result.DurationText(longest)),
		Fix: "give each delay its own queue",
	}, settings: p.SetsForTiers(), explains: []string{"latency_seconds.delay_error"}}
}

// lateBeforeWorkQueue reports whether late retries must have waited in their retry queue. Their delay error also
// includes a backlog in the work queue, and the time for which the broker or its routes were down.
func lateBeforeWorkQueue(res *result.Result, p *profile.Profile) bool {
	hitsBroker := slices.ContainsFunc(p.Faults, func(f profile.Fault) bool {
		hitsDatabase := strings.HasPrefix(f.Kind, "postgres.") || f.IsDatabaseOutage()
		return !f.HitsHandlers() && !hitsDatabase
	})
	knowsQueueDepth := res.Utilization != nil && res.Utilization.ReadyMean != nil
	if hitsBroker || res.FellBehind() || !knowsQueueDepth {
		return false
	}
	// The mean depth times the duration is the total wait of all messages in the work queue. Even if all of that fell
	// on retries, it must explain less than half of their lateness.
	late := res.Latency.DelayError
	totalLateness := late.Mean * float64(late.Count)
	totalInWorkQueue := *res.Utilization.ReadyMean * p.Load.Duration.Seconds()
	return totalLateness > 2*totalInWorkQueue
}
