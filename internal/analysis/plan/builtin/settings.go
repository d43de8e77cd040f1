package builtin

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"spillway/internal/analysis/format"
	"spillway/internal/analysis/plan"
	"spillway/internal/analysis/plan/queueing"
	"spillway/internal/broker/topology"
	"spillway/internal/profile"
	"spillway/internal/result"
)

// outageUsesTiers reports whether an outage sends messages through the retry tiers. With a breaker they
// stay in the work queue.
func (pl *planner) outageUsesTiers() bool {
	return pl.req.Outage > 0 && !pl.planned.Workers.Breaker.Enabled
}

// retryPattern describes how the messages of an outage return from the tiers if there is no
// queueing.
type retryPattern struct {
	oldest          time.Duration // maximum age of a message at its first attempt after the outage
	lastReturn      time.Duration // from the end of the outage until all messages have returned
	retries         int           // retries during the outage of a message that failed at its start
	lastTierRetries int           // those of the retries that return from the last tier; at least 1
}

// retryPatternOf follows the messages of an outage through the tiers. In each tier a message waits
// the shortest, middle or longest jittered delay. The oldest message is one whose delays add up to
// just less than the outage, so that it fails once more and waits another delay.
func retryPatternOf(p *profile.Profile, outage time.Duration) retryPattern {
	t := &p.Topology
	pattern := retryPattern{}
	failureAges := map[time.Duration]bool{0: true} // ages at which an attempt can fail
	nominal := time.Duration(0)
	for i := 0; len(failureAges) > 0 && i < plan.MaxAttempts; i++ {
		delays := t.Delays(i)
		if nominal += delays[len(delays)/2]; nominal <= outage {
			pattern.retries++
			if i >= len(t.Tiers)-1 {
				pattern.lastTierRetries++
			}
		}
		next := make(map[time.Duration]bool)
		for age := range failureAges {
			for _, wait := range delays {
				pattern.lastReturn = max(pattern.lastReturn, wait)
				if age+wait < outage {
					next[age+wait] = true
				} else {
					pattern.oldest = max(pattern.oldest, age+wait)
				}
			}
		}
		failureAges = next
	}
	pattern.lastTierRetries = max(1, pattern.lastTierRetries)
	return pattern
}

// longestRetryWait returns the total retry delay of the message that fails most often when there is
// no outage.
func longestRetryWait(p *profile.Profile) time.Duration {
	t := &p.Topology
	if t.Strategy == topology.Requeue {
		return 0
	}
	failures := queueing.MaxFailures(p.Load.Rate*p.Load.Duration.Seconds(), p.Workers.Fail.Transient)
	wait := time.Duration(0)
	for i := range int(min(failures, float64(p.Retry.Attempts-1))) {
		wait += slices.Max(t.Delays(i))
	}
	return wait
}

// planRetries adjusts the retry budget to outlast the outage.
func (pl *planner) planRetries() {
	if !pl.outageUsesTiers() {
		pl.planAttemptsForChance()
		return
	}
	topo := &pl.planned.Topology
	covered := time.Duration(0)
	attempts := 1
	for covered < pl.req.Outage+pl.planned.Topology.LongestDelay() && attempts < plan.MaxAttempts {
		covered += topo.Delays(attempts - 1)[0]
		attempts++
	}
	attempts = max(attempts, plan.AttemptsFor(pl.req.Rate, pl.planned.Workers.Fail.Transient))
	if attempts > pl.planned.Retry.Attempts && !pl.req.SetByUser("retry.attempts") {
		pl.planned.Retry.Attempts = attempts
		pl.addSetting("retry.attempts", strconv.Itoa(attempts), fmt.Sprintf("with fewer, messages are parked before an outage of %s is over",
			result.DurationText(pl.req.Outage.Seconds())))
	}
	if age := pl.req.Outage + 2*pl.planned.Topology.LongestDelay(); pl.planned.Retry.MaxAge < age && !pl.req.SetByUser("retry.max_age") {
		pl.planned.Retry.MaxAge = age.Round(time.Minute) + time.Minute
		pl.addSetting("retry.max_age", pl.planned.Retry.MaxAge.String(), "a message from the start of the outage must still be retried at its end")
	}
}

// planAttemptsForChance raises retry.attempts if chance failures would park messages every day.
func (pl *planner) planAttemptsForChance() {
	perDay := pl.totalQueues() * pl.parkedPerDay()
	if math.Round(perDay) == 0 || pl.req.SetByUser("retry.attempts") {
		return
	}
	pl.planned.Retry.Attempts = plan.AttemptsFor(pl.req.Rate, pl.planned.Workers.Fail.Transient)
	pl.addSetting("retry.attempts", strconv.Itoa(pl.planned.Retry.Attempts), format.Count(perDay)+" messages a day would fail all of their attempts by chance")
}

