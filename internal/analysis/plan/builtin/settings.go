package builtin

import (
	"math"
	"strconv"

	"spillway/internal/analysis/format"
	"spillway/internal/broker/topology"
	"spillway/internal/model"
	"spillway/internal/model/workermodel"
)

// fitInboxBatch raises the batch size to the number of messages that arrive during one commit.
func fitInboxBatch(c *candidate) {
	m := c.Model
	if m.Profile.Inbox.Strategy != model.InboxBatch || c.Scenario.SetByUser("inbox.batch.size") {
		return
	}

	// Up to inbox.batch.lanes batches commit concurrently, so each takes only its share of the
	// messages.
	perLane := m.AttemptCapacity() * m.Calibration.Database.Mean().Seconds() / float64(m.Profile.Inbox.Batch.Lanes)
	size := min(m.Profile.TotalHandlers(), model.MaximumOf("inbox.batch.size"), int(math.Ceil(perLane)))
	if size > m.Profile.Inbox.Batch.Size { // a higher limit is harmless: a batch takes only what is waiting
		c.set("inbox.batch.size", strconv.Itoa(size), "as many messages as arrive during one commit")
	}
}

// tierLoad is the fraction of a tier's maximum dead-lettering rate that a plan may use.
const tierLoad = 0.8

// fitTierShards raises topology.shards, which splits each retry tier into several queues, if a
// tier cannot dead-letter messages as fast as handlers fail them.
func fitTierShards(c *candidate) {
	m := c.Model
	topo := &m.Profile.Topology
	if !workermodel.OutageUsesTiers(m) || topo.Strategy != topology.TTLTiers || c.Scenario.SetByUser("topology.shards") {
		return
	}

	returns := min(workermodel.MaxFailureRate(m), m.HighestRate()/m.TotalQueues()*float64(workermodel.RetryPatternOf(m.Profile, c.Scenario.Outage).LastTierRetries))
	perShard := tierLoad * workermodel.MaxDeadLetterRate(m) / float64(topo.Shards)
	if need := min(model.MaximumOf("topology.shards"), int(math.Ceil(returns/perShard))); need > topo.Shards {
		topo.Shards = need
		c.set("topology.shards", strconv.Itoa(need), format.Rate(returns)+" return from the longest retry tier")
	}
}
