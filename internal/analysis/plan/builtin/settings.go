package builtin

import (
	"math"
	"slices"
	"strconv"
	"time"

	"spillway/internal/analysis/format"
	"spillway/internal/analysis/plan"
	"spillway/internal/analysis/plan/queueing"
	"spillway/internal/broker/topology"
	"spillway/internal/profile"
)

// outageUsesTiers reports whether an outage sends messages through the retry tiers. With a breaker they
// stay in the work queue.
func (m *model) outageUsesTiers() bool {
	return m.outageFailsEveryCall() && !m.profile.HasBreaker()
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
	nominal := time.Duration(0)                    // age of a message that always gets the middle delay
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
	failures := queueing.MaxFailures(p.Load.Rate*p.Load.Duration.Seconds(), p.WorstFail().Transient)
	wait := time.Duration(0)
	for i := range int(min(failures, float64(p.Retry.Attempts-1))) {
		wait += slices.Max(t.Delays(i))
	}
	return wait
}

// fitInboxBatch raises the batch size to the number of messages that arrive during one commit.
func (c *candidate) fitInboxBatch() {
	m := c.model
	if m.profile.Inbox.Strategy != plan.InboxBatch || c.req.SetByUser("inbox.batch.size") {
		return
	}

	// Up to inbox.batch.lanes batches commit concurrently, so each takes only its share of the
	// messages.
	perLane := m.attemptCapacity() * m.calibration.Database.Mean().Seconds() / float64(m.profile.Inbox.Batch.Lanes)
	size := min(m.profile.TotalHandlers(), plan.MaximumOf("inbox.batch.size"), int(math.Ceil(perLane)))
	if size > m.profile.Inbox.Batch.Size { // a higher limit is harmless: a batch takes only what is waiting
		c.set("inbox.batch.size", strconv.Itoa(size), "as many messages as arrive during one commit")
	}
}

// tierLoad is the fraction of a tier's maximum dead-lettering rate that a plan may use.
const tierLoad = 0.8

// fitTierShards raises topology.shards, which splits each retry tier into several queues, if a
// tier cannot dead-letter messages as fast as handlers fail them.
func (c *candidate) fitTierShards() {
	m := c.model
	topo := &m.profile.Topology
	if !m.outageUsesTiers() || topo.Strategy != topology.TTLTiers || c.req.SetByUser("topology.shards") {
		return
	}

	returns := min(m.maxFailureRate(), m.highestRate()/m.totalQueues()*float64(retryPatternOf(m.profile, c.req.Outage).lastTierRetries))
	perShard := tierLoad * m.maxDeadLetterRate() / float64(topo.Shards)
	if need := min(plan.MaximumOf("topology.shards"), int(math.Ceil(returns/perShard))); need > topo.Shards {
		topo.Shards = need
		c.set("topology.shards", strconv.Itoa(need), format.Rate(returns)+" return from the longest retry tier")
	}
}