// ageObjectives returns the objectives that limit the age of the oldest message.
func ageObjectives(slos []profile.Threshold) (ages []profile.Threshold) {
	for _, t := range slos {
		if strings.HasPrefix(t.Path, "oldest_age_seconds.unsettled.") && strings.HasPrefix(t.Op, "<") {
			ages = append(ages, t)
		}
	}
	return ages
}

// maxAge returns the strictest of the ageObjectives in seconds, or infinity.
func maxAge(r *plan.Request) float64 {
	limit := math.Inf(1)
	for _, t := range ageObjectives(r.SLOs) {
		limit = min(limit, t.Value)
	}
	return limit
}

// tierCounts returns how many of the profile's retry tiers a plan may keep, in the order in which
// to try them. First come the counts for which the outage plus the longest delay is within the age
// objective, the largest first. The others follow, since that sum is only an estimate.
func tierCounts(req *plan.Request, p *profile.Profile) (counts []int) {
	topo := p.Topology
	tierCount := len(p.Topology.Tiers)
	retries := req.Outage > 0 && !p.Workers.Breaker.Enabled || p.Workers.Fail.Transient > 0
	if !retries || tierCount < 2 || req.SetByUser("topology.tiers") || math.IsInf(maxAge(req), 1) {
		return []int{tierCount}
	}
	if !req.SetByUser("topology.time_scale") {
		topo.TimeScale = 1
	}
	var tooLong []int
	for n := tierCount; n > 0; n-- {
		topo.Tiers = topo.Tiers[:n]
		if req.Outage > 0 && (req.Outage+topo.LongestDelay()).Seconds() >= maxAge(req) {
			tooLong = append(tooLong, n)
		} else {
			counts = append(counts, n)
		}
	}
	return append(counts, tooLong...)
}

// keepTiers drops all but the first n retry tiers.
func (pl *planner) keepTiers(n int) {
	tiers := pl.planned.Topology.Tiers
	if n == len(tiers) {
		return
	}
	pl.planned.Topology.Tiers = tiers[:n]
	pl.addSetting("topology.tiers", "["+plan.DelayNames(tiers[:n])+"]", fmt.Sprintf("a retry delay of %s makes messages older than the objective allows",
		topology.TierName(tiers[len(tiers)-1])))
}

func (pl *planner) noteNoTierHelps() {
	when := ""
	if pl.req.Outage > 0 {
		when = " through an outage of " + result.DurationText(pl.req.Outage.Seconds())
	}
	note := fmt.Sprintf("no retry tier keeps the oldest message below %s%s, so the tiers are unchanged", result.DurationText(maxAge(&pl.req)), when)
	pl.plan.Notes = append(pl.plan.Notes, note)
}

// planBatchSize raises the batch size to the number of messages that arrive during one commit.
func (pl *planner) planBatchSize() {
	if pl.planned.Inbox.Strategy != plan.InboxBatch || pl.req.SetByUser("inbox.batch.size") {
		return
	}
	// Up to inbox.batch.lanes batches commit concurrently, so each takes only its share of the
	// messages.
	perLane := pl.attemptCapacity() * pl.calibration.Database.Mean().Seconds() / float64(pl.planned.Inbox.Batch.Lanes)
	size := min(pl.handlerCount(), plan.MaximumOf("inbox.batch.size"), int(math.Ceil(perLane)))
	if size > pl.planned.Inbox.Batch.Size { // a higher limit is harmless: a batch takes only what is waiting
		pl.addSetting("inbox.batch.size", strconv.Itoa(size), "as many messages as arrive during one commit")
	}
}

// tierLoad is the fraction of a tier's maximum dead-lettering rate that a plan may use.
const tierLoad = 0.8

// planTierShards raises topology.shards, which splits each retry tier into several queues, if a
// tier cannot dead-letter messages as fast as handlers fail them.
func (pl *planner) planTierShards() {
	topo := &pl.planned.Topology
	if !pl.outageUsesTiers() || topo.Strategy != topology.TTLTiers || pl.req.SetByUser("topology.shards") {
		return
	}
	returns := min(pl.maxFailureRate(), pl.planned.Load.Rate*float64(retryPatternOf(pl.planned, pl.req.Outage).lastTierRetries))
	perShard := tierLoad * pl.maxDeadLetterRate() / float64(topo.Shards)
	if need := min(plan.MaximumOf("topology.shards"), int(math.Ceil(returns/perShard))); need > topo.Shards {
		topo.Shards = need
		pl.addSetting("topology.shards", strconv.Itoa(need), format.Rate(returns)+" return from the longest retry tier")
	}
}
